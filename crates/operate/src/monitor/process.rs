//! Fetches the log and the metrics of a process that `topology up` runs.

use std::time::Duration;

use launch::folder::EnvironmentFolder;
use launch::logs::tail;
use launch::state::State;
use monitoring::ProcessDetails;
use ureq::Agent;

const LOG_LINES: usize = 200;

const METRICS_TIMEOUT: Duration = Duration::from_secs(2);

/// The end of the log of a process, and its metrics.
pub fn process_details(state: &State, folder: &EnvironmentFolder, process: &str) -> ProcessDetails {
    let ports = state.processes.get(process).map_or(&[][..], |record| &record.ports);
    let port = ports.iter().find(|port| port.label == "http");
    let metrics =
        port.ok_or_else(|| "this process has no metrics endpoint".to_owned()).and_then(|port| metrics(port.number));
    ProcessDetails { log: process_log(folder, process), metrics }
}

/// The end of the log of a process, oldest line first.
pub fn process_log(folder: &EnvironmentFolder, process: &str) -> Result<Vec<String>, String> {
    tail(folder, process, LOG_LINES).map_err(|error| error.to_string())
}

fn metrics(port: u16) -> Result<String, String> {
    let agent: Agent = auth::internal::direct_client(Some(METRICS_TIMEOUT)).http_status_as_error(true).build().into();
    let response = agent.get(format!("http://127.0.0.1:{port}/metrics")).call();
    response.and_then(|mut response| response.body_mut().read_to_string()).map_err(|error| error.to_string())
}
