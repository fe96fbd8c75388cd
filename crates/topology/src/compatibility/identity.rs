//! Derives the [identity](StateIdentity) of each state store from the manifest.
//!
//! The identity describes what the stored state depends on. A store that only adds records does not depend on upstream
//! stages, because an edit of those stages applies only to later records. To retract or delete a row, however, the flow
//! recomputes the old row. That depends on every stage between the store that holds the row and the store that removes
//! it.
//!
//! All stores on that path record the dependency, because they can run in different instances, and no instance may
//! process a record with the edited flow. [`pending`](super::pending) lists the stores at which such paths start, for
//! the offset metadata.
//!
//! * `lineage`: the digests of the stages on a path.
//! * `migratable`: which fields of an aggregation a migration may add or drop.
//! * `properties`: the schema details that a store or an expression relies on.
//! * `reported`: the details whose edits are reported, but never refused.

mod lineage;
mod migratable;
mod properties;
mod reported;

use std::collections::{BTreeMap, BTreeSet};

use codec::internal::description;
use codec::internal::migration::{COMPARISONS, verdict};
use codec::offset_metadata::rows_of;
use codec::state_identity::{
    AccumulatorField, Dependency, DependencyKind, FunctionIndex, IncompatibleEdit, Properties, SettingValue,
    StateIdentity, digest, reordered, tokens,
};
use schema::avro::NamedKind;
use schema::internal::CollectMap as _;

use super::derivable::{self, derivable_branches};
use super::store_change::StoreChange;
use crate::case::snake_case;
use crate::internal::ir::{
    Aggregate, Environment, FlowRole, Input, Operation, Outcome, Payload, Processor, Results, Retractions, Service,
    ServiceKind, Setting, SettingKind, Stage, StageId, Topic, Topology,
};
use crate::name::TopicName;
use crate::source::Spanned;
use lineage::{Lineage, Need};

/// The identities of the stores of one processor, by their stages.
pub type StateIdentities = BTreeMap<StageId, StateIdentity>;

/// Maps the name of each renamed field, as expressions write it, to its earlier name.
type Renames = BTreeMap<String, String>;

/// The inputs from which the identities of a processor are derived.
struct Analysis<'t> {
    topology: &'t Topology,
    service: &'t Service,
    processor: &'t Processor,
    retractions: Retractions,
    functions: FunctionIndex<'t>,
    /// The field renames that may have happened since an earlier version. Digests are also computed with each set of
    /// earlier names, so that a rename does not count as an edit.
    renames: Vec<Renames>,
}

impl Topology {
    /// The identities that generated code declares. They lack the user's functions and the values of settings, which
    /// are added when an identity is resolved.
    pub fn declared_identities(&self, service: &Service) -> StateIdentities {
        Analysis::of(self, service).map_or_default(|analysis| analysis.identities())
    }

    /// The identities that a processor has in an environment, as far as the manifest determines its settings.
    pub fn state_identities(&self, service: &Service, environment: Option<&Environment>) -> StateIdentities {
        // Use the names without the environment's prefix, because generated code records the identities without it.
        let topology = self.as_declared();
        let service = topology.services.iter().find(|own| own.name == service.name).unwrap_or(service);
        topology.resolved_identities(service, environment, |_| None)
    }

    /// The identities with their functions and settings. `otherwise` supplies the value of a setting that the
    /// environment does not set.
    fn resolved_identities(
        &self,
        service: &Service,
        environment: Option<&Environment>,
        otherwise: fn(&SettingValue) -> Option<String>,
    ) -> StateIdentities {
        let Some(analysis) = Analysis::of(self, service) else { return StateIdentities::new() };
        let resolve = |(id, mut identity): (StageId, StateIdentity)| {
            for (value, setting) in identity.settings.iter_mut().zip(&service.settings) {
                let mut given = environment.into_iter().flat_map(|environment| &environment.settings);
                match given.find(|one| one.service == service.name.as_str() && one.setting == setting.name.as_str()) {
                    Some(given) => {
                        value.value = given.value.fill(|_| None).ok().and_then(|text| canonical(setting, &text));
                        value.default.take_if(|_| value.value.is_none());
                    }
                    None => value.value = otherwise(value),
                }
            }
            (id, identity.resolve(&analysis.functions))
        };
        analysis.identities().into_iter().map(resolve).collect_map()
    }
}

