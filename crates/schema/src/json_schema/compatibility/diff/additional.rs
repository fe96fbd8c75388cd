//! Compares `additionalProperties`, `additionalItems`, `unevaluatedProperties` and `unevaluatedItems`.

use crate::compatibility::Rule;
use crate::json_schema::Node;
use crate::json_schema::compatibility::comparison::{Comparison, places_of};
use crate::json_schema::compatibility::finding::Findings;
use crate::json_schema::compatibility::model::Rest;
use crate::json_schema::compatibility::rule::{array, object};

#[derive(Debug)]
pub(super) struct KeywordRules {
    /// The keyword as it appears in paths.
    keyword: &'static str,
    /// The keyword's name in 2020-12, if it was renamed.
    renamed: Option<&'static str>,
    noun: &'static str,
    added: &'static Rule,
    removed: &'static Rule,
    extended: &'static Rule,
    narrowed: &'static Rule,
}

pub(super) const ADDITIONAL_PROPERTIES: KeywordRules = KeywordRules {
    keyword: "additionalProperties",
    renamed: None,
    noun: "properties",
    added: object::ADDITIONAL_PROPERTIES_ADDED,
    removed: object::ADDITIONAL_PROPERTIES_REMOVED,
    extended: object::ADDITIONAL_PROPERTIES_EXTENDED,
    narrowed: object::ADDITIONAL_PROPERTIES_NARROWED,
};

pub(super) const UNEVALUATED_PROPERTIES: KeywordRules = KeywordRules {
    keyword: "unevaluatedProperties",
    renamed: None,
    noun: "properties",
    added: object::UNEVALUATED_PROPERTIES_ADDED,
    removed: object::UNEVALUATED_PROPERTIES_REMOVED,
    extended: object::UNEVALUATED_PROPERTIES_EXTENDED,
    narrowed: object::UNEVALUATED_PROPERTIES_NARROWED,
};

pub(super) const ADDITIONAL_ITEMS: KeywordRules = KeywordRules {
    keyword: "additionalItems",
    renamed: Some("items"),
    noun: "items",
    added: array::ADDITIONAL_ITEMS_ADDED,
    removed: array::ADDITIONAL_ITEMS_REMOVED,
    extended: array::ADDITIONAL_ITEMS_EXTENDED,
    narrowed: array::ADDITIONAL_ITEMS_NARROWED,
};

pub(super) const UNEVALUATED_ITEMS: KeywordRules = KeywordRules {
    keyword: "unevaluatedItems",
    renamed: None,
    noun: "items",
    added: array::UNEVALUATED_ITEMS_ADDED,
    removed: array::UNEVALUATED_ITEMS_REMOVED,
    extended: array::UNEVALUATED_ITEMS_EXTENDED,
    narrowed: array::UNEVALUATED_ITEMS_NARROWED,
};

pub(super) fn compare<'a>(
    context: &mut Comparison<'a>,
    out: &mut Findings,
    rules: &KeywordRules,
    (from, writer): (Node<'a>, Rest<'a>),
    (to, reader): (Node<'a>, Rest<'a>),
) {
    let path = format!("/{}", rules.keyword);
    let noun = rules.noun;
    let (rule, what) = match (writer, reader) {
        (Rest::Checked(writer), Rest::Checked(reader)) => {
            let outcome = context.compare_inside(writer, reader);
            return out.merge(&path, &outcome);
        }
        (Rest::Allowed, Rest::Allowed) | (Rest::Forbidden, Rest::Forbidden) => return,
        (Rest::Forbidden, _) => (rules.added, format!("the reader allows undeclared {noun}, and the writer does not")),
        (_, Rest::Forbidden) => {
            (rules.removed, format!("the reader rejects undeclared {noun}, which the writer allows"))
        }
        (Rest::Checked(_), Rest::Allowed) => {
            (rules.extended, format!("the reader leaves undeclared {noun} unchecked, which the writer checks"))
        }
        (Rest::Allowed, Rest::Checked(_)) => {
            (rules.narrowed, format!("the reader checks undeclared {noun}, which the writer leaves unchecked"))
        }
    };
    out.add(rule, path, places(rules, from, to), what);
}

fn places(rules: &KeywordRules, from: Node<'_>, to: Node<'_>) -> crate::json_schema::compatibility::finding::Places {
    let mut places = places_of(rules.keyword, from, to);
    if let Some(renamed) = rules.renamed {
        let others = places_of(renamed, from, to);
        places.writer = places.writer.or(others.writer);
        places.reader = places.reader.or(others.reader);
    }
    places
}
