//! The message browser of a topic: a search form, and the result of a scan or a live tail.
//!
//! * `form`: the search form; `record`: one record; `progress`: the state of a scan; `omissions`: what it did not read.
//! * `follow`: a key across topics; `produce`: writing a record.

mod form;
pub(crate) mod record;
mod progress;
pub(crate) mod omissions;
pub(crate) mod follow;
pub(crate) mod produce;

use maud::{Html as Markup, html};
use monitoring::messages::TopicReport;
use monitoring::omission::OmissionReason;

use self::progress::scan_error;
use self::record::Presentation;
use crate::scans::{ScanStatus, Snapshot};
use crate::tail::TailSnapshot;
use crate::ui::{Tone, View, badge, empty, notice, units};

/// The longest cursor that is put into a link, because servers reject longer URLs.
const MAX_CURSOR_BYTES: usize = 60_000;

/// The tab with the result of a scan.
pub(crate) fn scanned(view: &View, topic: &str, scan: &Result<Snapshot, String>) -> Markup {
    let results = match scan {
        Err(why) => scan_error(why),
        Ok(scan) => {
            let report = scan.topics().first();
            progress::region(view, scan, &html! { @if let Some(report) = report { (results(view, scan, report)) } })
        }
    };
    html! { (form::search(view, topic)) (results) }
}

/// The tab with the newest records of a live tail.
pub(crate) fn live(view: &View, topic: &str, tail: &Result<TailSnapshot, String>) -> Markup {
    let restarted =
        "The tail was interrupted and has started again. Records that were produced in between may be missing.";
    html! {
        (form::search(view, topic))
        div #tail-restarted hidden { (notice(Tone::Warning, restarted)) }
        div #scan { @match tail { Err(why) => (scan_error(why)), Ok(tail) => (arrivals(view, tail)) } }
    }
}

fn arrivals(view: &View, tail: &TailSnapshot) -> Markup {
    let TailSnapshot { records, status, started_at, .. } = tail;
    let presentation = Presentation::of(view);
    html! {
        @if let Some(why) = &status.filter_error { (scan_error(why)) }
        @if let Some(why) = &status.filter_warning { (notice(Tone::Warning, why)) }
        (omissions::warnings(view, &status.omissions))
        section #scan-results .card .records-card .zoned[!presentation.zone.is_utc()] aria-label="Live tail" data-tail-start=(started_at) {
            div #scan-summary .records-bar {
                p {
                    span .tail-live { (badge(Tone::Good, "Live")) } span .tail-paused { (badge(Tone::Warning, "Paused")) }
                    " " (tail.summary(&presentation.zone))
                }
                button #tail-pause .small .with-script type="button" { "Pause" }
                noscript { a .button .small href=(view.with(&[])) { "Update" } }
                a .button .small href=(view.with(&[("live", "")])) { "Stop" }
            }
            (omissions::notes(&status.omissions))
            (record::list(records.iter().map(AsRef::as_ref), &presentation))
            @if records.is_empty() { (empty("Waiting for records", "Matching records appear here as they are produced.")) }
        }
    }
}

fn results(view: &View, scan: &Snapshot, report: &TopicReport) -> Markup {
    if let (Some(why), []) = (&report.error, report.records.as_slice()) {
        return scan_error(why);
    }
    let is_single = !view.get("offset").is_empty();
    let order = if scan.report.scan.is_backward { "newest first" } else { "oldest first" };
    let (presentation, omitted) = (Presentation::of(view), &scan.report.omissions);
    if is_single && report.records.is_empty() && scan.status == ScanStatus::Finished {
        return html! { section #scan-results .card aria-label="Search result" { (omissions::missing_record(view, omitted)) } };
    }
    html! {
        (omissions::warnings(view, omitted))
        @if let Some(why) = &scan.report.filter_warning { (notice(Tone::Warning, why)) }
        @if report.is_finished && report.records_scanned > 0 && !report.missing_fields.is_empty() {
            (notice(Tone::Warning, html! {
                "No scanned record has " code { (report.missing_fields.join(", ")) } ". Check the spelling in the filter."
            }))
        }
        section #scan-results .card .records-card .zoned[!presentation.zone.is_utc()] aria-label="Search result" {
            div #scan-summary .records-bar {
                p {
                    strong { (units::plural(report.records.len(), "record")) } (progress::range(scan, &presentation.zone)) ", " (order) ". "
                    span .muted { (extent(view, scan, report)) }
                }
                (progress::downloads(view, &format!("{}/download", view.path), scan))
            }
            (omissions::notes(omitted))
            @if !report.records.is_empty() {
                (record::list(scan.records(), &presentation))
            } @else if scan.status == ScanStatus::Finished { (no_records(scan, report)) }
            @if let Some(cursor) = &report.next { p .records-more { (next_page(view, scan, cursor)) } }
        }
    }
}

/// How much of the topic a finished scan has covered.
fn extent(view: &View, scan: &Snapshot, report: &TopicReport) -> String {
    let scanned = usize::try_from(report.records_scanned).unwrap_or(usize::MAX);
    let (records, partitions) = (units::plural(scanned, "record"), units::plural(report.partitions, "partition"));
    let bounds = ["from", "from_time", "to", "to_time", "cursor", "offset", "partition"];
    let is_unbounded = bounds.iter().all(|name| matches!(view.get(name), "" | "earliest"));
    let has_lost_start = scan.report.omissions.iter().any(|omission| omission.reason == OmissionReason::Retention);
    match &report.next {
        _ if !report.is_finished => String::new(),
        Some(_) => format!("Stopped at the limit after reading {records} in {partitions}; there may be more."),
        None if !scan.is_complete() => format!("Read {records} in {partitions}; the result is incomplete."),
        None if is_unbounded && has_lost_start => format!("Read what the log retains: {records} in {partitions}."),
        None if is_unbounded => format!("Read the whole log: {records} in {partitions}."),
        None => format!("Read the whole selected range: {records} in {partitions}."),
    }
}

fn no_records(scan: &Snapshot, report: &TopicReport) -> Markup {
    if !scan.is_complete() {
        empty("No match in the records that could be read", "The notices above say what is missing.")
    } else if report.records_scanned == 0 {
        empty("No records", "The selected partitions have no records in this range.")
    } else {
        empty("No matching records", "Change the key or the filter, or widen the range.")
    }
}

fn next_page(view: &View, scan: &Snapshot, cursor: &str) -> Markup {
    html! {
        @if cursor.len() > MAX_CURSOR_BYTES {
            "To page through a topic with this many partitions, select some of them."
        } @else {
            a .button rel="next" href=(view.with(&[("cursor", cursor), ("scan", ""), ("cancel", "")])) {
                @if scan.report.scan.is_backward { "Older records" } @else { "Newer records" }
            }
        }
    }
}
