//! The partitions of one topic: who has them, and what is in them.

use maud::{Markup, html};
use provision::Layout;
use provision::render::{ids, size};

use super::unknown;

/// More are not shown.
const MOST: usize = 200;

/// Nothing of a topic that the cluster does not have.
pub(super) fn partitions(layout: &Result<Layout, String>, topic: &str) -> Markup {
    let partitions = match layout {
        Err(why) => return unknown(why),
        Ok(layout) => layout.topics.get(topic),
    };
    html! {
        @if let Some(partitions) = partitions {
            h2 { "Partitions" }
            p {
                (partitions.len()) ", " (size(partitions.iter().map(|partition| partition.bytes).sum())) " including replicas"
                @if partitions.len() > MOST { "; showing the first " (MOST) }
            }
            div .wide tabindex="0" role="region" aria-label="Partitions" {
                table {
                    thead {
                        tr {
                            th { "Partition" } th { "Leader" } th { "Replicas" } th { "ISR" } th { "Log start offset" }
                            th { "End offset" } th { "Size" }
                        }
                    }
                    tbody {
                        @for partition in partitions.iter().take(MOST) {
                            tr {
                                th scope="row" { (partition.number) }
                                td { @match partition.leader { Some(leader) => (leader), None => span .bad { "none" } } }
                                td { (ids(&partition.replicas)) }
                                td { span .bad[partition.in_sync.len() < partition.replicas.len()] { (ids(&partition.in_sync)) } }
                                td .number { @if let Some(first) = partition.first { (first) } }
                                td .number { @if let Some(end) = partition.end { (end) } }
                                td .number { (size(partition.bytes)) }
                            }
                        }
                    }
                }
            }
        }
    }
}
