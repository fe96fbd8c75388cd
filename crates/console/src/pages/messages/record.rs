//! One record as a line that expands to its key, value and headers.
//!
//! * `part`: one key, value or header.

mod part;

use maud::{Html as Markup, html};
use monitoring::content::{Content, MAX_UNHASHED_BYTES, bounded_json, hex, visible};
use monitoring::messages::DETAILS;
use monitoring::search::TRANSACTION;
use serde_json::Value;

use self::part::PREVIEW_BYTES;
use crate::search_query::DESERIALIZER_PARAMETERS;
use crate::ui::{self, Tone, View, badge, encode, json, units};
use crate::zone::{Zone, epoch_millis};

/// The number of bytes in a hex dump of a record that has a page of its own.
const EXPANDED_DUMP_BYTES: usize = 16_384;

/// The maximum number of headers that are shown.
const MAX_HEADERS: usize = 100;

/// The largest record or value that is embedded in the page for the copy buttons.
const MAX_COPY_BYTES: usize = 20_000;

/// Whether a record is initially collapsed or expanded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fold {
    Collapsed,
    Expanded,
}

/// How a page shows its records.
pub(crate) struct Presentation {
    pub(crate) fold: Fold,
    pub(crate) zone: Zone,
    /// The parameters that a link from a record passes on, each preceded by `&`.
    inherited: String,
}

impl Presentation {
    /// An unknown time zone fails a search, so no record is then shown in the default one.
    pub(crate) fn of(view: &View) -> Self {
        let names = ["zone", "isolation"].into_iter().chain(DESERIALIZER_PARAMETERS.map(|(name, _)| name));
        let set = names.filter(|name| !matches!(view.get(name), "" | "auto"));
        Self {
            fold: if view.get("offset").is_empty() { Fold::Collapsed } else { Fold::Expanded },
            zone: Zone::named(view.get("zone")).unwrap_or_default(),
            inherited: set.map(|name| format!("&{name}={}", encode(view.get(name)))).collect(),
        }
    }
}

/// The list of records of one topic.
pub(crate) fn list<'a>(records: impl IntoIterator<Item = &'a Value>, presentation: &Presentation) -> Markup {
    html! {
        div .records-head aria-hidden="true" {
            span { "Time (" (presentation.zone.name()) ")" } span { "Partition:offset" } span { "Key" } span { "Value" }
        }
        ol .records aria-label="Records" {
            @for record in records { (row(record, &html! {}, &position(record), presentation)) }
        }
    }
}

/// Renders a record as a list item. `control`, such as a checkbox, precedes it; `location` is its second column.
pub(crate) fn row(record: &Value, control: &Markup, location: &Markup, presentation: &Presentation) -> Markup {
    html! {
        li .record id=(id(record)) {
            (control)
            details open[presentation.fold == Fold::Expanded] {
                summary {
                    (time(&record["timestamp"], &presentation.zone))
                    span .record-location { (location) }
                    span .record-key { (part::line(Content::key(record))) }
                    span .record-value { (preview(record)) }
                }
                (body(record, presentation))
            }
            (follow_link(record, presentation))
        }
    }
}

/// The id of a record's element.
pub(crate) fn id(record: &Value) -> String {
    format!("record:{}:{}:{}", json::text(&record["topic"]), record["partition"], record["offset"])
}

/// What a record shows when it is expanded.
pub(crate) fn body(record: &Value, presentation: &Presentation) -> Markup {
    html! { div .record-body { (failure(record)) (columns(record, presentation.fold)) (buttons(record, presentation)) } }
}

/// The partition and the offset, such as `3:1234`.
pub(crate) fn position(record: &Value) -> Markup {
    html! { (record["partition"]) ":" (record["offset"]) }
}

