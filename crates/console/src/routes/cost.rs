//! The cost estimate routes, which need only the manifest.

use std::sync::LazyLock;

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::{Html, Response};
use axum::routing::get;
use serde_json::{Map, Value, json};
use topology::cost::{Amount, Estimate, Prices};

use super::{Routes, Shared, json_result};
use crate::cost::{CostReport, PARTS, ScenarioForm};
use crate::ui::View;
use crate::{document, pages};

static PRICES: LazyLock<Prices> = LazyLock::new(Prices::published);

pub(super) fn router() -> Routes {
    Routes::new().route("/cost", get(cost)).route("/api/cost", get(cost_document))
}

async fn cost(State(console): Shared, view: View, Query(form): Query<ScenarioForm>) -> Html<String> {
    console.query(move |system| pages::cost::cost(&view, system.topology().as_deref(), &form, &PRICES)).await
}

async fn cost_document(State(console): Shared, Query(form): Query<ScenarioForm>) -> Response {
    let error = |status, why: &str| super::json(status, &document::error(why));
    let scenario = match form.parse(&PRICES) {
        Ok(scenario) => scenario,
        Err(why) => return error(StatusCode::BAD_REQUEST, &why),
    };
    match console.query(move |system| scenario.estimate(&*system.topology()?, &PRICES)).await {
        None => error(StatusCode::NOT_FOUND, "the estimate needs a manifest in which a topic declares `traffic`"),
        Some(CostReport { scenario, estimates, .. }) => {
            let estimates: Vec<Value> = estimates.iter().map(estimate).collect();
            json_result("cost", Ok(json!({ "currency": "USD", "scenario": scenario, "estimates": estimates })))
        }
    }
}

/// The totals of an estimate, under the names that `topology cost --format json` uses.
fn estimate(estimate: &Estimate) -> Value {
    let amount = |amount: Amount| json!({ "least": amount.least, "most": amount.most });
    let parts = PARTS.map(|(part, name)| (name.to_lowercase().replace(' ', "_"), amount(estimate.part(part))));
    json!({
        "provider": estimate.provider.as_str(),
        "region": estimate.region,
        "runs_on": estimate.runs_on,
        "total": amount(estimate.total()),
        "parts": Map::from_iter(parts),
        "remarks": estimate.remarks,
    })
}
