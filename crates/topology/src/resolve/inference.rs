//! Infers the output types that stages do not declare, from the topology of the first pass.
//!
//! A type that the flow already requires, such as that of a sink's topic, comes first. Any other is derived from the
//! stage's expressions, and becomes a schema that exists only in memory. The same derivation drafts a missing schema file.
//!
//! * [`slots`]: which keys and values must have the same type.
//! * [`shape`]: the type that the expressions of one stage give.
//! * [`query`]: the stages of a query, which depend on the types around it.

mod query;
mod shape;
mod slots;

use std::collections::BTreeMap;
use std::sync::Arc;

use schema::Format;

use super::contract::file::format_of;
use super::outputs::{InferredSchema, OpenStage, Outputs, Plan, PlannedType};
use crate::case::{snake_case, upper_camel_case};
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{
    Operation, Payload, Processor, SchemaDraft, SchemaId, Service, Side, Stage, StageId, Topology,
};
use crate::internal::rust::checked_types;
use crate::internal::typing::{Member, Named, ProcessorScope, Record, SchemaText, Type, Types, Unrepresentable};
use crate::name::SchemaName;
use crate::rule::UNINFERRED;
use crate::source::{Location, Spanned};
use query::Known;
use shape::Shape;
use slots::{Slot, Slots};

/// The Avro namespace and the Protobuf package of inferred types. It is part of stored schemas.
const NAMESPACE: &str = "inferred";

/// Infers the types of one flow.
struct Flow<'f> {
    topology: &'f Topology,
    outputs: &'f Outputs,
    service: &'f Service,
    processor: &'f Processor,
    scope: ProcessorScope<'f>,
    slots: Slots,
    /// The types that have been inferred. A drafted type has no planned one, and a failure has neither.
    inferred: BTreeMap<Slot, (Type, Option<PlannedType>)>,
}

pub(super) fn plan(topology: &Topology, outputs: &Outputs) -> Plan {
    let rust = checked_types(topology);
    let (types, mut plan) = (Types::of(topology, &rust), Plan::default());
    let open = outputs.open.borrow();
    for (service, processor) in topology.processors() {
        let key = |stage: &Stage| (service.name.to_string(), stage.name.to_string());
        let (open_of, is_query) = (|it: &Stage| open.get(&key(it)), |it: &Stage| outputs.is_open_query(&key(it)));
        let slots = Slots::new(topology, processor, |it| open_of(it).is_some_and(|open| open.lacks_type), is_query);
        let scope = ProcessorScope::new(&types, service, processor);
        let mut flow = Flow { topology, outputs, service, processor, scope, slots, inferred: BTreeMap::new() };
        let (mut known, modes) = (Vec::new(), processor.changelog_modes());
        for (index, stage) in processor.flow.iter().enumerate() {
            if is_query(stage) {
                known.push(flow.query(StageId(index), (&known, &modes), &mut plan));
                continue;
            }
            flow.stage(StageId(index), open_of(stage).unwrap_or(&OpenStage::default()), &mut plan);
            let is_settled = stage.inputs.iter().all(|input| matches!(known[input.value.0], Known::Settled));
            known.push(if is_settled { Known::Settled } else { Known::Waiting });
        }
    }
    plan
}

