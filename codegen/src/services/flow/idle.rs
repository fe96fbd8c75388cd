//! Time that passes without records: a function for each part with stages that wait for it.

use std::time::Duration;

use proc_macro2::TokenStream;
use quote::quote;
use topology::ir::{Operation, Part, StageId};

use super::Flow;
use super::state::milliseconds;
use crate::services::head;

impl Flow<'_> {
    /// What tells the runtime to let time pass for a part.
    pub(super) fn idle(&self, part: &Part) -> Option<TokenStream> {
        let idle = head::duration(self.processor.idle.as_ref()?.value);
        let function = self.stages.tick(self.waiting(part).next()?.0);
        Some(quote!(.idle(#idle, flow::#function)))
    }

    /// The functions of all parts.
    pub(super) fn ticks(&self) -> Vec<TokenStream> {
        let Some(idle) = &self.processor.idle else { return Vec::new() };
        let delays = self.processor.delays(idle.value);
        self.parts.iter().filter_map(|part| self.tick(part, &delays)).collect()
    }

    /// The stages of a part that wait for time to pass.
    fn waiting<'p>(&'p self, part: &'p Part) -> impl Iterator<Item = StageId> + 'p {
        let waits =
            |stage: &StageId| self.processor.stage(*stage).operation.holds_back().is_some() && self.is_reached(stage.0);
        part.stages.iter().copied().filter(waits)
    }

    /// The clock of each stage stays behind by as much as those before it hold back, so that nothing of theirs comes too late.
    fn tick(&self, part: &Part, delays: &[Duration]) -> Option<TokenStream> {
        let first = self.waiting(part).next()?;
        let (name, state) = (self.stages.tick(first.0), self.facts[first.0].state.as_ref()?);
        let stages = self.waiting(part).map(|stage| {
            let delay = milliseconds(delays[stage.0]);
            let time = if delays[stage.0].is_zero() { quote!(time) } else { quote!(time.saturating_sub(#delay)) };
            self.due(stage.0, &time)
        });
        let doc = format!(" Time has passed without a record: what is due from stage `{}` on.", self.name(first.0));
        Some(quote! {
            #[doc = #doc]
            pub(crate) fn #name(time: i64, state: &mut state::#state, output: &mut Output) -> Result<bool, HandlerError> {
                let mut passes = false;
                #(#stages)*
                Ok(passes)
            }
        })
    }

    /// Passes on what is due in a stage at a time.
    fn due(&self, index: usize, time: &TokenStream) -> Option<TokenStream> {
        let (stage, store, note) = (&self.processor.flow[index], self.stages.stage(index), quote!(passes = true;));
        let from = stage.inputs.first()?.value;
        let due = match &stage.operation {
            Operation::Aggregate(aggregate) => self.finals((index, from), aggregate, &note),
            Operation::Suppress { .. } => self.held_long_enough(index, from, &note),
            Operation::Process { .. } => self.timers(index, from, &note),
            Operation::Join(_) => {
                let function = self.stages.pair(index);
                return Some(quote! {
                    for pair in state.#store.over(#time) {
                        #note
                        #function(&pair, state, output)?;
                    }
                });
            }
            _ => return None,
        };
        Some(quote!(state.#store.pass(#time); #due))
    }
}
