//! Operations that run in a processor's binary, because they need the processor's code.
//!
//! [`topology_codec::admin`] defines the requests and replies of the CLI.
//!
//! * [`driver`]: the code that all operations share. It logs in through [`connection`] and reads through [`reader`].
//! * [`writer`]: writes state records. [`schemas`] maintains the schemas in the changelogs.
//! * [`adopt`]: `topology processors adopt`.
//! * [`history`]: `topology aggregates history`, and `topology aggregates verify` and `rebuild`.
//! * [`replay`]: `topology replay`. [`repartition`]: `topology processors repartition`. [`group_lock`] prevents
//!   instances from running during an operation.
//! * [`migrate`]: `topology migrate`. [`auto_migration`]: the same during a rollout.
//! * [`standalone`]: the same operations without the CLI, from [`arguments`]. [`terminal`] prints their results, and
//!   [`inactive_group`] checks that no instance runs. [`savepoint`] drains the instances first.

mod driver;
#[cfg_attr(test, path = "streams/tests/simulation/admin/connection.rs")]
mod connection;
mod reader;
mod writer;
mod schemas;
mod adopt;
mod history;
mod replay;
mod repartition;
mod migrate;
#[cfg_attr(test, path = "streams/tests/simulation/admin/group_lock.rs")]
mod group_lock;
mod arguments;
mod standalone;
mod terminal;
mod inactive_group;
mod savepoint;
pub(crate) mod auto_migration;

use std::process::ExitCode;

use serde_json::Value;
use topology_codec::admin::internal::CheckedRequest;
use topology_codec::admin::{HistoryRequest, Operation, RepartitionRequest, ReplayRequest};
use topology_codec::internal::adoption::AdoptRequest;
use topology_codec::internal::migration::MigrateRequest;

use crate::processor::Processor;
use crate::service::admin_arguments;

/// An operation with its request. The CLI passes the request in an environment variable; an operator passes it as
/// command-line arguments.
pub(crate) enum AdminMode {
    Adopt(Value),
    History(Value),
    Replay(Value),
    Repartition(Value),
    Migrate(Value),
    /// The arguments after `admin`.
    Standalone(Vec<String>),
}

impl AdminMode {
    /// The operation that this process was started for, if any.
    pub(crate) fn requested() -> Option<Self> {
        Self::requested_by_cli().or_else(|| admin_arguments::get().map(Self::Standalone))
    }

    /// The operation in the environment. A variable that is not JSON is ignored.
    pub(crate) fn requested_by_cli() -> Option<Self> {
        let request = |variable| serde_json::from_str(&std::env::var(variable).ok()?).ok();
        let history = request(HistoryRequest::VARIABLE).map(Self::History);
        let from_cli = history.or_else(|| request(ReplayRequest::VARIABLE).map(Self::Replay));
        let from_cli = from_cli.or_else(|| request(AdoptRequest::VARIABLE).map(Self::Adopt));
        let from_cli = from_cli.or_else(|| request(RepartitionRequest::VARIABLE).map(Self::Repartition));
        from_cli.or_else(|| request(MigrateRequest::VARIABLE).map(Self::Migrate))
    }

    pub(crate) fn run(self, processor: Processor) -> ExitCode {
        match self {
            Self::Adopt(request) => driver::run(processor, request, adopt::run),
            Self::History(request) => driver::run(processor, request, history::run),
            Self::Replay(request) => {
                let checked: Option<CheckedRequest> = serde_json::from_value(request.clone()).ok();
                let skip_failed = checked.as_ref().is_some_and(|checked| checked.skip_failed);
                let asks = checked.as_ref().is_some_and(|checked| checked.confirms_losses);
                let consent = if asks { replay::Consent::Prompted } else { replay::Consent::Given };
                driver::run(processor, request, async move |processor, request, driver| {
                    if let Some(scope) = checked.and_then(|checked| checked.backfill) {
                        return Box::pin(replay::backfill::run(processor, (request, scope), driver, consent)).await;
                    }
                    replay::run(processor, request, driver, replay::ReplayOptions { consent, skip_failed }).await
                })
            }
            Self::Repartition(request) => driver::run(processor, request, repartition::run),
            Self::Migrate(request) => driver::run(processor, request, migrate::run),
            Self::Standalone(arguments) => standalone::run(processor, &arguments),
        }
    }
}

#[cfg(test)]
pub(crate) mod tests;
