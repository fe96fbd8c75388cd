//! Measures the throughput of topics from two samples of a running cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use operate::internal::{connect, throughput};
use tokio::time::{Instant, sleep};
use topology::cost::Load;

use crate::args::CostArgs;
use crate::command::Scope;
use crate::failure::Failure;
use crate::interrupt;
use crate::project::Project;

/// The load with the measured throughput instead of the declared one.
pub(super) fn load(
    load: Load,
    period: Duration,
    project: &Project,
    args: &CostArgs,
    scope: &Scope,
) -> Result<Load, Failure> {
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let connection = connect::connection(project, environment, args.endpoints.overrides())?;
    let names: BTreeSet<&str> = load.topics.iter().map(|topic| topic.name.as_str()).collect();
    scope.terminal.info(&format!("measuring for {} s", period.as_secs_f64()));
    let written = interrupt::block_on(async {
        let sample = || async { provision::logs(&connection, &names).await.map_err(Failure::from) };
        let (first, begin) = (sample().await?, Instant::now());
        sleep(period).await;
        let (second, seconds) = (sample().await?, begin.elapsed().as_secs_f64());
        Ok(throughput::written(&first, &second, seconds))
    })?;
    if written.values().all(|bytes| *bytes <= 0.0) {
        let message = "nothing was written to the topics of the manifest during the measurement";
        return Err(
            Failure::findings(message).help("start the producers, or measure for longer, such as `--measured 5m`")
        );
    }
    Ok(load.measured(&written))
}
