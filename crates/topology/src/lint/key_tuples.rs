//! Finds the tuples in `on` and `key_by` whose names suggest another order than that of their plain JSON key.

use syn::visit::{self, Visit};
use syn::{Expr, ExprTuple, Member};

use crate::case::snake_case;
use crate::diagnostic::{Diagnostic, Severity};
use crate::expression::Expression;
use crate::internal::ir::{ExpressionRole, Payload, Stage, Topology};
use crate::internal::rust::record;
use crate::rule::Rule;

const KEY_ORDER: Rule = Rule {
    code: "flow::key-order",
    severity: Severity::Warning,
    summary: "A tuple for a composite key that has the name of one property at the position of another.",
    why: "A tuple converts to a key by position. If the swapped properties have one type, the flow compiles, and \
          matches the wrong rows.",
    example: "\
schemas: { seat: seat.json }
topics:
  bookings: { key: string, value: seat, external: true }
  seats: { key: seat, key_framing: none, value: seat, external: true }
processors:
  seating:
    flow:
      bookings: { source: bookings }
      by-seat: { from: bookings, key_by: '(place, row)', into: seat }
      out: { from: by-seat, sink: seats }
",
    fix: "\
schemas: { seat: seat.json }
topics:
  bookings: { key: string, value: seat, external: true }
  seats: { key: seat, key_framing: none, value: seat, external: true }
processors:
  seating:
    flow:
      bookings: { source: bookings }
      by-seat: { from: bookings, key_by: '(row, place)', into: seat }
      out: { from: by-seat, sink: seats }
",
};

pub(super) const RULES: &[Rule] = &[KEY_ORDER];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, processor) in topology.processors() {
        for stage in &processor.flow {
            findings.extend(stage.expressions().into_iter().filter_map(|(expression, role)| match role {
                ExpressionRole::Key { into } => swapped(topology, stage, expression, into.value),
                ExpressionRole::ForeignKey => swapped(topology, stage, expression, processor.inputs(stage).nth(1)?.key),
                _ => None,
            }));
        }
    }
}

fn swapped(topology: &Topology, stage: &Stage, expression: &Expression, key: Payload) -> Option<Diagnostic> {
    let schema = *topology.schemas_of(key).first().filter(|_| topology.is_plain_key(key))?;
    let fields = record::fields(&topology[schema], &topology.avro)?;
    let mut search =
        TupleSearch { properties: fields.iter().map(|field| snake_case(&field.name)).collect(), misplaced: None };
    search.visit_expr(&expression.parse().ok()?);
    let name = search.misplaced?;
    Some(
        KEY_ORDER
            .finding(format!("the key of stage `{}` has `{name}` at the position of another property", stage.name))
            .label(expression.location, format!("the key's order is `({})`", search.properties.join(", ")))
            .note(KEY_ORDER.why)
            .help("write the values in the key's order, or `allow` this code if they are swapped on purpose"),
    )
}

struct TupleSearch {
    properties: Vec<String>,
    misplaced: Option<String>,
}

impl<'ast> Visit<'ast> for TupleSearch {
    fn visit_expr_tuple(&mut self, tuple: &'ast ExprTuple) {
        if self.misplaced.is_none() && tuple.elems.len() == self.properties.len() {
            self.misplaced = tuple.elems.iter().zip(&self.properties).find_map(|(element, expected)| {
                name(element).filter(|name| name != expected && self.properties.contains(name))
            });
        }
        visit::visit_expr_tuple(self, tuple);
    }
}

/// The name in `line`, `key.line` or `line.clone()`.
fn name(element: &Expr) -> Option<String> {
    match element {
        Expr::Path(path) => path.path.get_ident().map(ToString::to_string),
        Expr::Field(syn::ExprField { member: Member::Named(field), .. }) => Some(field.to_string()),
        Expr::MethodCall(call) => name(&call.receiver),
        _ => None,
    }
}
