//! The message browser of a topic: a search form, and the result of a scan or a live tail.
//!
//! * `record`: one record; `progress`: the state of a scan; `follow`: a key across topics; `produce`: writing a record.

pub(crate) mod record;
mod progress;
pub(crate) mod follow;
pub(crate) mod produce;

use maud::{Markup, html};
use monitoring::SearchResult;
use monitoring::messages::TopicReport;

use self::progress::scan_error;
use self::record::Fold;
use crate::scans::{ScanStatus, Snapshot};
use crate::tail::TailSnapshot;
use crate::ui::{self, Tone, View, badge, empty, notice, units};

/// The page sizes. The first is the default.
pub(crate) const LIMITS: [usize; 3] = [50, 200, 500];

/// The longest cursor that is put into a link, because servers reject longer URLs.
const MAX_CURSOR_BYTES: usize = 60_000;

/// The tab with the result of a scan.
pub(crate) fn scanned(view: &View, topic: &str, scan: &Result<Snapshot, String>) -> Markup {
    let results = match scan {
        Err(why) => scan_error(why),
        Ok(scan) => {
            let report = scan.report.topics.first();
            progress::region(view, scan, &html! { @if let Some(report) = report { (results(view, scan, report)) } })
        }
    };
    html! { (form(view, topic)) (results) }
}

/// The tab with the newest records of a live tail.
pub(crate) fn live(view: &View, topic: &str, tail: &Result<TailSnapshot, String>) -> Markup {
    let restarted =
        "The tail was interrupted and has started again. Records that were produced in between may be missing.";
    html! {
        (form(view, topic))
        div #tail-restarted hidden { (notice(Tone::Warning, restarted)) }
        div #scan {
            @match tail {
                Err(why) => (scan_error(why)),
                Ok(TailSnapshot { result: SearchResult { records, note }, started_at }) => section #scan-results .card .records-card
                    aria-label="Live tail" data-tail-start=(started_at) {
                    div #scan-summary .records-bar {
                        p {
                            span .tail-live { (badge(Tone::Good, "Live")) } span .tail-paused { (badge(Tone::Warning, "Paused")) }
                            " " (note.as_deref().unwrap_or_default())
                        }
                        button #tail-pause .small .with-script type="button" { "Pause" }
                        noscript { a .button .small href=(view.with(&[])) { "Update" } }
                        a .button .small href=(view.with(&[("live", "")])) { "Stop" }
                    }
                    (record::list(records.iter().map(AsRef::as_ref), Fold::Collapsed))
                    @if records.is_empty() { (empty("Waiting for records", "Matching records appear here as they are produced.")) }
                },
            }
        }
    }
}

fn form(view: &View, topic: &str) -> Markup {
    let field = |title: &str, name: &str, placeholder: &str| {
        html! {
            label class={ "field-" (name) } {
                span { (title) }
                input name=(name) value=(view.get(name)) placeholder=(placeholder) autocomplete="off" spellcheck="false"
                    list=[(name == "from").then_some("start-positions")];
            }
        }
    };
    html! {
        form .message-form action=(view.path) aria-label="Search records" {
            (field("From", "from", "newest"))
            (field("Partition", "partition", "all"))
            (field("Key", "key", "any"))
            (field("Filter", "filter", "value.amount > 10"))
            label .field-limit {
                span { "Limit" }
                select name="limit" { @for limit in LIMITS { option selected[view.get("limit") == limit.to_string()] { (limit) } } }
            }
            div .message-buttons {
                button .primary { "Search" }
                button name="live" value="yes" { "Live tail" }
                @if view.site.allows_writes { a .button href={ (ui::path("/topics", topic)) "/produce" } { "Produce" } }
            }
            datalist #start-positions { @for position in ["earliest", "10m", "1h", "1d"] { option value=(position) {} } }
        }
        details .message-help {
            summary { "Search syntax" }
            dl .record-facts {
                dt { "From" }
                dd {
                    "Empty for the newest records first. Oldest first from " code { "earliest" } ", an offset, a duration such as "
                    code { "10m" } ", or a time such as " code { "2026-03-01T09:30:00Z" } "."
                }
                dt { "Partition" } dd { "One or several, such as " code { "0,3" } "." }
                dt { "Key" } dd { "The exact key; as JSON if keys have a schema. It is looked for in every partition." }
                dt { "Filter" }
                dd {
                    "A condition on " code { "key" } ", " code { "value" } " and " code { "headers" } ", such as "
                    code { "value.amount > 10 && value.note contains \"tea\"" } "."
                }
            }
        }
    }
}

