//! Calls the HTTP API of a running service instance.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use records::moment;
use serde_json::Value;
use ureq::Agent;

use crate::failure::Failure;
use crate::text::harmless;

/// An interactive query. Without a stage, it lists the stateful stages.
#[derive(Clone, Copy, Debug, Default)]
pub struct StateQuery<'a> {
    /// The stage whose state store is read.
    pub stage: Option<&'a str>,
    /// Only this key.
    pub key: Option<&'a str>,
    /// Only keys with this prefix.
    pub prefix: Option<&'a str>,
    /// The maximum number of keys.
    pub limit: Option<u32>,
    /// The start of the time range, in milliseconds since the epoch.
    pub since: Option<i64>,
    /// The end of the time range, in milliseconds since the epoch.
    pub until: Option<i64>,
}

/// Sends an interactive query to the instance at `address`, which answers for all instances.
pub fn query(address: &str, query: StateQuery<'_>) -> Result<Value, Failure> {
    let parameters = [
        ("key", query.key.map(str::to_owned)),
        ("prefix", query.prefix.map(str::to_owned)),
        ("limit", query.limit.map(|limit| limit.to_string())),
        ("since", query.since.map(moment::text)),
        ("until", query.until.map(moment::text)),
    ];
    let path = query.stage.map(|stage| format!("/{}", utf8_percent_encode(stage, NON_ALPHANUMERIC)));
    let request = agent().get(format!("http://{address}/state{}", path.unwrap_or_default()));
    let request = request.query_pairs(parameters.into_iter().filter_map(|(name, value)| Some((name, value?))));
    let mut response = request.call().map_err(|error| unreachable(address, &error))?;
    let text = response.body_mut().with_config().limit(u64::MAX).read_to_string();
    let body: Value = serde_json::from_str(&text.map_err(|error| unreachable(address, &error))?).unwrap_or_default();
    match response.status().as_u16() {
        200 => Ok(body),
        status @ (400 | 404) => Err(error_response(Failure::usage, address, status, &body)),
        status => Err(error_response(Failure::world, address, status, &body)),
    }
}

/// An HTTP client that bypasses proxies and returns error responses like any other.
pub fn agent() -> Agent {
    Agent::config_builder().http_status_as_error(false).proxy(None).build().into()
}

/// The failure for an instance that does not respond.
pub fn unreachable(address: &str, error: &ureq::Error) -> Failure {
    Failure::world(format!("cannot reach an instance at {address}"))
        .because(error)
        .help("`topology status` lists the running instances and their addresses")
}

/// The failure that the `error` and `help` fields of a response describe.
pub fn error_response(new: fn(String) -> Failure, address: &str, status: u16, body: &Value) -> Failure {
    let failure = new(body["error"].as_str().map_or_else(|| format!("{address} returned status {status}"), harmless));
    match body["help"].as_str() {
        Some(help) => failure.help(harmless(help)),
        None => failure,
    }
}
