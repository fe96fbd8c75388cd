//! Explains why a union branch cannot be read although the reader's union has a corresponding branch.
//!
//! Java reports a missing branch even if the branch exists and something inside it has changed. The event log still has
//! the results of trying each branch. The actual reason is the innermost incompatibility in the trial of the branch
//! with the same name or kind.

use std::collections::BTreeSet;
use std::ops::Range;

use super::{Checker, Event, Incompatibility, Problem, is_name_accepted};
use crate::avro::compatibility::{Kind, Node};
use crate::avro::model::Type;

/// The maximum number of differences to count in one branch.
const MAX_COUNTED_DIFFERENCES: usize = 10;

/// The maximum number of events to scan for one branch.
const MAX_EVENTS: usize = 10_000;

/// The maximum number of nested unions to descend into.
const MAX_NESTED_UNIONS: usize = 1_000;

/// The innermost incompatibility that makes a branch unreadable.
pub(in crate::avro::compatibility) struct Reason<'a> {
    pub(in crate::avro::compatibility) found: Incompatibility<'a>,
    /// The number of further incompatibilities in the same type.
    pub(in crate::avro::compatibility) others: usize,
}

impl<'a> Checker<'a> {
    /// Explains a missing-branch incompatibility. Returns `None` if the reader has no corresponding branch.
    pub(super) fn reason(&self, found: &Incompatibility<'a>) -> Option<Reason<'a>> {
        let mut reason: Option<Reason<'a>> = None;
        for _ in 0..MAX_NESTED_UNIONS {
            let current = reason.as_ref().map_or(found, |reason| &reason.found);
            let Some(trial) = self.trial_of_counterpart(current) else { break };
            let incompatibilities_in = self.incompatibilities_in(trial);
            let Some(first) = incompatibilities_in.first() else { break };
            reason = Some(Reason { found: self.found[*first].clone(), others: incompatibilities_in.len() - 1 });
        }
        reason
    }

    /// The events from the trial of the reader's branch that corresponds to the writer's type.
    fn trial_of_counterpart(&self, found: &Incompatibility<'a>) -> Option<Range<usize>> {
        let Problem::Branch(branch, trials) = found.problem else { return None };
        if matches!(found.writer.schema, Type::Union(_)) {
            // Each writer branch was tried against the reader's whole union, which in turn tried each branch.
            let inner = *self.incompatibilities_in(self.trial(trials)?).first()?;
            return self.trial_of_counterpart(&self.found[inner]);
        }
        let position = found.reader.branches().position(|reader| is_counterpart(reader, branch))?;
        let mut trial = self.trial(trials)?;
        for _ in 0..position {
            trial = self.trial(trial.end)?;
        }
        Some(trial)
    }

    /// The events of the trial that begins at `start`.
    fn trial(&self, start: usize) -> Option<Range<usize>> {
        match self.events.get(start)? {
            Event::Skip(end) => Some(start + 1..*end),
            _ => None,
        }
    }

    /// The distinct incompatibilities in a range of events.
    fn incompatibilities_in(&self, range: Range<usize>) -> Vec<usize> {
        let mut found = Vec::new();
        let mut expanded = BTreeSet::new();
        let mut ranges = vec![range];
        for _ in 0..MAX_EVENTS {
            let Some(mut range) = ranges.pop() else { break };
            let Some(position) = range.next() else { continue };
            match self.events[position] {
                Event::Incompatibility(index) if !found.contains(&index) => found.push(index),
                Event::Skip(to) => range.start = to,
                Event::Revisit(pair) if expanded.insert(pair) => {
                    ranges.push(range);
                    range = self.compared[pair].events.clone();
                }
                Event::Incompatibility(_) | Event::Revisit(_) | Event::Begin(_) => {}
            }
            if found.len() == MAX_COUNTED_DIFFERENCES {
                break;
            }
            ranges.push(range);
        }
        found
    }
}

/// Whether two branches correspond: named types with matching names, two arrays, or two maps.
fn is_counterpart(reader: Node<'_>, writer: Node<'_>) -> bool {
    match (reader.named(), writer.named()) {
        (Some(left), Some(right)) => is_name_accepted(left, &right.name),
        (None, None) => reader.kind() == writer.kind() && matches!(reader.kind(), Kind::Array | Kind::Map),
        _ => false,
    }
}
