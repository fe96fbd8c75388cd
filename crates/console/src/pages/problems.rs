//! The overview's list of problems: a sentence for each, with its severity, its evidence and links to the details.

use maud::{Html as Markup, html};

use super::{groups, muting};
use crate::attention::{Reason, Severity};
use crate::muted::is_outside_log;
use crate::poller::PolledState;
use crate::ui::{self, Tone, View, units};

/// The maximum number of problems listed per kind. The linked page shows all of them.
const MAX_REASONS: usize = 5;

/// The badge beside the title. `reasons` has the most severe first.
pub(super) fn badge(reasons: &[Reason]) -> Markup {
    match (reasons.first().map(|reason| reason.severity), reasons.len()) {
        (None, _) => ui::badge(Tone::Good, "No problems"),
        (Some(Severity::Warning), count) => ui::badge(Tone::Warning, units::plural(count, "warning")),
        (Some(Severity::Critical), 1) => ui::badge(Tone::Bad, "1 problem needs attention"),
        (Some(Severity::Critical), count) => {
            ui::badge(Tone::Bad, format!("{} problems need attention", units::count(count)))
        }
    }
}

pub(super) fn list(view: &View, polled: &PolledState, reasons: &[Reason]) -> Markup {
    let is_mutable = |reason: &Reason| {
        reason.group().and_then(|group| polled.status(group)).is_some_and(|status| polled.is_abandoned(status))
    };
    let mutable = reasons.iter().filter(|reason| is_mutable(reason) && !is_outside_log(reason.verdict)).count();
    html! {
        @if !reasons.is_empty() {
            ul .problems aria-label="Problems" {
                @for alike in reasons.chunk_by(|one, other| (one.severity, one.page, one.verdict) == (other.severity, other.page, other.verdict)) {
                    @for reason in alike.iter().take(MAX_REASONS) {
                        li class={ "problem notice " (reason.severity.tone().class()) } {
                            (ui::badge(reason.severity.tone(), reason.severity.label()))
                            p { strong { (reason.summary) } " " (with_code(&reason.evidence)) " " (links(polled, reason)) }
                            @if let Some(group) = reason.group().filter(|_| is_mutable(reason)) {
                                (muting::button(view, "mute", "Mute", &[("group", group)]))
                            }
                        }
                    }
                    @if alike.len() > MAX_REASONS {
                        li .problem .notice .neutral {
                            p { a href=(page(alike[0].page).1) { "And " (units::count(alike.len() - MAX_REASONS)) " more of this kind" } }
                        }
                    }
                }
                @if mutable > 1 {
                    li { (muting::button(view, "mute", &format!("Mute all {} abandoned groups that lose no records", units::count(mutable)), &[("all", "yes")])) }
                }
            }
        }
    }
}

/// Shows the text between backticks as code.
fn with_code(text: &str) -> Markup {
    html! { @for (index, part) in text.split('`').enumerate() { @if index % 2 == 1 { code { (part) } } @else { (part) } } }
}

/// The links to the details. The problem of a service's group leads to the service, whose page has the diagnosis.
fn links(polled: &PolledState, reason: &Reason) -> Markup {
    let service = reason.group().and_then(|group| groups::owner(polled.topology.as_deref(), group));
    let mut links = Vec::new();
    links.extend(service.map(|service| ("View service", ui::path("/services", service.name.as_str()))));
    let sink = reason.group().and_then(|group| polled.sink_of_group(group));
    links.extend(sink.map(|sink| ("View connector", ui::path("/connectors", sink))));
    match (&reason.subject, reason.page) {
        (Some(group), "/groups") => links.push(("View group", ui::path("/groups", group))),
        (Some(id), "/brokers") => links.push(("View broker", ui::path("/brokers", id))),
        (Some(name), "/connectors") => links.push(("View connector", ui::path("/connectors", name))),
        (Some(name), list) => links.push(("View service", ui::path(list, name))),
        (None, "/") => {}
        (None, "/topics") if polled.topology.is_none() => links.push(("View topics", "/topics".to_owned())),
        (None, list) => links.push((page(list).0, page(list).1.to_owned())),
    }
    html! { @for (index, (label, href)) in links.iter().enumerate() { @if index > 0 { " · " } a href=(href) { (label) } } }
}

/// The label and the target of the link for a kind of problem.
fn page(page: &'static str) -> (&'static str, &'static str) {
    match page {
        "/topics" => ("View drift", "/drift"),
        "/brokers" => ("View brokers", page),
        "/groups" => ("View groups", page),
        "/connectors" => ("View connectors", page),
        "/schemas" => ("View schemas", page),
        "/dead-letters" => ("View dead letters", page),
        _ => ("View services", page),
    }
}
