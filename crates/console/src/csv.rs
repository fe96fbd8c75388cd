//! Writes records as CSV ([RFC 4180](https://www.rfc-editor.org/rfc/rfc4180)) that is safe to open in a spreadsheet.

use serde_json::Value;

use crate::ui::json;

const COLUMNS: [&str; 9] =
    ["topic", "partition", "offset", "timestamp", "key", "value", "headers", "value_type", "unreadable"];

/// A spreadsheet evaluates a cell that starts with one of these characters.
const FORMULA_PREFIXES: [char; 7] = ['=', '+', '-', '@', '\t', '\r', '\n'];

/// A header line, and one line for each record.
pub(crate) fn records<'a>(records: impl IntoIterator<Item = &'a Value>) -> String {
    let lines = records.into_iter().map(|record| COLUMNS.map(|column| cell(&record[column])).join(","));
    [COLUMNS.join(",")].into_iter().chain(lines).map(|line| line + "\r\n").collect()
}

/// Null is an empty cell. Everything else is quoted, so that an empty string differs from null.
fn cell(value: &Value) -> String {
    if value.is_null() {
        return String::new();
    }
    let text = json::text(value);
    let guard = if text.trim_start_matches(' ').starts_with(FORMULA_PREFIXES) { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}
