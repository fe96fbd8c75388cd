//! Infers the changelog mode of every stage: whether its output is append-only or updating.
//!
//! An append-only record states a new fact. An update replaces an earlier version of a row, so a stage that counts or
//! filters updates needs the retraction of that version. As in Flink, the mode is propagated downstream from the
//! sources. Lint and code generation both read it. This module describes what a stage can emit; `retractions` decides
//! where retractions are needed.

use std::time::Duration;

use super::{Aggregate, Emit, Join, Operation, Outcome, Processor, Stage, StageId, TimeZone, Window, WindowShape};

/// How the records that a stage emits relate to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangelogMode {
    /// Every record is a new fact.
    AppendOnly,
    /// A record can replace or delete a row that the stage emitted earlier.
    Updating(Updates),
}

/// The properties of an updating output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Updates {
    /// The table or aggregate stage that produces the rows. For a join, the origin of its `from` input.
    pub origin: StageId,
    /// What identifies a row.
    pub row_key: RowKey,
    /// The first stage that loses the previous version of a row, so that later stages cannot retract it. `None` if
    /// every update can be retracted.
    pub retractions_lost_in: Option<StageId>,
    /// How the removal of a row appears to a stage that reads only new values.
    pub deletion: Deletion,
    /// Whether the current row of a key can be computed from state stores, as a join requires.
    pub is_queryable: bool,
    /// Whether the rows come only from `table` and `to_table` stages, through filters, maps, joins and `key_by`. Lint
    /// reports a stage that cannot retract its input as an error for such rows, and as a warning for other updates.
    pub is_table: bool,
    /// If the rows come from a tumbling window, its size. The event times of all versions of a row lie within one such
    /// window.
    pub period: Option<Duration>,
    /// The offset of that tumbling window.
    pub offset: Duration,
    /// The name of that tumbling window's time zone.
    pub time_zone: Option<&'static str>,
}

/// What identifies a row of an updating output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowKey {
    /// The record key.
    Key,
    /// The record key and a window.
    Window,
    /// No unique key: a `merge` can emit one row per input for the same key.
    Merged,
    /// No unique key: after `key_by` or `flat_map`, any number of rows can share a key.
    Regrouped,
}

/// How the removal of a row appears to a stage that reads only new values, such as a sink.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Deletion {
    /// No row is removed.
    Never,
    /// The removal is not visible, because other rows can have the same key.
    Hidden,
    /// The removal appears as a tombstone.
    Tombstone,
}

impl ChangelogMode {
    /// The properties of the output, if it is updating.
    pub fn updates(self) -> Option<Updates> {
        match self {
            Self::AppendOnly => None,
            Self::Updating(updates) => Some(updates),
        }
    }

    /// The properties of the output, if it is updating and every update can be retracted.
    pub fn retractable(self) -> Option<Updates> {
        self.updates().filter(|updates| updates.retractions_lost_in.is_none())
    }

    /// Whether the output has one row per key that a join can look up.
    pub fn is_queryable(self) -> bool {
        self.updates().is_some_and(|updates| updates.is_queryable)
    }
}

impl Updates {
    /// The output of a stage that stores one row per key.
    fn stored(origin: StageId) -> Self {
        Self {
            origin,
            row_key: RowKey::Key,
            retractions_lost_in: None,
            deletion: Deletion::Never,
            is_queryable: true,
            is_table: false,
            period: None,
            offset: Duration::ZERO,
            time_zone: None,
        }
    }

    /// The same updates after a stage whose output cannot be recomputed from the upstream state.
    fn derived(self) -> Self {
        Self { is_queryable: false, is_table: false, ..self }
    }

    /// The same updates after a stage that does not know the previous version of its rows.
    fn without_retractions(self, stage: StageId) -> Self {
        Self { retractions_lost_in: self.retractions_lost_in.or(Some(stage)), ..self.derived() }
    }

