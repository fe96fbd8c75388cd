//! The records of a key in time order, with the gaps between them and the progress of each consumer group.
//!
//! The key is the same in every record, so a line omits it and leaves its width to the value.

use maud::{Html as Markup, html};
use serde_json::Value;

use super::Followed;
use crate::consumption::{Consumption, ConsumptionState};
use crate::lineage::TopicRole;
use crate::pages::messages::progress;
use crate::pages::messages::record::{self, Presentation};
use crate::scans::ScanStatus;
use crate::ui::{self, Tone, View, badge, empty, json, notice, units};
use crate::zone::epoch_millis;

/// The shortest gap of each size, in milliseconds. The height of a gap grows with its unit.
const GAPS: [(u64, &str); 4] = [(86_400_000, "days"), (3_600_000, "hours"), (60_000, "minutes"), (1000, "seconds")];

/// How many groups a record lists before it folds the rest away.
const MAX_GROUPS: usize = 8;

pub(super) fn render(view: &View, followed: &Followed<'_>) -> Markup {
    let Followed { scan, readers, polled_at, .. } = followed;
    let (records, presentation) = (scan.timeline(), Presentation::of(view));
    let zone = &presentation.zone;
    let topics = scan.topics().iter().filter(|topic| !topic.records.is_empty()).count();
    let is_finished = scan.status == ScanStatus::Finished;
    let span =
        records.first().zip(records.last()).and_then(|(first, last)| between(first, last)).filter(|span| *span > 0);
    html! {
        @if is_finished && !scan.is_complete() {
            (notice(Tone::Warning, html! { strong { "The timeline is incomplete. " } "The table below says what is missing in each topic." }))
        }
        @if let Some(why) = &scan.report.filter_warning { (notice(Tone::Warning, why)) }
        @if let (Some(why), false) = (&readers.problem, records.is_empty()) {
            (notice(Tone::Warning, html! { strong { "Consumer groups may be missing: " } (why) }))
        }
        section #scan-results .card .records-card .timeline aria-label="Timeline" {
            div #scan-summary .records-bar {
                p {
                    strong { (units::plural(records.len(), "record")) } " in " (units::plural(topics, "topic"))
                    @if let Some(span) = span { " over " (units::duration(span)) }
                    (progress::range(scan, zone)) ", oldest first. " span .muted { "Times are in " (zone.name()) "." }
                }
                (progress::downloads(view, "/follow/download", scan))
            }
            @if !records.is_empty() {
                ol .records aria-label="Records" {
                    @for (index, record) in records.iter().enumerate() {
                        (entry(record, index.checked_sub(1).and_then(|previous| between(records[previous], record)), followed, &presentation))
                    }
                }
                p .records-notes {
                    "A group has consumed a record once it has committed a later offset."
                    @if let Some(at) = polled_at { " The offsets are as of " span .range-time { (zone.format(at.cast_signed())) } "; reload the page to update them." }
                }
            } @else if is_finished {
                (empty("No record with this key was found", "The key must match exactly; write it as JSON if keys have a schema."))
            }
        }
    }
}

/// The milliseconds between two records.
fn between(earlier: &Value, later: &Value) -> Option<u64> {
    let time = |record: &Value| epoch_millis(record["timestamp"].as_str()?);
    u64::try_from(time(later)? - time(earlier)?).ok()
}

/// A record, preceded by the gap since the previous one if that is at least a second.
fn entry(record: &Value, elapsed: Option<u64>, followed: &Followed<'_>, presentation: &Presentation) -> Markup {
    let topic = json::text(&record["topic"]);
    let tone = match followed.lineage.iter().find(|known| known.topic == topic).map(|known| known.role) {
        Some(TopicRole::DeadLetters) => Tone::Bad,
        Some(TopicRole::Retry) => Tone::Warning,
        Some(TopicRole::Topic) | None => Tone::Info,
    };
    let gap = elapsed.and_then(|elapsed| Some((elapsed, GAPS.iter().find(|(shortest, _)| elapsed >= *shortest)?.1)));
    html! {
        @if let Some((elapsed, size)) = gap { li class={ "timeline-gap " (size) } { (units::duration(elapsed)) " later" } }
        li .record id=(record::id(record)) {
            details {
                summary {
                    span .timeline-place {
                        (record::time(&record["timestamp"], &presentation.zone))
                        (badge(tone, &topic))
                        span .record-location { (record::position(record)) }
                        @if let (Some(elapsed), None) = (elapsed, gap) { span .muted { "+" (elapsed) " ms" } }
                    }
                    span .record-value { (record::preview(record)) }
                }
                (record::body(record, presentation))
            }
            (groups(&followed.readers.of(record), followed.readers.problem.is_none()))
        }
    }
}

fn groups(all: &[Consumption<'_>], is_certain: bool) -> Markup {
    let (shown, folded) = all.split_at(all.len().min(MAX_GROUPS));
    html! {
        div .timeline-groups {
            @if all.is_empty() && is_certain { span .muted { "No consumer group reads this topic." } }
            @for consumption in shown { (group(consumption)) }
            @if !folded.is_empty() {
                details { summary { (folded.len()) " more" } div .timeline-groups { @for consumption in folded { (group(consumption)) } } }
            }
        }
    }
}

fn group(Consumption { group, state }: &Consumption<'_>) -> Markup {
    let state = match state {
        ConsumptionState::Consumed => badge(Tone::Good, "consumed"),
        ConsumptionState::Pending => badge(Tone::Warning, "not consumed"),
        ConsumptionState::NoCommit => badge(Tone::Warning, "no commit"),
        ConsumptionState::Unknown => badge(Tone::Neutral, "unknown"),
    };
    html! { span { (ui::group_link(group)) " " (state) } }
}
