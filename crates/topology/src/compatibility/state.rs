//! Finds stages whose existing state is incompatible with the new flow, or is lost through a new name or partition
//! count.
//!
//! A processor refuses to start with state that it cannot read, or whose [identity] differs. This module reports those
//! cases before deployment. It also warns about edits that apply only to later records.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::num::NonZeroU32;
use std::time::Duration;

use codec::internal::migration::remedy;
use codec::state_identity::{digest, tokens};
use codec::state_schema::Mismatch;
use schema::avro::{NamedKind, Type};
use schema::compatibility::Direction;
use schema::internal::CollectMap as _;
use serde_json::Value;

use super::derivable::derivable_branches;
use super::identity;
use super::store_change::StoreChange;
use super::stored::{LOSSY, RowSchemas, Unreadable};
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    FlowRole, Function, Join, Operation, Outcome, Payload, Processor, SchemaKind, Service, Stage, StageId, TimeZone,
    Topology, WindowShape,
};
use crate::internal::rust::json::logical::logical_types;
use crate::internal::rust::record;
use crate::name::{StageName, TopicName};
use crate::rule::STATE_CHANGED;
use crate::source::Location;

/// The code for a stage that would start with empty state.
pub const STATE_LEFT_BEHIND: &str = "flow::state-left-behind";

/// The code for an aggregate whose command topic has a new partition count.
pub const AGGREGATES_MOVED: &str = "aggregate::partitions-changed";

/// The note for a change that makes existing state unusable.
const REFUSES_TO_START: &str = "The service refuses to start with incompatible state.";

struct StatefulStage<'t> {
    topology: &'t Topology,
    service: &'t Service,
    processor: &'t Processor,
    id: StageId,
    stage: &'t Stage,
    /// The partition count of its changelog; `None` if the changelog keeps its existing count.
    partitions: Option<NonZeroU32>,
}

/// Whether the manifest allows [`STATE_CHANGED`] for a stage, which declares that its state will be rebuilt.
pub fn allows_state_change(topology: &Topology, stage: &Stage) -> bool {
    is_allowed_at(topology, stage.declared)
}

/// Like [`allows_state_change`], for a processor from which a stage with pending results was removed.
pub fn allows_stranded_results(topology: &Topology, service: &Service) -> bool {
    is_allowed_at(topology, service.declared)
}

fn is_allowed_at(topology: &Topology, place: Location) -> bool {
    let finding = Diagnostic::error(STATE_CHANGED, String::new()).label(place, "");
    crate::allowance::remove_allowed(topology, vec![finding], |_| false).is_empty()
}

pub(super) fn changes(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let accepted = identity::store_changes(new, old);
    let (mut edits, old) = (identity::incompatible_edits(new, old), identity::aligned(old, new));
    let (now, before) = (stateful_stages(new), stateful_stages(&old));
    let left: Vec<&StatefulStage<'_>> =
        before.iter().filter(|(name, _)| !now.contains_key(*name)).map(|(_, stateful)| stateful).collect();
    let findings = |(name, stateful): (&TopicName, &StatefulStage<'_>)| {
        let is_refused = edits.iter().any(|(_, stage, _)| stage.declared == stateful.stage.declared);
        let change = accepted.iter().find(|(stage, _)| stage.declared == stateful.stage.declared);
        match before.get(name) {
            Some(earlier) if is_refused => Vec::from_iter(stateful.moved_or_unreadable(earlier)),
            Some(earlier) => stateful.accepted(earlier, change.map(|(_, change)| change)),
            None => match left.iter().find(|earlier| stateful.may_have_been(earlier)) {
                Some(earlier) => vec![stateful.left_behind(earlier)],
                None if is_refused || identity::predecessor(&old, stateful.processor).is_none() => Vec::new(),
                None if stateful.is_derived() => Vec::new(),
                None => vec![super::store_change::new_store(stateful.service, stateful.stage)],
            },
        }
    };
    let mut found: Vec<Diagnostic> = now.iter().flat_map(findings).collect();
    for error in found.iter().filter(|finding| finding.severity == Severity::Error) {
        edits.retain(|(_, stage, _)| error.labels.iter().all(|label| label.location != stage.declared));
    }
    found.extend(edits.into_iter().map(|(service, stage, reason)| needs_rebuild(service, stage, &reason)));
    found.extend(super::conflicts::between(new, &old));
    found
}

fn needs_rebuild(Service { name: service, .. }: &Service, stage: &Stage, reason: &str) -> Diagnostic {
    Diagnostic::error(STATE_CHANGED, format!("cannot migrate stage `{}` of `{service}`: {reason}", stage.name))
        .label(stage.declared, "the results of this stage would be wrong")
        .note(REFUSES_TO_START)
        .help(remedy(service.as_str()))
}

