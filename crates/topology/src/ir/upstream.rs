//! Analyzes what is upstream of a stage: which stages its records pass through, whether those stages change the
//! records, and for how long they delay them.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{
    Aggregate, Emit, Enrich, Gives, Join, JoinKind, Operation, Processor, Stage, StageId, TimeZone, Window, WindowShape,
};

impl Operation {
    /// Whether it only forwards or drops records, immediately and unchanged.
    pub fn chooses(&self) -> bool {
        matches!(self, Self::Filter { .. } | Self::Else | Self::Peek { .. })
    }

    pub(super) fn filters_or_maps(&self) -> bool {
        self.chooses() || matches!(self, Self::Map { .. })
    }

    /// The longest time by which the stage delays a record after its event time; `None` if it does not wait for stream
    /// time.
    pub fn holds_back(&self) -> Option<Duration> {
        match self {
            Self::Suppress { wait } | Self::Reorder { grace: wait } => Some(*wait),
            Self::Aggregate(Aggregate { window: Some(window), .. }) if window.emit == Emit::Final => {
                let shift = window.time_zone.as_ref().map_or_default(TimeZone::largest_shift);
                Some(window.length().saturating_add(shift).saturating_add(window.grace))
            }
            Self::Join(Join { within: Some(within), kind, .. }) if kind.value != JoinKind::Inner => {
                Some(within.before.max(within.after).saturating_add(within.grace))
            }
            Self::Join(Join { grace: Some(grace), .. }) => Some(grace.value),
            // A timer's records have the time at which the timer fires, so they are not delayed.
            Self::Process { .. } => Some(Duration::ZERO),
            _ => None,
        }
    }

    /// The grace period of a stage whose result is wrong if its input is out of order by more than that period. `None`
    /// for other stages.
    pub(crate) fn grace(&self) -> Option<Duration> {
        match self {
            Self::Aggregate(Aggregate { window: Some(window), .. }) => Some(window.grace),
            Self::Join(Join { within: Some(within), .. }) => Some(within.grace),
            Self::Join(Join { grace: Some(grace), .. }) => Some(grace.value),
            Self::Reorder { grace } => Some(*grace),
            Self::Dedupe { .. } => Some(Duration::ZERO),
            _ => None,
        }
    }
}

/// How far the input records of a stage can lag behind the watermark of the sources.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lag {
    /// The delay that upstream stages add.
    pub(crate) delay: Duration,
    /// The longest grace period of an upstream stage that forwards out-of-order records immediately.
    pub(crate) disorder: Duration,
}

impl Lag {
    /// How far the watermark of a stage trails the sources: the delay, plus any disorder beyond the stage's own grace
    /// period.
    fn of_watermark(self, operation: &Operation) -> Duration {
        let uncovered = operation.grace().map(|grace| self.disorder.saturating_sub(grace));
        self.delay.saturating_add(uncovered.unwrap_or_default())
    }

    /// The lag of a stage's output.
    fn after(self, operation: &Operation) -> Self {
        let (held, grace) = (operation.holds_back(), operation.grace());
        match held {
            Some(held) if grace.is_some() => {
                Self { delay: self.of_watermark(operation).saturating_add(held), disorder: Duration::ZERO }
            }
            _ => Self {
                delay: self.delay.saturating_add(held.unwrap_or_default()),
                disorder: self.disorder.max(grace.unwrap_or_default()),
            },
        }
    }
}

impl Window {
    /// Whether its windows start at multiples of their advance interval since the Unix epoch.
    pub(crate) fn is_aligned(&self) -> bool {
        self.offset.is_zero() && self.time_zone.is_none()
    }

    /// The window size, or the inactivity gap of sessions.
    pub fn length(&self) -> Duration {
        let (WindowShape::Regular { size: length, .. } | WindowShape::Sliding(length) | WindowShape::Session(length)) =
            self.shape;
        length
    }
}

