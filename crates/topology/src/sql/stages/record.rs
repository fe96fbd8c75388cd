//! Writes the fields of the records that a query builds, with their types.

use schema::Format;
use serde_json::{Map, Value, json};

use super::Stages;
use crate::expression::Expression;
use crate::internal::typing::{self, Member, Type};
use crate::sql::cast::{cast, owned};
use crate::sql::error::{Result, Span};
use crate::sql::expr::{Expr, StepId, Variable};
use crate::sql::kind::{Encoding, Kind, Storage, fields};
use crate::sql::plan::{Assignment, Mapping};
use crate::sql::rust::Writer;

/// The most operations in one expression, in which a column of a subquery counts each time that it is used.
const MAX_SIZE: usize = 20_000;

/// The code of an expression, if a stage can have it.
pub(super) fn checked(code: std::result::Result<String, String>, at: Span) -> Result<String> {
    let code = code.map_err(|error| at.mistyped(error))?;
    if Expression::excess_of(&code).is_some() { Err(at.too_complex()) } else { Ok(code) }
}

impl Stages<'_> {
    pub(super) fn assignments(&self, mapping: &Mapping) -> Vec<Assignment> {
        mapping.assignments().iter().map(|it| Assignment { value: self.resolved(&it.value), ..it.clone() }).collect()
    }

    /// The value of `map` or `key_by`. `is_inferred` is whether no schema has the types of its fields.
    pub(super) fn mapping(&self, mapping: &Mapping, writer: &Writer<'_>, is_inferred: bool) -> Result<Value> {
        let assignments = self.assignments(mapping);
        if let Mapping::Whole(_) = mapping {
            return Ok(self.assigned(&assignments[0], writer)?.into());
        }
        let field = |it: &Assignment| {
            let code = self.assigned(it, writer)?;
            Ok((it.name.clone(), if is_inferred { self.typed(code, it, writer) } else { code.into() }))
        };
        assignments.iter().map(field).collect::<Result<Map<_, _>>>().map(Value::Object)
    }

    /// The code that gives a value in exactly the type of its field.
    pub(super) fn assigned(
        &self,
        Assignment { name, value, storage, at }: &Assignment,
        writer: &Writer<'_>,
    ) -> Result<String> {
        if value.size > MAX_SIZE {
            return Err(at.too_complex());
        }
        if let Some(path) = copied_path(value, storage, writer) {
            return Ok(path);
        }
        if storage.value == Type::Unknown && value.kind != Kind::Composite(Type::Unknown) {
            let help = "select its parts; `EXTRACT(EPOCH FROM ...)` gives the seconds of an interval";
            return Err(at
                .mistyped(format!("`{name}` has the type {}, which a record cannot hold here", value.kind))
                .help(help));
        }
        let value = owned(self.types(), value, storage)
            .map_err(|error| at.unfit(format!("`{name}` does not fit its field: {error}")))?;
        checked(writer.value(&value), *at)
    }

    /// A field of an inferred record, with its type unless the code shows it.
    pub(super) fn typed(&self, code: String, field: &Assignment, writer: &Writer<'_>) -> Value {
        let value = &field.storage.value;
        if value.has_inferred_record()
            || *value == Type::Unknown
            || copied_path(&field.value, &field.storage, writer).is_some()
        {
            return code.into();
        }
        json!({ "type": self.types().display(value), "value": code })
    }

    /// The `map` to a record without a schema, and the type of that record. Only in a record that is not the
    /// result, text can stand for a time or a decimal.
    pub(super) fn record(
        &self,
        mut assignments: Vec<Assignment>,
        is_result: bool,
        writer: &Writer<'_>,
    ) -> Result<(Value, Type)> {
        if assignments.is_empty() {
            let (name, storage) = ("unused".to_owned(), Storage::plain(Type::Bool));
            assignments.push(Assignment { name, value: Expr::boolean(false), storage, at: Span::default() });
        }
        // A nested record keeps its format, and the other fields must then suit that.
        let format = assignments.iter().find_map(|it| it.storage.value.format()).unwrap_or(Format::Avro);
        for Assignment { name, value, storage, at } in &mut assignments {
            let refused =
                |why: &str| at.unsupported(&format!("passing on `{name}`, {why},"), "select its parts one by one");
            if storage.value == Type::Unknown && matches!(value.kind, Kind::Composite(_)) {
                return Err(refused("which is or has a union"));
            }
            if storage.value.format().is_some_and(|own| own != format) {
                return Err(refused("beside a nested record of another schema format"));
            }
            let own = value
                .storage()
                .filter(|own| own.encoding == Encoding::ProtobufTime && own.is_nullable() == storage.is_nullable());
            storage.value = match (format, storage.value.not_null(), own) {
                (Format::Protobuf, _, Some(own)) => {
                    *storage = own.clone();
                    continue;
                }
                (Format::Protobuf | Format::Json, Type::Logical(_), _) if is_result => continue,
                (Format::Protobuf | Format::Json, Type::Logical(_), _) if storage.is_nullable() => {
                    Type::String.optional()
                }
                (Format::Protobuf | Format::Json, Type::Logical(_), _) => Type::String,
                (Format::Json, ..) => storage.value.clone().in_json(),
                _ => continue,
            };
        }
        let field = |it: &Assignment| Ok((it.name.clone(), self.typed(self.assigned(it, writer)?, it, writer)));
        Ok((Value::Object(assignments.iter().map(field).collect::<Result<_>>()?), record_of(&assignments)))
    }

    /// The `map` to the needed exports of a step, and the type of its records.
    pub(super) fn exports(&mut self, id: StepId, writer: &Writer<'_>) -> Result<(Value, Type)> {
        let assignments =
            self.needed_exports(id).into_iter().map(|(position, value)| self.assignment(id, position, value));
        let (map, record) = self.record(assignments.collect(), false, writer)?;
        self.read_from(id, &record)?;
        Ok((map, record))
    }

    pub(super) fn assignment(&self, id: StepId, position: usize, value: Expr) -> Assignment {
        let export = &self.plan[id].exports[position];
        let storage =
            Storage::for_kind(&export.value.kind, export.is_nullable).unwrap_or(Storage::plain(Type::Unknown));
        Assignment { name: export.name.clone(), value, storage, at: self.plan[id].at }
    }

    /// Notes that the needed exports of a step are the fields of this record.
    pub(super) fn read_from(&mut self, id: StepId, record: &Type) -> Result<()> {
        let step = &self.plan[id];
        for (&position, field) in self.needed[id].iter().flatten().zip(fields(self.types(), record)) {
            let (member, kind) = (Expr::record(Variable::Event).member(&field), &step.exports[position].value.kind);
            let value = if kind.is_scalar() && *kind != Kind::Null { cast(&member, kind) } else { Ok(member) };
            self.outputs[id][position] = Some(value.map_err(|error| step.at.mistyped(error))?);
        }
        Ok(())
    }
}

pub(super) fn record_of(fields: &[Assignment]) -> Type {
    typing::record("Row", fields.iter().map(|it| Member::new(&it.name, it.storage.value.clone())).collect())
}

/// The path of the field that a value is, if it has the required type.
fn copied_path(value: &Expr, to: &Storage, writer: &Writer<'_>) -> Option<String> {
    let is_same = |own: &Storage| own.is_nullable() == to.is_nullable() && (own.is_like(to) || own == to);
    value.storage().filter(|own| is_same(own)).and_then(|_| writer.path(value))
}
