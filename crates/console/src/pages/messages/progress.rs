//! The status of a scan: its progress, the link that cancels it, and warnings about an incomplete result.

use maud::{Html as Markup, html};

use crate::scans::{ScanStatus, Snapshot};
use crate::ui::{Tone, View, notice, unavailable, units};
use crate::zone::Zone;

/// A finished scan shows its age once it is this old.
const STALE_SECONDS: u64 = 30;

/// Renders the status of a scan above `content`. While the scan runs, `data-poll` holds the URL to poll for progress.
pub(crate) fn region(view: &View, scan: &Snapshot, content: &Markup) -> Markup {
    let poll = (scan.status == ScanStatus::Running).then(|| view.with(&[("scan", &scan.id)]));
    html! {
        div #scan data-poll=[poll] {
            (status(view, scan))
            @if let Some(why) = &scan.report.scan.registry_problem {
                (notice(Tone::Warning, html! {
                    strong { "The schema registry is unavailable, so records with a schema cannot be decoded. " } (why)
                }))
            }
            (content)
        }
    }
}

/// The links that download the records of a scan from `path`.
pub(crate) fn downloads(view: &View, path: &str, scan: &Snapshot) -> Markup {
    let view = View { path: path.to_owned(), ..view.clone() };
    html! {
        @if scan.status != ScanStatus::Running && scan.records().next().is_some() {
            @for (label, format) in [("Download JSON", "json"), ("Download CSV", "csv")] {
                a .button .small href=(view.with(&[("scan", &scan.id), ("cancel", ""), ("format", format)])) { (label) }
            }
        }
    }
}

/// The times that limit a scan, as the search has understood them, for use after a count of records.
pub(crate) fn range(scan: &Snapshot, zone: &Zone) -> Markup {
    let (from, to) = (scan.report.from_ms, scan.report.to_ms);
    html! {
        @for (word, time) in [(" from ", from), (if from.is_some() { " to " } else { " up to " }, to)] {
            @if let Some(time) = time { (word) span .range-time { (zone.format(time)) @if zone.is_utc() { " UTC" } } }
        }
    }
}

fn status(view: &View, scan: &Snapshot) -> Markup {
    let topics = scan.topics();
    let scanned: u64 = topics.iter().map(|topic| topic.offsets_scanned).sum();
    let total: u64 = topics.iter().map(|topic| topic.offsets).sum();
    let extent = format!("{} of {} offsets", units::count(scanned), units::count(total));
    let again = html! { a href=(view.with(&[("scan", ""), ("cancel", "")])) { "Scan again" } };
    let age = scan.started.elapsed().as_secs();
    match scan.status {
        ScanStatus::Running => html! {
            div #scan-progress .notice .info {
                progress max=(total.max(1)) value=[(total > 0).then_some(scanned)] aria-label="Scan progress" {}
                span #scan-extent {
                    strong { "Scanning: " } @if topics.is_empty() { "looking up offsets" } @else { (extent) }
                    ". The result is incomplete."
                    @if scan.report.to_ms.is_some() { " Later offsets are read too, since timestamps can be out of order." }
                }
                noscript { a .button .small href=(view.with(&[("scan", &scan.id)])) { "Update" } }
                a #scan-cancel .button .small href=(view.with(&[("scan", &scan.id), ("cancel", "yes")])) { "Cancel" }
            }
        },
        ScanStatus::Cancelled => notice(
            Tone::Warning,
            html! { strong { "The scan was cancelled after " (extent) ". " } "The result is incomplete. " (again) },
        ),
        ScanStatus::Failed => scan_error(scan.error.as_deref().unwrap_or_default()),
        ScanStatus::Finished if age >= STALE_SECONDS => html! {
            p .muted { "Records from the last " (units::duration(age * 1000)) " are not included. " (again) }
        },
        ScanStatus::Finished => html! {},
    }
}

/// Renders a scan error. Lines after the first, which point at a syntax error in a filter, are preformatted.
pub(crate) fn scan_error(why: &str) -> Markup {
    let (first, rest) = why.split_once('\n').unwrap_or((why, ""));
    html! { (unavailable("Records", first)) @if !rest.is_empty() { pre .record-error { (rest) } } }
}
