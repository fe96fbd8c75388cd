//! The order in which stages receive a record, which never depends on the order of the manifest.
//!
//! The canonical order follows from the shape of the flow and the names of its terminal stages. Two rules override it:
//!
//! * If one record both updates a table and looks it up, the table is updated first.
//! * If one change reaches several inputs of a join or merge, that stage sees the change before any of its inputs does.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::{ChangelogMode, Join, Operation, Processor, Stage, StageId};

/// Orders the stages of a flow that receive the same record.
#[derive(Clone, Debug)]
pub struct Schedule<'p> {
    processor: Cow<'p, Processor>,
    /// The position of each stage in the canonical order. Every stage comes after its inputs.
    ranks: Vec<usize>,
    /// The joins that look up a table.
    lookups: Vec<StageId>,
    /// See [`Schedule::subscriptions`].
    subscriptions: Vec<BTreeSet<StageId>>,
}

impl Processor {
    /// The order in which its stages receive a record.
    pub fn schedule(&self) -> Schedule<'_> {
        let modes = self.changelog_modes();
        let ids = || (0..self.flow.len()).map(StageId);
        let is_lookup = |id: &StageId| {
            matches!(self.stage(*id).operation, Operation::Join(Join { within: None, is_global: false, .. }))
                && modes[id.0].retractable().is_none()
        };
        Schedule {
            processor: Cow::Borrowed(self),
            ranks: self.ranks(),
            lookups: ids().filter(is_lookup).collect(),
            subscriptions: ids().map(|id| self.subscriptions(id, &modes)).collect(),
        }
    }

    /// Numbers the stages depth first from the terminal stages, which are sorted by name. The inputs of a `merge` are
    /// numbered in their listed order.
    fn ranks(&self) -> Vec<usize> {
        let read: BTreeSet<StageId> =
            self.flow.iter().flat_map(|stage| &stage.inputs).map(|input| input.value).collect();
        let mut last: Vec<StageId> = (0..self.flow.len()).map(StageId).filter(|id| !read.contains(id)).collect();
        last.sort_by_key(|id| self.stage(*id).origin());
        let mut open: Vec<(StageId, usize)> = last.into_iter().rev().map(|id| (id, 0)).collect();
        let (mut ranks, mut next) = (vec![None; self.flow.len()], 0..);
        while let Some((id, visited)) = open.pop() {
            let Stage { operation, inputs, .. } = self.stage(id);
            // The `join` side comes before the `from` side.
            let input = match operation {
                Operation::Join(_) => inputs.iter().rev().nth(visited),
                _ => inputs.get(visited),
            };
            match input {
                _ if ranks[id.0].is_some() => {}
                Some(input) => open.extend([(id, visited + 1), (input.value, 0)]),
                None => ranks[id.0] = next.next(),
            }
        }
        ranks.into_iter().flatten().collect()
    }

    fn subscriptions(&self, id: StageId, modes: &[ChangelogMode]) -> BTreeSet<StageId> {
        let stage = self.stage(id);
        let changes_with = |one: StageId, other| !self.stores_of(one).is_disjoint(&self.leading_to(other));
        let subscribes = match (&stage.operation, &stage.inputs[..]) {
            _ if !stage.is_view() || modes[id.0].retractable().is_none() => false,
            (Operation::Merge, _) => true,
            (_, [left, right]) => changes_with(left.value, right.value) || changes_with(right.value, left.value),
            _ => false,
        };
        if subscribes { self.stores_of(id) } else { BTreeSet::new() }
    }
}

impl Schedule<'_> {
    pub(crate) fn into_owned(self) -> Schedule<'static> {
        let Self { processor, ranks, lookups, subscriptions } = self;
        Schedule { processor: Cow::Owned(processor.into_owned()), ranks, lookups, subscriptions }
    }

    /// The position of a stage in the canonical order.
    pub fn rank(&self, stage: StageId) -> usize {
        self.ranks[stage.0]
    }

    /// For a join or merge of updates, the upstream stages whose changes it reads directly, bypassing its inputs. Empty
    /// for other stages.
    ///
    /// In a diamond, one change reaches several inputs of a stage. If the stage processed its inputs one after the
    /// other, it would see them in an inconsistent state. It therefore computes its old and new rows in one step, from
    /// the change at the top of the diamond.
    pub fn subscriptions(&self, stage: StageId) -> &BTreeSet<StageId> {
        &self.subscriptions[stage.0]
    }

    /// Sorts the receivers of one record. `stage` returns the stage of a receiver.
    pub fn sort<T>(&self, receivers: &mut [T], stage: impl Fn(&T) -> StageId) {
        receivers.sort_by_key(|receiver| self.rank(stage(receiver)));
        if receivers.len() < 2 {
            return;
        }
        let stages: Vec<StageId> = receivers.iter().map(&stage).collect();
        let (subscribers, tables) = (self.subscribers_first(&stages), self.tables_first(&stages));
        if subscribers.is_empty() && tables.is_empty() {
            return;
        }
        for first in 0..receivers.len() {
            let left: Vec<StageId> = receivers[first..].iter().map(&stage).collect();
            let is_free = |one: &StageId, rules: &[Precedence]| !rules.iter().any(|rule| rule.delays(*one, &left));
            // The rules of lookups can form a cycle, so ignore them if no stage is free. The rules of subscribers
            // cannot, because a subscriber delays only stages upstream of itself.
            let free = left.iter().position(|one| is_free(one, &subscribers) && is_free(one, &tables));
            let free = free.or_else(|| left.iter().position(|one| is_free(one, &subscribers)));
            receivers[first..=first + free.unwrap_or_default()].rotate_right(1);
        }
    }

    fn subscribers_first(&self, stages: &[StageId]) -> Vec<Precedence> {
        let subscribers = stages.iter().filter(|stage| !self.subscriptions(**stage).is_empty());
        let rule = |stage: &StageId| Precedence {
            first: BTreeSet::from([*stage]),
            then: self.subscriptions(*stage).iter().flat_map(|store| self.processor.leading_to(*store)).collect(),
        };
        subscribers.map(rule).collect()
    }

    fn tables_first(&self, stages: &[StageId]) -> Vec<Precedence> {
        let rule = |join: &StageId| {
            let [stream, table] = &self.processor.stage(*join).inputs[..] else { return None };
            let stores = self.processor.stores_of(table.value).into_iter();
            let first: BTreeSet<StageId> = stores.flat_map(|store| self.processor.leading_to(store)).collect();
            let mut then = self.processor.leading_to(stream.value);
            then.insert(*join);
            stages.iter().any(|stage| first.contains(stage)).then_some(Precedence { first, then })
        };
        self.lookups.iter().filter_map(rule).collect()
    }
}

/// An ordering rule: the stages in `first` receive a record before the stages in `then`.
struct Precedence {
    first: BTreeSet<StageId>,
    then: BTreeSet<StageId>,
}

impl Precedence {
    /// Whether this rule makes `stage` wait for one of `others`.
    fn delays(&self, stage: StageId, others: &[StageId]) -> bool {
        self.then.contains(&stage) && others.iter().any(|other| *other != stage && self.first.contains(other))
    }
}
