//! Reads the versions of a subject that a declared schema is compared with, and their references.

use std::collections::BTreeSet;

use schema::compatibility::{Level, Policy};
use schema::{Document, Format, Referenced, Source, Strictness};
use topology::internal::ir::{Metadata, RuleSet, subject_context};

use super::{SubjectQuery, registered, request, typed};
use crate::client::registry::Client;
use crate::client::registry::wire::{Against, NewSchema, Refusal, SchemaReference, SchemaVersion, Verdict};
use crate::resource::subject::model::{DesiredSubject, Earlier, EarlierReference, ObservedSubject};

/// The maximum number of direct and transitive references of one version.
const MAX_REFERENCES: usize = 1000;

enum Visit {
    Read(SchemaReference),
    Add(Referenced),
}

impl Client {
    /// Reads the latest version, the version of the declared schema, and the versions that a changed schema must be
    /// compatible with.
    pub(super) fn versions_of(&self, query: &SubjectQuery, observed: &mut ObservedSubject) -> Result<(), Refusal> {
        let (name, wanted) = (query.subject.as_str(), &query.wanted);
        let latest = match &query.latest {
            Some(latest) => Some(latest.clone()),
            None => self.latest(name)?,
        };
        let Some(latest) = latest else { return Ok(()) };
        let format = latest.format();
        observed.declared_version = self.declared_version(query, &latest)?;
        if format != Some(wanted.format) {
            let foreign = || latest.schema_type.clone().unwrap_or_default();
            observed.other_format = Some(format.map_or_else(foreign, |format| format.to_string()));
        } else if observed.declared_version.is_none() {
            self.read_compatibility(query, &latest, observed)?;
        }
        observed.latest = Some(registered(latest));
        Ok(())
    }

    /// The version that matches the declared schema, by the registry's definition of equality or, for Protobuf, in
    /// resolved form.
    pub(super) fn declared_version(
        &self,
        query: &SubjectQuery,
        latest: &SchemaVersion,
    ) -> Result<Option<u32>, Refusal> {
        let wanted = &query.wanted;
        let Some(references) = &query.references else { return Ok(None) };
        let has_same_contract = has_contract(latest, wanted);
        if has_same_contract && latest.schema == wanted.schema && latest.references == *references {
            return Ok(Some(latest.version));
        }
        let request = request(wanted, references.clone());
        let found = self.look_up(query.subject.as_str(), &request, wanted.normalize.unwrap_or(false))?;
        if let Some(found) = found {
            return Ok(Some(found.version));
        }
        // With `normalize`, every client finds only the normalized text.
        if wanted.format == Format::Protobuf && wanted.normalize != Some(true) {
            return self.in_other_notation(query, references, latest);
        }
        // A lookup by schema alone misses a version with metadata, although a registration would return that version.
        let has_more = latest.metadata.is_some() || latest.rule_set.is_some();
        if has_same_contract && has_more && latest.references == *references {
            let texts = self.referenced(&self.qualified_references(latest))?;
            let canonical = |text: &str| {
                let source = Source { format: wanted.format, text: text.into(), references: texts.clone() };
                Document::parse(&source, Strictness::Lenient).document.map(|document| document.canonical())
            };
            let is_same = canonical(&latest.schema).is_some_and(|stored| canonical(&wanted.schema) == Some(stored));
            return Ok(is_same.then_some(latest.version));
        }
        Ok(None)
    }

    /// The newest version that differs from a declared Protobuf schema only in notation.
    fn in_other_notation(
        &self,
        SubjectQuery { subject, wanted, .. }: &SubjectQuery,
        references: &[SchemaReference],
        latest: &SchemaVersion,
    ) -> Result<Option<u32>, Refusal> {
        let resolved = |version: &SchemaVersion| -> Result<_, Refusal> {
            let references = self.referenced(&self.qualified_references(version))?;
            let source = Source { format: Format::Protobuf, text: version.schema.as_str().into(), references };
            let Some(Document::Protobuf(file)) = Document::parse(&source, Strictness::Lenient).document else {
                return Ok(None);
            };
            Ok(Some(file.resolved()))
        };
        let declared =
            SchemaVersion { schema: wanted.schema.clone(), references: references.to_vec(), ..latest.clone() };
        let Some(declared) = resolved(&declared)? else { return Ok(None) };
        for number in self.versions_up_to(subject.as_str(), latest.version)?.into_iter().rev() {
            let Some(version) = self.version(subject.as_str(), number, false)? else { continue };
            let refers_to = |to: &SchemaReference| version.references.iter().any(|own| own.subject == to.subject);
            let is_comparable = version.format() == Some(Format::Protobuf) && references.iter().all(refers_to);
            if is_comparable && has_contract(&version, wanted) && resolved(&version)?.as_ref() == Some(&declared) {
                return Ok(Some(number));
            }
        }
        Ok(None)
    }

