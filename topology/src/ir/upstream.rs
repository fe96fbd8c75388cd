//! What follows for a stage from those before it: which these are, whether its records are still those that were read, and how long they were held back.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{
    Aggregate, Emit, Enrich, Gives, Join, JoinKind, Operation, Processor, Stage, StageId, Window, WindowShape,
};

impl Operation {
    /// Whether it passes on records as they are, at once, or not at all.
    pub fn chooses(&self) -> bool {
        matches!(self, Self::Filter { .. } | Self::Else | Self::Peek { .. })
    }

    /// For how long after its own time it can pass something on, if it waits for time to pass.
    pub fn holds_back(&self) -> Option<Duration> {
        match self {
            Self::Suppress { wait } => Some(*wait),
            Self::Aggregate(Aggregate { window: Some(window), .. }) if window.emit == Emit::Final => {
                Some(window.length().saturating_add(window.grace))
            }
            Self::Join(Join { within: Some(within), kind, .. }) if kind.value != JoinKind::Inner => {
                Some(within.before.max(within.after).saturating_add(within.grace))
            }
            // A timer passes on with the time at which it rings.
            Self::Process { .. } => Some(Duration::ZERO),
            _ => None,
        }
    }
}

impl Window {
    /// How long one is; of sessions, how long a pause ends one.
    pub fn length(&self) -> Duration {
        let (WindowShape::Regular { size: length, .. } | WindowShape::Sliding(length) | WindowShape::Session(length)) =
            self.shape;
        length
    }
}

impl Processor {
    /// The stages before one, the nearest first, each by what it reads `from`.
    pub fn upstream<'p>(&'p self, stage: &'p Stage) -> impl Iterator<Item = (StageId, &'p Stage)> {
        let from = |stage: &Stage| stage.inputs.first().map(|input| (input.value, self.stage(input.value)));
        std::iter::successors(from(stage), move |(_, stage)| from(stage))
    }

    /// A stage, and all whose records reach it.
    pub fn leading_to(&self, stage: StageId) -> BTreeSet<StageId> {
        self.walk_back(stage, |_| true)
    }

    /// A stage, and those that are reached from it by what it reads. The way ends at a stage that `goes_on` does not hold for.
    pub(crate) fn walk_back(&self, stage: StageId, goes_on: impl Fn(&Stage) -> bool) -> BTreeSet<StageId> {
        let (mut seen, mut open) = (BTreeSet::new(), vec![stage]);
        while let Some(id) = open.pop() {
            if seen.insert(id) && goes_on(self.stage(id)) {
                open.extend(self.stage(id).inputs.iter().map(|input| input.value));
            }
        }
        seen
    }

    /// The nearest stage before one that does more than filter or map.
    pub fn mapped_from<'p>(&'p self, stage: &'p Stage) -> Option<(StageId, &'p Stage)> {
        self.upstream(stage)
            .find(|(_, stage)| !stage.operation.chooses() && !matches!(stage.operation, Operation::Map { .. }))
    }

    /// The aggregate over windows whose values come to a stage, with nothing but filters and maps between.
    pub fn windows_before<'p>(&'p self, stage: &'p Stage) -> Option<(StageId, &'p Window)> {
        let (id, first) = self.mapped_from(stage)?;
        let Operation::Aggregate(Aggregate { window: Some(window), .. }) = &first.operation else { return None };
        Some((id, window))
    }

    /// The nearest stage before one that does more than choose records or look at them. An `enrich` needs a source there.
    pub fn chosen_from<'p>(&'p self, stage: &'p Stage) -> Option<&'p Stage> {
        self.upstream(stage).map(|(_, stage)| stage).find(|stage| !stage.operation.chooses())
    }

    /// For each stage, whether its expressions are about the record that was read, so that this one's headers are theirs.
    pub fn sees_headers(&self) -> Vec<bool> {
        let gives = self.gives();
        // Whether all that a stage passes on follows from the record in work, and from no earlier one.
        let mut passes_them: Vec<bool> = Vec::with_capacity(self.flow.len());
        let mut sees = Vec::with_capacity(self.flow.len());
        for (stage, gives) in self.flow.iter().zip(gives) {
            let read = if let Operation::Join(_) = stage.operation { &stage.inputs[..1] } else { &stage.inputs[..] };
            let has_them = match &stage.operation {
                Operation::Join(Join { within: Some(_), .. }) | Operation::Process { .. } => false,
                Operation::Late => read.iter().all(|aggregate| sees[aggregate.value.0]),
                _ => read.iter().all(|input| passes_them[input.value.0]),
            };
            let keeps = matches!(stage.operation, Operation::Aggregate(_) | Operation::Suppress { .. });
            passes_them.push(has_them && !keeps && gives == Gives::Records);
            sees.push(has_them);
        }
        sees
    }

    /// For each stage, by how much what comes to it can be behind the records that were read: stages before it have held that back.
    /// Behind a topic of the flow's own it is `idle` more, which is how long the part before may take to notice that time has passed.
    pub fn delays(&self, idle: Duration) -> Vec<Duration> {
        let repartitions = self.repartitions();
        let mut delays: Vec<Duration> = Vec::with_capacity(self.flow.len());
        for (index, stage) in self.flow.iter().enumerate() {
            let of_input = |input: StageId| {
                let held = self.stage(input).operation.holds_back().unwrap_or_default();
                let delay = delays[input.0].saturating_add(held);
                let is_apart = repartitions.get(&input).is_some_and(|readers| readers.contains(&StageId(index)));
                if is_apart && !delay.is_zero() { delay.saturating_add(idle) } else { delay }
            };
            delays.push(stage.inputs.iter().map(|input| of_input(input.value)).max().unwrap_or_default());
        }
        delays
    }

    /// Its stages that ask other systems.
    pub fn enrichers(&self) -> impl Iterator<Item = (StageId, &Enrich)> {
        self.flow.iter().enumerate().filter_map(|(index, stage)| match &stage.operation {
            Operation::Enrich(enrich) => Some((StageId(index), enrich)),
            _ => None,
        })
    }
}