    /// Whether all versions of a row fall into the same windows of a downstream aggregation. A window can retract only
    /// a version that it has counted.
    pub fn stay_within(self, window: &Window) -> bool {
        let (Some(period), WindowShape::Regular { size, every }) = (self.period, window.shape) else { return false };
        let is_aligned = match (self.time_zone, &window.time_zone) {
            (None, Some(zone)) => zone.is_aligned_with(period),
            (own, zone) => own == zone.as_ref().map(TimeZone::name),
        };
        let lengths = [size, every, window.offset.abs_diff(self.offset)];
        is_aligned && lengths.iter().all(|length| length.as_millis().is_multiple_of(period.as_millis()))
    }
}

impl Processor {
    /// The changelog mode of the output of each stage.
    pub fn changelog_modes(&self) -> Vec<ChangelogMode> {
        let mut modes: Vec<ChangelogMode> = Vec::with_capacity(self.flow.len());
        for index in 0..self.flow.len() {
            modes.push(self.updates(StageId(index), &modes).map_or(ChangelogMode::AppendOnly, ChangelogMode::Updating));
        }
        modes
    }

    /// Whether a stage is an aggregate that retracts the previous version of a row before it adds the new one.
    pub fn applies_retractions(&self, stage: StageId, modes: &[ChangelogMode]) -> bool {
        let Stage { operation: Operation::Aggregate(aggregate), inputs, .. } = self.stage(stage) else { return false };
        let [input] = &inputs[..] else { return false };
        let Some(updates) = modes[input.value.0].retractable() else { return false };
        let retracts = |(_, outcome): (_, &Outcome)| {
            outcome.input().is_some() && (outcome.can_forget() || self.needs_all_values(stage, outcome, modes))
        };
        let fits = aggregate.window.as_ref().is_none_or(|window| updates.stay_within(window));
        updates.is_table || (fits && aggregate.results.iter().any(retracts))
    }

    /// The properties of a stage's output, or `None` if it is append-only. `modes` must cover all upstream stages.
    fn updates(&self, id: StageId, modes: &[ChangelogMode]) -> Option<Updates> {
        let stage = self.stage(id);
        let input = || modes[stage.inputs.first()?.value.0].updates();
        match &stage.operation {
            Operation::Table { .. } | Operation::Global { .. } => {
                Some(Updates { deletion: Deletion::Tombstone, is_table: true, ..Updates::stored(id) })
            }
            Operation::Aggregate(aggregate) => aggregated(id, aggregate).map(|updates| {
                let deletes = stage.ttl.is_some()
                    || self.groups_can_become_empty(id, modes)
                    || self.deletes_empty_groups(id, modes).is_some();
                if deletes { Updates { deletion: Deletion::Tombstone, ..updates } } else { updates }
            }),
            Operation::Peek { .. } | Operation::Map { .. } => input(),
            Operation::Filter { .. } | Operation::Else => input().map(filtered),
            Operation::KeyBy { .. } => input().map(|input| self.rekeyed(input)),
            Operation::FlatMap { .. } => input().map(|input| Updates {
                row_key: RowKey::Regrouped,
                deletion: Deletion::Hidden,
                ..input.derived()
            }),
            Operation::Suppress { .. } => input().map(|input| match input.row_key {
                RowKey::Key | RowKey::Window => input.derived(),
                RowKey::Merged | RowKey::Regrouped => input.without_retractions(id),
            }),
            Operation::Repartition => input().map(Updates::derived),
            Operation::Dedupe { .. } | Operation::Enrich(..) => input().map(|input| input.without_retractions(id)),
            Operation::Merge => merged(id, stage.inputs.iter().map(|input| modes[input.value.0])),
            Operation::Join(join @ Join { within: None, .. }) => {
                let other = stage.inputs.get(1)?.value;
                input().map(|input| self.joined(id, join, input, (other, modes[other.0])))
            }
            Operation::Join(_)
            | Operation::Source { .. }
            | Operation::ToStream
            | Operation::Reorder { .. }
            | Operation::Late
            | Operation::Process { .. }
            | Operation::Decide { .. }
            | Operation::Sink(_) => None,
        }
    }

