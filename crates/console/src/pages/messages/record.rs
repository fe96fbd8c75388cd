//! One record as a line that expands to its key, value and headers.

use maud::{Markup, html};
use monitoring::messages::DETAILS;
use serde_json::Value;

use crate::ui::{self, Tone, badge, encode, json, units};

/// The length of a key, value or error on the collapsed line: characters for a string, bytes for other JSON.
const PREVIEW_BYTES: usize = 300;

/// The largest record or value that is embedded in the page for the copy buttons.
const MAX_COPY_BYTES: usize = 20_000;

/// Whether a record is initially collapsed or expanded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fold {
    Collapsed,
    Expanded,
}

/// The list of records of one topic.
pub(crate) fn list<'a>(records: impl IntoIterator<Item = &'a Value>, fold: Fold) -> Markup {
    html! {
        div .records-head aria-hidden="true" {
            span { "Time (UTC)" } span { "Partition:offset" } span { "Key" } span { "Value" }
        }
        ol .records aria-label="Records" { @for record in records { (row(record, &html! {}, &position(record), fold)) } }
    }
}

/// Renders a record as a list item. `control`, such as a checkbox, precedes it; `location` is its second column.
pub(crate) fn row(record: &Value, control: &Markup, location: &Markup, fold: Fold) -> Markup {
    let id = format!("record:{}:{}:{}", json::text(&record["topic"]), record["partition"], record["offset"]);
    html! {
        li .record id=(id) {
            (control)
            details open[fold == Fold::Expanded] {
                summary {
                    (time(&record["timestamp"]))
                    span .record-location { (location) }
                    span .record-key { (preview(record, "key")) }
                    span .record-value { (labels(record)) (preview(record, "value")) }
                }
                div .record-body { (failure(record)) (content(record)) (buttons(record)) }
            }
            (follow_link(record))
        }
    }
}

/// The partition and the offset, such as `3:1234`.
pub(crate) fn position(record: &Value) -> Markup {
    html! { (record["partition"]) ":" (record["offset"]) }
}

/// Renders an RFC 3339 timestamp as a `<time>` element.
pub(crate) fn time(timestamp: &Value) -> Markup {
    html! {
        @match timestamp.as_str() {
            Some(text) => time datetime=(text) { (text.replace('T', " ").trim_end_matches('Z')) },
            None => span .muted { (units::UNKNOWN) },
        }
    }
}

/// The URL of the message browser with only this record.
pub(crate) fn permalink(topic: &str, partition: &Value, offset: &Value) -> String {
    format!("{}?partition={partition}&offset={offset}", ui::path("/topics", topic))
}

/// The value, the key, the headers and the schemas of a record.
pub(crate) fn content(record: &Value) -> Markup {
    let details = &record[DETAILS];
    let has_headers = record["headers"].as_object().is_some_and(|headers| !headers.is_empty());
    html! {
        div .record-columns {
            div { p .record-label { "Value" } (part(record, "value")) }
            div {
                p .record-label { "Key" } (part(record, "key"))
                p .record-label { "Headers" }
                @if has_headers { (json::tree(&record["headers"])) } @else { p .muted { "None" } }
                dl .record-facts {
                    @if let Some(name) = details["type"].as_str() { dt { "Event type" } dd { (name) } }
                    @for (title, field) in [("Value schema", "value_schema"), ("Key schema", "key_schema")] {
                        @if let Some(id) = record[field].as_u64() { dt { (title) } dd { (schema(id, &details[field])) } }
                    }
                    @if let Some(bytes) = details["bytes"].as_u64() {
                        dt { "Size" } dd { (units::approximate_bytes(units::float(bytes))) }
                    }
                }
            }
        }
    }
}

fn schema(id: u64, version: &Value) -> Markup {
    html! {
        @match version["subject"].as_str() {
            Some(subject) => {
                a href={ (ui::path("/schemas", subject)) "?version=" (version["version"]) } {
                    (subject) ", version " (version["version"])
                }
                " (id " (id) ")"
            },
            None => { "id " (id) ", version unknown" },
        }
    }
}

fn labels(record: &Value) -> Markup {
    html! {
        @if record["dead_letter"]["replayed"] == true { (badge(Tone::Good, "Replayed")) " " }
        // The dead-letter page already shows the error as a heading, so it is not repeated there.
        @if let (Some(error), Value::Null) = (record["headers"]["topology-error"].as_str(), &record["dead_letter"]) {
            span .bad { (error.chars().take(PREVIEW_BYTES).collect::<String>()) } " "
        }
        @if let Some(name) = record["value_type"].as_str() { (badge(Tone::Info, name)) " " }
    }
}

