//! Reads the attributes of schema objects, and reports those that are missing or have the wrong JSON type.

use std::collections::BTreeSet;

use super::{JavaRejects, Parser, Scope};
use crate::avro::name::{dotted_name_problem, simple_name_problem};
use crate::json::{Json, JsonKind, Text};
use crate::{Finding, Severity};

impl Parser<'_> {
    /// Reads a required attribute.
    pub(super) fn required<'j>(
        &mut self,
        owner: &'j Json,
        what: &str,
        key: &str,
        scope: Scope<'_>,
    ) -> Option<&'j Json> {
        let value = owner.get(key);
        if value.is_none() {
            let anchor = owner.get("name").or_else(|| owner.get("type")).filter(|json| json.as_str().is_some());
            let place = scope.place(anchor.unwrap_or(owner).span);
            let finding = Finding::error("schema::missing-attribute", place, format!("{what} has no `{key}`"))
                .label(format!("`{key}` is missing here"))
                .help(format!("add `\"{key}\": ...` to this object"));
            self.report(finding);
        }
        value
    }

    pub(super) fn list<'j>(&mut self, value: &'j Json, what: &str, scope: Scope<'_>) -> &'j [Json] {
        let items = value.as_array();
        if items.is_none() {
            self.wrong_kind(value, what, "an array", scope);
        }
        items.unwrap_or_default()
    }

    /// Reads an integer from 0 to 2^31 - 1.
    pub(super) fn size(&mut self, value: &Json, what: &str, scope: Scope<'_>) -> Option<u32> {
        let size = as_u32(value).filter(|size| i32::try_from(*size).is_ok());
        if size.is_none() {
            self.wrong_kind(value, what, "an integer from 0 to 2147483647", scope);
        }
        size
    }

    /// Reads `doc`. As in Java, a value that is not a string is ignored.
    pub(super) fn doc(&mut self, owner: &Json, scope: Scope<'_>) -> Option<Text> {
        let doc = optional(owner, "doc")?;
        if doc.as_str().is_none() {
            let finding = wrong_kind(doc, "the `doc`", "a string", scope);
            self.report(Finding { severity: Severity::Warning, ..finding.help("write it in quotes, or remove it") });
        }
        doc.as_text().cloned()
    }

    /// Reads and validates the `aliases` of a named type.
    pub(super) fn aliases<'j>(&mut self, owner: &'j Json, scope: Scope<'_>) -> Vec<&'j str> {
        self.alias_list(owner, JavaRejects::IfValidating, scope)
    }

    /// Reads the `aliases` of a field, whose syntax Java does not validate.
    pub(super) fn field_aliases<'j>(&mut self, owner: &'j Json, scope: Scope<'_>) -> Vec<&'j str> {
        self.alias_list(owner, JavaRejects::Never, scope)
    }

    fn alias_list<'j>(&mut self, owner: &'j Json, java_rejects: JavaRejects, scope: Scope<'_>) -> Vec<&'j str> {
        let Some(aliases) = owner.get("aliases") else { return Vec::new() };
        let items = self.list(aliases, "the list of `aliases`", scope);
        let grammar = Grammar { problem: dotted_name_problem, java_rejects };
        let mut seen = BTreeSet::new();
        let names = items.iter().filter_map(|alias| self.name(alias, "alias", grammar, scope).map(|name| &**name));
        names.filter(|name| seen.insert(*name)).collect()
    }

    /// Reads and validates a simple name.
    pub(super) fn simple_name<'j>(&mut self, json: &'j Json, what: &str, scope: Scope<'_>) -> Option<&'j Text> {
        self.name(json, what, Grammar { problem: simple_name_problem, java_rejects: JavaRejects::IfValidating }, scope)
    }

    /// Reads and validates a name that may contain dots.
    pub(super) fn dotted_name<'j>(&mut self, json: &'j Json, what: &str, scope: Scope<'_>) -> Option<&'j Text> {
        self.name(json, what, Grammar { problem: dotted_name_problem, java_rejects: JavaRejects::IfValidating }, scope)
    }

    fn name<'j>(&mut self, json: &'j Json, what: &str, grammar: Grammar, scope: Scope<'_>) -> Option<&'j Text> {
        let Some(name) = json.as_text() else {
            self.wrong_kind(json, &format!("the name of this {what}"), "a string", scope);
            return None;
        };
        if let Some(problem) = (grammar.problem)(name) {
            let finding = Finding::error(
                "schema::name",
                scope.place(json.span),
                format!("{what} `{name}` is not an Avro name: it {problem}"),
            )
            .label("not a valid name")
            .note("Avro allows names of the form `[A-Za-z_][A-Za-z0-9_]*`, so that every language can use them.");
            // Java validates only the part of an alias after the last dot.
            let is_unchecked_by_java =
                what == "alias" && name.rsplit('.').next().and_then(simple_name_problem).is_none();
            self.report_if(if is_unchecked_by_java { JavaRejects::Never } else { grammar.java_rejects }, finding);
        }
        Some(name)
    }

    pub(super) fn wrong_kind(&mut self, value: &Json, what: &str, expected: &str, scope: Scope<'_>) {
        self.report(wrong_kind(value, what, expected, scope));
    }
}

/// Reads an optional attribute. Like Java, this treats `null` as absent.
pub(super) fn optional<'j>(owner: &'j Json, key: &str) -> Option<&'j Json> {
    owner.get(key).filter(|value| value.kind != JsonKind::Null)
}

/// A validator for names, and whether Java enforces it.
#[derive(Clone, Copy)]
struct Grammar {
    problem: fn(&str) -> Option<String>,
    java_rejects: JavaRejects,
}

pub(super) fn wrong_kind(value: &Json, what: &str, expected: &str, scope: Scope<'_>) -> Finding {
    let found = match &value.kind {
        JsonKind::Number(text) => format!("`{text}`"),
        _ => value.describe().to_owned(),
    };
    Finding::error("schema::attribute-type", scope.place(value.span), format!("{what} must be {expected}, not {found}"))
        .label(format!("{found} here"))
}

pub(super) fn as_u32(value: &Json) -> Option<u32> {
    match &value.kind {
        JsonKind::Number(text) => text.parse().ok(),
        _ => None,
    }
}
