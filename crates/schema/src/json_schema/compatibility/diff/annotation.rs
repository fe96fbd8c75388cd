//! Compares annotations, which do not constrain instances: `$id`, `title`, `description` and `default`.

use crate::compatibility::Rule;
use crate::json::Json;
use crate::json_schema::Node;
use crate::json_schema::compatibility::comparison::{Comparison, places_of};
use crate::json_schema::compatibility::finding::{Findings, Places};
use crate::json_schema::compatibility::rule::general;
use crate::json_schema::compatibility::value;

const ANNOTATIONS: [(&str, &Rule); 4] = [
    ("$id", general::ID_CHANGED),
    ("title", general::TITLE_CHANGED),
    ("description", general::DESCRIPTION_CHANGED),
    ("default", general::DEFAULT_CHANGED),
];

pub(super) fn compare<'a>(context: &mut Comparison<'a>, out: &mut Findings, writer: Node<'a>, reader: Node<'a>) {
    for (keyword, rule) in ANNOTATIONS {
        let (from, to) = (spelling(keyword, writer), spelling(keyword, reader));
        let (old, new) = (writer.get(from), reader.get(to));
        let is_same = match (old, new) {
            (Some(old), Some(new)) => {
                let places = Places::new(writer.place_of(old), reader.place_of(new));
                !context.spend_text(old, new, places) || value::key(old) == value::key(new)
            }
            (old, new) => old.is_none() && new.is_none(),
        };
        if is_same {
            continue;
        }
        let places =
            Places { writer: places_of(from, writer, writer).writer, reader: places_of(to, reader, reader).reader };
        let display = |json: Option<&Json>| json.map_or("absent".to_owned(), value::display);
        out.add(
            rule,
            "",
            places,
            format!("`{to}` is {} for the reader and {} for the writer", display(new), display(old)),
        );
    }
}

/// The spelling of a keyword in the node's draft: before draft 6, `$id` was `id`.
fn spelling<'k>(keyword: &'k str, node: Node<'_>) -> &'k str {
    if keyword == "$id" { node.draft().id_keyword() } else { keyword }
}
