//! Why a branch of a union cannot be read, although the reader's union has one for it.
//!
//! Java says that the union lacks the branch, also when the branch is there and something in it has changed. The log
//! has what was found while the branches were tried: the reason is in the trial of the branch of the same name or kind,
//! as deep as it goes.

use std::collections::BTreeSet;
use std::ops::Range;

use super::{Checker, Event, Found, Problem, is_name_accepted};
use crate::avro::compatibility::{Kind, Node};
use crate::avro::model::Type;

/// How many differences of one branch are counted.
const MOST_COUNTED: usize = 10;

/// How many entries of the log are looked at for one branch.
const MOST_EVENTS: usize = 10_000;

/// How many unions may stand in each other on the way to a reason.
const MOST_UNIONS: usize = 1_000;

/// The innermost difference that keeps a branch from being read.
pub(in crate::avro::compatibility) struct Reason<'a> {
    pub(in crate::avro::compatibility) found: Found<'a>,
    /// How many others the same type has.
    pub(in crate::avro::compatibility) others: usize,
}

impl<'a> Checker<'a> {
    /// Why the branch that was not read was not, unless there is no branch for it.
    pub(super) fn reason(&self, found: &Found<'a>) -> Option<Reason<'a>> {
        let mut reason: Option<Reason<'a>> = None;
        for _ in 0..MOST_UNIONS {
            let current = reason.as_ref().map_or(found, |reason| &reason.found);
            let Some(trial) = self.trial_of_counterpart(current) else { break };
            let inside = self.inside(trial);
            let Some(first) = inside.first() else { break };
            reason = Some(Reason { found: self.found[*first].clone(), others: inside.len() - 1 });
        }
        reason
    }

    /// What the log has of trying the branch that was meant to read a type.
    fn trial_of_counterpart(&self, found: &Found<'a>) -> Option<Range<usize>> {
        let Problem::Branch(branch, trials) = found.problem else { return None };
        if matches!(found.writer.schema, Type::Union(_)) {
            // Each branch of the writer was tried with the whole union, which then tried its own.
            let inner = *self.inside(self.trial(trials)?).first()?;
            return self.trial_of_counterpart(&self.found[inner]);
        }
        let position = found.reader.branches().position(|reader| is_counterpart(reader, branch))?;
        let mut trial = self.trial(trials)?;
        for _ in 0..position {
            trial = self.trial(trial.end)?;
        }
        Some(trial)
    }

    /// The entries of the trial that begins here.
    fn trial(&self, start: usize) -> Option<Range<usize>> {
        match self.events.get(start)? {
            Event::Skip(end) => Some(start + 1..*end),
            _ => None,
        }
    }

    /// The differences among these entries, each once.
    fn inside(&self, range: Range<usize>) -> Vec<usize> {
        let mut found = Vec::new();
        let mut expanded = BTreeSet::new();
        let mut ranges = vec![range];
        for _ in 0..MOST_EVENTS {
            let Some(mut range) = ranges.pop() else { break };
            let Some(position) = range.next() else { continue };
            match self.events[position] {
                Event::Found(index) if !found.contains(&index) => found.push(index),
                Event::Skip(to) => range.start = to,
                Event::Again(pair) if expanded.insert(pair) => {
                    ranges.push(range);
                    range = self.compared[pair].events.clone();
                }
                Event::Found(_) | Event::Again(_) | Event::Begin(_) => {}
            }
            if found.len() == MOST_COUNTED {
                break;
            }
            ranges.push(range);
        }
        found
    }
}

/// Whether a branch of the reader is the one that a branch of the writer became: of one name, or without names of one
/// kind.
fn is_counterpart(reader: Node<'_>, writer: Node<'_>) -> bool {
    match (reader.named(), writer.named()) {
        (Some(left), Some(right)) => is_name_accepted(left, &right.name),
        (None, None) => reader.kind() == writer.kind() && matches!(reader.kind(), Kind::Array | Kind::Map),
        _ => false,
    }
}