    /// Reads the versions that a changed schema is compared with, and runs the registry's own compatibility check.
    fn read_compatibility(
        &self,
        query: &SubjectQuery,
        latest: &SchemaVersion,
        observed: &mut ObservedSubject,
    ) -> Result<(), Refusal> {
        let (name, wanted) = (query.subject.as_str(), &query.wanted);
        let level = wanted.compatibility.unwrap_or(query.defaults.level);
        let versions = if level.is_transitive() || wanted.group.is_some() {
            self.versions_up_to(name, latest.version)?
        } else {
            vec![latest.version]
        };
        for version in versions {
            let found =
                if version == latest.version { Some(latest.clone()) } else { self.version(name, version, false)? };
            let Some(found) = found else { continue };
            observed.earlier.extend(self.earlier(found)?);
        }
        let policy = |policy: Option<Policy>| policy.unwrap_or(query.defaults.policy);
        // The registry's check is meaningful only if the subject already has the declared compatibility settings.
        let has_declared_settings = observed.compatibility.unwrap_or(query.defaults.level) == level
            && policy(observed.policy) == policy(wanted.policy)
            && observed.group == wanted.group;
        if let (true, Some(references)) = (has_declared_settings && level != Level::None, &query.references) {
            let request = request(wanted, references.clone());
            observed.verdict = self.verdict(name, level, &request, wanted.normalize.unwrap_or(false))?;
        }
        Ok(())
    }

    fn verdict(
        &self,
        name: &str,
        level: Level,
        request: &NewSchema,
        normalize: bool,
    ) -> Result<Option<Verdict>, Refusal> {
        let against = if level.is_transitive() { Against::Level } else { Against::Latest };
        let response = match self.test(name, against, request, normalize) {
            Ok(None) if against == Against::Level => self.test(name, Against::Latest, request, normalize),
            response => response,
        };
        match response {
            // The registry rejects the schema as invalid, which also counts as a verdict.
            Err(refusal) if refusal.status == 422 => {
                Ok(Some(Verdict { is_compatible: false, messages: vec![refusal.message] }))
            }
            response => response,
        }
    }

    pub(crate) fn earlier(&self, version: SchemaVersion) -> Result<Option<Earlier>, Refusal> {
        let Some(format) = version.format() else { return Ok(None) };
        let references = self.referenced(&self.qualified_references(&version))?;
        let properties = typed::<Metadata>(version.metadata.as_ref()).unwrap_or_default().properties;
        let references = references.into_iter().map(|text| EarlierReference {
            name: text.name.to_string(),
            subject: text.subject.to_string(),
            version: text.version,
            schema: text.text.to_string(),
        });
        let references = references.collect();
        Ok(Some(Earlier { version: version.version, format, schema: version.schema, references, properties }))
    }

    /// The references of a version, with its context added to each subject that names none.
    pub(super) fn qualified_references(&self, version: &SchemaVersion) -> Vec<SchemaReference> {
        let referrer = self.unqualified(version.subject.clone());
        let qualified = version.references.iter().map(|to| {
            let to = to.seen_from(&referrer);
            let (context, name) = subject_context(&to.subject);
            SchemaReference { subject: format!("{context}{name}"), ..to }
        });
        qualified.collect()
    }

    /// Fetches the direct and transitive references, in dependency order.
    pub fn referenced(&self, references: &[SchemaReference]) -> Result<Vec<Referenced>, Refusal> {
        let mut found: Vec<Referenced> = Vec::new();
        let mut seen: BTreeSet<SchemaReference> = BTreeSet::new();
        let mut work: Vec<Visit> = references.iter().rev().cloned().map(Visit::Read).collect();
        while let Some(step) = work.pop() {
            match step {
                Visit::Add(text) => found.push(text),
                Visit::Read(reference) => {
                    if seen.len() == MAX_REFERENCES || !seen.insert(reference.clone()) {
                        continue;
                    }
                    let version = u32::try_from(reference.version).ok();
                    let version = match version {
                        Some(version) => self.version(&reference.subject, version, true)?,
                        None => self.latest(&reference.subject)?,
                    };
                    let Some(version) = version else { continue };
                    work.push(Visit::Add(Referenced {
                        name: reference.name.into(),
                        subject: reference.subject.as_str().into(),
                        version: version.version,
                        text: version.schema.into(),
                    }));
                    let inner = version.references.iter().rev();
                    work.extend(inner.map(|inner| Visit::Read(inner.seen_from(&reference.subject))));
                }
            }
        }
        Ok(found)
    }
}

/// Whether a version has the metadata and the rules that are declared.
fn has_contract(version: &SchemaVersion, wanted: &DesiredSubject) -> bool {
    (wanted.metadata.is_none() || typed::<Metadata>(version.metadata.as_ref()) == wanted.metadata)
        && (wanted.rules.is_none() || typed::<RuleSet>(version.rule_set.as_ref()) == wanted.rules)
}