/// The stateful stages, by the names of their changelogs.
fn stateful_stages(topology: &Topology) -> BTreeMap<TopicName, StatefulStage<'_>> {
    let of_service = topology.processors().flat_map(|(service, processor)| {
        topology.flow_topics(service).into_iter().filter_map(move |topic| {
            let FlowRole::Changelog(id) = topic.role else { return None };
            let partitions = (!topic.keeps_partitions).then_some(topic.partitions);
            Some((
                topic.name,
                StatefulStage { topology, service, processor, id, stage: processor.stage(id), partitions },
            ))
        })
    });
    of_service.collect_map()
}

impl StatefulStage<'_> {
    fn is_derived(&self) -> bool {
        derivable_branches(self.topology, self.service).iter().any(|branch| branch.stages.contains(&self.id))
    }

    fn moved_or_unreadable(&self, earlier: &Self) -> Option<Diagnostic> {
        [Self::moved, Self::incompatible, Self::unconvertible].iter().find_map(|check| check(self, earlier))
    }

    /// The findings for a stage whose identity needs no rebuild.
    fn accepted(&self, earlier: &Self, change: Option<&StoreChange>) -> Vec<Diagnostic> {
        let found = if change.is_some_and(StoreChange::rewrites_values) {
            self.moved(earlier)
        } else {
            self.moved_or_unreadable(earlier).or_else(|| self.changed(earlier)).or_else(|| self.evolved(earlier))
        };
        match (found, change) {
            (Some(found), _) if found.severity == Severity::Error => vec![found],
            (Some(found), Some(change)) if !change.needs_savepoint => {
                let note = format!("{} {}", found.note.as_deref().unwrap_or_default(), change.note());
                vec![found.note(note)]
            }
            (found, change) => found.into_iter().chain(change.map(|it| it.finding(self.service, self.stage))).collect(),
        }
    }

    /// Reports a changed partition count, which moves keys to other partitions but leaves their state behind.
    fn moved(&self, earlier: &Self) -> Option<Diagnostic> {
        let (now, before) = self.partitions.zip(earlier.partitions).filter(|(now, before)| now != before)?;
        let mut read = self.service.reads().map(|topic| &self.topology[topic.value].partitions);
        let place = read.find(|partitions| partitions.value == now)?.location;
        let service = &self.service.name;
        let finding = if self.service.is_aggregate() {
            Diagnostic::error(
                AGGREGATES_MOVED,
                format!("aggregate `{service}` now has {now} partitions instead of {before}"),
            )
            .note(
                "Keys would move to partitions that do not have their events, so each aggregate would restart with \
                 empty state.",
            )
            .help(format!("write `partitions: {before}`, or declare a new aggregate with new topics"))
        } else {
            let message =
                format!("stage `{}` of `{service}` now has {now} partitions instead of {before}", self.stage.name);
            let help = if now.get().is_multiple_of(before.get()) {
                format!("after `topology apply`, run `topology processors repartition {service}` to move the state")
            } else if now < before {
                format!(
                    "write `partitions: {before}`: Kafka cannot remove partitions, and state cannot move to fewer of them"
                )
            } else {
                format!(
                    "write a multiple of {before}, to which `topology processors repartition {service}` can move the state"
                )
            };
            Diagnostic::warning(STATE_CHANGED, message)
                .note("Keys move to other partitions, and the processor does not process them until their state has been moved.")
                .help(help)
        };
        Some(
            finding
                .label(place, "the partition count has changed")
                .label(self.stage.declared, "this stage is stateful"),
        )
    }

    /// Reports an incompatible change of a stored schema. [`changed`](Self::changed) reports a switch to another
    /// schema.
    fn incompatible(&self, earlier: &Self) -> Option<Diagnostic> {
        let has_same_schemas = self.schema_names() == earlier.schema_names();
        let (reason, remedy) = match self.schemas()?.reads(&earlier.schemas()?).err()? {
            reason @ Unreadable::Change { .. } => (format!("The schema {reason}."), "make the change compatible"),
            reason @ Unreadable::Altered(_) => (
                format!("The change is compatible, but {reason}."),
                "keep the symbols and types, and give a renamed field an alias",
            ),
            Unreadable::ReusedName(reason) => (format!("The {reason}."), "do not reuse the name"),
            Unreadable::Type(name) if has_same_schemas => (
                format!("The state has values of the type `{name}`."),
                "keep that name, or declare it as an Avro alias",
            ),
            Unreadable::Accumulator(reason @ Mismatch::Input { .. }) => {
                (format!("The state has hashes or ranks, and {reason}."), "`map` the field to its earlier type")
            }
            Unreadable::Accumulator(Mismatch::Type(function)) if has_same_schemas => (
                format!("The values of this `{function}` are not converted to another type."),
                "give its result a type that does not change",
            ),
            _ => return None,
        };
        Some(self.unreadable(reason, remedy))
    }

    /// Reports a changed schema whose rows pass through internal topics without a schema id.
    fn unconvertible(&self, earlier: &Self) -> Option<Diagnostic> {
        if !self.topology.frames_rows(self.processor) && self.referring_rows() != earlier.referring_rows() {
            let note = "Without a schema on a declared topic of the processor, a foreign-key join identifies each row by a hash of its \
                        encoding, so it would miss updates for existing rows.";
            return Some(self.unreadable(note, "retain the schema"));
        }
        let is_fixed = !earlier.topology.stored_rows(earlier.processor, earlier.id)?.can_evolve;
        (is_fixed && self.values() != earlier.values() && self.schemas()?.reads(&earlier.schemas()?).is_ok()).then(|| {
            let note = "The change is compatible, but the flow retracts or joins rows of this schema by their bytes, and none of its \
                        topics has a schema.";
            self.unreadable(note, "`map` the rows to a schema with only the fields that those stages need")
        })
    }

    fn unreadable(&self, note: impl Into<String>, remedy: &str) -> Diagnostic {
        let message = format!("stage `{}` of `{}` cannot read its existing state", self.stage.name, self.service.name);
        Diagnostic::error(STATE_CHANGED, message)
            .label(self.stage.declared, "this stage stores the schema")
            .note(note)
            .help(format!("{remedy}; or {}", self.rebuild()))
    }

    fn changed(&self, earlier: &Self) -> Option<Diagnostic> {
        let (what, follows) = self.difference(earlier)?;
        if follows == REFUSES_TO_START && !self.service.is_aggregate() {
            return Some(needs_rebuild(self.service, self.stage, &format!("it has {what} than its existing state")));
        }
        let message =
            format!("stage `{}` of `{}` has {what} than its existing state", self.stage.name, self.service.name);
        Some(
            Diagnostic::warning(STATE_CHANGED, message)
                .label(self.stage.declared, "this stage has changed")
                .note(follows)
                .help(self.rebuild()),
        )
    }

    /// Reports a compatible schema change that loses stored data, or that rules out a rolling upgrade.
    fn evolved(&self, earlier: &Self) -> Option<Diagnostic> {
        let (now, before) = self.schemas().zip(earlier.schemas())?;
        let stage = format!("stage `{}` of `{}`", self.stage.name, self.service.name);
        let hazards = now.reads(&before).ok()?;
        let finding = if let Some(hazard) = hazards.iter().find(|hazard| LOSSY.contains(&hazard.rule.name)) {
            Diagnostic::warning(STATE_CHANGED, format!("{stage} loses stored data: {}", hazard.what))
                .note(hazard.rule.why)
                .help(format!(
                    "{}; or {}",
                    hazard.suggestion(Direction::Backward).trim_end_matches('.'),
                    self.rebuild()
                ))
        } else {
            let reason = before.reads(&now).err()?;
            Diagnostic::advice(STATE_CHANGED, format!("{stage} will write state that the previous version cannot read"))
                .note(format!("The new version reads the existing state. For the previous one, {reason}."))
                .help("stop all instances before the first new one starts; a rollback needs a rebuild of the state")
        };
        Some(finding.label(self.stage.declared, "this stage stores the schema"))
    }

    /// The help text for state that must be rebuilt.
    fn rebuild(&self) -> String {
        let service = &self.service.name;
        if self.service.is_aggregate() {
            return format!(
                "run `topology aggregates rebuild {service}` when you deploy this change (add `--restart` under \
                 `topology up`)"
            );
        }
        format!(
            "run `topology apply` and `topology replay {service}` when you deploy this change (add `--restart` under `topology up`)"
        )
    }

    fn schemas(&self) -> Option<RowSchemas> {
        Some(self.topology.row_schemas(&self.topology.stored_rows(self.processor, self.id)?))
    }

    /// The first difference from the earlier stage, and its consequence.
    fn difference(&self, earlier: &Self) -> Option<(&'static str, &'static str)> {
        if discriminant(&self.stage.operation) != discriminant(&earlier.stage.operation)
            || self.windows() != earlier.windows()
        {
            return Some(("a different operation or window", REFUSES_TO_START));
        }
        if self.values() != earlier.values()
            && self.schemas().zip(earlier.schemas()).is_none_or(|(now, before)| now.reads(&before).is_err())
        {
            return Some(("a different schema", REFUSES_TO_START));
        }
        if described_key(self.topology, self.stage.key) != described_key(earlier.topology, earlier.stage.key)
            || self.reorders_key(earlier)
        {
            return Some((
                "a different key type",
                "Existing keys are no longer found, so every key restarts with empty state.",
            ));
        }
        let is_converted =
            self.schemas().zip(earlier.schemas()).is_some_and(|(now, before)| now.reads(&before).is_ok());
        if self.functions() == earlier.functions() && self.accumulators() != earlier.accumulators() && !is_converted {
            return Some(("a different result type, filter, rank, limit or kind of input", REFUSES_TO_START));
        }
        let follows = "The new arguments apply to later records, whose results are added to the old ones.";
        (self.functions() != earlier.functions()).then_some(("different aggregate functions", follows))
    }

    /// Whether the properties of a JSON key are reordered, which changes the bytes by which state is looked up.
    fn reorders_key(&self, earlier: &Self) -> bool {
        let (now, before) =
            (key_properties(self.topology, self.stage.key), key_properties(earlier.topology, earlier.stage.key));
        !now.iter().filter(|path| before.contains(path)).eq(before.iter().filter(|path| now.contains(path)))
    }

    fn may_have_been(&self, earlier: &Self) -> bool {
        self.processor.reading.group == earlier.processor.reading.group && self.difference(earlier).is_none()
    }

    fn left_behind(&self, earlier: &Self) -> Diagnostic {
        let (name, old) = (&self.stage.name, earlier.stage.origin());
        Diagnostic::warning(
            STATE_LEFT_BEHIND,
            format!("stage `{name}` starts with empty state and abandons the state of `{old}`"),
        )
        .label(self.stage.declared, "this name is new")
        .note("A state store is identified by the name of its stage.")
        .help(match self.processor.was_for(self.stage, old.as_str()) {
            Some((was, _)) => format!("write `was: {was}` to keep the existing state"),
            None => "keep the aliases of the query, which name its stages".to_owned(),
        })
    }

    fn windows(&self) -> Option<(WindowShape, Duration, Option<&'static str>)> {
        let Operation::Aggregate(aggregate) = &self.stage.operation else { return None };
        aggregate
            .window
            .as_ref()
            .map(|window| (window.shape, window.offset, window.time_zone.as_ref().map(TimeZone::name)))
    }

    /// Describes the types of the values that the stage stores as complete records.
    fn values(&self) -> Vec<String> {
        let payloads = stored_values(self.processor, self.stage);
        payloads.into_iter().map(|payload| described(self.topology, payload)).collect()
    }

    /// The Protobuf and JSON schemas of the left rows of a foreign-key join. Avro schemas are omitted, because the
    /// fingerprint of the left table already covers them.
    fn referring_rows(&self) -> Vec<String> {
        let left = self.processor.inputs(self.stage).take(usize::from(self.stage.operation.refers()));
        let schemas = left.flat_map(|left| self.topology.schemas_of(left.value)).map(|id| &self.topology[id]);
        schemas.filter(|schema| schema.avro_root().is_none()).map(|schema| schema.document.normalized()).collect()
    }

    /// The manifest names of the schemas that the stage stores.
    fn schema_names(&self) -> Vec<String> {
        let stored = self.topology.stored_rows(self.processor, self.id).into_iter();
        let payloads =
            stored.flat_map(|stored| if stored.accumulator.is_some() { vec![self.stage.value] } else { stored.rows });
        let name = |payload: Payload| match payload.primitive_name() {
            Some(name) => vec![name.to_owned()],
            None => {
                self.topology.schemas_of(payload).into_iter().map(|id| self.topology[id].name.to_string()).collect()
            }
        };
        payloads.flat_map(name).collect()
    }

    /// For each aggregate function, a description of its result type, filter, rank and limit, and of whether it stores
    /// all values. Together with the function, these determine the accumulator.
    fn accumulators(&self) -> Vec<String> {
        let Operation::Aggregate(aggregate) = &self.stage.operation else { return Vec::new() };
        let (avro, into) = (&self.topology.avro, aggregate.into.value);
        let field_type = |name: &str| {
            let schema = &self.topology[*self.topology.schemas_of(into).first()?];
            let Some(root) = schema.avro_root() else {
                return Some(format!("{:?}", record::aggregated_type(schema, avro, name)));
            };
            let NamedKind::Record(fields) = &avro.get(root).kind else { return None };
            Some(format!("{:x}", avro.fingerprint(&fields.iter().find(|field| *field.name == *name)?.schema)))
        };
        let functions = aggregate.results.iter().filter(|(_, outcome)| outcome.input().is_some());
        let accumulators = functions.map(|(field, outcome)| {
            let result = field.map_or_else(|| Some(described(self.topology, into)), |field| field_type(&field.value));
            format!("{result:?}{} {}", outcome.selection(), self.processor.stores_all_values(self.id, outcome))
        });
        accumulators.collect()
    }

    /// The functions of an aggregation, each with its input stage (in a cogroup) and a digest of its argument that
    /// ignores whitespace.
    fn functions(&self) -> Vec<(Function, Option<&StageName>, Option<String>)> {
        let Operation::Aggregate(aggregate) = &self.stage.operation else { return Vec::new() };
        let member =
            |input| self.processor.inputs(self.stage).nth(input).filter(|_| self.stage.is_cogroup()).map(Stage::origin);
        let function = |(_, outcome): (_, &Outcome)| match outcome {
            Outcome::Function { function, input, argument, .. } => {
                Some((*function, member(*input), argument.as_ref().map(|argument| digest(tokens(&argument.text)))))
            }
            Outcome::Shared(_) => None,
        };
        aggregate.results.iter().filter_map(function).collect()
    }
}