/// The stages that cannot continue with the state of an earlier revision, each with the first reason.
pub(super) fn incompatible_edits<'t>(new: &'t Topology, old: &Topology) -> Vec<(&'t Service, &'t Stage, String)> {
    let mut found = Vec::new();
    for (service, processor) in new.processors() {
        let Some((earlier, before)) = predecessor(old, processor) else { continue };
        // Identities differ between environments only through settings, so a flow without settings is checked in one
        // environment.
        let (count, mut reasons) = (if service.flow_reads_settings() { usize::MAX } else { 1 }, BTreeMap::new());
        for environment in new.environments.iter().take(count) {
            let then = old.environment(Some(environment.name.as_str())).unwrap_or(environment);
            let recorded = old.resolved_identities(earlier, Some(then), |setting| setting.default.clone());
            for (id, own) in new.resolved_identities(service, Some(environment), |setting| setting.default.clone()) {
                let recorded = same_stage(before, processor.stage(id)).and_then(|id| recorded.get(&id));
                if let Some(Err(IncompatibleEdit { stage, reason })) = recorded.map(|recorded| verdict(&own, recorded))
                {
                    reasons.entry(stage).or_insert(reason);
                }
            }
        }
        found.extend(
            processor.flow.iter().filter_map(|stage| Some((service, stage, reasons.remove(stage.name.as_str())?))),
        );
    }
    found
}

/// The stores that an accepted edit affects.
pub(super) fn store_changes<'t>(new: &'t Topology, old: &Topology) -> Vec<(&'t Stage, StoreChange)> {
    let mut found = Vec::new();
    for (service, processor) in new.processors() {
        let Some((earlier, before)) = predecessor(old, processor) else { continue };
        let environments = new.environments.iter().filter(|_| service.flow_reads_settings()).map(|environment| {
            let then = old.environment(Some(environment.name.as_str())).unwrap_or(environment);
            let recorded = old.resolved_identities(earlier, Some(then), |setting| setting.default.clone());
            (new.resolved_identities(service, Some(environment), |setting| setting.default.clone()), recorded)
        });
        let declared = (new.state_identities(service, None), old.state_identities(earlier, None));
        for (current, recorded) in [declared].into_iter().chain(environments) {
            found.extend(current.into_iter().filter_map(|(id, own)| {
                let stage = processor.stage(id);
                Some((stage, StoreChange::between(&own, recorded.get(&same_stage(before, stage)?)?)?))
            }));
        }
    }
    // The first change of a stage is reported, and a setting can need a migration in only one environment.
    found.sort_by_key(|(_, change)| change.migration.is_none());
    found
}

/// For each compacted sink and each `to_table`, the descriptions of the nearest upstream stores whose rows it receives.
pub(super) fn row_holders(topology: &Topology, service: &Service) -> BTreeMap<StageId, Vec<String>> {
    let Some(analysis) = Analysis::of(topology, service) else { return BTreeMap::new() };
    let holders = |(id, _): (StageId, &Stage)| {
        let current = Renames::new();
        let mut lineage = Lineage::new(&analysis, &current);
        let keys = if lineage.new_keys(id).is_some() { "re-keyed " } else { "" };
        let stores = lineage.stores.iter().map(|store| analysis.processor.stage(*store));
        let stores = stores.filter(|store| lineage::has_rows(&store.operation));
        (id, stores.map(|store| rows_of(&format!("{keys}stage `{}`", store.origin()))).collect())
    };
    let stores_rows = |(_, stage): &(StageId, &Stage)| {
        matches!(stage.operation, Operation::Table { topic: None, .. })
            || stage.operation.sinks().iter().any(|topic| topology[topic.value].tombstones)
    };
    analysis.stages().filter(stores_rows).map(holders).collect_map()
}

/// A copy of `old` in which the functions of each aggregation are in the same order as in `new`.
pub(super) fn aligned(old: &Topology, new: &Topology) -> Topology {
    let mut aligned = old.clone();
    for (service, earlier) in aligned.services.iter_mut().zip(&old.services) {
        let ServiceKind::Processor(before) = &mut service.kind else { continue };
        let Some((service, processor)) = predecessor(new, before) else { continue };
        let recorded = old.declared_identities(earlier);
        for (id, own) in new.declared_identities(service) {
            let Some(id) = same_stage(before, processor.stage(id)) else { continue };
            let order = recorded.get(&id).and_then(|recorded| recorded.order_of(&own));
            if let (Some(order), Operation::Aggregate(Aggregate { results: Results::Fields(fields), .. })) =
                (order, &mut before.flow[id.0].operation)
            {
                fields.sort_by_key(|(_, outcome)| outcome.input().is_none());
                *fields = reordered(fields, &order);
            }
        }
    }
    aligned
}