impl Processor {
    /// The stages upstream of a stage along `from`, nearest first.
    pub fn upstream<'p>(&'p self, stage: &'p Stage) -> impl Iterator<Item = (StageId, &'p Stage)> {
        let from = |stage: &Stage| stage.inputs.first().map(|input| (input.value, self.stage(input.value)));
        std::iter::successors(from(stage), move |(_, stage)| from(stage))
    }

    /// The stage that `from` names in the manifest, which precedes any derived stage.
    pub fn written_input<'p>(&'p self, stage: &'p Stage) -> Option<&'p Stage> {
        let mut upstream = self.upstream(stage).map(|(_, stage)| stage);
        upstream.find(|stage| !matches!(stage.operation, Operation::Repartition | Operation::Reorder { .. }))
    }

    /// A stage and all stages upstream of it.
    pub fn leading_to(&self, stage: StageId) -> BTreeSet<StageId> {
        self.walk_back(stage, |_| true)
    }

    /// A stage and the stages upstream of it. The search does not continue past a stage for which `continues` is false.
    pub(crate) fn walk_back(&self, stage: StageId, continues: impl Fn(&Stage) -> bool) -> BTreeSet<StageId> {
        let (mut seen, mut open) = (BTreeSet::new(), vec![stage]);
        while let Some(id) = open.pop() {
            if seen.insert(id) && continues(self.stage(id)) {
                open.extend(self.stage(id).inputs.iter().map(|input| input.value));
            }
        }
        seen
    }

    /// The nearest upstream stage that does more than filter or map.
    pub fn mapped_from<'p>(&'p self, stage: &'p Stage) -> Option<(StageId, &'p Stage)> {
        self.upstream(stage).find(|(_, stage)| !stage.operation.filters_or_maps())
    }

    /// The windowed aggregate upstream of a stage, if only filters and maps are between them.
    pub fn windows_before<'p>(&'p self, stage: &'p Stage) -> Option<(StageId, &'p Window)> {
        let (id, first) = self.mapped_from(stage)?;
        let Operation::Aggregate(Aggregate { window: Some(window), .. }) = &first.operation else { return None };
        Some((id, window))
    }

    /// For each stage, whether its expressions can see the headers of the consumed record.
    pub fn sees_headers(&self) -> Vec<bool> {
        let gives = self.gives();
        // Whether a stage's output derives only from the current record, and from no earlier one.
        let mut forwards_headers: Vec<bool> = Vec::with_capacity(self.flow.len());
        let mut sees = Vec::with_capacity(self.flow.len());
        for (stage, gives) in self.flow.iter().zip(gives) {
            let read = if let Operation::Join(_) = stage.operation { &stage.inputs[..1] } else { &stage.inputs[..] };
            let has_them = match &stage.operation {
                Operation::Join(Join { within: Some(_), .. } | Join { grace: Some(_), .. })
                | Operation::Process { .. } => false,
                Operation::Late => read.iter().all(|aggregate| sees[aggregate.value.0]),
                _ => read.iter().all(|input| forwards_headers[input.value.0]),
            };
            let keeps = matches!(stage.operation, Operation::Aggregate(_) | Operation::Suppress { .. });
            forwards_headers.push(has_them && !keeps && gives == Gives::Records);
            sees.push(has_them);
        }
        sees
    }

    /// For each stage, how far its watermark trails the sources. This is the longest time by which upstream stages
    /// delay its input or accept it out of order.
    ///
    /// Each internal topic on the way adds `idle`: the time that the upstream sub-topology may take to advance its
    /// stream time.
    pub fn delays(&self, idle: Duration) -> Vec<Duration> {
        self.lags(idle).into_iter().zip(&self.flow).map(|(lag, stage)| lag.of_watermark(&stage.operation)).collect()
    }

    /// For each stage, the lag of its input.
    pub(crate) fn lags(&self, idle: Duration) -> Vec<Lag> {
        let repartitions = self.repartitions();
        let mut lags: Vec<Lag> = Vec::with_capacity(self.flow.len());
        for (index, stage) in self.flow.iter().enumerate() {
            let mut lag = Lag::default();
            for input in stage.inputs.iter().map(|input| input.value) {
                let Lag { delay, disorder } = lags[input.0].after(&self.stage(input).operation);
                let is_repartitioned =
                    repartitions.get(&input).is_some_and(|readers| readers.contains(&StageId(index)));
                let delay = if is_repartitioned && !delay.is_zero() { delay.saturating_add(idle) } else { delay };
                lag = Lag { delay: lag.delay.max(delay), disorder: lag.disorder.max(disorder) };
            }
            lags.push(lag);
        }
        lags
    }

    /// Its `enrich` stages.
    pub fn enrichers(&self) -> impl Iterator<Item = (StageId, &Enrich)> {
        self.flow.iter().enumerate().filter_map(|(index, stage)| match &stage.operation {
            Operation::Enrich(enrich, _) => Some((StageId(index), enrich)),
            _ => None,
        })
    }
}
