//! What a search did not read: warnings if matches may be missing, and notes on offsets that hold no readable record.

use maud::{Html as Markup, html};
use monitoring::omission::{Omission, OmissionReason};

use crate::search_query::READ_UNCOMMITTED;
use crate::ui::{Tone, View, empty, notice};

/// A notice for each omission that makes the result incomplete. The link to the next page covers the limit.
pub(super) fn warnings(view: &View, omissions: &[Omission]) -> Markup {
    let warned =
        omissions.iter().filter(|omission| omission.may_hide_matches && omission.reason != OmissionReason::Limit);
    html! { @for omission in warned { (warning(omission, &uncommitted_link(view, omission))) } }
}

/// The notice for one omission, followed by what the user can do about it.
pub(crate) fn warning(omission: &Omission, remedy: &Markup) -> Markup {
    let tone = if omission.is_failure() { Tone::Bad } else { Tone::Warning };
    notice(tone, html! { strong { "Incomplete. " } (omission.message) " " (remedy) })
}

/// One line with the omissions that hide nothing that a consumer could read.
pub(super) fn notes(omissions: &[Omission]) -> Markup {
    let mut notes = omissions.iter().filter(|omission| !omission.may_hide_matches).peekable();
    html! { @if notes.peek().is_some() { p .records-notes { @for omission in notes { (omission.message) " " } } } }
}

/// The link to the same search with `read_uncommitted`, if that would read the omitted records.
pub(super) fn uncommitted_link(view: &View, omission: &Omission) -> Markup {
    let changes = [("isolation", READ_UNCOMMITTED), ("scan", ""), ("cancel", "")];
    html! {
        @if matches!(omission.reason, OmissionReason::OpenTransaction | OmissionReason::Aborted) {
            a href=(view.with(&changes)) { "Read uncommitted" }
        }
    }
}

/// Explains why the link to a single record shows none.
pub(super) fn missing_record(view: &View, omissions: &[Omission]) -> Markup {
    const NO_RECORD: &str = "No record at this offset";
    let Some(omission) = omissions.first() else {
        return empty("The record does not match", "Clear the key, the filter and the times to see it.");
    };
    let (title, why) = match omission.reason {
        OmissionReason::Deleted => {
            (NO_RECORD, "Retention or a delete request has removed it: it is below the log start offset.")
        }
        OmissionReason::Compacted => (NO_RECORD, "Compaction has removed it."),
        OmissionReason::TransactionMarker => {
            (NO_RECORD, "It holds a transaction marker, which commits or aborts a transaction.")
        }
        OmissionReason::BeyondEnd => (NO_RECORD, omission.message.as_str()),
        OmissionReason::Aborted => {
            ("This record was aborted", "Its transaction was aborted, so read_committed consumers skip it.")
        }
        OmissionReason::OpenTransaction => (
            "This offset is behind an open transaction",
            "It is not below the last stable offset, so read_committed consumers wait until the transaction ends.",
        ),
        _ => ("This offset could not be read", omission.message.as_str()),
    };
    // The record that follows is what a consumer at this offset receives.
    let onward = view.with(&[("from", view.get("offset")), ("offset", ""), ("scan", ""), ("cancel", "")]);
    empty(
        title,
        html! { (why) span .record-remedies { (uncommitted_link(view, omission)) a href=(onward) { "Browse from here" } } },
    )
}
