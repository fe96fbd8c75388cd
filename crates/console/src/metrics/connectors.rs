//! The metrics of the declared connectors. Their lag is that of their consumer groups.

use std::fmt;

use monitoring::connectors::ConnectorSummary;
use provision::connect::ConnectorState;

use super::{Families, Labels, labels};

/// `is_up` is `None` if the manifest has no connectors.
pub(super) fn encode(families: &mut Families<'_>, is_up: Option<bool>, connectors: &[ConnectorSummary]) -> fmt::Result {
    let responds = is_up.map(|is_up| (Labels::new(), u32::from(is_up)));
    families.gauge("topology_connect_up", "1 if the REST API of Kafka Connect responds.", responds)?;
    let declared = || connectors.iter().filter(|connector| connector.is_declared);
    let statuses =
        declared().map(|known| (labels(&[("connector", &known.name), ("status", &known.status.as_str())]), 1));
    families.gauge(
        "topology_connector_status",
        "Status of the connector and its tasks, in the label `status`.",
        statuses,
    )?;
    families.gauge(
        "topology_connector_offset_age_seconds",
        "Time since a source last committed offsets.",
        declared().filter_map(|known| Some((labels(&[("connector", &known.name)]), known.offset_age_millis()? / 1000))),
    )?;
    let mut tasks = |name: &str, help: &str, count: fn(&ConnectorSummary) -> usize| {
        families.gauge(name, help, declared().map(|known| (labels(&[("connector", &known.name)]), count(known))))
    };
    tasks("topology_connector_tasks", "Number of tasks of the connector.", |known| known.tasks.len())?;
    tasks("topology_connector_running_tasks", "Number of running tasks.", |known| {
        known.count(ConnectorState::Running)
    })?;
    tasks("topology_connector_failed_tasks", "Number of failed tasks.", |known| known.count(ConnectorState::Failed))
}
