//! Resolves the `schemas` of environments, and the `environments` of schemas.

use std::collections::BTreeMap;

use super::super::damage::children;
use super::super::fields::{Field, Fields, Subject};
use super::super::overrides::whole;
use super::super::presence::Environments;
use super::super::section::Section;
use super::subject::{check_version, misplaced};
use super::{Contracts, settings};
use crate::findings::Findings;
use crate::grammar::schema::{SCHEMA, SCHEMA_OVERRIDE};
use crate::internal::ir::{SchemaId, Settings};
use crate::source::Spanned;

/// Records in each environment how its schemas differ. Returns the declared settings of the overridden schemas.
pub(in crate::resolve) fn resolve<'t>(
    contracts: &Contracts<'t>,
    environments: &mut Environments<'_, 't>,
    findings: &mut Findings,
) -> BTreeMap<SchemaId, Settings> {
    exclude_subjects(contracts, environments, findings);
    let mut declared = BTreeMap::new();
    for index in 0..environments.list.len() {
        let sections = environments.fields(index, "schemas");
        for entry in Section::merge(&sections, ("schemas", SCHEMA_OVERRIDE.noun), findings).entries {
            let id = contracts.declared.find_key(&entry, findings);
            let fields = Fields::of_named(&SCHEMA_OVERRIDE, entry.key, entry.value, findings);
            let Some((id, fields)) = id.zip(fields) else { continue };
            let schema = &contracts.schemas[id.value.index()];
            if schema.subject.as_ref().is_some_and(|subject| subject.version.is_some()) {
                check_version(&fields, findings);
            }
            let own = settings::read(&fields, schema.format(), findings).or(schema.settings.clone());
            environments.overrides_mut(index).schemas.settings.insert(id.value, Spanned::new(own, whole(&entry)));
            declared.insert(id.value, schema.settings.clone());
        }
    }
    declared
}

fn exclude_subjects<'t>(contracts: &Contracts<'t>, environments: &mut Environments<'_, 't>, findings: &mut Findings) {
    let sections = environments.roots.fields("schemas");
    for (name, entry) in sections.into_iter().flat_map(|section| children(section.value)) {
        let child = |wanted: &str| children(entry).find(|(key, _)| key.text() == wanted);
        let Some((key, value)) = child("environments") else { continue };
        let field = Field { subject: Subject { noun: SCHEMA.noun, name: Some(name.text()) }, key, value };
        if child("subject").is_none() {
            let help = "move it to the topics that use the schema: their subjects exist wherever they do";
            findings.push(misplaced(&field, "needs `subject`").help(help));
            continue;
        }
        let Some(id) = contracts.declared.find_or(name.text(), &field, &[], findings) else { continue };
        for index in environments.excluded_by(&field, findings) {
            environments.overrides_mut(index).schemas.absent.insert(id, field.location());
        }
    }
}
