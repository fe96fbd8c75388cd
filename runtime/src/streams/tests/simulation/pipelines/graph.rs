//! The stages of a random pipeline, and the processors that they belong to.
//!
//! A pipeline has up to three levels: sub-topologies with a `key_by` between them. One stage may have a second input,
//! which is read directly, through a repartition, or in a loop from the pipeline's own source. In a chain, a declared
//! topic replaces one `key_by`, and the levels downstream of that topic form a second processor.

use std::ops::Range;

use crate::streams::tests::simulation::batch::Operator;
use crate::streams::tests::simulation::event::Event;
use crate::streams::tests::simulation::world::World;

/// The stages by level.
pub(super) const NAMES: [[&str; 2]; 3] = [["a0", "a1"], ["b0", "b1"], ["c0", "c1"]];

#[derive(Clone, Debug, Default)]
pub(super) struct Pipeline {
    /// The stages of each sub-topology. Only the first sub-topology may be empty.
    pub(super) levels: Vec<Vec<Operator>>,
    /// The level with a second input, and how that input reaches it.
    pub(super) side: Option<(usize, Side)>,
    /// The first level of the second processor, if there is one.
    pub(super) chain: Option<usize>,
    /// The maximum disorder of each source partition.
    pub(super) disorder: i64,
    /// The grace period of every stage of the first processor.
    pub(super) grace: i64,
    /// Whether the flow declares its watermarks. If not, it runs as it did in 0.1.0.
    pub(super) has_watermarks: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Direct,
    Repartitioned,
    /// The main source again, with new keys.
    Loop,
}

/// Whether the producers stay within `grace` and `max_producer_delay`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Limits {
    Respected,
    Exceeded,
}

impl Pipeline {
    pub(super) fn draw(rng: &World, limits: Limits) -> Self {
        let disorder =
            if rng.below(if limits == Limits::Respected { 4 } else { 2 }) == 0 { rng.within(1..151) } else { 0 };
        let grace = if limits == Limits::Respected { disorder } else { disorder / 4 };
        let levels = 2 + rng.below(2);
        let chain = (rng.below(4) == 0).then(|| 1 + rng.below(levels - 1));
        let mut new = Self { chain, disorder, grace, has_watermarks: true, ..Self::default() };
        // Dedupe, timers and lookups have defined results only if events have distinct times and arrive in order.
        let mut is_ordered = disorder == 0 && limits == Limits::Respected;
        for level in 0..levels {
            let count = if level == 0 { rng.below(3) } else { 1 + rng.below(2) };
            let mut stages = Vec::new();
            while stages.len() < count {
                let operator = new.draw_operator(rng, level, is_ordered);
                // Start each sub-topology with a stateful stage, because one downstream of a repartition needs state.
                if matches!(operator, Operator::Filter(_)) && stages.is_empty() {
                    continue;
                }
                is_ordered &= matches!(operator, Operator::Filter(_) | Operator::Dedupe(_) | Operator::Lookup);
                stages.push(operator);
            }
            new.levels.push(stages);
        }
        new
    }

    fn draw_operator(&mut self, rng: &World, level: usize, is_ordered: bool) -> Operator {
        let size = rng.within(20..320);
        match rng.below(11) {
            0 => Operator::Filter(rng.within(2..5)),
            1 => Operator::Window { size, every: size / 2 },
            2 => Operator::Session(size / 2),
            3 => Operator::Sliding(size / 3),
            4 | 5 if is_ordered => Operator::Dedupe(size),
            6 if is_ordered => Operator::Timeout(size),
            7 if is_ordered && self.side.is_none() => {
                self.side = Some((level, [Side::Direct, Side::Repartitioned][rng.below(2)]));
                if size % 2 == 0 { Operator::Lookup } else { Operator::DelayedLookup(size) }
            }
            8 | 9 if self.side.is_none() => {
                let side = [Side::Direct, Side::Repartitioned, Side::Loop][rng.below(if level == 0 { 3 } else { 2 })];
                self.side = Some((level, side));
                let kind = rng.below(3);
                Operator::Join { before: rng.within(0..100), after: size / 2, is_left: kind > 0, is_right: kind > 1 }
            }
            _ if size % 3 == 0 => Operator::Zoned(size),
            _ => Operator::Window { size, every: size },
        }
    }

    /// The levels of the processor that contains `level`.
    pub(super) fn processor_of(&self, level: usize) -> Range<usize> {
        let second = self.chain.unwrap_or(self.levels.len());
        if level < second { 0..second } else { second..self.levels.len() }
    }

    /// How the second input reaches these levels, if it does.
    pub(super) fn side_in(&self, levels: &Range<usize>) -> Option<Side> {
        self.side.filter(|(level, _)| levels.contains(level)).map(|(_, side)| side)
    }

    /// Whether a task of the second processor merges several partitions. The first processor must then stay within that
    /// task's `max_producer_delay`.
    pub(super) fn chain_merges(&self) -> bool {
        let levels = self.chain.map(|first| self.processor_of(first));
        levels.is_some_and(|levels| levels.len() > 1 || self.side_in(&levels).is_some())
    }

    /// The grace period of the stages of a level. The second processor adds the delays of the first, as the lint
    /// `flow::unordered-source` requires.
    pub(super) fn grace(&self, level: usize) -> i64 {
        let upstream = self.levels[..self.processor_of(level).start].iter().flatten();
        // In a loop, one side runs ahead of the other, so a joined record can be ahead by up to the join window.
        let lead = |operator: Operator| match operator {
            Operator::Join { before, after, .. } if self.side == Some((0, Side::Loop)) => before.max(after),
            _ => 0,
        };
        self.grace + upstream.map(|operator| self.delay(0, *operator).unwrap_or(0) + lead(*operator)).sum::<i64>()
    }

    /// How long an operator of a level delays records, if at all.
    pub(super) fn delay(&self, level: usize, operator: Operator) -> Option<i64> {
        match operator {
            Operator::Window { size, .. } | Operator::Session(size) | Operator::Sliding(size) => {
                Some(size + self.grace(level))
            }
            Operator::Join { before, after, is_left: true, .. } => Some(before.max(after) + self.grace(level)),
            Operator::Zoned(size) => Some(size + 1000 + self.grace(level)),
            Operator::DelayedLookup(grace) => Some(grace),
            Operator::Timeout(_) | Operator::ExpiringSum(_) => Some(0),
            _ => None,
        }
    }
}

pub(super) fn rekeyed(event: &Event) -> Event {
    Event { key: format!("k{}", event.value.rem_euclid(7) % 5), ..event.clone() }
}
