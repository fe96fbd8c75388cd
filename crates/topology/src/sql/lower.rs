//! Adds the steps that compute a query, clause by clause.
//!
//! Each clause takes a [`Relation`] and returns one. Selecting and filtering only change its expressions, and steps are
//! added where rows are grouped, joined or repeated.
//!
//! * `select`: queries, `WITH` and `SELECT`; `union`: `UNION`; `from`: tables, windows and `UNNEST`.
//! * `partition`: moves rows to their key; `group`: `GROUP BY`; `top`: `ROW_NUMBER` and `DISTINCT ON`.
//! * `join`: what all joins share; `lookup`: joins with a table; `interval`: joins of two streams.
//! * `result`: the key and the value that the readers of the query get.

mod from;
mod group;
mod interval;
mod join;
mod lookup;
mod partition;
mod result;
mod select;
mod top;
mod union;

use std::cell::Cell;
use std::time::Duration;

use super::bind::Binder;
use super::boundary::Environment;
use super::error::{Result, Span};
use super::parse::Query;
use super::plan::Plan;
use super::relation::Relation;
use super::stages::{self, Lowered};
use crate::internal::typing::Types;

/// The state of lowering one query.
struct Lowering<'l> {
    query: &'l Query,
    environment: &'l Environment<'l>,
    plan: Plan,
    /// The results that `WITH` has defined, with the innermost last.
    defined: Vec<(String, Relation)>,
    /// Whether `grace`, `emit` and `ttl` have had an effect.
    uses_grace: Cell<bool>,
    uses_emit: Cell<bool>,
    uses_ttl: Cell<bool>,
}

/// A `SELECT`, as the origin of steps.
#[derive(Clone, Debug)]
struct Block {
    /// The alias of a subquery, as part of the name of a stage; empty for the outermost query.
    name: String,
    at: Span,
}

/// The stages of a query.
pub(crate) fn lower(query: &Query, environment: &Environment<'_>) -> Result<Lowered> {
    let [uses_grace, uses_emit, uses_ttl] = Default::default();
    let mut lowering =
        Lowering { query, environment, plan: Plan::default(), defined: Vec::new(), uses_grace, uses_emit, uses_ttl };
    let block = Block { name: String::new(), at: query.find("SELECT", Span::default()) };
    let relation = lowering.query(&query.syntax, &block)?;
    let (last, output) = lowering.finish(relation, &block)?;
    lowering.check_options(block.at)?;
    stages::write(&lowering.plan, (last, output), environment)
}

impl<'l> Lowering<'l> {
    fn types(&self) -> &'l Types<'l> {
        self.environment.scope.types
    }

    /// Binds the expressions of a clause that allows no aggregate function.
    fn binder<'b>(&'b mut self, relation: &'b Relation, clause: &'static str, at: Span) -> Binder<'b> {
        let (scope, query) = (self.environment.scope, self.query);
        Binder { scope, query, plan: &mut self.plan, relation, aliases: &[], forbidding: Some(clause), at, depth: 0 }
    }

    fn grace(&self) -> Option<Duration> {
        self.uses_grace.set(true);
        self.environment.options.grace
    }

    fn ttl(&self) -> Option<Duration> {
        self.uses_ttl.set(true);
        self.environment.options.ttl
    }

    fn check_options(&self, at: Span) -> Result<()> {
        let options = self.environment.options;
        let unused = [
            (
                options.grace.is_some(),
                &self.uses_grace,
                "grace",
                "windows, joins of two streams, joins with a table that has `history`, and deduplication",
            ),
            (options.is_final, &self.uses_emit, "emit", "windows of `TUMBLE`, `HOP` or `SESSION`"),
            (
                options.ttl.is_some(),
                &self.uses_ttl,
                "ttl",
                "deduplication, and to a `GROUP BY` or `ROW_NUMBER` over a stream without windows",
            ),
        ];
        match unused.iter().find(|(is_set, is_used, ..)| *is_set && !is_used.get()) {
            Some((.., key, what)) => Err(at
                .unfit(format!("`{key}` has no effect on this query"))
                .help(format!("remove it; it applies only to {what}"))),
            None => Ok(()),
        }
    }
}

impl Block {
    /// The block of a subquery with this alias, or of the steps for one table.
    fn of(&self, alias: &str) -> Self {
        let words = alias.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
        let word = words.collect::<Vec<_>>().join("_").to_ascii_lowercase();
        Self { name: self.step(if word.is_empty() { "inner" } else { &word }), at: self.at }
    }

    fn at(&self, at: Span) -> Self {
        Self { name: self.name.clone(), at }
    }

    /// The name of one of its steps.
    fn step(&self, what: &str) -> String {
        if self.name.is_empty() { what.to_owned() } else { format!("{}-{what}", self.name) }
    }
}
