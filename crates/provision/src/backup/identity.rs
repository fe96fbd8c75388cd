//! Decides whether a registry treats two versions as the same schema, which gives them one id in a context.
//!
//! Registries format the same schema differently, so canonical forms are compared. A schema that cannot be parsed is
//! compared byte by byte.

use std::collections::BTreeSet;

use schema::{Document, Format, Referenced, Source, Strictness};
use serde_json::Value;

use super::{Archive, qualified};
use crate::client::registry::wire::{SchemaReference, SchemaVersion};

/// The maximum number of transitive references of a schema. Beyond it, the schema is compared byte by byte.
const MAX_REFERENCES: usize = 10_000;

/// The properties by which a registry decides whether two versions are the same schema.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SchemaIdentity {
    format: String,
    text: String,
    references: Vec<SchemaReference>,
    /// The metadata and the rules, as JSON.
    contract: [Option<String>; 2],
}

impl SchemaIdentity {
    /// The identity of a version of `archive`. References are resolved in `archive`, and then in `fallback`.
    pub(crate) fn of(version: &SchemaVersion, archive: &Archive, fallback: &Archive) -> Self {
        let text = canonical(version, [archive, fallback]).unwrap_or_else(|| version.schema.clone());
        Self {
            format: version.schema_type.clone().unwrap_or_else(|| Format::Avro.as_str().to_owned()),
            text,
            references: version.references.clone(),
            contract: [canonical_json(version.metadata.as_ref()), canonical_json(version.rule_set.as_ref())],
        }
    }

    /// Whether the two differ only in their metadata or rules.
    pub(super) fn differs_only_in_contract(&self, other: &Self) -> bool {
        let schema = |identity: &Self| Self { contract: [None, None], ..identity.clone() };
        self.contract != other.contract && schema(self) == schema(other)
    }
}

fn canonical(version: &SchemaVersion, archives: [&Archive; 2]) -> Option<String> {
    let mut search = Search { archives, seen: BTreeSet::new(), found: Vec::new() };
    search.follow(version)?;
    let source = Source { format: version.format()?, text: version.schema.as_str().into(), references: search.found };
    Some(Document::parse(&source, Strictness::Lenient).document?.canonical())
}

/// Collects the direct and transitive references of a schema, in dependency order.
struct Search<'a> {
    archives: [&'a Archive; 2],
    seen: BTreeSet<(String, u32, &'a str)>,
    found: Vec<Referenced>,
}

impl<'a> Search<'a> {
    fn follow(&mut self, version: &'a SchemaVersion) -> Option<()> {
        // Uses an explicit stack, because references that are read from files can be nested to any depth.
        let mut stack = vec![(version, 0)];
        while let Some((version, next)) = stack.last_mut() {
            let Some(reference) = version.references.get(*next) else {
                stack.pop();
                if let Some((parent, next)) = stack.last_mut() {
                    let (parent, reference) = (*parent, &parent.references[*next]);
                    *next += 1;
                    self.add(parent, reference)?;
                }
                continue;
            };
            let (subject, number, target) = self.target(version, reference)?;
            if self.seen.insert((subject, number, &reference.name)) {
                stack.push((target, 0));
            } else {
                *next += 1;
            }
            if self.seen.len() > MAX_REFERENCES {
                return None;
            }
        }
        Some(())
    }

    fn add(&mut self, parent: &'a SchemaVersion, reference: &'a SchemaReference) -> Option<()> {
        let (subject, version, target) = self.target(parent, reference)?;
        let (name, text) = (reference.name.as_str().into(), target.schema.as_str().into());
        self.found.push(Referenced { name, subject: subject.into(), version, text });
        Some(())
    }

    fn target(&self, from: &SchemaVersion, to: &SchemaReference) -> Option<(String, u32, &'a SchemaVersion)> {
        let subject = qualified(&from.subject, &to.subject);
        let number = u32::try_from(to.version).ok()?;
        let target = self.archives.iter().find_map(|archive| archive.version(&subject, number))?;
        Some((subject, number, target))
    }
}

/// Metadata or rules as canonical JSON; `None` if empty. Some registries return empty objects, and order keys
/// differently.
fn canonical_json(value: Option<&Value>) -> Option<String> {
    value.and_then(ordered).map(|value| value.to_string())
}

/// Sorts the keys of objects, and removes null and empty values.
fn ordered(value: &Value) -> Option<Value> {
    match value {
        Value::Null => None,
        Value::Array(items) if items.is_empty() => None,
        Value::Array(items) => Some(items.iter().map(|item| ordered(item).unwrap_or_default()).collect()),
        Value::Object(members) => {
            let mut members: Vec<_> =
                members.iter().filter_map(|(name, value)| Some((name.clone(), ordered(value)?))).collect();
            members.sort_by(|one, other| one.0.cmp(&other.0));
            (!members.is_empty()).then(|| members.into_iter().collect())
        }
        other => Some(other.clone()),
    }
}
