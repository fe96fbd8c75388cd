//! Decides what a backfill of some stages rewrites: their stores, and the stores and compacted sinks that follow from them.
//!
//! A store that accumulates their results as a stream, or only looks their rows up, keeps its values.

use std::collections::{BTreeMap, BTreeSet};

use codec::admin::internal::BackfillRequest;
use schema::internal::CollectMap as _;

use super::derivable::derivable_branches;
use crate::internal::ir::{Aggregate, ChangelogMode, Join, Operation, Processor, Service, Stage, StageId, Topology};

type Stages = BTreeSet<StageId>;

/// The part of a processor that a backfill rewrites.
#[derive(Debug)]
pub struct BackfillScope<'t> {
    topology: &'t Topology,
    service: &'t Service,
    processor: &'t Processor,
    modes: Vec<ChangelogMode>,
    /// The requested stages, each with its requested fields. No fields means the whole stage.
    targets: BTreeMap<StageId, BTreeSet<String>>,
}

impl<'t> BackfillScope<'t> {
    /// The scope of arguments of the form `STAGE` or `STAGE.FIELD`.
    ///
    /// # Errors
    ///
    /// Explains why exactly these cannot be backfilled, and what can.
    pub fn of(topology: &'t Topology, service: &'t Service, targets: &[&str]) -> Result<Self, String> {
        let mut scope = Self::empty(topology, service).ok_or("it is not a stream processor")?;
        targets.iter().try_for_each(|target| scope.add(target))?;
        let requested = scope.affected();
        scope.add_required();
        let missing = scope.targets.keys().filter(|id| !requested.contains(id));
        let missing: Vec<String> = missing.map(|id| format!("--backfill {}", scope.stage(*id).name)).collect();
        if !missing.is_empty() {
            return Err(format!("the result must agree with the state of other stages; add `{}`", missing.join(" ")));
        }
        for (id, fields) in scope.targets.clone() {
            let is_derived = scope.stage(id).inputs.iter().any(|input| scope.follows(input.value, id));
            if is_derived || fields == stored_fields(scope.stage(id)) {
                scope.targets.insert(id, BTreeSet::new());
            } else if !fields.is_empty() {
                scope.check_fields(id)?;
            }
        }
        Ok(scope)
    }

    /// The scope of these stages, of all stores downstream, and of those that must agree with them; `None` if it is empty.
    pub fn downstream_of(topology: &'t Topology, service: &'t Service, stages: &BTreeSet<String>) -> Option<Self> {
        let mut scope = Self::empty(topology, service)?;
        let named = scope.ids().filter(|id| stages.contains(scope.stage(*id).name.as_str())).collect();
        let stores = scope.reached(named, |_, _| true).into_iter().filter(|id| scope.is_store(*id));
        scope.targets = stores.map(|id| (id, BTreeSet::new())).collect_map();
        scope.add_required();
        (!scope.targets.is_empty()).then_some(scope)
    }

    /// The name of each rewritten store, with the rewritten fields unless it is rewritten as a whole.
    pub fn stores(&self) -> Vec<(String, BTreeSet<String>)> {
        let stores = self.affected().into_iter().filter(|id| self.is_store(*id));
        stores.map(|id| (self.stage(id).name.to_string(), self.targets.get(&id).cloned().unwrap_or_default())).collect()
    }

