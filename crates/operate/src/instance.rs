//! Calls the HTTP API of a running service instance.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use records::timestamp;
use serde::Serialize;
use serde_json::{Map, Value};
use ureq::{Agent, RequestBuilder};

use crate::FORMAT_VERSION;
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

/// The report of `topology processors query`. Unknown fields of the response are preserved, because the service's runtime may be
/// newer than this crate.
#[derive(Debug, Serialize)]
pub struct StateReport {
    format_version: u32,
    #[serde(flatten)]
    response: Map<String, Value>,
}

/// The size of a stage's state store on one instance.
#[derive(Debug)]
pub struct StoreSummary<'a> {
    /// The stage.
    pub stage: &'a str,
    /// The instance.
    pub instance: &'a str,
    /// The number of keys.
    pub keys: u64,
    /// The partitions that the instance owns.
    pub partitions: Vec<i64>,
}

impl StateReport {
    /// Queries the instance at `address`, and fails unless it is an instance of `service`.
    pub fn fetch(address: &str, service: &str, request: StateQuery<'_>) -> Result<Self, Failure> {
        match query_with(&agent(), address, request)? {
            Value::Object(response) if response.get("service").is_some_and(|name| name == service) => {
                Ok(Self { format_version: FORMAT_VERSION, response })
            }
            response => {
                let other = harmless(response["service"].as_str().unwrap_or("another program"));
                Err(Failure::usage(format!("the instance at {address} is `{other}`, not `{service}`")))
            }
        }
    }

    /// The result of a query without a stage, summed over the partitions of each instance.
    pub fn stores(&self) -> Vec<StoreSummary<'_>> {
        let mut stores: Vec<StoreSummary<'_>> = Vec::new();
        for item in self.array("stages") {
            let [stage, instance] = ["stage", "instance"].map(|field| item[field].as_str().unwrap_or("-"));
            let index = stores.iter().position(|store| (store.stage, store.instance) == (stage, instance));
            let index = index.unwrap_or_else(|| {
                stores.push(StoreSummary { stage, instance, keys: 0, partitions: Vec::new() });
                stores.len() - 1
            });
            stores[index].keys += item["keys"].as_u64().unwrap_or_default();
            stores[index].partitions.extend(item["partition"].as_i64());
        }
        stores
    }

    /// The result of a query of one stage.
    pub fn rows(&self) -> &[Value] {
        self.array("rows")
    }

    /// Whether more keys match than the limit allows.
    pub fn is_truncated(&self) -> bool {
        self.response.get("more") == Some(&Value::Bool(true))
    }

    fn array(&self, field: &str) -> &[Value] {
        self.response.get(field).and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }
}

/// Sends an interactive query to the instance at `address`, which answers for all instances.
pub(crate) fn query_with(agent: &Agent, address: &str, query: StateQuery<'_>) -> Result<Value, Failure> {
    let parameters = [
        ("key", query.key.map(str::to_owned)),
        ("prefix", query.prefix.map(str::to_owned)),
        ("limit", query.limit.map(|limit| limit.to_string())),
        ("since", query.since.map(timestamp::text)),
        ("until", query.until.map(timestamp::text)),
    ];
    let path = query.stage.map(|stage| format!("/{}", utf8_percent_encode(stage, NON_ALPHANUMERIC)));
    let request = agent.get(format!("http://{address}/state{}", path.unwrap_or_default()));
    let request = request.query_pairs(parameters.into_iter().filter_map(|(name, value)| Some((name, value?))));
    let mut response = authorized(request).call().map_err(|error| unreachable(address, &error))?;
    let text = response.body_mut().with_config().limit(u64::MAX).read_to_string();
    let body: Value = serde_json::from_str(&text.map_err(|error| unreachable(address, &error))?).unwrap_or_default();
    match response.status().as_u16() {
        200 => Ok(body),
        status @ (400 | 404) => Err(error_response(Failure::usage, address, status, &body)),
        status => Err(error_response(Failure::environment, address, status, &body)),
    }
}

/// An HTTP client that bypasses proxies and does not treat 4xx and 5xx responses as errors.
pub fn agent() -> Agent {
    auth::internal::direct_client(None).build().into()
}

/// Adds the first token of `TOPOLOGY_HTTP_TOKEN` to a request for `/state` or `/commands`.
pub fn authorized<B>(request: RequestBuilder<B>) -> RequestBuilder<B> {
    let tokens = std::env::var("TOPOLOGY_HTTP_TOKEN").unwrap_or_default();
    match tokens.split(',').map(str::trim).find(|token| !token.is_empty()) {
        Some(token) => request.header("Authorization", format!("Bearer {token}")),
        None => request,
    }
}

/// The failure for an instance that does not respond.
pub fn unreachable(address: &str, error: &ureq::Error) -> Failure {
    Failure::environment(format!("cannot reach an instance at {address}"))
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
