//! Resolves the application's own types, which take the place of generated ones.

use std::collections::BTreeSet;

use schema::avro::NamedKind;
use schema::internal::CollectMap as _;

use super::notation::{self, Notation};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{ApplicationTypes, CrateDependency, SchemaId, SchemaKind};
use crate::resolve::contract::Contracts;
use crate::resolve::dependency;
use crate::resolve::fields::{Field, Fields};

/// The crates that the events crate already depends on.
const EVENTS_CRATES: [&str; 5] = ["prost", "prost-types", "serde", "serde-json", "topology-codec"];

/// The schemas that entries can name.
pub(super) struct Bindable<'a, 't> {
    pub(super) contracts: &'a Contracts<'t>,
    /// The schemas of the topics' keys.
    pub(super) keys: &'a BTreeSet<SchemaId>,
}

impl Bindable<'_, '_> {
    /// Reads `types` and `dependencies`.
    pub(super) fn rust(
        &self,
        fields: &Fields<'_>,
        findings: &mut Findings,
    ) -> (ApplicationTypes, Vec<CrateDependency>) {
        let types = self.entries(fields.get("types"), &notation::RUST_TYPE, |id| self.json_refusal(id), findings);
        let crates = fields.get("dependencies").and_then(|field| field.named_entries(findings)).unwrap_or_default();
        for path in types.values() {
            let name = path.value.split("::").next().unwrap_or_default();
            if crates.iter().all(|entry| entry.key_name().replace('-', "_") != name) {
                findings.push(
                    Diagnostic::error("reference::unresolved", format!("crate `{name}` is not declared"))
                        .label(path.location, "this type needs it")
                        .note("The generated crates depend on the crate with the type, so it cannot be that of a service.")
                        .help(format!("add `dependencies: {{ {name}: {{ path: DIRECTORY }} }}` beside `types`")),
                );
            }
        }
        (types, crates.iter().filter_map(|entry| dependency::read(entry, &EVENTS_CRATES, findings)).collect())
    }

    /// Reads `classes`.
    pub(super) fn python(&self, fields: &Fields<'_>, findings: &mut Findings) -> ApplicationTypes {
        self.entries(fields.get("classes"), &notation::PYTHON_CLASS, |id| self.json_refusal(id), findings)
    }

    /// Reads `classes`.
    pub(super) fn java(&self, fields: &Fields<'_>, findings: &mut Findings) -> ApplicationTypes {
        let avro = &self.contracts.avro;
        let refusal = |id: SchemaId| match self.contracts.schemas[id.index()].kind {
            SchemaKind::Avro { root } => {
                let is_record = avro.wrapped(root).is_none() && matches!(avro.get(root).kind, NamedKind::Record(_));
                (!is_record).then_some("an Avro schema that is not a record")
            }
            SchemaKind::Protobuf { .. } => None,
            SchemaKind::Json { .. } => self.json_refusal(id),
        };
        self.entries(fields.get("classes"), &notation::CLASS, refusal, findings)
    }

    fn json_refusal(&self, id: SchemaId) -> Option<&'static str> {
        match self.contracts.schemas[id.index()].kind {
            SchemaKind::Json { .. } => self.keys.contains(&id).then_some("the JSON Schema of a key"),
            _ => Some("not a JSON Schema"),
        }
    }

    /// `refusal` describes a schema that cannot have an existing type.
    fn entries(
        &self,
        field: Option<Field<'_>>,
        notation: &Notation,
        refusal: impl Fn(SchemaId) -> Option<&'static str>,
        findings: &mut Findings,
    ) -> ApplicationTypes {
        let entries = field.and_then(|field| field.named_entries(findings)).unwrap_or_default();
        let read = |entry: &Field<'_>| {
            let name = notation.read(entry, findings);
            let id = self.contracts.declared.find_key(entry, findings)?.value;
            if let Some(label) = refusal(id) {
                let message = format!("schema `{}` cannot be bound to an existing type", entry.key_name());
                findings.push(
                    Diagnostic::error("package::unbindable-schema", message)
                        .label(entry.key.location(), label)
                        .note(
                            "JSON values can have an existing type, and in Java also Avro records and Protobuf messages. \
                             A JSON key cannot, because other bytes would change its partition.",
                        )
                        .help("remove the entry, and use the generated type"),
                );
                return None;
            }
            Some((self.contracts.with_root(id, entry, findings)?, name?))
        };
        entries.iter().filter_map(read).collect_map()
    }
}
