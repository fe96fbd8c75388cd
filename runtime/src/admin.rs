//! Operations that the CLI runs in a processor's binary, because they need the processor's code.
//!
//! * [`history`]: `topology history`, and `topology aggregates verify` and `rebuild`.
//! * [`replay`]: `topology replay`.

mod history;
mod replay;

use std::process::ExitCode;

use serde_json::Value;

use crate::processor::Processor;

/// An operation, with the request that the CLI passed in an environment variable.
pub(crate) enum Operation {
    History(Value),
    Replay(Value),
}

impl Operation {
    /// The operation that this process was started for, if any.
    pub(crate) fn requested() -> Option<Self> {
        history::asked().map(Self::History).or_else(|| replay::asked().map(Self::Replay))
    }

    pub(crate) fn run(self, processor: Processor) -> ExitCode {
        match self {
            Self::History(request) => history::run(processor, request),
            Self::Replay(request) => replay::run(processor, &request),
        }
    }
}
