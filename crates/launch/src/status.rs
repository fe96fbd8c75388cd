//! The status report of a running environment.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::proc::usage::{SAMPLE_INTERVAL, Sample, Usage};
use crate::spec::{Kind, Port};
use crate::state::{ProcessRecord, State, now_millis};

/// A snapshot of an environment.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Status {
    /// The environment's name.
    pub environment: String,
    /// The process id of the supervisor.
    pub supervisor: u32,
    /// The run id.
    pub run: crate::proc::identity::RunId,
    /// How long the supervisor has run, in milliseconds.
    pub uptime_ms: u64,
    /// The environment's addresses by name.
    pub endpoints: BTreeMap<String, String>,
    /// Every process, by name.
    pub processes: Vec<ProcessStatus>,
}

/// A snapshot of one process.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ProcessStatus {
    /// The supervisor's record of the process.
    #[serde(flatten)]
    pub record: ProcessRecord,
    /// How long the process has run since it was last started, in milliseconds.
    pub uptime_ms: Option<u64>,
    /// The resource usage of its process group, or `None` if the process is not running.
    pub usage: Option<Usage>,
}

impl Status {
    /// Builds the status from a state. Takes one [`SAMPLE_INTERVAL`], to measure CPU usage.
    pub async fn observe(state: State) -> Self {
        let earlier = Sample::take();
        tokio::time::sleep(SAMPLE_INTERVAL).await;
        let later = Sample::take();
        let now = now_millis();
        let mut endpoints = state.endpoints;
        let servers =
            state.processes.values().filter(|record| record.kind == Kind::Console || record.is_connect_worker());
        for record in servers.filter(|record| !record.phase.is_over()) {
            let address = |port: &Port| (record.role().to_owned(), format!("http://127.0.0.1:{}", port.number));
            endpoints.extend(record.ports.iter().map(address));
        }
        let observe = |record: ProcessRecord| {
            let running = record.identity.filter(|identity| identity.is_alive());
            ProcessStatus {
                uptime_ms: running.and(record.started_at).map(|started| now.saturating_sub(started)),
                usage: running.and_then(|identity| later.usage_since(&earlier, identity.pid)),
                record,
            }
        };
        Self {
            environment: state.environment,
            supervisor: state.supervisor.pid,
            run: state.run,
            uptime_ms: now.saturating_sub(state.started_at),
            endpoints,
            processes: state.processes.into_values().map(observe).collect(),
        }
    }
}
