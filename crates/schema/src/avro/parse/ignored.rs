//! Reports custom attributes that Avro parsers drop, and that therefore never reach a registry.

use super::{Parser, Scope};
use crate::avro::name::PRIMITIVES;
use crate::avro::text::is_reserved;
use crate::json::{Json, JsonKind, Member};
use crate::{Finding, Severity};

/// The reserved attributes that a type uses besides `type`. Parsers drop any other reserved attribute. Returns `None`
/// for a reference to a named type, which keeps no attributes.
fn used_by(kind: &Json) -> Option<&'static [&'static str]> {
    Some(match kind.as_str()? {
        "record" | "error" => &["name", "namespace", "doc", "aliases", "fields"],
        "enum" => &["name", "namespace", "doc", "aliases", "symbols"],
        "fixed" => &["name", "namespace", "doc", "aliases", "size"],
        "array" => &["items"],
        "map" => &["values"],
        primitive if PRIMITIVES.contains(&primitive) => &[],
        _ => return None,
    })
}

impl Parser<'_> {
    /// Reports the attributes of a type that parsers drop, once per attribute name and file.
    pub(super) fn report_ignored(&mut self, json: &Json, kind: &Json, scope: Scope<'_>) {
        let JsonKind::Object(members) = &json.kind else { return };
        if self.validation.is_registry() {
            return;
        }
        let used = used_by(kind);
        let is_retained = |key: &str| used.is_some_and(|used| used.contains(&key) || !is_reserved(key));
        for member in members.iter().filter(|member| member.key != "type" && !is_retained(&member.key)) {
            if self.ignored.insert((scope.file, member.key.clone())) {
                self.findings.push(ignored_attribute(member, kind, scope));
            }
        }
    }
}

fn ignored_attribute(member: &Member, kind: &Json, scope: Scope<'_>) -> Finding {
    let key = &member.key;
    let message = match kind.as_str() {
        Some(kind) => format!("`{key}` has no effect beside the type `{kind}`"),
        None => format!("`{key}` has no effect on an object that wraps another type"),
    };
    let finding = Finding::new(Severity::Advice, "schema::ignored-attribute", scope.place(member.key_span), message)
        .label("dropped by every Avro parser")
        .note(
            "Custom attributes are registered with the schema, unless Avro reserves the name or the type is a \
             reference.",
        );
    match &**key {
        "doc" => finding.help("write it as the `doc` of the field"),
        _ => finding.help("write it beside the name of the field, or give it another name"),
    }
}