    /// The updates after a `key_by`. Deletions of an aggregate's rows are still forwarded, because their new key is
    /// often unique too, for example if it contains the window. Other deletions are hidden.
    fn rekeyed(&self, input: Updates) -> Updates {
        let deletion = match (&self.stage(input.origin).operation, input.deletion) {
            (Operation::Aggregate(_), Deletion::Never) if self.merges_sessions(input) => Deletion::Tombstone,
            (Operation::Aggregate(_), deletion) => deletion,
            _ => Deletion::Hidden,
        };
        Updates { row_key: RowKey::Regrouped, deletion, is_queryable: false, ..input }
    }

    /// Whether the rows come from session windows, in which a new record can merge two rows into one.
    pub fn merges_sessions(&self, updates: Updates) -> bool {
        matches!(
            &self.stage(updates.origin).operation,
            Operation::Aggregate(Aggregate { window: Some(Window { shape: WindowShape::Session(_), .. }), .. })
        )
    }

    fn joined(&self, id: StageId, join: &Join, left: Updates, (other, right): (StageId, ChangelogMode)) -> Updates {
        let has_history = |id: &StageId| matches!(self.stage(*id).operation, Operation::Table { history: Some(_), .. });
        // Joining an aggregate with a versioned table is a temporal join: each update sees the row that was valid at
        // its time.
        let is_temporal = || !left.is_table && join.on.is_none() && self.stores_of(other).iter().any(has_history);
        match right.updates() {
            Some(right) if left.is_queryable && right.is_queryable && !join.is_global && !is_temporal() => {
                Updates { deletion: Deletion::Tombstone, is_table: left.is_table && right.is_table, ..left }
            }
            // A lookup join forwards the deletions of its input, unless a grace period makes it buffer records.
            _ if join.grace.is_none() => left.without_retractions(id),
            _ => Updates { deletion: Deletion::Never, ..left.without_retractions(id) },
        }
    }
}

fn aggregated(id: StageId, aggregate: &Aggregate) -> Option<Updates> {
    let Some(window) = &aggregate.window else { return Some(Updates::stored(id)) };
    let period = match window.shape {
        WindowShape::Regular { size, every } if size == every => Some(size),
        _ => None,
    };
    (window.emit == Emit::Eager).then(|| Updates {
        row_key: RowKey::Window,
        period,
        offset: window.offset,
        time_zone: window.time_zone.as_ref().map(TimeZone::name),
        ..Updates::stored(id).derived()
    })
}

/// The updates after a filter, which deletes a row when the row stops matching.
fn filtered(input: Updates) -> Updates {
    match (input.retractions_lost_in, input.deletion) {
        (None, Deletion::Never) => Updates { deletion: Deletion::Tombstone, ..input },
        _ => input,
    }
}

fn merged(id: StageId, inputs: impl Iterator<Item = ChangelogMode> + Clone) -> Option<Updates> {
    let all = inputs.clone().filter_map(ChangelogMode::updates).reduce(|all, one| Updates {
        origin: if one.is_table && !all.is_table { one.origin } else { all.origin },
        retractions_lost_in: all.retractions_lost_in.or(one.retractions_lost_in),
        deletion: all.deletion.max(one.deletion),
        is_table: all.is_table || one.is_table,
        period: all
            .period
            .filter(|_| (all.period, all.offset, all.time_zone) == (one.period, one.offset, one.time_zone)),
        ..all
    })?;
    let all = Updates { row_key: RowKey::Merged, ..all.derived() };
    let has_stream = inputs.into_iter().any(|input| input == ChangelogMode::AppendOnly);
    Some(if has_stream { all.without_retractions(id) } else { all })
}
