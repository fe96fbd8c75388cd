//! Compares the logical types of strings and integers.

use crate::json_schema::Node;
use crate::json_schema::compatibility::comparison::places_of;
use crate::json_schema::compatibility::finding::Findings;
use crate::json_schema::compatibility::rule::extra;
use crate::json_schema::logical::LogicalType;

pub(super) fn compare(out: &mut Findings, writer: Node<'_>, reader: Node<'_>) {
    let Ok(Some(new)) = LogicalType::of(reader) else { return };
    let (rule, old) = match LogicalType::of(writer) {
        Ok(Some(old)) if old == new => return,
        Ok(Some(old)) => (extra::LOGICAL_TYPE_CHANGED, old.to_string()),
        _ => (extra::LOGICAL_TYPE_ADDED, "no logical type".to_owned()),
    };
    let what = format!("the reader has {new} and the writer has {old}");
    out.add(rule, format!("/{}", LogicalType::KEYWORD), places_of(LogicalType::KEYWORD, writer, reader), what);
}
