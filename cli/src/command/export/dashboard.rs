//! A dashboard for Grafana over the metrics of the console and of the services.

use serde_json::{Value, json};

/// A picture over time: its title, the unit of its values, what is asked, and what a line is called.
type Panel = (&'static str, &'static str, &'static str, &'static str);

const PANELS: [Panel; 19] = [
    (
        "Records that wait, by group",
        "short",
        "sum by (group_id) (kminion_kafka_consumer_group_topic_lag)",
        "{{group_id}}",
    ),
    ("For how long they wait", "s", "topology_consumer_group_oldest_seconds", "{{group_id}}"),
    (
        "Groups that do not keep up",
        "short",
        r#"topology_consumer_group_verdict{verdict!="keeps-up"}"#,
        "{{group_id}}: {{verdict}}",
    ),
    (
        "Written to topics",
        "cps",
        "sum by (topic_name) (rate(kminion_kafka_topic_high_water_mark_sum[$__rate_interval]))",
        "{{topic_name}}",
    ),
    ("Handled", "cps", "sum by (topic) (rate(topology_records_consumed_total[$__rate_interval]))", "{{topic}}"),
    ("Failed tries", "cps", "sum by (topic) (rate(topology_records_failed_total[$__rate_interval]))", "{{topic}}"),
    (
        "Given up, to the dead letters",
        "short",
        "sum by (topic) (increase(topology_records_dead_total[$__rate_interval]))",
        "{{topic}}",
    ),
    (
        "Time of a try, 99 of 100 are faster",
        "s",
        "histogram_quantile(0.99, sum by (topic, le) (rate(topology_handler_seconds_bucket[$__rate_interval])))",
        "{{topic}}",
    ),
    ("Keys that processors keep", "short", "sum by (changelog) (topology_state_keys)", "{{changelog}}"),
    (
        "Late records, by stage",
        "short",
        "sum by (stage) (increase(topology_records_late_total[$__rate_interval]))",
        "{{stage}}",
    ),
    ("Watermark lag, by stage", "s", "time() - min by (stage) (topology_watermark_seconds)", "{{stage}}"),
    (
        "Partitions whose watermark an input holds back",
        "short",
        "sum by (stage, topic, topic_partition) (topology_watermark_held_by)",
        "{{stage}}: {{topic}}[{{topic_partition}}]",
    ),
    ("Processes that are not ready", "short", "topology_process_ready == 0", "{{process}}"),
    ("Brokers that answer", "short", "topology_broker_up", "broker {{broker_id}}"),
    ("Whether the schema registry answers", "short", "topology_registry_up", "registry"),
    ("Partitions without a leader", "short", "topology_partitions_leaderless", "without a leader"),
    ("Partitions without all replicas", "short", "topology_partitions_under_replicated", "lack a replica"),
    ("Size of brokers", "bytes", "kminion_kafka_broker_log_dir_size_total_bytes", "broker {{broker_id}}"),
    ("Size of topics", "bytes", "topk(10, kminion_kafka_topic_log_dir_size_total_bytes)", "{{topic_name}}"),
];

/// How wide and high a picture is; a row has 24 units.
const SIZE: (usize, usize) = (12, 8);

/// The dashboard of a system.
pub(super) fn dashboard(system: &str) -> Value {
    let panels: Vec<Value> = PANELS.iter().enumerate().map(panel).collect();
    json!({
        "uid": format!("topology-{system}"),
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

fn panel((index, (title, unit, question, line)): (usize, &Panel)) -> Value {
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
        "targets": [{ "refId": "A", "datasource": source, "expr": question, "legendFormat": line }],
    })
}
