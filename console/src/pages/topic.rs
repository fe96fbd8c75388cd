//! One topic: its settings, and records of it.

use maud::{Markup, html};
use provision::Layout;
use serde_json::Value;
use topology::Topology;

use super::partitions::partitions;
use super::settings::settings;
use super::topics::{standing, users};
use super::{Place, Renewal, page, unknown};
use crate::system::{Records, Wanted};
use crate::watch::Seen;

/// More letters of a key or value are not shown.
const MOST_LETTERS: usize = 4_000;

/// What the cluster has said of it.
pub(crate) struct Found<'a> {
    pub(crate) records: &'a Result<Records, String>,
    pub(crate) layout: &'a Result<Layout, String>,
    /// Whether new ones come by themselves.
    pub(crate) is_live: bool,
}

pub(crate) fn topic(
    place: &Place,
    topology: Option<&Topology>,
    seen: &Seen,
    name: &str,
    wanted: &Wanted,
    found: &Found<'_>,
) -> Markup {
    let renewal = if found.is_live { Renewal::Live } else { Renewal::OnRequest };
    let users = topology.map(users).unwrap_or_default().remove(name).unwrap_or_default();
    let declared = topology.and_then(|topology| topology.topics.iter().find(|topic| topic.name.as_str() == name));
    let content = html! {
        @if let Some(doc) = declared.and_then(|topic| topic.doc.as_ref()) { p { (doc) } }
        @if let Ok(comparison) = &seen.comparison {
            dl {
                dt { "Manifest" } dd { (standing(comparison, name)) }
                @for (what, services) in [("Producers", users.writers), ("Consumers", users.readers)] {
                    @if !services.is_empty() { dt { (what) } dd { (services.join(", ")) } }
                }
            }
            (settings(comparison, name))
        }
        h2 { "Records" }
        form {
            label { "From " input name="from" value=(wanted.from) placeholder="-50" autocomplete="off"; }
            " " label { "Filter " input name="filter" value=(wanted.filter) size="40" placeholder="value.amount > 10" autocomplete="off"; }
            " " label { input type="checkbox" name="live" value="yes" checked[renewal == Renewal::Live]; " Follow" }
            " " button { "Show" }
        }
        p {
            "“From” is " code { "earliest" } ", an offset, " code { "-50" } " for the last 50 of each partition, " code { "10m" }
            ", or a time such as " code { "2026-03-01T09:30:00Z" } "."
        }
        @match found.records {
            Ok(records) => (list(records)),
            Err(why) => (unknown(why)),
        }
        (partitions(found.layout, name))
    };
    page(place, "/topics", name, renewal, &content)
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