/// Describes a payload type, so that two types have the same description if they have the same encoding. An Avro record
/// is described by its fingerprint. The record name is enough for Protobuf and JSON, whose encodings identify each
/// field.
pub(super) fn described(topology: &Topology, payload: Payload) -> String {
    let schemas = topology.schemas_of(payload);
    if schemas.is_empty() {
        return format!("{payload:?}");
    }
    let described = schemas.into_iter().map(|schema| match topology[schema].avro_root() {
        Some(root) => format!("{:x} ", topology.avro.fingerprint(&Type::Named(root))),
        None => topology.record_name(schema).unwrap_or_default() + " ",
    });
    described.collect()
}

/// Like [`described`], for a key. Its framing decides its partition, and plain JSON does not depend on the record name.
pub(super) fn described_key(topology: &Topology, key: Payload) -> String {
    // A logical type has one notation, so even adding it can change the bytes of a JSON key.
    let logical = topology.schemas_of(key).into_iter().flat_map(|id| logical_types(&topology[id]));
    let logical: String = logical.map(|(_, declared)| declared.to_string()).collect();
    if !topology.is_plain_key(key) {
        return described(topology, key) + &logical;
    }
    format!("plain {}{logical}", topology.key_columns(key).unwrap_or_else(|| described(topology, key)))
}