    /// The compacted topics that get the differences.
    pub fn tables(&self) -> Vec<&'t str> {
        let written: Vec<&str> = self.affected().into_iter().flat_map(|id| self.sinks(id)).collect();
        self.topology.rebuilt_tables(self.service).into_iter().filter(|table| written.contains(table)).collect()
    }

    /// The topics from which the result is computed.
    pub fn sources(&self) -> BTreeSet<&'t str> {
        self.upstream().into_iter().filter_map(|id| self.source(id)).collect()
    }

    /// The part of the request to the service that distinguishes a backfill from a replay.
    pub fn request(&self) -> BackfillRequest {
        let affected = self.affected();
        let topics = self.topology.flow_topics(self.service);
        let changelogs = topics.iter().filter(|it| it.role.is_changelog() && affected.contains(&it.role.stage()));
        let fields = |id| self.targets.get(&id).cloned().unwrap_or_default();
        let shared = self.ids().filter(|id| self.reaches_kept_results(*id)).filter_map(|id| self.source(id));
        BackfillRequest {
            changelogs: changelogs.map(|topic| (topic.name.to_string(), fields(topic.role.stage()))).collect_map(),
            shared_sources: shared.map(str::to_owned).collect(),
        }
    }

    /// The declarations because of which the result may be wrong, or effects may be lost or repeated.
    pub fn warnings(&self) -> BTreeSet<String> {
        let mut names = self.sources();
        names.extend(self.affected().into_iter().flat_map(|id| self.sinks(id)).chain([self.service.name.as_str()]));
        let mut warnings = self.topology.rebuild_warnings(self.service);
        warnings.retain(|warning| warning.split('`').nth(1).is_some_and(|subject| names.contains(subject)));
        let affected = self.affected();
        for id in self.ids() {
            let Stage { name, operation, .. } = self.stage(id);
            // The service checks final windows, because it knows which of them are open.
            let holds_back = operation.holds_back().is_some() && !matches!(operation, Operation::Aggregate(_));
            if holds_back && affected.contains(&id) && self.reaches_kept_results(id) {
                warnings.insert(format!("the results that stage `{name}` holds back may be lost or repeated"));
            } else if matches!(operation, Operation::Enrich(..)) {
                warnings.insert(format!("stage `{name}` would repeat its call for every record"));
            }
        }
        warnings
    }

    fn empty(topology: &'t Topology, service: &'t Service) -> Option<Self> {
        let processor = service.processor().filter(|_| !service.is_aggregate())?;
        Some(Self { topology, service, processor, modes: processor.changelog_modes(), targets: BTreeMap::new() })
    }

    fn add(&mut self, target: &str) -> Result<(), String> {
        let name = target.split('.').next().unwrap_or_default();
        let id = self.ids().find(|id| self.is_store(*id) && self.stage(*id).name.as_str() == name);
        let id = id.ok_or_else(|| format!("it has no stateful stage `{name}`"))?;
        let mut fields = stored_fields(self.stage(id));
        if let Some((_, field)) = target.split_once('.') {
            if !fields.contains(field) {
                let known: Vec<String> = fields.iter().map(|field| format!(" or `{name}.{field}`")).collect();
                return Err(format!("stage `{name}` stores no field `{field}`; name `{name}`{}", known.concat()));
            }
            fields.retain(|other| other == field);
        }
        self.targets.entry(id).or_default().extend(fields);
        Ok(())
    }

    /// Adds the stores whose rows or pending results would otherwise contradict the rewritten ones.
    fn add_required(&mut self) {
        loop {
            let affected = self.affected();
            let rewritten = self.rewritten();
            let is_required = |id: &StageId| {
                self.stage(*id).operation.holds_back().is_some()
                    || !self.following([*id].into()).is_disjoint(&rewritten)
            };
            let mut kept = self.upstream().into_iter().filter(|id| self.is_store(*id) && !affected.contains(id));
            let Some(id) = kept.find(is_required) else { return };
            self.targets.insert(id, BTreeSet::new());
        }
    }

    /// The rows of such a stage combine stored and replayed values, so whatever follows must be derived from them.
    fn check_fields(&self, id: StageId) -> Result<(), String> {
        let Stage { name, operation, .. } = self.stage(id);
        let branches = derivable_branches(self.topology, self.service);
        let is_derivable = |other: &StageId| branches.iter().any(|it| it.base == id && it.stages.contains(other));
        let following = &self.following([id].into()) & &self.rewritten();
        let reason = match following.iter().find(|other| **other != id && !is_derivable(other)) {
            _ if matches!(operation, Operation::Aggregate(Aggregate { window: Some(_), .. })) => {
                "it has a window".into()
            }
            _ if self.stage(id).ttl.is_some() => "it has a `ttl`".into(),
            Some(other) => format!("stage `{}` cannot be derived from its rows", self.stage(*other).name),
            None => return Ok(()),
        };
        Err(format!("stage `{name}` can only be backfilled as a whole, because {reason}; pass `--backfill {name}`"))
    }

    fn affected(&self) -> Stages {
        self.following(self.targets.keys().copied().collect())
    }

    /// The stores that are rewritten, and all sinks of the rewritten topics.
    fn rewritten(&self) -> Stages {
        let tables = self.tables();
        let sinks = self.ids().filter(|id| self.sinks(*id).any(|topic| tables.contains(&topic)));
        sinks.chain(self.affected().into_iter().filter(|id| self.is_store(*id))).collect()
    }

    fn upstream(&self) -> Stages {
        self.rewritten().into_iter().flat_map(|id| self.processor.leading_to(id)).collect()
    }

    /// Whether the records of a stage reach a store or a topic that is not rewritten.
    fn reaches_kept_results(&self, id: StageId) -> bool {
        let affected = self.affected();
        let tables = self.tables();
        self.reached([id].into(), |input, reader| !self.is_lookup(input, reader)).into_iter().any(|id| {
            (self.is_store(id) && !affected.contains(&id)) || self.sinks(id).any(|topic| !tables.contains(&topic))
        })
    }

    fn following(&self, stages: Stages) -> Stages {
        self.reached(stages, |input, reader| self.follows(input, reader))
    }

    fn reached(&self, mut stages: Stages, passes: impl Fn(StageId, StageId) -> bool) -> Stages {
        for id in self.ids() {
            if self.stage(id).inputs.iter().any(|input| stages.contains(&input.value) && passes(input.value, id)) {
                stages.insert(id);
            }
        }
        stages
    }

    /// Whether the content of `reader` has to change with that of its input.
    fn follows(&self, input: StageId, reader: StageId) -> bool {
        match &self.stage(reader).operation {
            _ if self.is_lookup(input, reader) => false,
            Operation::Aggregate(_) => self.processor.applies_retractions(reader, &self.modes),
            Operation::Table { .. } | Operation::Suppress { .. } | Operation::Enrich(..) => true,
            operation => !operation.has_state() || operation.refers(),
        }
    }

    fn is_lookup(&self, input: StageId, reader: StageId) -> bool {
        let Stage { operation, inputs, .. } = self.stage(reader);
        matches!(operation, Operation::Join(Join { within: None, .. }))
            && inputs[0].value != input
            && self.modes[reader.0].retractable().is_none()
    }

    fn ids(&self) -> impl Iterator<Item = StageId> + use<> {
        (0..self.processor.flow.len()).map(StageId)
    }

    fn stage(&self, id: StageId) -> &'t Stage {
        self.processor.stage(id)
    }

    fn is_store(&self, id: StageId) -> bool {
        self.stage(id).operation.has_state()
    }

    fn source(&self, id: StageId) -> Option<&'t str> {
        Some(self.topology[self.stage(id).operation.source()?.value].name.as_str())
    }

    fn sinks(&self, id: StageId) -> impl Iterator<Item = &'t str> + use<'t> {
        let topology = self.topology;
        self.stage(id).operation.sinks().iter().map(move |topic| topology[topic.value].name.as_str())
    }
}

fn stored_fields(stage: &Stage) -> BTreeSet<String> {
    let Operation::Aggregate(aggregate) = &stage.operation else { return BTreeSet::new() };
    let functions = aggregate.results.iter().filter(|(_, outcome)| outcome.input().is_some());
    functions.filter_map(|(name, _)| Some(name?.value.clone())).collect()
}

#[cfg(test)]
mod tests;
