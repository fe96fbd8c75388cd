//! Follows a key: its records from all downstream topics on one timeline, and what was searched in each topic.
//!
//! * `timeline`: the records, the time between them, and the groups that have consumed them.

mod timeline;

use axum::response::Html;
use maud::{Html as Markup, html};
use monitoring::messages::TopicReport;
use monitoring::omission::{Omission, OmissionReason};
use topology::internal::ir::Topology;

use super::{form, omissions, progress};
use crate::consumption::Readers;
use crate::lineage::LineageTopic;
use crate::scans::{ScanStatus, Snapshot};
use crate::ui::{self, Page, Section, Tone, View, badge, card, empty, notice, units};

/// A search for a key, with the groups that read its topics.
pub(crate) struct Followed<'a> {
    pub(crate) lineage: &'a [LineageTopic],
    pub(crate) scan: &'a Snapshot,
    pub(crate) readers: Readers<'a>,
    /// When the offsets of the groups were polled, in epoch milliseconds.
    pub(crate) polled_at: Option<u64>,
}

/// Renders the page. `followed` is `None` until there is a key.
pub(crate) fn page(
    view: &View,
    topology: Option<&Topology>,
    followed: Option<&Result<Followed<'_>, String>>,
) -> Html<String> {
    let (key, start) = (view.get("key"), view.get("topic"));
    let is_declared = topology.is_some_and(|topology| topology.topics.iter().any(|topic| topic.name.as_str() == start));
    let everywhere = view.with(&[("topic", ""), ("scan", ""), ("cancel", "")]);
    let content = html! {
        (key_form(view, topology, is_declared))
        @if !start.is_empty() && !is_declared {
            (notice(Tone::Info, html! {
                "Only " code { (start) } " is searched, because no manifest says which topics are downstream. "
                @if topology.is_none() { "Name more topics, or " a href=(everywhere) { "search all topics" } "." }
            }))
        }
        @match followed {
            None => (empty("Enter a key", "Its records in all the topics appear on one timeline, with the groups that have consumed them.")),
            Some(Err(why)) => (progress::scan_error(why)),
            Some(Ok(followed)) => (progress::region(view, followed.scan, &html! {
                (timeline::render(view, followed)) (coverage(view, followed))
            })),
        }
    };
    let title = if key.is_empty() { "Follow a key".to_owned() } else { format!("Follow key {key}") };
    let page = Page::new(view, Section::Topics, title);
    let is_running = matches!(followed, Some(Ok(followed)) if followed.scan.status == ScanStatus::Running);
    if is_running { page.live() } else { page }.render(content)
}

fn key_form(view: &View, topology: Option<&Topology>, is_declared: bool) -> Markup {
    let start = view.get("topic");
    html! {
        form .message-form .search-form action="/follow" aria-label="Follow a key" {
            div .form-row {
                label .field-filter { span { "Key" } input name="key" value=(view.get("key")) required autocomplete="off" spellcheck="false"; }
                @match topology {
                    None => (form::text_field(view, "Topics", "topic", "all, or orders, payments-*")),
                    Some(topology) => label .field-topic {
                        span { "Start at topic" }
                        select name="topic" {
                            option value="" { "All declared topics" }
                            @if !start.is_empty() && !is_declared { option selected { (start) } }
                            @for topic in topology.existing_topics() { option selected[topic.name.as_str() == start] { (topic.name) } }
                        }
                    },
                }
                div .message-buttons { button .primary { "Follow" } }
            }
            div .form-row { (form::range_fields(view)) }
            (form::options(view))
        }
    }
}

fn coverage(view: &View, Followed { lineage, scan, .. }: &Followed<'_>) -> Markup {
    let table = html! {
        div .scroll tabindex="0" role="region" aria-label="Topics searched" {
            table .coverage {
                thead { tr { th { "Topic" } th .number { "Found" } th { "Searched" } } }
                tbody {
                    @for (index, topic) in lineage.iter().enumerate() {
                        @let report = scan.topics().get(index);
                        @let omitted: Vec<_> = scan.report.omissions.iter().filter(|omission| omission.topic == topic.topic).collect();
                        @let browser = View { path: ui::path("/topics", &topic.topic), ..view.clone() };
                        tr {
                            th scope="row" { a href=(browser.with(&[("topic", ""), ("scan", ""), ("cancel", "")])) { (topic.topic) } }
                            td .number { (report.map_or(0, |report| report.records.len())) }
                            td { div { (searched(view, report, &omitted)) div .muted { (limits(topic, &omitted)) } } }
                        }
                    }
                }
            }
        }
        @if view.site.has_manifest { p .muted { "The internal topics of processors are not searched." } }
    };
    card("Topics searched", table)
}

fn searched(view: &View, report: Option<&TopicReport>, omitted: &[&Omission]) -> Markup {
    let Some(report) = report else { return badge(Tone::Warning, "Not searched") };
    let hiding: Vec<_> = omitted.iter().filter(|omission| omission.may_hide_matches).collect();
    let scanned = usize::try_from(report.records_scanned).unwrap_or(usize::MAX);
    html! {
        @if let Some(why) = &report.error { (badge(Tone::Bad, "Failed")) " " (why) }
        @else if !report.is_finished {
            (badge(Tone::Warning, "Partial")) " " (units::count(report.offsets_scanned)) " of " (units::count(report.offsets)) " offsets"
        } @else if hiding.is_empty() {
            (badge(Tone::Good, "Complete")) " " (units::plural(scanned, "record")) " in " (units::plural(report.partitions, "partition"))
        } @else {
            (badge(Tone::Warning, "Partial"))
            @for omission in hiding {
                " "
                @if omission.reason == OmissionReason::Limit { "Stopped at the limit of the timeline; open the topic for more matches." }
                @else { (omission.message) " " (omissions::uncommitted_link(view, omission)) }
            }
        }
    }
}

/// Explains why a topic might show no record for the key even though one reached it.
fn limits(topic: &LineageTopic, omitted: &[&Omission]) -> Markup {
    let notes = omitted.iter().filter(|omission| !omission.may_hide_matches);
    html! {
        @for change in &topic.key_changes {
            (ui::service_link(&change.service))
            @match &change.stage {
                Some(stage) => { " changes the key in stage " code { (stage) } ". " },
                None => " chooses keys in its own code. ",
            }
        }
        @if !topic.key_changes.is_empty() { "Absence here proves nothing. " }
        @for omission in notes.filter(|omission| omission.reason != OmissionReason::TransactionMarker) { (omission.message) " " }
    }
}
