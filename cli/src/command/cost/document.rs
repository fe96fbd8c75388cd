//! Formats estimates as one JSON document. Fields are only added; removing one requires a new `format_version`.

use serde_json::{Map, Value, json};
use topology::cost::load::Assumption;
use topology::cost::{Amount, Change, Estimate, Line, Load, Part};
use topology::internal::ir::Topology;

use super::{CostReport, Estimator, text};

pub(super) fn of(topology: &Topology, estimator: &Estimator, report: &CostReport) -> Value {
    let load = &estimator.load;
    let baseline = report.baseline.as_ref().map(|baseline| {
        let names = report.estimates.iter().map(|estimate| estimate.provider.as_str().to_owned());
        let totals: Map<String, Value> =
            names.zip(baseline.estimates.iter().map(|then| amount(then.total()))).collect();
        json!({ "revision": baseline.revision, "totals": totals })
    });
    json!({
        "format_version": 1,
        "topology": topology.name.value.as_str(),
        "currency": "USD",
        "load": {
            "written_mib_s": load.written(),
            "read_mib_s": load.read(),
            "written_at_peak_mib_s": load.written_at_peak(),
            "read_at_peak_mib_s": load.read_at_peak(),
            "stored_gib": load.stored(),
            "replicated_gib": load.replicated(),
            "topics": topics(load),
        },
        "estimates": report.estimates.iter().map(|estimate| one(estimator, estimate)).collect::<Vec<_>>(),
        "earlier": baseline,
    })
}

fn topics(load: &Load) -> Vec<Value> {
    let topic = |topic: &topology::cost::TopicLoad| {
        json!({
            "name": topic.name,
            "owner": topic.owner,
            "internal": topic.is_internal,
            "partitions": topic.partitions,
            "replicas": topic.replicas,
            "written_mib_s": topic.written,
            "groups": topic.groups,
            "stored_gib": topic.stored(),
            "assumptions": topic.assumptions().map(Assumption::as_str).collect::<Vec<_>>(),
        })
    };
    load.topics.iter().map(topic).collect()
}

fn one(estimator: &Estimator, estimate: &Estimate) -> Value {
    let parts = [
        ("compute", Part::Compute),
        ("storage", Part::Storage),
        ("load_balancer", Part::LoadBalancer),
        ("network", Part::Network),
    ];
    let parts: Map<String, Value> =
        parts.into_iter().map(|(name, part)| (name.to_owned(), amount(estimate.part(part)))).collect();
    let names = estimator.load.topics.iter().map(|topic| topic.name.clone());
    let by_topic: Map<String, Value> =
        names.zip(estimate.by_topic(&estimator.load).into_iter().map(Value::from)).collect();
    let owners =
        estimate.by_owner(&estimator.load).into_iter().map(|(owner, cost)| json!({ "owner": owner, "least": cost }));
    let brokers = estimate.brokers.map(|brokers| {
        json!({
            "count": brokers.count,
            "machine": brokers.machine,
            "bottleneck": text::limit(brokers.bottleneck.limit),
            "demand": brokers.bottleneck.demand,
            "capacity": brokers.bottleneck.capacity,
        })
    });
    json!({
        "provider": estimate.provider.as_str(),
        "region": estimate.region,
        "runs_on": estimate.runs_on,
        "total": amount(estimate.total()),
        "parts": parts,
        "brokers": brokers,
        "lines": estimate.lines.iter().map(line).collect::<Vec<_>>(),
        "topics": by_topic,
        "owners": owners.collect::<Vec<_>>(),
        "changes": changes(estimator, estimate),
        "remarks": estimate.remarks,
    })
}

/// Dollars per month. `most` is null if there is no upper bound.
fn amount(amount: Amount) -> Value {
    json!({ "least": amount.least, "most": amount.most })
}

fn line(line: &Line) -> Value {
    let factors = line.factors.iter().map(|factor| json!({ "value": factor.value, "what": factor.what }));
    let price = line
        .price
        .as_ref()
        .map(|price| json!({ "least": price.least, "most": price.most, "date": price.date, "source": price.source }));
    json!({
        "what": line.what,
        "factors": factors.collect::<Vec<_>>(),
        "item": line.item,
        "unit": line.unit(),
        "price": price,
        "amount": amount(line.amount()),
    })
}

fn changes(estimator: &Estimator, estimate: &Estimate) -> Map<String, Value> {
    let changed = |change: Change| {
        let then = estimator.of(estimate.provider, &change.apply(&estimator.load))?;
        Some((change.as_str().to_owned(), Value::from(estimate.difference(&then))))
    };
    Change::ALL.into_iter().filter_map(changed).collect()
}
