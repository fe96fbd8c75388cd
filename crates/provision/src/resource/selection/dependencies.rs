//! Finds the resources without which a selected resource cannot be applied safely.

use std::collections::{BTreeMap, BTreeSet};

use topology::internal::ir::{Side, Topology};

use crate::resource::external::subject_names;
use crate::resource::state::{Desired, Observed};
use crate::resource::{Applied, Claimed};

const ANY_USER: &str = "User:*";

/// The direct dependencies of each resource.
#[derive(Clone, Default)]
pub(super) struct Dependencies(BTreeMap<Claimed, Vec<Claimed>>);

impl Dependencies {
    pub(super) fn of(topology: &Topology, desired: &Desired, observed: &Observed, all: &BTreeSet<Claimed>) -> Self {
        let mut dependencies = Self::default();
        dependencies.add_subjects(topology, desired, all);
        dependencies.add_renames(desired);
        dependencies.add_partition_counts(topology, desired, observed);
        dependencies.add_access(desired, observed, all);
        dependencies.add_connectors(topology, desired);
        dependencies
    }

    /// These resources, and all that they depend on.
    pub(super) fn closure(mut self, mut open: Vec<Claimed>) -> BTreeSet<Claimed> {
        let mut found = BTreeSet::new();
        while let Some(resource) = open.pop() {
            open.extend(self.0.remove(&resource).unwrap_or_default());
            found.insert(resource);
        }
        found
    }

    /// The direct dependents of each resource.
    pub(super) fn reversed(self) -> Self {
        let mut dependents = Self::default();
        for (resource, needed) in self.0 {
            for needed in needed {
                dependents.add(needed, [resource.clone()]);
            }
        }
        dependents
    }

    fn add(&mut self, resource: Claimed, needed: impl IntoIterator<Item = Claimed>) {
        self.0.entry(resource).or_default().extend(needed);
    }

    fn add_subjects(&mut self, topology: &Topology, desired: &Desired, all: &BTreeSet<Claimed>) {
        for (_, declared) in topology.topics() {
            self.add(topic(&declared.name), subject_names(topology, declared).into_iter().map(Claimed::Subject));
        }
        for internal in topology.services.iter().flat_map(|service| topology.flow_topics(service)) {
            let subjects = [Side::Key, Side::Value].into_iter().flat_map(|side| internal.subjects(topology, side));
            self.add(topic(&internal.name), subjects.map(|(_, name)| Claimed::Subject(name)));
        }
        // Once a topic is removed from the manifest, only their names identify its subjects.
        for resource in all {
            if let Claimed::Subject(name) = resource
                && let Some((owner, "key" | "value")) = name.rsplit_once('-')
            {
                self.add(topic(&owner), [resource.clone()]);
            }
        }
        let external = desired.external.subjects.iter().map(|(name, external)| (name, &external.schema));
        for (name, declared) in desired.subjects.iter().chain(&desired.pinned.earlier_versions).chain(external) {
            self.add(subject(name), declared.references.iter().map(|reference| subject(&reference.subject)));
        }
        for (pin, keys) in &desired.partitioning.pins {
            for key in keys {
                self.add(subject(key), [subject(pin)]);
            }
        }
    }

    /// The old name of a topic may be deleted only after the new one has its records and schemas.
    fn add_renames(&mut self, desired: &Desired) {
        for (new, old) in &desired.renamed {
            self.add(topic(old), [topic(new)]);
        }
        for name in desired.subjects.keys() {
            if let Some((_, old)) = desired.predecessor(name) {
                self.add(subject(&old), [subject(name)]);
            }
        }
    }

    /// The topics of a stateful processor gain partitions together, so that they stay co-partitioned.
    fn add_partition_counts(&mut self, topology: &Topology, desired: &Desired, observed: &Observed) {
        let grows = |name: &String| {
            let states = desired.topic(name).zip(observed.topics.get(name));
            states.is_some_and(|(declared, seen)| !declared.keeps_partitions && declared.partitions > seen.partitions)
        };
        for (service, _) in topology.processors().filter(|(_, processor)| processor.has_state()) {
            let used = service.reads().chain(service.writes().filter(|_| service.is_aggregate()));
            let used = used.map(|id| topology[id.value].name.to_string());
            let internal = topology.flow_topics(service).into_iter().map(|internal| internal.name.to_string());
            let growing: Vec<Claimed> = used.chain(internal).filter(grows).map(Claimed::Topic).collect();
            for resource in &growing {
                self.add(resource.clone(), growing.iter().cloned());
            }
        }
    }

    /// An ACL needs its user to exist, and must not allow what the manifest denies.
    fn add_access(&mut self, desired: &Desired, observed: &Observed, all: &BTreeSet<Claimed>) {
        let Some(access) = &desired.access else { return };
        let denials: Vec<_> = access.acls.keys().filter(|acl| acl.is_denial).collect();
        for (acl, _) in access.all().filter(|(acl, _)| !acl.is_denial) {
            let user = acl.principal.strip_prefix("User:").map(|name| Claimed::User(name.to_owned()));
            let user = user.filter(|user| all.contains(user) && Applied::seen(user, observed).is_none());
            let is_for_all = acl.principal == ANY_USER;
            let general = denials.iter().filter(|denial| is_for_all || denial.principal == ANY_USER);
            self.add(Claimed::Right(acl), general.map(|denial| Claimed::Right((*denial).clone())).chain(user));
        }
    }

    fn add_connectors(&mut self, topology: &Topology, desired: &Desired) {
        let mut acls: BTreeMap<String, Vec<Claimed>> = BTreeMap::new();
        if let Some(access) = desired.access.as_ref().filter(|_| !desired.connectors.is_empty()) {
            for (acl, _) in access.all() {
                acls.entry(acl.principal.clone()).or_default().push(Claimed::Right(acl));
            }
        }
        for connector in topology.existing_connectors() {
            let topics = connector.topics.iter().chain(&connector.dead_letters);
            let topics = topics.map(|id| topic(&topology[id.value].name));
            let own = acls.get(topology.connector_principal(connector).as_str()).cloned().unwrap_or_default();
            self.add(Claimed::Connector(connector.name.to_string()), topics.chain(own));
        }
    }
}

fn topic(name: &impl ToString) -> Claimed {
    Claimed::Topic(name.to_string())
}

fn subject(name: &impl ToString) -> Claimed {
    Claimed::Subject(name.to_string())
}
