//! The records of a topic.

use maud::{Markup, html};
use serde_json::Value;

use super::unknown;
use crate::system::{Records, Wanted};

/// The most characters of a key or value that are shown.
const MOST_LETTERS: usize = 4_000;

pub(crate) fn messages(wanted: &Wanted, records: &Result<Records, String>, is_live: bool) -> Markup {
    html! {
        form {
            label { "From " input name="from" value=(wanted.from) placeholder="-50" autocomplete="off"; }
            " " label { "Filter " input name="filter" value=(wanted.filter) size="40" placeholder="value.amount > 10" autocomplete="off"; }
            " " label { input type="checkbox" name="live" value="yes" checked[is_live]; " Follow" }
            " " button { "Show" }
        }
        p {
            "“From” is " code { "earliest" } ", an offset, " code { "-50" } " for the last 50 of each partition, " code { "10m" }
            ", or a time such as " code { "2026-03-01T09:30:00Z" } "."
        }
        @match records {
            Ok(records) => (list(records)),
            Err(why) => (unknown(why)),
        }
    }
}

fn list(Records { records, note }: &Records) -> Markup {
    html! {
        @if let Some(note) = note { p { (note) } }
        @if records.is_empty() {
            p { "No matching records." }
        } @else {
            div .wide tabindex="0" role="region" aria-label="Records" {
                table {
                    thead { tr { th { "Partition" } th { "Offset" } th { "Time" } th { "Key" } th { "Value" } th { "Headers" } } }
                    tbody { @for record in records { (row(record)) } }
                }
            }
        }
    }
}

fn row(record: &Value) -> Markup {
    let headers = record["headers"].as_object().filter(|headers| !headers.is_empty());
    html! {
        tr {
            td .number { (record["partition"]) }
            td .number { (record["offset"]) }
            td { time { (record["timestamp"].as_str().unwrap_or_default()) } }
            td { (part(record, "key")) }
            td { (part(record, "value")) }
            td { @if headers.is_some() { pre { (clipped(&text(&record["headers"]))) } } }
        }
    }
}

/// A key or a value; or why it cannot be read, with its bytes.
pub(super) fn part(record: &Value, name: &str) -> Markup {
    let unreadable = &record["unreadable"][name];
    html! {
        @if let Some(reason) = unreadable["reason"].as_str() {
            @match unreadable["tried"].as_array() {
                None => p .bad { "cannot be read: " (reason) },
                Some(tried) => {
                    p .bad { "cannot be read" }
                    @for tried in tried { (attempt(tried)) }
                },
            }
            pre { (clipped(unreadable["bytes"].as_str().unwrap_or_default())) }
        } @else {
            pre { @match record[name].as_str() { Some(text) => (clipped(text)), None => (clipped(&text(&record[name]))) } }
        }
    }
}

/// What came of taking bytes for something.
fn attempt(tried: &Value) -> Markup {
    html! {
        p {
            "as " (text(&tried["as"])) ": "
            @match tried["value"].as_str() { Some(value) => code { (value) }, None => (text(&tried["why"])) }
        }
    }
}

/// A text as it is, anything else as JSON.
pub(super) fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| format!("{value:#}"), str::to_owned)
}

fn clipped(text: &str) -> String {
    match text.char_indices().nth(MOST_LETTERS) {
        None => text.to_owned(),
        Some((end, _)) => format!("{} … and {} more bytes", &text[..end], text.len() - end),
    }
}
