//! What is declared to run, and the processes that do.

use launch::state::Phase;
use launch::status::ProcessStatus;
use maud::{Markup, html};
use topology::Topology;
use topology::name::GroupId;

use super::{Place, Renewal, action_link, address, page, span, topic_links, topics_of};
use crate::watch::Seen;

pub(crate) fn services(place: &Place, topology: Option<&Topology>, seen: &Seen) -> Markup {
    let content = html! {
        @if let Some(topology) = topology { (declared(topology, seen)) }
        h2 { "Processes" }
        @match &seen.now.processes {
            Some(status) => (processes(place, &status.processes)),
            None => p { "No process information: this environment is not run by `topology up`." },
        }
    };
    page(place, "/services", "Services", Renewal::Live, &content)
}

/// Each service with what it reads and writes, and how far it is.
pub(super) fn declared(topology: &Topology, seen: &Seen) -> Markup {
    html! {
        div .wide tabindex="0" role="region" aria-label="Services" {
            table {
                thead { tr { th { "Service" } th { "Reads" } th { "Writes" } th { "Lag" } th { "Status" } th { "Description" } } }
                tbody {
                    @for service in &topology.services {
                        @let (reads, writes) = topics_of(topology, service);
                        @let group = service.group().map(GroupId::as_str);
                        @let status = seen.now.groups.iter().flatten().find(|status| Some(status.group.as_str()) == group);
                        tr {
                            th scope="row" { (service.name.as_str()) " " small { (service.noun()) } }
                            td { (topic_links(reads)) }
                            td { (topic_links(writes)) }
                            td .number { @if let Some(lag) = status.and_then(|status| status.lag) { (lag) } }
                            td { @if let Some(group) = group { (verdict(seen, group)) } }
                            td { (service.doc.as_deref().unwrap_or_default()) }
                        }
                    }
                }
            }
        }
    }
}

/// Whether a group keeps up.
pub(super) fn verdict(seen: &Seen, group: &str) -> Markup {
    let verdict = seen.verdict(group);
    html! { span .verdict .bad[verdict.needs_attention()] { (verdict.words()) } }
}

/// The processes, each with a link to its page.
pub(super) fn processes(place: &Place, processes: &[ProcessStatus]) -> Markup {
    html! {
        div .wide tabindex="0" role="region" aria-label="Processes" {
            table {
                thead {
                    tr {
                        th { "Process" } th { "State" } th { "Uptime" } th { "Restarts" } th { "CPU" } th { "Memory" }
                        th { "Detail" }
                    }
                }
                tbody { @for process in processes { (row(place, process)) } }
            }
        }
    }
}

fn row(place: &Place, process: &ProcessStatus) -> Markup {
    let record = &process.record;
    html! {
        tr {
            th scope="row" {
                a href=(address("/services", &record.name)) { (record.name) } " " small { (record.kind.as_str()) }
                @if record.service.is_some() { (action_link(place, "Restart", &record.name, &[])) }
            }
            td { span .bad[matches!(record.phase, Phase::CrashLooping | Phase::Unready)] { (record.phase.as_str()) } }
            td .number { @if let Some(uptime) = process.uptime_ms { (span(uptime)) } }
            td .number { (record.restarts) }
            td .number { @if let Some(usage) = process.usage { (format!("{:.0} %", usage.cpu_percent)) } }
            td .number { @if let Some(usage) = process.usage { (usage.resident_bytes / 1_000_000) " MB" } }
            td { (record.detail.as_deref().unwrap_or_default()) }
        }
    }
}