fn preview(record: &Value, side: &str) -> Markup {
    match &record[side] {
        Value::Null if record["unreadable"].get(side).is_some() => badge(Tone::Bad, "cannot be decoded"),
        Value::Null if side == "key" => html! { span .muted { "null" } },
        Value::Null if is_omitted(record) => html! { span .muted { "too large for this page" } },
        Value::Null if record["value_schema"].is_null() => badge(Tone::Neutral, "tombstone"),
        Value::String(text) => html! { (text.chars().take(PREVIEW_BYTES).collect::<String>()) },
        value => html! { (bounded_json(value, PREVIEW_BYTES).unwrap_or_else(|start| start + "…")) },
    }
}

/// Serializes a value as compact JSON. If that exceeds `limit` bytes, returns the truncated text as `Err`.
fn bounded_json(value: &Value, limit: usize) -> Result<String, String> {
    let mut buffer = vec![0; limit];
    let mut rest = buffer.as_mut_slice();
    let is_complete = serde_json::to_writer(&mut rest, value).is_ok();
    let length = limit - rest.len();
    let text = String::from_utf8_lossy(&buffer[..length]).into_owned();
    if is_complete { Ok(text) } else { Err(text) }
}

fn is_omitted(record: &Value) -> bool {
    record[DETAILS]["is_value_omitted"] == true
}

/// Renders the key or the value. If it cannot be decoded, renders the reason and its bytes instead.
fn part(record: &Value, side: &str) -> Markup {
    let unreadable = &record["unreadable"][side];
    html! {
        @if let Some(reason) = unreadable["reason"].as_str() {
            @for attempt in unreadable["tried"].as_array().into_iter().flatten() {
                p {
                    "As " (json::text(&attempt["as"])) ": "
                    @match attempt["value"].as_str() { Some(text) => code { (text) }, None => (json::text(&attempt["why"])) }
                }
            }
            @if unreadable["tried"].is_null() { p { (reason) } }
            @if let Some(bytes) = unreadable["bytes"].as_str().filter(|bytes| !bytes.is_empty()) {
                p { "In base64: " code { (json::clipped(bytes)) } }
            }
        } @else if side == "value" && is_omitted(record) {
            p .muted { "The value is too large for this page. Open or download the record to see it." }
        } @else {
            (json::tree(&record[side]))
        }
    }
}

/// The error of a dead letter, with a link to its original record.
fn failure(record: &Value) -> Markup {
    let letter = &record["dead_letter"];
    html! {
        @if let Some(topic) = letter["topic"].as_str() {
            pre .record-error { (json::clipped(letter["error"].as_str().unwrap_or_default())) }
            p {
                "Failed after " (letter["tries"]) @if letter["tries"] == 1 { " attempt" } @else { " attempts" }
                ". Original record: "
                a href=(permalink(topic, &letter["partition"], &letter["offset"])) { (topic) ":" (position(letter)) }
            }
        }
    }
}

fn buttons(record: &Value) -> Markup {
    let link = permalink(&json::text(&record["topic"]), &record["partition"], &record["offset"]);
    let is_small = record[DETAILS]["bytes"].as_u64().is_none_or(|bytes| bytes <= MAX_COPY_BYTES as u64);
    // The server writes the JSON, because JavaScript would round 64-bit integers.
    let copy = |value: &Value| is_small.then(|| bounded_json(value, MAX_COPY_BYTES).ok()).flatten();
    let value = copy(&record["value"]).map(|text| record["value"].as_str().map_or(text, str::to_owned));
    html! {
        p .record-buttons {
            @for (label, text) in [("Copy value", value.filter(|_| !record["value"].is_null())), ("Copy record", copy(record))] {
                @if let Some(text) = text { button .small .with-script type="button" data-clipboard=(text) { (label) } }
            }
            a .button .small href={ (link.replacen('?', "/download?", 1)) "&format=json" } { "Download" }
            a .button .small href=(link) { "Open" }
        }
    }
}

fn follow_link(record: &Value) -> Markup {
    let is_followable = match &record["key"] {
        Value::Null => false,
        Value::String(key) => !key.is_empty() && key.len() <= MAX_COPY_BYTES,
        key => bounded_json(key, MAX_COPY_BYTES).is_ok(),
    };
    // The lineage of a retried or dead-lettered record is that of its original topic.
    let topic = record["headers"]["topology-topic"].as_str().or(record["topic"].as_str()).unwrap_or_default();
    html! {
        @if is_followable {
            @let key = json::text(&record["key"]);
            a .record-follow href={ "/follow?key=" (encode(&key)) "&topic=" (encode(topic)) }
                aria-label={ "Follow key " (key.chars().take(PREVIEW_BYTES).collect::<String>()) } { "Follow" }
        }
    }
}
