//! Follows a key: its records from all downstream topics on one timeline, and what was searched in each topic.

use axum::response::Html;
use maud::{Markup, html};
use monitoring::messages::TopicReport;
use serde_json::Value;
use topology::Topology;

use super::{progress, record};
use crate::lineage::{LineageTopic, TopicRole};
use crate::scans::{ScanStatus, Snapshot};
use crate::ui::{self, Page, Section, Tone, View, badge, card, empty, encode, json, notice, units};

/// Renders the page. `scan` is `None` until there is both a key and a topic to search.
pub(crate) fn page(
    view: &View,
    topology: Option<&Topology>,
    lineage: &[LineageTopic],
    scan: Option<&Result<Snapshot, String>>,
) -> Html<String> {
    let (key, start) = (view.get("key"), view.get("topic"));
    let is_declared = topology.is_some_and(|topology| topology.topics.iter().any(|topic| topic.name.as_str() == start));
    let content = html! {
        (form(view, topology, is_declared))
        @if !start.is_empty() && !is_declared {
            (notice(Tone::Info, html! { "No manifest declares " code { (start) } ", so its downstream topics are unknown and are not searched." }))
        }
        @match scan {
            None if key.is_empty() => (empty("Enter a key", "Its records in all topics of the data flow appear on one timeline.")),
            None => (empty("Enter a topic", "No manifest declares any topics to search.")),
            Some(Err(why)) => (progress::scan_error(why)),
            Some(Ok(scan)) => (progress::region(view, scan, &html! { (timeline(view, lineage, scan)) (coverage(key, lineage, scan)) })),
        }
    };
    let title = if key.is_empty() { "Follow a key".to_owned() } else { format!("Follow key {key}") };
    let page = Page::new(view, Section::Topics, title);
    let is_running = matches!(scan, Some(Ok(scan)) if scan.status == ScanStatus::Running);
    if is_running { page.live() } else { page }.render(content)
}

fn form(view: &View, topology: Option<&Topology>, is_declared: bool) -> Markup {
    let start = view.get("topic");
    html! {
        form .message-form action="/follow" aria-label="Follow a key" {
            label .field-filter { span { "Key" } input name="key" value=(view.get("key")) required autocomplete="off" spellcheck="false"; }
            label .field-topic {
                span { "Start at topic" }
                @match topology {
                    None => { input name="topic" value=(start) required; },
                    Some(topology) => select name="topic" {
                        option value="" { "All declared topics" }
                        @if !start.is_empty() && !is_declared { option selected { (start) } }
                        @for topic in topology.existing_topics() { option selected[topic.name.as_str() == start] { (topic.name) } }
                    },
                }
            }
            div .message-buttons { button .primary { "Follow" } }
        }
    }
}

fn timeline(view: &View, lineage: &[LineageTopic], scan: &Snapshot) -> Markup {
    let records = scan.timeline();
    let topics = scan.report.topics.iter().filter(|topic| !topic.records.is_empty()).count();
    let location = |record: &Value| {
        let topic = json::text(&record["topic"]);
        let role = lineage.iter().find(|known| known.topic == topic).map(|known| known.role);
        let tone = match role {
            Some(TopicRole::DeadLetters) => Tone::Bad,
            Some(TopicRole::Retry) => Tone::Warning,
            Some(TopicRole::Topic) | None => Tone::Neutral,
        };
        html! { (badge(tone, topic)) " " (record::position(record)) }
    };
    let is_finished = scan.status == ScanStatus::Finished;
    html! {
        @if is_finished && !scan.is_complete() {
            (notice(Tone::Warning, html! { strong { "The timeline is incomplete. " } "The table below shows which topics are affected." }))
        }
        section #scan-results .card .records-card .timeline aria-label="Timeline" {
            div #scan-summary .records-bar {
                p { strong { (units::plural(records.len(), "record")) } " in " (units::plural(topics, "topic")) ", oldest first." }
                (progress::downloads(view, "/follow/download", scan))
            }
            @if !records.is_empty() {
                div .records-head aria-hidden="true" { span { "Time (UTC)" } span { "Topic, partition:offset" } span { "Key" } span { "Value" } }
                ol .records aria-label="Records" { @for record in records { (record::row(record, &html! {}, &location(record), record::Fold::Collapsed)) } }
            } @else if is_finished {
                (empty("No record with this key was found", "The key must match exactly; write it as JSON if keys have a schema."))
            }
        }
    }
}

fn coverage(key: &str, lineage: &[LineageTopic], scan: &Snapshot) -> Markup {
    let table = html! {
        div .scroll tabindex="0" role="region" aria-label="Topics searched" {
            table .coverage {
                thead { tr { th { "Topic" } th .number { "Found" } th { "Searched" } th { "Limits of this result" } } }
                tbody {
                    @for (index, topic) in lineage.iter().enumerate() {
                        @let report = scan.report.topics.get(index);
                        tr {
                            th scope="row" { a href={ (ui::path("/topics", &topic.topic)) "?key=" (encode(key)) } { (topic.topic) } }
                            td .number { (report.map_or(0, |report| report.records.len())) }
                            td { (searched(report)) }
                            td { (limits(topic, report)) }
                        }
                    }
                }
            }
        }
        p .muted { "The internal topics of processors are not searched." }
    };
    card("Topics searched", table)
}

fn searched(report: Option<&TopicReport>) -> Markup {
    let Some(report) = report else { return badge(Tone::Warning, "Not searched") };
    let partitions = units::plural(report.partitions, "partition");
    html! {
        @if let Some(why) = &report.error { (badge(Tone::Bad, "Failed")) " " (why) }
        @else if report.next.is_some() {
            (badge(Tone::Warning, "Partial")) " only the newest matches are shown; open the topic for older ones"
        } @else if !report.is_finished {
            (badge(Tone::Warning, "Partial")) " " (units::count(report.offsets_scanned)) " of " (units::count(report.offsets)) " offsets"
        } @else if report.undecodable > 0 {
            (badge(Tone::Warning, "Partial")) " " (units::count(report.undecodable)) " of " (units::count(report.records_scanned))
            " keys cannot be decoded"
        } @else {
            (badge(Tone::Good, "Complete")) " " (units::count(report.records_scanned))
            @if report.records_scanned == 1 { " record in " } @else { " records in " } (partitions)
        }
    }
}

/// Explains why a topic might show no record for the key even though one reached it.
fn limits(topic: &LineageTopic, report: Option<&TopicReport>) -> Markup {
    html! {
        @for change in &topic.key_changes {
            (ui::service_link(&change.service))
            @match &change.stage {
                Some(stage) => { " changes the key in stage " code { (stage) } ". " },
                None => " chooses keys in its own code. ",
            }
        }
        @if !topic.key_changes.is_empty() { "Absence here proves nothing. " }
        @if topic.is_compacted { "Compaction removes earlier records of a key. " }
        @if report.is_some_and(|report| report.has_deleted_records) { "Older records have been deleted." }
    }
}
