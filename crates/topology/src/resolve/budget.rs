//! Resolves `cost`, the monthly budget.

use super::fields::{Field, Fields};
use crate::findings::Findings;
use crate::grammar::COST;
use crate::internal::ir::Budget;

/// In US dollars per month.
const MAX_DOLLARS: f64 = 1e9;

pub(super) fn resolve(field: &Field<'_>, findings: &mut Findings) -> Option<Budget> {
    let fields = Fields::read(&COST, None, field.key, field.value, findings)?;
    let provider = fields.require("provider", "aws-msk", findings).and_then(|field| field.word(findings));
    let budget = fields.require("budget", "1000", findings)?;
    let dollars = budget.decimal(1.0..=MAX_DOLLARS, findings)?;
    Some(Budget { provider: provider?, dollars, declared: budget.location() })
}
