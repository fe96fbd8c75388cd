//! Resolves the key `environments` of declarations, once the environments are known.

use std::sync::Arc;

use super::damage::children;
use super::declared::Declared;
use super::fields::{Field, Subject};
use super::policy::non_empty;
use super::section::Roots;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{ConnectorId, Environment, Overrides, ServiceId, TopicId};

/// The declarations that have `environments`, each with that field.
pub(super) type OnlyIn<'t, Id> = Vec<(Id, Field<'t>)>;

/// The environments, for the sections that are resolved after them.
pub(super) struct Environments<'s, 't> {
    pub(super) roots: &'s Roots<'t>,
    pub(super) list: &'s mut [Environment],
    pub(super) names: &'s Declared<'t, usize>,
}

impl<'t> Environments<'_, 't> {
    /// The field with this key in each file's entry for an environment.
    pub(super) fn fields(&self, environment: usize, wanted: &str) -> Vec<Field<'t>> {
        let entries = self.roots.fields("environments").into_iter().flat_map(|section| children(section.value));
        let own = entries.filter(|(name, _)| name.text() == self.list[environment].name.as_str());
        let fields = own.filter_map(|(name, entry)| {
            let (key, value) = children(entry).find(|(key, _)| key.text() == wanted)?;
            Some(Field { subject: Subject { noun: "environment", name: Some(name.text()) }, key, value })
        });
        fields.collect()
    }

    /// The indexes of the environments that an `environments` field omits.
    pub(super) fn excluded_by(&self, field: &Field<'t>, findings: &mut Findings) -> Vec<usize> {
        excluded(field, (self.names, self.list.len()), findings)
    }

    pub(super) fn overrides_mut(&mut self, index: usize) -> &mut Overrides {
        Arc::make_mut(&mut self.list[index].overrides)
    }
}

fn excluded<'t>(
    field: &Field<'t>,
    (names, count): (&Declared<'t, usize>, usize),
    findings: &mut Findings,
) -> Vec<usize> {
    let items = non_empty(field, "a list of environments", findings);
    let found: Vec<_> = items.iter().map(|item| Some(names.find(item, findings)?.value)).collect();
    // Ignore a list that has an error, so that it causes no further findings.
    let is_valid = !found.is_empty() && !found.contains(&None);
    (0..count).filter(|index| is_valid && !found.contains(&Some(*index))).collect()
}

/// Records in each environment which declarations it lacks.
pub(super) fn resolve<'t>(
    (topics, services, connectors): (&OnlyIn<'t, TopicId>, &OnlyIn<'t, ServiceId>, &OnlyIn<'t, ConnectorId>),
    environments: &mut [Environment],
    names: &Declared<'t, usize>,
    findings: &mut Findings,
) {
    let count = environments.len();
    let mut lacking = |field: &Field<'t>| excluded(field, (names, count), findings);
    for (id, field) in topics {
        for index in lacking(field) {
            Arc::make_mut(&mut environments[index].overrides).namespace.absent_topics.insert(*id, field.location());
        }
    }
    for (id, field) in services {
        for index in lacking(field) {
            Arc::make_mut(&mut environments[index].overrides).namespace.absent_services.insert(*id, field.location());
        }
    }
    for (id, field) in connectors {
        for index in lacking(field) {
            Arc::make_mut(&mut environments[index].overrides).namespace.absent_connectors.insert(*id, field.location());
        }
    }
    for environment in environments.iter() {
        unused_overrides(environment, findings);
    }
}

/// Reports the overrides of declarations that an environment lacks.
fn unused_overrides(environment: &Environment, findings: &mut Findings) {
    let (name, overrides) = (&environment.name, &environment.overrides);
    let topics = overrides.namespace.absent_topics.iter();
    let topics = topics.filter_map(|(id, list)| Some(("topic", overrides.topics.get(id)?.location, *list)));
    let services = overrides.namespace.absent_services.iter();
    let services = services.filter_map(|(id, list)| Some(("service", overrides.services.get(id)?.location, *list)));
    let connectors = overrides.namespace.absent_connectors.iter();
    let connectors =
        connectors.filter_map(|(id, list)| Some(("connector", overrides.connectors.get(id)?.location, *list)));
    for (noun, entry, list) in topics.chain(services).chain(connectors) {
        let message = format!("environment `{name}` overrides a {noun} that it does not have");
        findings.push(
            Diagnostic::warning("environment::unused-override", message)
                .label(entry, "this has no effect")
                .label(list, format!("the {noun} exists only in these environments"))
                .help(format!("remove the override, or add `{name}` to the `environments` of the {noun}")),
        );
    }
}