/// Renders an RFC 3339 timestamp as a `<time>` element.
pub(crate) fn time(timestamp: &Value, zone: &Zone) -> Markup {
    html! {
        @match timestamp.as_str() {
            Some(text) => time datetime=(text) {
                (epoch_millis(text).map_or_else(|| text.to_owned(), |millis| zone.format(millis)))
            },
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
    columns(record, Fold::Collapsed)
}

fn columns(record: &Value, fold: Fold) -> Markup {
    let details = &record[DETAILS];
    let limit = if fold == Fold::Expanded { EXPANDED_DUMP_BYTES } else { MAX_UNHASHED_BYTES };
    let section = |title: &str, content: Content<'_>, checksum: &Value| {
        html! { p .record-label { (title) (part::facts(content)) } (part::body(content)) (part::bytes(content, checksum, limit)) }
    };
    html! {
        div .record-columns {
            div {
                @if is_omitted(record) {
                    p .record-label { "Value" }
                    p .muted { "The value is too large for this page. Open or download the record to see it." }
                } @else { (section("Value", Content::value(record), &details["sha256"]["value"])) }
            }
            div {
                (section("Key", Content::key(record), &details["sha256"]["key"]))
                p .record-label { "Headers" }
                (headers(record))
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

/// The headers in their order. Each expands to its content and its bytes.
fn headers(record: &Value) -> Markup {
    let count = Content::headers(record).len();
    html! {
        @for (name, content) in Content::headers(record).take(MAX_HEADERS) {
            details .record-header {
                summary { span .record-header-name { (json::clipped(&name)) } ": " (part::line(content)) }
                p .record-label { (part::facts(content)) }
                (part::body(content))
                @if content.size() > 0 { (part::dump(content, MAX_UNHASHED_BYTES)) }
            }
        }
        @if count == 0 { p .muted { "None" } }
        @if count > MAX_HEADERS { p .muted { "… and " (units::count(count - MAX_HEADERS)) " more" } }
        (part::sha256(&record[DETAILS]["sha256"]["headers"]))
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
        @match record[DETAILS][TRANSACTION].as_str() {
            Some("aborted") => { (badge(Tone::Bad, "aborted")) " " },
            Some("undecided") => { (badge(Tone::Warning, "outcome not known yet")) " " },
            Some(_) => { (badge(Tone::Info, "behind an open transaction")) " " },
            None => {},
        }
        @if record["dead_letter"]["replayed"] == true { (badge(Tone::Good, "Replayed")) " " }
        // The dead-letter page already shows the error as a heading, so it is not repeated there.
        @if let (Some(error), Value::Null) = (record["headers"]["topology-error"].as_str(), &record["dead_letter"]) {
            span .bad { (visible(&error[..error.floor_char_boundary(PREVIEW_BYTES)])) } " "
        }
        @if let Some(name) = record["value_type"].as_str() { (badge(Tone::Info, name)) " " }
    }
}

/// The value on one line, after its labels.
pub(crate) fn preview(record: &Value) -> Markup {
    let value = Content::value(record);
    html! {
        (labels(record))
        @if is_omitted(record) { span .muted { "too large for this page" } }
        @else if value.format().is_none() && value.failure().is_none() { (badge(Tone::Neutral, "tombstone")) }
        @else { (part::line(value)) }
    }
}

fn is_omitted(record: &Value) -> bool {
    record[DETAILS]["is_value_omitted"] == true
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

fn buttons(record: &Value, presentation: &Presentation) -> Markup {
    let link =
        permalink(&json::text(&record["topic"]), &record["partition"], &record["offset"]) + &presentation.inherited;
    let is_small = record[DETAILS]["bytes"].as_u64().is_none_or(|bytes| bytes <= MAX_COPY_BYTES as u64);
    // The server writes the JSON, because JavaScript would round 64-bit integers.
    let copy = |value: &Value| is_small.then(|| bounded_json(value, MAX_COPY_BYTES).ok()).flatten();
    // A browser replaces these two characters in an attribute.
    let value = input_text(Content::value(record)).filter(|text| is_small && !text.contains(['\0', '\r']));
    html! {
        p .record-buttons {
            @for (label, text) in [("Copy value", value), ("Copy record", copy(record))] {
                @if let Some(text) = text { button .small .with-script type="button" data-clipboard=(text) { (label) } }
            }
            a .button .small href={ (link.replacen('?', "/download?", 1)) "&format=json" } { "Download" }
            a .button .small href=(link) { "Open" }
        }
    }
}

/// A value as it is typed into a form; `None` if it is null or too large.
fn input_text(content: Content<'_>) -> Option<String> {
    let format = content.format().filter(|_| content.size() <= MAX_COPY_BYTES)?;
    match (content.decoded(), content.json()) {
        (Some(decoded), _) => Some(decoded.to_owned()),
        _ if format == "binary" => Some(hex(&content.bytes(MAX_COPY_BYTES))),
        (_, Value::String(text)) => Some(text.clone()),
        (_, value) => bounded_json(value, MAX_COPY_BYTES).ok(),
    }
}

fn follow_link(record: &Value, presentation: &Presentation) -> Markup {
    let key = Some(Content::key(record)).filter(|key| key.size() <= MAX_COPY_BYTES).and_then(Content::search_term);
    // The lineage of a retried or dead-lettered record is that of its original topic.
    let topic = record["headers"]["topology-topic"].as_str().or(record["topic"].as_str()).unwrap_or_default();
    html! {
        @if let Some(key) = key {
            a .record-follow href={ "/follow?key=" (encode(&key)) "&topic=" (encode(topic)) (presentation.inherited) }
                aria-label={ "Follow key " (Content::key(record).line(PREVIEW_BYTES).unwrap_or_default()) } { "Follow" }
        }
    }
}
