//! A key, a value or a header: its format, its content and its bytes.
//!
//! Different bytes can have the same content, so each part also has a hex dump, and a checksum if that is incomplete.

use maud::{Html as Markup, html};
use monitoring::content::{Content, visible};
use serde_json::Value;

use crate::ui::{Tone, badge, json, units};

/// The number of bytes of a key or value on a collapsed line.
pub(super) const PREVIEW_BYTES: usize = 300;

const BYTES_PER_ROW: usize = 16;

/// The content on one line, after its format. Text has no label here.
pub(super) fn line(content: Content<'_>) -> Markup {
    html! {
        @if content.failure().is_some() {
            (badge(Tone::Bad, "cannot be decoded")) " "
        } @else if let Some(label) = content.label().filter(|label| *label != "text") {
            // The label and its space cannot be selected, so that a copied key can be pasted into a search.
            span .record-prefix { span .record-format { (label) } " " }
        }
        @if let Some(note) = content.unknown_fields() { span .record-prefix { (badge(Tone::Warning, &note)) " " } }
        @match content.line(PREVIEW_BYTES) {
            Some(text) => span .record-text { (text) },
            None => span .record-null { "null" },
        }
    }
}

/// The format and the size.
pub(super) fn facts(content: Content<'_>) -> Markup {
    html! {
        @if let Some(label) = content.label() {
            " " span .record-format { (label) } " " span .record-size { (units::plural(content.size(), "byte")) }
        }
    }
}

/// The content as a tree, or why it cannot be decoded.
pub(super) fn body(content: Content<'_>) -> Markup {
    html! {
        @if let Some(failure) = content.failure() { (attempts(failure)) }
        @if let Some(note) = content.unknown_fields() {
            p { "The record has data that its schema does not declare: " (note) ". The hex dump shows it." }
        }
        @match (content.format(), content.text(), content.decoded()) {
            (None, ..) => div .json { span .record-null { "null" } },
            (Some("binary"), ..) => {},
            (Some("json"), Some(text), _) => (json::tree_of_text(text)),
            (_, Some(text), _) => div .json { (json::string(text)) },
            (_, _, Some(decoded)) => div .json { span .numeric { (decoded) } },
            _ => (json::tree(content.json())),
        }
    }
}

/// The hex dump of the first `limit` bytes. It is open for binary data, which has no other view.
pub(super) fn bytes(content: Content<'_>, checksum: &Value, limit: usize) -> Markup {
    html! {
        @if content.size() > 0 {
            details .record-bytes open[content.format() == Some("binary")] { summary { "Hex" } (dump(content, limit)) }
        }
        (sha256(checksum))
    }
}

pub(super) fn dump(content: Content<'_>, limit: usize) -> Markup {
    let bytes = content.bytes(limit);
    html! {
        pre .hex tabindex="0" { @for (index, bytes) in bytes.chunks(BYTES_PER_ROW).enumerate() { (row(index, bytes)) } }
        @if bytes.len() < content.size() {
            p .muted { "The first " (units::count(bytes.len())) " bytes. The download has all of them." }
        }
    }
}

pub(super) fn sha256(checksum: &Value) -> Markup {
    html! { @if let Some(checksum) = checksum.as_str() { p .record-checksum { "SHA-256 " (checksum) } } }
}

fn row(index: usize, bytes: &[u8]) -> String {
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x} ")).collect();
    let text: String = bytes.iter().map(|byte| if byte.is_ascii_graphic() { char::from(*byte) } else { '.' }).collect();
    format!("{:04x}  {digits:width$} {text}\n", index * BYTES_PER_ROW, width = 3 * BYTES_PER_ROW)
}

fn attempts(failure: &Value) -> Markup {
    html! {
        @for attempt in failure["tried"].as_array().into_iter().flatten() {
            p {
                "As " (json::text(&attempt["as"])) ": "
                @match attempt["value"].as_str() {
                    Some(text) => code { (visible(text)) },
                    None => (json::text(&attempt["why"])),
                }
            }
        }
        @if failure["tried"].is_null() { p { (json::text(&failure["reason"])) } }
    }
}