/// The types of the values that a stage stores as complete records, rather than in accumulators.
pub(super) fn stored_values(processor: &Processor, stage: &Stage) -> Vec<Payload> {
    match &stage.operation {
        Operation::Aggregate(_) | Operation::Dedupe { .. } | Operation::Enrich(..) => Vec::new(),
        Operation::Join(Join { within: Some(_), .. }) => processor.inputs(stage).map(|side| side.value).collect(),
        Operation::Join(Join { grace: Some(_), .. }) => {
            processor.inputs(stage).take(1).map(|stream| stream.value).collect()
        }
        operation => vec![operation.declared_state().unwrap_or(stage.value)],
    }
}

/// The property paths of a JSON key, in declaration order.
pub(super) fn key_properties(topology: &Topology, key: Payload) -> Vec<String> {
    let mut paths = Vec::new();
    for id in topology.schemas_of(key) {
        if let SchemaKind::Json { title } = &topology[id].kind {
            let schema = serde_json::from_str(&topology.registered_text(id)).unwrap_or_default();
            properties(&schema, title.as_deref().unwrap_or_default(), &mut paths);
        }
    }
    paths
}

/// Appends the paths of the properties that a JSON Schema declares, in declaration order.
fn properties(schema: &Value, path: &str, paths: &mut Vec<String>) {
    let mut members: Vec<(String, &Value)> = match schema {
        Value::Object(members) => members.iter().map(|(name, member)| (name.clone(), member)).collect(),
        Value::Array(items) => items.iter().enumerate().map(|(index, item)| (index.to_string(), item)).collect(),
        _ => return,
    };
    if path.ends_with("/properties") {
        paths.extend(members.iter().map(|(name, _)| format!("{path}/{name}")));
    }
    // Sort the members, so that the order of keywords and definitions does not affect the result.
    members.sort_by(|one, other| one.0.cmp(&other.0));
    for (name, member) in members {
        properties(member, &format!("{path}/{name}"), paths);
    }
}
