//! The parts of the Language Server Protocol's parameters that the server reads.

use serde::{Deserialize, Serialize};

/// A line and a column, both from 0. The column counts code units of the negotiated encoding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub(crate) struct Position {
    pub(crate) line: usize,
    pub(crate) character: usize,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Range {
    pub(crate) start: Position,
    pub(crate) end: Position,
}

#[derive(Deserialize)]
pub(crate) struct TextDocument {
    pub(crate) uri: String,
    pub(crate) version: Option<i64>,
    pub(crate) text: Option<String>,
}

/// The parameters of `didOpen`, `didChange` and `didClose`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct DocumentEvent {
    pub(crate) text_document: TextDocument,
    #[serde(default)]
    pub(crate) content_changes: Vec<ContentChange>,
}

#[derive(Deserialize)]
pub(crate) struct ContentChange {
    /// `None` for the whole document.
    pub(crate) range: Option<Range>,
    pub(crate) text: String,
}

/// The parameters of the requests about a position or a range.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Query {
    pub(crate) text_document: TextDocument,
    pub(crate) position: Option<Position>,
    pub(crate) range: Option<Range>,
    pub(crate) new_name: Option<String>,
    #[serde(default)]
    pub(crate) context: Option<Context>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Context {
    #[serde(default)]
    pub(crate) include_declaration: bool,
}
