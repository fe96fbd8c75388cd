//! Records the flows of an export, so that the next export can print the steps that `topology apply` prints for an edit.

use std::collections::BTreeMap;

use codec::flow_record::FlowRecord;
use codec::internal::migration::verdict;
use codec::internal::wanted_flow::apply_command;
use codec::state_identity::StateIdentity;
use topology::internal::compatibility::StoreChange;
use topology::internal::ir::{Environment, FlowRole, Processor, Service, Topology};

use super::inventory::MARKER;
use crate::name;

/// The stateful processors of an export.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Flows {
    /// The identity of each store, by its changelog.
    stores: BTreeMap<String, StateIdentity>,
    /// A hash of the sources, sinks and groups of all processors; `None` if none has state, and in exports of 0.3.0.
    paths: Option<u32>,
}

/// What the edits of the flows need besides a rollout.
#[derive(Default)]
pub(super) struct FlowEdits<'t> {
    /// The processors that migrate during the rollout, each with the values that it deletes.
    pub(super) in_rollout: Vec<(&'t Service, Vec<String>)>,
    pub(super) by_command: Vec<&'t Service>,
    /// The processors whose state cannot be migrated.
    pub(super) refused: Vec<&'t Service>,
    /// The processors with any edit of a store.
    pub(super) edited: Vec<&'t Service>,
}

impl Flows {
    pub(crate) fn of(topology: &Topology, environment: &Environment) -> Self {
        let stores: BTreeMap<_, _> =
            topology.deployed_services().flat_map(|service| stores(topology, environment, service)).collect();
        let paths = (!stores.is_empty()).then(|| {
            let records: Vec<u8> = topology.flow_records().values().flat_map(FlowRecord::to_bytes).collect();
            name::hash(&String::from_utf8_lossy(&records))
        });
        Self { stores, paths }
    }

    /// Applies a line of an inventory, without its marker.
    pub(super) fn add(&mut self, entry: &str) {
        if let Some(hash) = entry.strip_prefix("paths ") {
            self.paths = u32::from_str_radix(hash, 16).ok();
        } else if let Some((changelog, json)) = entry.strip_prefix("store ").and_then(|rest| rest.split_once(' ')) {
            self.stores.extend(serde_json::from_str(json).ok().map(|identity| (changelog.to_owned(), identity)));
        }
    }

    /// The comment lines to append to a YAML file or a unit.
    pub(crate) fn comment(&self) -> String {
        let store = |(changelog, identity)| format!("{MARKER}store {changelog} {}\n", serde_json::json!(identity));
        self.paths
            .map(|hash| format!("{MARKER}paths {hash:08x}\n"))
            .into_iter()
            .chain(self.stores.iter().map(store))
            .collect()
    }

    /// Whether these flows are known, and differ from those of `topology`.
    pub(super) fn are_edited(&self, topology: &Topology, environment: &Environment) -> bool {
        self.paths.is_some() && *self != Self::of(topology, environment)
    }

    pub(super) fn edits<'t>(&self, topology: &'t Topology, environment: &Environment) -> FlowEdits<'t> {
        let mut edits = FlowEdits::default();
        for service in topology.deployed_services() {
            let own = stores(topology, environment, service);
            let pairs = || own.iter().filter_map(|(changelog, own)| Some((own, self.stores.get(changelog)?)));
            let changes = pairs().filter_map(|(own, old)| StoreChange::between(own, old));
            let changes: Vec<StoreChange> = changes.filter(|change| change.needs_savepoint).collect();
            edits.edited.extend(pairs().any(|(own, old)| own != old).then_some(service));
            if pairs().any(|(own, old)| verdict(own, old).is_err()) {
                edits.refused.push(service);
            } else if !changes.iter().all(StoreChange::migrates_in_rollout) {
                edits.by_command.push(service);
            } else if !changes.is_empty() {
                edits.in_rollout.push((service, changes.iter().flat_map(StoreChange::deleted_values).collect()));
            }
        }
        edits
    }
}

impl FlowEdits<'_> {
    /// The arguments that `topology apply` needs for the rollout.
    pub(super) fn consent(&self) -> String {
        let values =
            self.in_rollout.iter().flat_map(|(service, values)| values.iter().map(|it| (service.name.as_str(), it)));
        apply_command(values).trim_start_matches("topology apply").to_owned()
    }
}

fn stores(topology: &Topology, environment: &Environment, service: &Service) -> Vec<(String, StateIdentity)> {
    if !service.processor().is_some_and(Processor::has_state) {
        return Vec::new();
    }
    let mut identities = topology.state_identities(service, Some(environment));
    let stores = topology.flow_topics(service).into_iter().filter_map(|topic| {
        let FlowRole::Changelog(stage) = topic.role else { return None };
        Some((topic.name.to_string(), identities.remove(&stage)?))
    });
    stores.collect()
}
