//! Decides which stages can use the event time and the window of a record in their expressions.
//!
//! To retract a row, a stage evaluates its expression again for the previous version, and must get the same result as
//! before. Rows store neither their time nor their window. Each is therefore available only if nothing is retracted, or
//! if it is the same for all versions of a row.

use super::{ChangelogMode, Emit, EnrichInput, Join, Operation, Processor, WindowShape};

/// The properties of a record that the expressions of a stage can use besides its key, value and headers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordContext {
    /// Whether the variable `event_time` exists.
    pub has_time: bool,
    /// Whether the variable `window` exists. It holds the window of the upstream aggregation.
    pub has_window: bool,
}

impl RecordContext {
    /// The name of the variable with the event time.
    pub const TIME: &'static str = "event_time";
    /// The name of the variable with the window.
    pub const WINDOW: &'static str = "window";

    /// Whether it has a variable with this name.
    pub fn has(self, name: &str) -> bool {
        (self.has_time && name == Self::TIME) || (self.has_window && name == Self::WINDOW)
    }
}

impl Processor {
    /// The context of each stage.
    pub fn record_contexts(&self) -> Vec<RecordContext> {
        let modes = self.changelog_modes();
        // A filter upstream of an `enrich` stage gets no event time, because it also runs ahead of the flow to select
        // the records for the external call.
        let mut runs_ahead = vec![false; self.flow.len()];
        for (index, stage) in self.flow.iter().enumerate().rev() {
            let is_on_the_way =
                runs_ahead[index] || matches!(stage.operation, Operation::Enrich(_, EnrichInput::Source));
            stage.inputs.iter().for_each(|input| runs_ahead[input.value.0] |= is_on_the_way);
        }
        // For each stage, whether its output has the window of an upstream aggregation.
        let mut has_window: Vec<bool> = Vec::with_capacity(self.flow.len());
        let contexts = self.flow.iter().enumerate().map(|(index, stage)| {
            let inputs = match &stage.operation {
                Operation::Join(Join { within: Some(_), .. }) | Operation::Process { .. } => &[][..],
                Operation::Filter { .. } if runs_ahead[index] => &[][..],
                Operation::Join(_) => &stage.inputs[..1],
                _ => &stage.inputs[..],
            };
            let is_fixed = stage.inputs.first().is_some_and(|input| has_window[input.value.0]);
            has_window.push(match stage.window() {
                // An open session grows, so the window of its previous result is unknown.
                Some(window) => window.emit == Emit::Final || !matches!(window.shape, WindowShape::Session(_)),
                None => is_fixed && stage.operation.filters_or_maps(),
            });
            let is_delayed = stage.operation.has_state();
            RecordContext {
                has_time: !inputs.is_empty()
                    && inputs.iter().all(|input| modes[input.value.0] == ChangelogMode::AppendOnly),
                has_window: is_fixed && !is_delayed,
            }
        });
        contexts.collect()
    }
}
