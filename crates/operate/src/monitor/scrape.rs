//! Reads the metrics, the readiness and the state of service instances over HTTP, with timeouts.

use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use monitoring::{InstanceReport, InstanceScrape, StateRequest};
use serde_json::Value;
use ureq::Agent;

use super::instances::{Directory, Target};
use super::shared_page;
use crate::instance::{self, StateQuery};

const SCRAPE_TIMEOUT: Duration = Duration::from_secs(2);

/// The timeout of an interactive query, which may be forwarded to other instances.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The maximum number of instances that are scraped at once.
const CONCURRENCY: usize = 32;

/// The maximum number of keys that an interactive query returns.
const MAX_KEYS: u32 = 100;

impl Directory<'_> {
    /// Scrapes every instance. An instance that does not respond is included, with its error.
    pub fn scrape(&self) -> Vec<InstanceScrape> {
        let targets = self.targets(|_| true);
        let (workers, queue) = (targets.len().min(CONCURRENCY), Mutex::new(targets.into_iter()));
        let next = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
        let (agent, (sender, results)) = (agent(SCRAPE_TIMEOUT), mpsc::channel());
        thread::scope(|scope| {
            for _ in 0..workers {
                scope.spawn(|| std::iter::from_fn(next).try_for_each(|one| sender.send(scrape(&agent, one)).ok()));
            }
        });
        results.try_iter().collect()
    }

    /// Sends an interactive query to a reachable instance of a service, which answers for all of them.
    pub fn query(&self, service: &str, StateRequest { stage, key, prefix }: &StateRequest) -> Result<Value, String> {
        let [stage, key, prefix] = [stage, key, prefix].map(|text| Some(text.as_str()).filter(|text| !text.is_empty()));
        let limit = stage.filter(|_| key.is_none()).map(|_| MAX_KEYS);
        let query = StateQuery { stage, key, prefix, limit, ..StateQuery::default() };
        let mut problem = format!("no running instance of `{service}` is known");
        // The query carries the access token, so first check in the metrics that the address belongs to the service.
        for target in self.targets(|name| name == service) {
            match metrics(&agent(SCRAPE_TIMEOUT), &target) {
                Ok(_) => {
                    let response = instance::query_with(&agent(QUERY_TIMEOUT), &target.address, query);
                    return response.map_err(|failure| failure.sentence());
                }
                Err(why) => problem = format!("no instance of `{service}` is reachable; {}: {why}", target.address),
            }
        }
        Err(problem)
    }
}

fn agent(timeout: Duration) -> Agent {
    auth::internal::direct_client(Some(timeout)).max_redirects(0).build().into()
}

fn scrape(agent: &Agent, target: Target) -> InstanceScrape {
    let metrics = metrics(agent, &target);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let report = metrics.map(|metrics| {
        // `/metrics` already reports readiness, so if `/ready` fails, only the reasons are missing.
        let body = get(agent, &target.address, "ready").ok().and_then(|(_, body)| serde_json::from_str(&body).ok());
        let body: Value = body.unwrap_or_default();
        let reasons = body["reasons"].as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned);
        let report = InstanceReport {
            metrics,
            reasons: reasons.collect(),
            last_error: body["last_error"].as_str().map(str::to_owned),
        };
        shared_page::part_of(report, &target.service)
    });
    let Target { service, instance, address, started_at, .. } = target;
    let at_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
    InstanceScrape { service, instance, address, started_at, at_ms, report }
}

/// Fetches the metrics of an instance, and fails if they are not those of the expected service.
fn metrics(agent: &Agent, target: &Target) -> Result<String, String> {
    if let Some(problem) = &target.problem {
        return Err(problem.clone());
    }
    let (status, text) = get(agent, &target.address, "metrics")?;
    if status != 200 {
        return Err(format!("/metrics returned status {status}"));
    }
    let services = shared_page::services(&text);
    match services.first() {
        _ if services.contains(&target.service.as_str()) => Ok(text),
        _ if target.is_guest => Err(format!("its host has not started `{}`", target.service)),
        Some(name) => Err(format!("the address belongs to `{name}`, not `{}`", target.service)),
        None => Err("/metrics does not have the metrics of a generated service".to_owned()),
    }
}

fn get(agent: &Agent, address: &str, path: &str) -> Result<(u16, String), String> {
    let explain = |error: ureq::Error| match error {
        ureq::Error::Timeout(_) => format!("no response within {} s", SCRAPE_TIMEOUT.as_secs()),
        ureq::Error::Io(error) => error.kind().to_string(),
        other => other.to_string(),
    };
    let mut response = agent.get(format!("http://{address}/{path}")).call().map_err(explain)?;
    Ok((response.status().as_u16(), response.body_mut().read_to_string().map_err(explain)?))
}
