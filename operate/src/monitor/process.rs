//! Fetches the log, the metrics and the state of a process that `topology up` runs.

use std::time::Duration;

use launch::folder::EnvironmentFolder;
use launch::logs::tail;
use launch::state::State;
use monitoring::{ProcessDetails, StateRequest};
use serde_json::Value;
use ureq::Agent;

use crate::instance::{self, StateQuery};
use crate::local;

/// How many lines of a log are shown.
const LOG_LINES: usize = 60;

/// The timeout of a request for metrics.
const METRICS_TIMEOUT: Duration = Duration::from_secs(2);

/// The end of the log of a process, and its metrics.
pub fn process_details(state: &State, folder: &EnvironmentFolder, process: &str) -> ProcessDetails {
    let ports = state.processes.get(process).map_or(&[][..], |record| &record.ports);
    let port = ports.iter().find(|port| port.label == "http");
    let metrics =
        port.ok_or_else(|| "this process has no metrics endpoint".to_owned()).and_then(|port| metrics(port.number));
    ProcessDetails { log: tail(folder, process, LOG_LINES).map_err(|error| error.to_string()), metrics }
}

fn metrics(port: u16) -> Result<String, String> {
    let agent: Agent = Agent::config_builder().timeout_global(Some(METRICS_TIMEOUT)).proxy(None).build().into();
    let response = agent.get(format!("http://127.0.0.1:{port}/metrics")).call();
    response.and_then(|mut response| response.body_mut().read_to_string()).map_err(|error| error.to_string())
}

/// Sends an interactive query to an instance of a service.
pub fn query_state(
    state: &State,
    service: &str,
    StateRequest { stage, key, prefix }: &StateRequest,
) -> Result<Value, String> {
    let [stage, key, prefix] = [stage, key, prefix].map(|text| Some(text.as_str()).filter(|text| !text.is_empty()));
    let address = local::addresses(state, service).into_iter().next();
    let address = address.ok_or_else(|| format!("`{service}` is not running"))?;
    instance::query(&address, StateQuery { stage, key, prefix, ..StateQuery::default() })
        .map_err(|failure| failure.sentence())
}
