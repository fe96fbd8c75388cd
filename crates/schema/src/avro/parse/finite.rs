//! Finds recursive records that have no finite value.
//!
//! A record is finite if all its fields are. An array or a map is always finite, because it can be empty, and a union
//! needs one finite branch. A work list propagates finiteness from the leaves upwards; the records that remain are
//! infinite. The module uses no recursion over records, because a chain of records can be as long as the input.

use std::collections::BTreeSet;

use super::{JavaRejects, Validation};
use crate::Finding;
use crate::avro::model::{Field, NamedKind, Schemas, Type, TypeId};

pub(super) fn check(schemas: &Schemas, validation: Validation, findings: &mut Vec<Finding>) {
    let mut finiteness = FinitenessCheck {
        schemas,
        is_finite: vec![false; schemas.types.len()],
        next_field: vec![0; schemas.types.len()],
        waiting: vec![Vec::new(); schemas.types.len()],
    };
    for (id, _) in schemas.iter() {
        finiteness.propagate(id);
    }
    let mut cycles = Vec::new();
    finiteness.report_cycles(&mut cycles);
    findings.extend(cycles.into_iter().map(|finding| validation.adjust_severity(JavaRejects::Never, finding)));
}

struct FinitenessCheck<'a> {
    schemas: &'a Schemas,
    is_finite: Vec<bool>,
    /// For each record, the first field that is not yet known to be finite.
    next_field: Vec<usize>,
    /// For each type, the records that are blocked on it.
    waiting: Vec<Vec<TypeId>>,
}

impl<'a> FinitenessCheck<'a> {
    fn propagate(&mut self, id: TypeId) {
        let mut work = vec![id];
        while let Some(id) = work.pop() {
            let index = id.0 as usize;
            if !self.is_finite[index] && self.advance(id) {
                self.is_finite[index] = true;
                work.append(&mut self.waiting[index]);
            }
        }
    }

    /// Returns whether all fields of the record are finite. If not, registers the record with the types that block it.
    fn advance(&mut self, id: TypeId) -> bool {
        while let Some(field) = self.blocked_field(id) {
            let blockers = blockers(&field.schema, &self.is_finite);
            if !blockers.is_empty() {
                for other in blockers {
                    self.waiting[other.0 as usize].push(id);
                }
                return false;
            }
            self.next_field[id.0 as usize] += 1;
        }
        true
    }

    fn blocked_field(&self, id: TypeId) -> Option<&'a Field> {
        match &self.schemas.get(id).kind {
            NamedKind::Record(fields) => fields.get(self.next_field[id.0 as usize]),
            _ => None,
        }
    }

    /// Follows each infinite record along its blocking types. Every such walk ends in a cycle, which is reported once.
    fn report_cycles(&self, findings: &mut Vec<Finding>) {
        let mut visited = BTreeSet::new();
        for (start, _) in self.schemas.iter() {
            let mut walk = Vec::new();
            let mut next = Some(start).filter(|id| !self.is_finite[id.0 as usize]);
            while let Some(id) = next.filter(|id| visited.insert(*id)) {
                walk.push(id);
                next =
                    self.blocked_field(id).and_then(|field| blockers(&field.schema, &self.is_finite).first().copied());
            }
            if let Some(entry) = walk.iter().position(|id| Some(*id) == next) {
                findings.extend(self.cycle_finding(&walk[entry..]));
            }
        }
    }

    fn cycle_finding(&self, cycle: &[TypeId]) -> Option<Finding> {
        const MAX_LABELS: usize = 8;
        let step = |position: usize| {
            let record = self.schemas.get(cycle[position]);
            let next = self.schemas.get(cycle[(position + 1) % cycle.len()]);
            let field = self.blocked_field(cycle[position])?;
            let label = format!("field `{}` of `{}` always holds a `{}`", field.name, record.name, next.name);
            Some((field.place, label))
        };
        let (place, label) = step(0)?;
        let name = &self.schemas.get(cycle[0]).name;
        let finding = Finding::error("schema::infinite-type", place, format!("record `{name}` always contains itself"))
            .label(label)
            .note("Every value would be infinitely large, so none can be written.")
            .help("make the field optional, `[\"null\", ...]`, or an array");
        let others = (1..cycle.len().min(MAX_LABELS)).filter_map(step);
        Some(others.fold(finding, |finding, (place, label)| finding.also(place, label)))
    }
}

/// The named types that keep a type from being finite. Empty if the type is finite.
fn blockers(schema: &Type, is_finite: &[bool]) -> Vec<TypeId> {
    match schema {
        Type::Named(id) if !is_finite[id.0 as usize] => vec![*id],
        Type::Union(branches) => {
            let branches: Vec<_> = branches.iter().map(|branch| blockers(branch, is_finite)).collect();
            if branches.iter().any(Vec::is_empty) { Vec::new() } else { branches.concat() }
        }
        _ => Vec::new(),
    }
}