impl Flow<'_> {
    /// The schema of a payload, if its file does not exist.
    fn missing(&self, payload: Payload) -> Option<SchemaId> {
        let Payload::Schema(id) = payload else { return None };
        self.outputs.missing.borrow().contains(&self.topology[id].file.value).then_some(id)
    }

    /// The type of a stage's keys or values, as expressions see it.
    fn type_of(&self, stage: StageId, side: Side) -> Type {
        let slot = self.slots.of(stage, side);
        match (self.inferred.get(&slot), self.slots.required(slot)) {
            (Some((inferred, _)), _) => inferred.clone(),
            (None, Some(payload)) if self.missing(payload).is_none() => self.scope.seen(payload),
            (None, _) => Type::Unknown,
        }
    }

    fn stage(&mut self, id: StageId, open: &OpenStage, plan: &mut Plan) {
        let stage = self.processor.stage(id);
        let Some(side) = slots::computed_side(stage) else { return };
        let (slot, key) = (self.slots.of(id, side), self.key_of(stage));
        let required = self.slots.required(slot);
        let missing = required.and_then(|payload| self.missing(payload));
        let mut findings = Vec::new();
        let carried = self.carried(id, open, &mut findings);
        plan.carried.insert(key.clone(), carried.iter().map(|it| (it.member.name.clone(), it.text.clone())).collect());
        let is_first = !self.inferred.contains_key(&slot);
        if is_first && (required.is_none() || missing.is_some()) {
            let shape = self.shape(id, open, carried, &mut findings).filter(|_| findings.is_empty());
            let found = if let Some(schema) = missing {
                (self.draft(schema, shape, std::mem::take(&mut findings), plan), None)
            } else {
                let found = shape.and_then(|it| self.declare(stage, it, plan).map_err(|it| findings.push(*it)).ok());
                found.map_or((Type::Unknown, None), |(found, planned)| (found, Some(planned)))
            };
            self.inferred.insert(slot, found);
        }
        let planned = required.map(|it| self.planned(it)).or_else(|| self.inferred.get(&slot)?.1.clone());
        // After a failure, the types of the downstream stages are unknown too.
        let is_untyped = |id: StageId| plan.untyped.contains(&self.processor.stage(id).declared);
        let is_effect = || self.processor.leading_to(id).into_iter().any(is_untyped);
        if !findings.is_empty() && !is_effect() {
            plan.findings.append(&mut findings);
        }
        match planned {
            Some(planned) => drop(plan.types.insert(key, planned)),
            None => drop(plan.untyped.insert(stage.declared)),
        }
    }

    fn planned(&self, payload: Payload) -> PlannedType {
        match payload {
            Payload::Schema(id) => PlannedType::Schema(self.topology[id].name.clone()),
            primitive => PlannedType::Primitive(primitive),
        }
    }

    /// Finds or adds the schema of a stage's output.
    fn declare(
        &self,
        stage: &Stage,
        shape: Spanned<Shape>,
        plan: &mut Plan,
    ) -> Result<(Type, PlannedType), Box<Diagnostic>> {
        let (types, name) = (self.scope.types, self.type_name(stage));
        let writer = SchemaText { types, path: "/", namespace: NAMESPACE, name: &name };
        let (found, format, text) = match shape.value {
            Shape::Whole(value) => {
                if let Some(planned) = self.existing(&value) {
                    return Ok((value, planned));
                }
                // The code of these stages names their type.
                let has_own_code = matches!(stage.operation, Operation::Process { .. } | Operation::Enrich(..));
                let Some(text) = writer.avro(&value).filter(|_| !has_own_code && !value.is_nullable()) else {
                    return Err(Box::new(no_schema(stage, &types.describe(&value), shape.location)));
                };
                (value, Format::Avro, text)
            }
            Shape::Fields(members) => {
                let format = members.iter().find_map(|member| member.value.format()).unwrap_or(Format::Avro);
                let members = in_format(format, members);
                let text = writer.record(format, &members).map_err(|field| self.unrepresentable(format, &field))?;
                let record = Record { full_name: Some(format!("{NAMESPACE}.{name}")), name: name.clone(), members };
                (Type::Named(Named::Record(Arc::new(record))), format, text)
            }
        };
        let mut schema = format!("{}.{}", self.service.name, stage.name);
        while self.topology.schemas.iter().any(|declared| declared.name.as_str() == schema) {
            schema.push('_');
        }
        let schema: SchemaName = schema.parse().map_err(|_| no_schema(stage, "its type", shape.location))?;
        let extension = match format {
            Format::Avro => "avsc",
            Format::Protobuf => "proto",
            Format::Json => "json",
        };
        let stem = format!("/{NAMESPACE}_{}.", snake_case(&name));
        if let Some(other) = plan.schemas.iter().find(|other| other.path.starts_with(&stem)) {
            let finding = Diagnostic::error(UNINFERRED, format!("two inferred types would have the name `{name}`"));
            let finding = finding.label(stage.declared, "the type of this stage").label(other.location, "and this one");
            return Err(Box::new(finding.help("rename one of the stages")));
        }
        let path = stem + extension;
        plan.schemas.push(InferredSchema { name: schema.clone(), path, text, location: shape.location });
        Ok((found, PlannedType::Schema(schema)))
    }

    /// The name of an inferred type. It derives from the names of the state, which `group` and `was` keep in a rename.
    fn type_name(&self, stage: &Stage) -> String {
        let group = self.processor.reading.group.as_str();
        let own = group.strip_prefix(self.topology.name.value.as_str()).and_then(|it| it.strip_prefix(['-', '.']));
        let side = slots::computed_side(stage).unwrap_or(Side::Value);
        let origin = crate::sql::without_digest(stage.origin().as_str());
        upper_camel_case(&format!("{}-{origin}-{}", own.unwrap_or(group), side.as_str()).replace('.', "-"))
    }

    /// The primitive type or the schema that already has values of this type.
    fn existing(&self, value: &Type) -> Option<PlannedType> {
        let primitives = [Payload::String, Payload::Bytes, Payload::Int, Payload::Long];
        let schemas = self.topology.schemas().map(|(id, _)| Payload::Schema(id));
        let declared = primitives.into_iter().chain(schemas).find(|payload| self.scope.seen(*payload) == *value);
        let inferred = || self.inferred.values().find(|(known, _)| known == value)?.1.clone();
        declared.map(|payload| self.planned(payload)).or_else(inferred)
    }

    /// Drafts a missing schema file, and returns its type.
    fn draft(
        &self,
        schema: SchemaId,
        shape: Option<Spanned<Shape>>,
        mut findings: Vec<Diagnostic>,
        plan: &mut Plan,
    ) -> Type {
        let (types, schema) = (self.scope.types, &self.topology[schema]);
        let (path, format) = (&schema.file.value, format_of(&schema.file.value).unwrap_or(Format::Avro));
        let name = upper_camel_case(&schema.name.as_str().replace('.', "-"));
        let namespace = self.topology.name.value.as_str().replace('-', "_");
        let writer = SchemaText { types, path, namespace: &namespace, name: &name };
        let mut members = match shape.map(|shape| shape.value) {
            Some(Shape::Fields(members)) => in_format(format, members),
            Some(Shape::Whole(record)) => in_format(format, types.members(&record)),
            None => Vec::new(),
        };
        // A contract must not change with an inferred type.
        for member in members.iter_mut().filter(|member| member.value.has_inferred_record()) {
            member.value = Type::Unknown;
        }
        let text = writer.record(format, &members).map_err(|it| findings.push(*self.unrepresentable(format, &it))).ok();
        let text = text.filter(|_| findings.is_empty()).ok_or(findings);
        if plan.drafts.iter().all(|known| known.path != *path) && !(members.is_empty() && text.is_ok()) {
            plan.drafts.push(SchemaDraft { name: schema.name.to_string(), path: path.clone(), text });
        }
        Type::Named(Named::Record(Arc::new(Record { name, full_name: None, members })))
    }

    fn unrepresentable(&self, format: Format, Unrepresentable(field): &Unrepresentable<'_>) -> Box<Diagnostic> {
        let format = match format {
            Format::Avro => "Avro",
            Format::Protobuf => "Protobuf",
            Format::Json => "JSON Schema",
        };
        let finding = Diagnostic::error(UNINFERRED, format!("the type of field `{}` cannot be written in {format}", field.name))
            .note("A record has one format. A nested record or an enum keeps the format of its own schema, and a union cannot be copied.")
            .help("map the fields inside it one by one, convert it to a string or a number, or name a schema in `into`");
        let label = format!("this is {}", self.scope.types.describe(&field.value));
        Box::new(finding.label(field.location.unwrap_or(self.service.declared), label))
    }
}

fn in_format(format: Format, members: Vec<Member>) -> Vec<Member> {
    let widened = |member: Member| Member { value: member.value.in_json(), ..member };
    if format == Format::Json { members.into_iter().map(widened).collect() } else { members }
}

fn no_schema(stage: &Stage, described: &str, location: Location) -> Diagnostic {
    Diagnostic::error(UNINFERRED, format!("the values of stage `{}` cannot be {described}", stage.name))
        .label(location, "no schema has this type")
        .note("A value cannot be null, and only a stage with expressions can have a type without a schema.")
        .help("put it into a field, as in `{ value: ... }`, or name a schema in `into`")
}
