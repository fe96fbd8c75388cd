//! Renders a Grafana dashboard and Prometheus alert rules for the metrics of the console and the services.

use serde_json::{Value, json};
use topology::internal::ir::{Service, Topology};

use crate::{File, name};

/// The alert rules that every system has.
const ALERTS: &str = include_str!("alerts.yaml");

/// The alert rule for each service. A dead service exports no metrics, so the rule must name the service.
const SERVICE_DOWN: &str = r#"      - alert: ServiceDown
        expr: absent(topology_service_ready{topology="TOPOLOGY", name="SERVICE"} == 1)
        for: 5m
        labels: { severity: critical, topology: "TOPOLOGY", name: "SERVICE" }
        annotations:
          summary: "No instance of SERVICE is ready, or Prometheus does not scrape it"
          runbook_url: "docs/guides/troubleshooting.md#a-service-exits"
"#;

/// The condition of [`RECORDS_WAITING`], and that for a broadcast consumer, whose instances report their lag.
const GROUP_AGE: &str = r#"topology_consumer_group_oldest_seconds{group_id="GROUP"} > 300"#;
const INSTANCE_AGE: &str = concat!(
    r#"max by (job, instance) (topology_consumer_lag_seconds{topic=~"TOPICS"}) > 300"#,
    r#" and on (job, instance) topology_service_ready{topology="TOPOLOGY",name="SERVICE"}"#
);

/// The alert rule for the group of each service. The console also reports the groups of other applications.
const RECORDS_WAITING: &str = r#"      - alert: RecordsWaiting
        expr: topology_consumer_group_oldest_seconds{group_id="GROUP"} > 300
        for: 2m
        labels: { severity: critical, topology: "TOPOLOGY", name: "SERVICE" }
        annotations:
          summary: "The oldest record that SERVICE has not processed is {{ $value | humanizeDuration }} old"
          runbook_url: "docs/guides/troubleshooting.md#records-are-waiting"
"#;

/// A time series panel: title, unit, query and legend format.
type Panel = (&'static str, &'static str, &'static str, &'static str);

const PANELS: [Panel; 21] = [
    ("Consumer lag, by group", "short", "sum by (group_id) (kminion_kafka_consumer_group_topic_lag)", "{{group_id}}"),
    ("Age of the oldest unconsumed record, by group", "s", "topology_consumer_group_oldest_seconds", "{{group_id}}"),
    (
        "Groups that are not keeping up",
        "short",
        r#"topology_consumer_group_verdict{verdict!="keeps-up"}"#,
        "{{group_id}}: {{verdict}}",
    ),
    (
        "Records produced, by topic",
        "cps",
        "sum by (topic_name) (rate(topology_topic_records_in_total[$__rate_interval]))",
        "{{topic_name}}",
    ),
    (
        "Records processed, by topic",
        "cps",
        "sum by (topic) (rate(topology_records_consumed_total[$__rate_interval]))",
        "{{topic}}",
    ),
    (
        "Failed attempts, by topic",
        "cps",
        "sum by (topic) (rate(topology_records_failed_total[$__rate_interval]))",
        "{{topic}}",
    ),
    (
        "Dead-lettered records, by topic",
        "short",
        "sum by (topic) (increase(topology_records_dead_total[$__rate_interval]))",
        "{{topic}}",
    ),
    (
        "Handler latency (p99), by topic",
        "s",
        "histogram_quantile(0.99, sum by (topic, le) (rate(topology_handler_seconds_bucket[$__rate_interval])))",
        "{{topic}}",
    ),
    ("Keys in state stores", "short", "sum by (changelog) (topology_state_keys)", "{{changelog}}"),
    (
        "Late records, by stage",
        "short",
        "sum by (stage) (increase(topology_records_late_total[$__rate_interval]))",
        "{{stage}}",
    ),
    (
        "Dropped records, by stage and reason",
        "short",
        "sum by (stage, reason) (increase(topology_records_dropped_total[$__rate_interval]))",
        "{{stage}}: {{reason}}",
    ),
    ("Watermark lag, by stage", "s", "time() - min by (stage) (topology_watermark_seconds)", "{{stage}}"),
    (
        "Input partitions that hold back a watermark",
        "short",
        "sum by (stage, topic, topic_partition) (topology_watermark_held_by)",
        "{{stage}}: {{topic}}[{{topic_partition}}]",
    ),
    ("Processes that are not ready", "short", "topology_process_ready == 0", "{{process}}"),
    (
        "Connectors that are not running",
        "short",
        r#"topology_connector_status{status!="running"}"#,
        "{{connector}}: {{status}}",
    ),
    ("Brokers up", "short", "topology_broker_up", "broker {{broker_id}}"),
    ("Schema registry up", "short", "topology_registry_up", "registry"),
    ("Offline partitions", "short", "topology_partitions_leaderless", "offline"),
    ("Under-replicated partitions", "short", "topology_partitions_under_replicated", "under-replicated"),
    ("Log size, by broker", "bytes", "kminion_kafka_broker_log_dir_size_total_bytes", "broker {{broker_id}}"),
    (
        "Log size of the 10 largest topics",
        "bytes",
        "topk(10, kminion_kafka_topic_log_dir_size_total_bytes)",
        "{{topic_name}}",
    ),
];