fn results(view: &View, scan: &Snapshot, report: &TopicReport) -> Markup {
    if let (Some(why), []) = (&report.error, report.records.as_slice()) {
        return scan_error(why);
    }
    let fold = if view.get("offset").is_empty() { Fold::Collapsed } else { Fold::Expanded };
    let order = if scan.report.is_backward { "newest first" } else { "oldest first" };
    html! {
        (gaps(report))
        section #scan-results .card .records-card aria-label="Search result" {
            div #scan-summary .records-bar {
                p { strong { (units::plural(report.records.len(), "record")) } ", " (order) ". " span .muted { (extent(view, report)) } }
                (progress::downloads(view, &format!("{}/download", view.path), scan))
            }
            @if !report.records.is_empty() { (record::list(scan.records(), fold)) }
            @else if scan.status == ScanStatus::Finished { (no_records(view, report)) }
            @if let Some(cursor) = &report.next { p .records-more { (next_page(view, scan, cursor)) } }
        }
    }
}

/// How much of the topic a finished scan has covered.
fn extent(view: &View, report: &TopicReport) -> String {
    let scanned = usize::try_from(report.records_scanned).unwrap_or(usize::MAX);
    let (records, partitions) = (units::plural(scanned, "record"), units::plural(report.partitions, "partition"));
    let is_whole_log = ["from", "cursor", "offset"].iter().all(|name| matches!(view.get(name), "" | "earliest"));
    match (&report.next, report.is_finished) {
        (_, false) => String::new(),
        (Some(_), _) => format!("Stopped at the limit after reading {records} in {partitions}; there may be more."),
        (None, _) if is_whole_log => format!("Read the whole log: {records} in {partitions}."),
        (None, _) => format!("Read the whole selected range: {records} in {partitions}."),
    }
}

/// Notices that explain why the result might lack a matching record.
fn gaps(report: &TopicReport) -> Markup {
    html! {
        @if let Some(why) = &report.error {
            (notice(Tone::Bad, html! { strong { "The scan failed, so the result is incomplete: " } (why) }))
        }
        @if report.undecodable > 0 {
            (notice(Tone::Warning, html! {
                (units::count(report.undecodable)) " of the scanned records cannot be decoded, and may match too."
            }))
        }
        @if report.is_finished && report.records_scanned > 0 && !report.missing_fields.is_empty() {
            (notice(Tone::Warning, html! {
                "No scanned record has " code { (report.missing_fields.join(", ")) } ". Check the spelling in the filter."
            }))
        }
    }
}

fn no_records(view: &View, report: &TopicReport) -> Markup {
    let deleted = if report.has_deleted_records { " Older records have been deleted from the log." } else { "" };
    if !view.get("offset").is_empty() {
        empty("No record at this offset", "It has been deleted or compacted, or the offset has never held a record.")
    } else if report.records_scanned == 0 {
        empty("No records", format!("The selected partitions have no records in this range.{deleted}"))
    } else {
        empty("No matching records", format!("Change the key or the filter, or start earlier.{deleted}"))
    }
}

fn next_page(view: &View, scan: &Snapshot, cursor: &str) -> Markup {
    html! {
        @if cursor.len() > MAX_CURSOR_BYTES {
            "To page through a topic with this many partitions, select some of them."
        } @else {
            a .button rel="next" href=(view.with(&[("cursor", cursor), ("scan", ""), ("cancel", "")])) {
                @if scan.report.is_backward { "Older records" } @else { "Newer records" }
            }
        }
    }
}
