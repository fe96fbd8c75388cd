//! Writes records as CSV ([RFC 4180](https://www.rfc-editor.org/rfc/rfc4180)) that is safe to open in a spreadsheet.
//!
//! A spreadsheet trims text and rounds numbers, so the bytes of each key and value are also written in hexadecimal.

use monitoring::content::{Content, hex};
use monitoring::messages::DETAILS;
use monitoring::search::TRANSACTION;
use serde_json::Value;

use crate::ui::json;

/// The columns that are fields of a record's JSON.
const FIELDS: [&str; 14] = [
    "topic",
    "partition",
    "offset",
    "timestamp",
    "key",
    "value",
    "headers",
    "value_type",
    "unreadable",
    "key_format",
    "value_format",
    "key_decoded",
    "value_decoded",
    "header_list",
];

/// A spreadsheet evaluates a cell that starts with one of these characters.
const FORMULA_PREFIXES: [char; 7] = ['=', '+', '-', '@', '\t', '\r', '\n'];

/// A header line, and one line for each record.
pub(crate) fn records<'a>(records: impl IntoIterator<Item = &'a Value>) -> String {
    let header = FIELDS.join(",") + ",key_hex,value_hex,transaction";
    [header].into_iter().chain(records.into_iter().map(line)).map(|line| line + "\r\n").collect()
}

fn line(record: &Value) -> String {
    let bytes = |content: Content<'_>| cell(&content.format().map(|_| hex(&content.bytes(usize::MAX))).into());
    let bytes = [Content::key(record), Content::value(record)].map(bytes);
    let transaction = cell(&record[DETAILS][TRANSACTION]);
    let field = |field: &str| {
        let decoded = match field {
            "key" => Content::key(record).decoded(),
            "value" => Content::value(record).decoded(),
            _ => None,
        };
        decoded.map_or_else(|| cell(&record[field]), |decoded| cell(&decoded.into()))
    };
    FIELDS.into_iter().map(field).chain(bytes).chain([transaction]).collect::<Vec<_>>().join(",")
}

/// Null is an empty cell. Everything else is quoted, so that an empty string differs from null. Text that looks like
/// a guarded formula is guarded too, so that the guard can be removed again. NUL is escaped, because many
/// readers of CSV stop at it.
fn cell(value: &Value) -> String {
    if value.is_null() {
        return String::new();
    }
    let text = json::text(value).replace('\0', "\\u{0}");
    let guard = if text.trim_start_matches([' ', '\'']).starts_with(FORMULA_PREFIXES) { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}