/// The width and height of a panel; a row is 24 units wide.
const SIZE: (usize, usize) = (12, 8);

/// Renders `dashboard.json` and `alerts.yaml`.
pub fn files(topology: &Topology) -> [File; 2] {
    let dashboard = format!("{:#}\n", dashboard(topology.name.value.as_str()));
    [File::new("dashboard.json", dashboard), File::new("alerts.yaml", alerts(topology))]
}

fn alerts(topology: &Topology) -> String {
    // A prefix or a group id could contain a placeholder, whereas a service name is lower case.
    let rule = |text: &str, service: &Service| {
        text.replace("SERVICE", service.name.as_str()).replace("TOPOLOGY", &topology.prefixed_name())
    };
    let scraped = topology.services.iter().filter(|service| service.serves_metrics());
    let down = scraped.clone().flat_map(|host| topology.with_guests(host)).map(|service| rule(SERVICE_DOWN, service));
    let waiting = topology.deployed_services().flat_map(|host| topology.with_guests(host)).filter_map(|service| {
        if service.is_broadcast() && topology.host(service).unwrap_or(service).serves_metrics() {
            let topics: Vec<&str> = service.reads().map(|topic| topology[topic.value].name.as_str()).collect();
            let text = rule(&RECORDS_WAITING.replace(GROUP_AGE, INSTANCE_AGE), service);
            return Some(text.replacen("\"TOPICS\"", &json!(topics.join("|")).to_string(), 1));
        }
        let group = json!(service.group()?.as_str()).to_string();
        Some(rule(RECORDS_WAITING, service).replacen("\"GROUP\"", &group, 1))
    });
    let processors =
        scraped.filter(|service| service.processor().is_some() && topology.guests(service).next().is_none());
    let processors: Vec<&str> = processors.map(|service| service.name.as_str()).collect();
    let common = ALERTS.replace("PROCESSORS", &processors.join("|")).replace("TOPOLOGY", &topology.prefixed_name());
    [common].into_iter().chain(down).chain(waiting).collect()
}

fn dashboard(system: &str) -> Value {
    let panels: Vec<Value> = PANELS.iter().enumerate().map(panel).collect();
    json!({
        "uid": name::dashboard(&format!("topology-{system}")),
        "title": system,
        "tags": ["kafka", "topology"],
        "schemaVersion": 39,
        "editable": true,
        "refresh": "30s",
        "time": { "from": "now-6h", "to": "now" },
        "templating": { "list": [{
            "name": "source", "label": "Prometheus", "type": "datasource", "query": "prometheus",
        }] },
        "panels": panels,
    })
}

fn panel((index, (title, unit, query, line)): (usize, &Panel)) -> Value {
    let (width, height) = SIZE;
    let source = json!({ "type": "prometheus", "uid": "${source}" });
    json!({
        "id": index + 1,
        "type": "timeseries",
        "title": title,
        "gridPos": { "x": index % 2 * width, "y": index / 2 * height, "w": width, "h": height },
        "datasource": source,
        "fieldConfig": { "defaults": { "unit": unit, "min": 0 }, "overrides": [] },
        "options": { "legend": { "displayMode": "list", "placement": "bottom" }, "tooltip": { "mode": "multi", "sort": "desc" } },
        "targets": [{ "refId": "A", "datasource": source, "expr": query, "legendFormat": line }],
    })
}
