//! Whether all is well, and what is there.

use launch::state::Phase;
use launch::supervisor::Kind;
use maud::{Markup, PreEscaped, html};
use provision::observed::Controllers;
use provision::render::ids;
use topology::Topology;

use super::{Place, Renewal, page, services};
use crate::attention::reasons;
use crate::system::Comparison;
use crate::watch::Seen;

/// The picture and the services of a larger system have pages of their own only, so that this one is small and quick.
const MOST: usize = 60;

/// So many reasons of a kind are shown; the page that they lead to has all.
const MOST_REASONS: usize = 10;

/// The name under which `topology up` tells where its registry is, which has a line of its own.
const REGISTRY: &str = "schema_registry";

/// Whether the picture of a system is on this page.
pub(crate) fn has_room_for(topology: &Topology) -> bool {
    topology.topics.len() + topology.services.len() <= MOST
}

pub(crate) fn overview(place: &Place, topology: Option<&Topology>, seen: &Seen, picture: Option<&str>) -> Markup {
    let reasons = reasons(seen);
    let verdict = match reasons.len() {
        0 => "No problems".to_owned(),
        1 => "1 problem needs attention".to_owned(),
        count => format!("{count} problems need attention"),
    };
    let content = html! {
        @if !reasons.is_empty() {
            ul .reasons {
                @for alike in reasons.chunk_by(|one, other| one.page == other.page) {
                    @for reason in alike.iter().take(MOST_REASONS) { li { a href=(reason.page) { (reason.what) } } }
                    @if alike.len() > MOST_REASONS {
                        li { a href=(alike[0].page) { "and " (alike.len() - MOST_REASONS) " more of this kind" } }
                    }
                }
            }
        }
        dl {
            @if let Ok(comparison) = &seen.comparison {
                dt { "Brokers" } dd { (comparison.observed.brokers) }
                (controllers(comparison.controllers.as_ref()))
                (coordination(seen))
                (registry(comparison))
                dt { "Topics" } dd { (comparison.observed.topics.len()) }
            }
            @if let Ok(groups) = &seen.now.groups { dt { "Consumer groups" } dd { (groups.len()) } }
            @if let Some(status) = &seen.now.processes {
                @for (name, endpoint) in status.endpoints.iter().filter(|(name, _)| *name != REGISTRY) {
                    dt { (name.replace('_', " ")) } dd { (endpoint) }
                }
            }
        }
        @if let Some(topology) = topology {
            h2 { a href="/graph" { "Producers and consumers" } }
            @if let Some(picture) = picture {
                div .wide tabindex="0" role="region" aria-label="Diagram" { (PreEscaped(picture)) }
                (services::declared(topology, seen))
            } @else {
                p { (topology.services.len()) " " a href="/services" { "services" } }
            }
        }
    };
    page(place, "/", &verdict, Renewal::Live, &content)
}

fn controllers(controllers: Option<&Controllers>) -> Markup {
    html! {
        dt { "Controller" }
        dd {
            @match controllers {
                None => "not reported by the cluster",
                Some(Controllers { leader, voters }) if voters.is_empty() => { "broker " (leader) },
                Some(Controllers { leader, voters }) => { "node " (leader) ", in a quorum of " (ids(voters)) },
            }
        }
    }
}

/// The registry, where the manifest has schemas for it.
fn registry(comparison: &Comparison) -> Markup {
    html! {
        @if let Some(registry) = &comparison.observed.registry {
            dt { "Schema registry" } dd { (registry.url) }
        } @else if comparison.registry_problem.is_some() {
            dt { "Schema registry" } dd { span .bad { "not responding" } }
        }
    }
}

/// The nodes of ZooKeeper, where `topology up` runs any.
fn coordination(seen: &Seen) -> Markup {
    let all = seen.now.processes.iter().flat_map(|status| &status.processes);
    let nodes: Vec<_> = all.filter(|process| process.record.kind == Kind::Coordination).collect();
    let ready = nodes.iter().filter(|process| process.record.phase == Phase::Ready).count();
    html! {
        @if !nodes.is_empty() {
            dt { "ZooKeeper" } dd { span .bad[ready < nodes.len()] { (ready) " of " (nodes.len()) " nodes are ready" } }
        }
    }
}
