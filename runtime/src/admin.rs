//! Operations that the CLI runs in a processor's binary, because they need the processor's code.
//!
//! [`topology_codec::admin`] defines the requests and replies.
//!
//! * [`driver`]: what all operations share. It reads through [`reader`], and they write through [`writer`].
//! * [`history`]: `topology history`, and `topology aggregates verify` and `rebuild`.
//! * [`replay`]: `topology replay`.

mod driver;
mod reader;
mod writer;
mod history;
mod replay;

use std::process::ExitCode;

use serde_json::Value;
use topology_codec::admin::{HistoryRequest, Operation, ReplayRequest};

use crate::processor::Processor;

/// An operation, with the request that the CLI passed in its environment variable.
pub(crate) enum AdminMode {
    History(Value),
    Replay(Value),
}

impl AdminMode {
    /// The operation that this process was started for, if any. A variable that is not JSON is ignored.
    pub(crate) fn requested() -> Option<Self> {
        let request = |variable| serde_json::from_str(&std::env::var(variable).ok()?).ok();
        let history = request(HistoryRequest::VARIABLE).map(Self::History);
        history.or_else(|| request(ReplayRequest::VARIABLE).map(Self::Replay))
    }

    pub(crate) fn run(self, processor: Processor) -> ExitCode {
        match self {
            Self::History(request) => driver::run(processor, request, history::run),
            Self::Replay(request) => driver::run(processor, request, replay::run),
        }
    }
}