/// The processor in `other` that has the same consumer group, and therefore the same internal topics.
pub(super) fn predecessor<'t>(other: &'t Topology, processor: &Processor) -> Option<(&'t Service, &'t Processor)> {
    other.processors().find(|(_, other)| other.reading.group == processor.reading.group)
}

pub(super) fn same_stage(other: &Processor, stage: &Stage) -> Option<StageId> {
    other.flow.iter().position(|other| other.origin() == stage.origin()).map(StageId)
}

impl<'t> Analysis<'t> {
    /// Returns `None` for a stateless service, and for an event-sourced aggregate, whose events define its state.
    fn of(topology: &'t Topology, service: &'t Service) -> Option<Self> {
        let processor = service.processor().filter(|processor| processor.has_state() && !service.is_aggregate())?;
        let files = processor.functions.iter().flat_map(|functions| &functions.files);
        let files = files.map(|(path, text)| (path.as_str(), text.as_str()));
        let functions = FunctionIndex::new(files.chain(processor.dependencies.as_file()));
        let (retractions, renames) = (topology.retractions(processor), renames(topology, processor));
        Some(Self { topology, service, processor, retractions, functions, renames })
    }

    fn stages(&self) -> impl Iterator<Item = (StageId, &'t Stage)> + use<'t> {
        self.processor.flow.iter().enumerate().map(|(index, stage)| (StageId(index), stage))
    }

    fn identities(&self) -> StateIdentities {
        let stores = self.stages().filter(|(_, stage)| stage.operation.has_state());
        let mut all: StateIdentities = stores.map(|(id, stage)| (id, self.store(id, stage))).collect_map();
        self.add_input_types(&mut all);
        for (id, stage) in self.stages() {
            for (name, dependency, stores) in self.dependencies(id, stage) {
                for (_, identity) in all.iter_mut().filter(|(store, _)| **store == id || stores.contains(*store)) {
                    match identity.dependencies.get_mut(&name) {
                        Some(known) => combine(known, &dependency),
                        None => drop(identity.dependencies.insert(name.clone(), dependency.clone())),
                    }
                }
            }
        }
        derivable::mark(&mut all, self.processor, &derivable_branches(self.topology, self.service));
        for (id, identity) in &mut all {
            self.mark_migratable(*id, identity);
        }
        let has_names = |identity: &&mut StateIdentity| identity.dependencies.values().any(|one| one.names.is_some());
        if self.service.flow_reads_settings() {
            for identity in all.values_mut().filter(has_names) {
                identity.settings = self.service.settings.iter().map(declared).collect();
            }
        }
        self.add_reported(&mut all);
        all
    }

    /// Records the value type of each repartition topic in the identities of the stores that read it. A primitive value
    /// has no schema id, so the unread records would not reveal that their type has changed.
    fn add_input_types(&self, all: &mut StateIdentities) {
        for part in self.processor.parts() {
            for input in &part.inputs {
                let Input::Own(FlowRole::Repartition(from)) = input else { continue };
                let from = self.processor.stage(*from);
                let what = description::repartitioned_type(from.origin().as_str());
                for (_, identity) in all.iter_mut().filter(|(store, _)| part.stages.contains(*store)) {
                    identity
                        .properties
                        .insert(what.clone(), from.value.primitive_name().unwrap_or("schema").to_owned());
                }
            }
        }
    }

    /// The identity of a store, without its dependencies.
    fn store(&self, id: StageId, stage: &Stage) -> StateIdentity {
        let grace = stage.window().map_or(0, |window| window.grace.as_millis().try_into().unwrap_or(u64::MAX));
        let fields = match &stage.operation {
            Operation::Aggregate(aggregate) => self.fields(id, aggregate),
            _ => Vec::new(),
        };
        let properties = properties::of_store(self.topology, self.processor, id);
        StateIdentity { stage: stage.name.to_string(), properties, grace, fields, ..StateIdentity::default() }
    }

    fn fields(&self, id: StageId, aggregate: &Aggregate) -> Vec<AccumulatorField> {
        let (topology, stage, into) = (self.topology, self.processor.stage(id), aggregate.into.value);
        let stored = topology.stored_rows(self.processor, id).and_then(|stored| stored.accumulator);
        let functions = aggregate.results.iter().filter(|(_, outcome)| outcome.input().is_some());
        let is_inferred = matches!(into, Payload::Schema(schema) if topology[schema].is_built_in());
        let is_short_digest = |text: &str| text.len() == 6 && text.bytes().all(|digit| digit.is_ascii_hexdigit());
        let field = |(position, (field, outcome)): (usize, (Option<&Spanned<String>>, &Outcome))| {
            let name = field.map_or_default(|field| field.value.clone());
            let value_type = match &stored {
                Some(stored) => stored.accumulator.functions.get(position).and_then(|one| one.fixed_type.as_deref()),
                None => into.primitive_name(),
            };
            let kind = format!(
                "{} {}",
                self.processor.stores_all(id, outcome, &self.retractions.modes),
                aggregate.nullable_fields.contains(&name)
            );
            // A function inside an expression must not take over the state of another field: see `resolve::flow::results`.
            let siblings =
                name.rsplit_once('_').map(|(_, hash)| hash).filter(|hash| is_inferred && is_short_digest(hash));
            let selection = outcome.selection();
            let format = [function_name(outcome), &selection, &kind, value_type.unwrap_or_default()];
            let format = digest(format.into_iter().chain(siblings));
            let parts =
                lineage::parts(outcome).map(|part| part.map_or_else(String::new, |part| digest(tokens(&part.text))));
            let input = outcome.input().filter(|_| stage.is_cogroup()).map(|input| stage.inputs[input].value);
            let arguments = digest(parts.chain(input.map(|input| self.processor.stage(input).origin().to_string())));
            AccumulatorField { aliases: properties::aliases(topology, into, &name), name, format, arguments }
        };
        functions.enumerate().map(field).collect()
    }

    /// The dependencies of a stage's results, each with its name and with the upstream stores that also record it.
    fn dependencies(&self, id: StageId, stage: &'t Stage) -> Vec<(String, Dependency, BTreeSet<StageId>)> {
        let (origin, mut found) = (stage.origin(), Vec::new());
        let mut add = |name: String, kind, root: &dyn Fn(&mut Lineage<'_, 't>) -> Option<String>| {
            found.extend(self.trace(stage, kind, root).map(|(dependency, stores)| (name, dependency, stores)));
        };
        match &stage.operation {
            Operation::Table { topic: None, .. } => {
                add(format!("rows of {origin}"), DependencyKind::Deletions, &|lineage| lineage.inputs(id, Need::Keys));
                add(format!("keys of {origin}"), DependencyKind::Deletions, &|lineage| lineage.new_keys(id));
            }
            operation if operation.refers() => {
                add(format!("rows of {origin}"), DependencyKind::Deletions, &|lineage| lineage.foreign_key_join(id));
            }
            Operation::Sink(sink) => {
                let topics = sink.topics.iter().map(|topic| &self.topology[topic.value]);
                for topic in topics.filter(|topic| topic.tombstones).flat_map(topic_names) {
                    let [rows, keys] = description::sink_dependencies(topic);
                    add(rows, DependencyKind::Deletions, &|lineage| lineage.inputs(id, Need::Keys));
                    add(keys, DependencyKind::Deletions, &|lineage| lineage.new_keys(id));
                }
            }
            Operation::Aggregate(aggregate) => {
                if self.retractions.are_consumed_by(id) {
                    add(format!("retractions of {origin}"), DependencyKind::Retractions, &|lineage| {
                        Some(lineage.retracting(id, aggregate))
                    });
                }
                add(COMPARISONS.to_owned(), DependencyKind::Comparisons, &|lineage| lineage.compared(id, aggregate));
            }
            _ => {}
        }
        if let Operation::Table { .. } = stage.operation {
            found.push(("topic".to_owned(), self.source_topics(id, stage), BTreeSet::new()));
        }
        found
    }

    /// The dependency of a table on its source topics. An edit must keep at least one of the topics.
    fn source_topics(&self, id: StageId, stage: &Stage) -> Dependency {
        let upstream = self.processor.leading_to(id).into_iter().map(|id| self.processor.stage(id));
        let topics = upstream.filter_map(|stage| Some(&self.topology[stage.operation.source()?.value]));
        let names = topics.flat_map(topic_names);
        let digests = names.map(ToString::to_string).collect::<BTreeSet<_>>().into_iter().collect();
        let (kind, stage) = (DependencyKind::Topic, stage.name.to_string());
        Dependency { kind, stage, digests, steps: Vec::new(), properties: Properties::new(), names: None }
    }

    /// Runs `root` to compute the digest of a lineage. Returns the resulting dependency of `stage`, and the stores in
    /// the lineage.
    fn trace(
        &self,
        stage: &Stage,
        kind: DependencyKind,
        root: &dyn Fn(&mut Lineage<'_, 't>) -> Option<String>,
    ) -> Option<(Dependency, BTreeSet<StageId>)> {
        let current = Renames::new();
        let mut lineage = Lineage::new(self, &current);
        let mut digests = vec![root(&mut lineage)?];
        for earlier in self.renames.iter().filter_map(|renames| root(&mut Lineage::new(self, renames))) {
            if !digests.contains(&earlier) {
                digests.push(earlier);
            }
        }
        let (names, properties) = properties::of_expressions(self, &lineage.expressions, kind);
        let Lineage { steps, stores, .. } = lineage;
        Some((Dependency { kind, stage: stage.name.to_string(), digests, steps, properties, names }, stores))
    }
}

/// The current and the earlier name of a topic. Changelogs and offset metadata can still have the earlier name.
pub(super) fn topic_names(topic: &Topic) -> impl Iterator<Item = &TopicName> {
    [&topic.name].into_iter().chain(topic.was.as_ref().map(|was| &was.value))
}

/// Merges `other` into a dependency with the same name, as for two sinks of one topic. The digests are summed, so the
/// order of the sinks makes no difference.
fn combine(known: &mut Dependency, other: &Dependency) {
    let number = |dependency: &Dependency| u64::from_str_radix(&dependency.digests[0], 16).unwrap_or_default();
    known.digests = vec![format!("{:016x}", number(known).wrapping_add(number(other)))];
    known.steps.extend_from_slice(&other.steps);
    known.properties.extend(other.properties.clone());
    if let Some(names) = &other.names {
        known.names.get_or_insert_default().extend(names.iter().cloned());
    }
}

/// The renames that the Avro aliases make possible: one set for each alias, and one set in which every field has its
/// last alias.
fn renames(topology: &Topology, processor: &Processor) -> Vec<Renames> {
    let rows: Vec<_> = processor.flow.iter().map(|stage| stage.value).collect();
    let mut all: Vec<(String, String)> = Vec::new();
    for id in topology.avro_types(&rows) {
        let NamedKind::Record(fields) = &topology.avro.get(id).kind else { continue };
        for field in fields {
            all.extend(field.aliases.iter().map(|alias| (identifier(&field.name), identifier(alias))));
        }
    }
    let together = (all.len() > 1).then(|| all.iter().cloned().collect_map());
    all.into_iter().map(|rename| Renames::from([rename])).chain(together).collect()
}

/// The token that names a field in an expression.
fn identifier(field: &str) -> String {
    snake_case(field).trim_start_matches("r#").to_owned()
}

fn function_name(outcome: &Outcome) -> &'static str {
    if let Outcome::Function { function, .. } = outcome { function.name() } else { "" }
}

fn declared(setting: &Setting) -> SettingValue {
    let default = setting.default.as_deref().and_then(|default| canonical(setting, default));
    SettingValue { name: setting.field(), value: None, default, is_secret: setting.kind == SettingKind::Secret }
}

/// A setting value in the form that generated code records.
fn canonical(setting: &Setting, text: &str) -> Option<String> {
    Some(match setting.kind {
        SettingKind::String | SettingKind::Secret => text.to_owned(),
        SettingKind::Int => text.trim().parse::<i64>().ok()?.to_string(),
        SettingKind::Float => text.trim().parse::<f64>().ok()?.to_string(),
        SettingKind::Bool => text.trim().to_owned(),
        SettingKind::Duration => codec::duration::parse(text.trim()).ok()?.as_nanos().to_string(),
    })
}

#[cfg(test)]
mod tests;
