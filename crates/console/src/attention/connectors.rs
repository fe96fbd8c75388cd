//! Describes why a declared connector needs attention.

use monitoring::connectors::{ConnectorHealth, ConnectorSummary};

use super::{Reason, Severity};

pub(super) fn problem(connector: &ConnectorSummary) -> Option<Reason> {
    let failure = connector.failure.as_deref().unwrap_or_default().replace('`', "'");
    let (severity, state, cause) = match connector.status {
        _ if !connector.is_declared => return None,
        ConnectorHealth::Running => return None,
        ConnectorHealth::Failed => (Severity::Critical, "has failed", failure.as_str()),
        ConnectorHealth::Missing if !failure.is_empty() => (Severity::Critical, "is missing", failure.as_str()),
        ConnectorHealth::Missing => (Severity::Critical, "is missing", "`topology apply` creates it"),
        ConnectorHealth::Stalled => (Severity::Critical, "has stalled", connector.hint()?),
        ConnectorHealth::Paused => (Severity::Warning, "is paused", "it moves no records until it is resumed"),
        ConnectorHealth::Stopped => (Severity::Warning, "is stopped", "it moves no records until it is resumed"),
        _ => (Severity::Warning, "is pending", connector.hint().unwrap_or("some of its tasks are not running yet")),
    };
    let problem = format!("connector {} {state}", connector.name);
    Some(Reason::new(severity, "/connectors", &problem, cause).about(&connector.name))
}
