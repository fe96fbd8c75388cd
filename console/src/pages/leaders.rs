//! Who leads partitions, where they are on their way to, and what can be done about it: a part of the page of brokers.

use maud::{Markup, html};
use provision::Layout;
use provision::observed::Reassignment;
use provision::render::{ids, size};

use super::{Place, action_link, topic_link};

/// More are not listed.
const MOST: usize = 100;

pub(super) fn leaders(place: &Place, layout: &Layout) -> Markup {
    let is_led_by_other =
        |partition: &&provision::observed::Partition| partition.leader != partition.replicas.first().copied();
    let count = layout.partitions().filter(is_led_by_other).count();
    html! {
        @if count > 0 {
            p {
                "Partitions not led by their preferred leader: " (count) ". To elect the preferred leaders: "
                code { "topology topic elect" } (action_link(place, "Elect", "", &[]))
            }
        }
        h2 { "Reassignments in progress" }
        @if layout.reassignments.is_empty() {
            p {
                "None. To balance replicas across brokers, or to drain a broker: " code { "topology topic reassign" }
                (action_link(place, "Reassign", "", &[]))
            }
        } @else {
            (reassignments(place, &layout.reassignments))
        }
    }
}

fn reassignments(place: &Place, running: &[Reassignment]) -> Markup {
    let sum = |of: fn(&Reassignment) -> u64| running.iter().map(of).sum::<u64>();
    html! {
        p {
            (running.len()) ", " (size(sum(|one| one.copied))) " of " (size(sum(|one| one.bytes))) " copied"
            @if running.len() > MOST { "; showing the first " (MOST) }
            ". To restore the original assignment: " code { "topology topic reassignments --cancel" }
            (action_link(place, "Cancel", "", &[]))
        }
        div .wide tabindex="0" role="region" aria-label="Reassignments" {
            table {
                thead { tr { th { "Topic" } th { "Partition" } th { "From brokers" } th { "To brokers" } th { "Copied" } } }
                tbody {
                    @for Reassignment { topic, partition, before, after, copied, bytes } in running.iter().take(MOST) {
                        tr {
                            th scope="row" { (topic_link(topic)) }
                            td .number { (partition) }
                            td { (ids(before)) }
                            td { (ids(after)) }
                            td .number { (size(*copied)) " of " (size(*bytes)) }
                        }
                    }
                }
            }
        }
    }
}
