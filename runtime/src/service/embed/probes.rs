//! Serves the probes and the metrics of several services at one address.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::get;

use super::ServiceHandle;
use crate::service::http;
use crate::service::metrics::Metrics;
use crate::service::readiness::{Need, Readiness, Report};

/// What the probes read of a service. Unlike a handle, it does not keep the service running.
pub(super) struct Probed {
    pub(super) name: &'static str,
    pub(super) readiness: Arc<Readiness>,
    pub(super) metrics: Arc<Metrics>,
}

/// The routes `/health`, `/ready` and `/metrics` for all of these services, for an axum 0.8 application.
///
/// A probe passes only if it passes for every service. With several services, each reason starts with the name of its
/// service, and each sample has that name in the label `service`, so the names must differ.
pub fn router<'a>(services: impl IntoIterator<Item = &'a ServiceHandle>) -> Router {
    let services: Arc<[Probed]> = services.into_iter().map(ServiceHandle::probed).collect();
    Router::new()
        .route("/health", get(health))
        .route("/ready", get(ready))
        .route("/metrics", get(expose))
        .with_state(services)
}

impl Probed {
    fn attributed(&self, text: String, all: &[Self]) -> String {
        if all.len() > 1 { format!("{}: {text}", self.name) } else { text }
    }
}

async fn health(State(services): State<Arc<[Probed]>>) -> (StatusCode, String) {
    let failure = |service: &Probed| Some(service.attributed(service.readiness.reason(Need::Restart)?, &services));
    let failures: Vec<String> = services.iter().filter_map(failure).collect();
    http::health_response((!failures.is_empty()).then(|| failures.join("\n")))
}

async fn ready(State(services): State<Arc<[Probed]>>) -> Response {
    let mut all = Report { reasons: Vec::new(), last_error: None, stuck: Vec::new() };
    for service in services.iter() {
        let Report { reasons, last_error, stuck } = service.readiness.report();
        all.reasons.extend(reasons.into_iter().map(|reason| service.attributed(reason, &services)));
        all.last_error = last_error.map(|error| service.attributed(error, &services)).or(all.last_error);
        all.stuck.extend(stuck);
    }
    let metrics: Vec<&Metrics> = services.iter().map(|service| &*service.metrics).collect();
    http::ready_response(all, &metrics)
}

async fn expose(State(services): State<Arc<[Probed]>>) -> Response {
    let pages: Vec<(&str, String)> = services.iter().map(|service| (service.name, service.metrics.text())).collect();
    http::metrics_response(merged(&pages))
}

/// Joins the pages of services. The text format allows each family only once.
fn merged(pages: &[(&str, String)]) -> String {
    if let [(_, page)] = pages {
        return page.clone();
    }
    let mut families: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (service, page) in pages {
        let mut family = "";
        for line in page.lines() {
            if let Some(comment) = line.strip_prefix("# ") {
                family = comment.split(' ').nth(1).unwrap_or(family);
                let lines = families.entry(family).or_default();
                if !lines.iter().any(|known| known == line) {
                    lines.push(line.to_owned());
                }
            } else {
                families.entry(family).or_default().extend(labelled(line, service));
            }
        }
    }
    families.into_values().flatten().map(|line| line + "\n").collect()
}

fn labelled(sample: &str, service: &str) -> Option<String> {
    let (series, value) = sample.rsplit_once(' ')?;
    let series = series.trim_end_matches("{}");
    Some(match series.strip_suffix('}') {
        Some(open) => format!("{open},service=\"{service}\"}} {value}"),
        None => format!("{series}{{service=\"{service}\"}} {value}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_family_appears_once_with_the_samples_of_all_services() {
        let metrics = Metrics::new();
        metrics.consumed("orders").failed();
        let page = merged(&[("web", metrics.text()), ("fraud", metrics.text())]);
        assert_eq!(page.matches("# TYPE").count(), metrics.text().matches("# TYPE").count());
        assert!(page.lines().all(|line| line.starts_with('#') || line.contains("service=")), "{page}");
        let sample = |name: &str| format!("topology_records_failed_total{{topic=\"orders\",service=\"{name}\"}} 1\n");
        assert!(page.contains(&["web", "fraud"].map(sample).concat()), "{page}");
    }
}
