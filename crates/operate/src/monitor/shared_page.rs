//! Separates the metrics and the readiness of services that share a process.

use monitoring::InstanceReport;

/// The services that have metrics on a page.
pub(super) fn services(metrics: &str) -> Vec<&str> {
    metrics.lines().filter_map(ready_service).collect()
}

/// The report of a process without the samples, reasons and errors of its other services.
pub(super) fn part_of(report: InstanceReport, service: &str) -> InstanceReport {
    let mut others = services(&report.metrics);
    others.retain(|name| *name != service);
    if others.is_empty() {
        return report;
    }
    let is_own = |line: &&str| ready_service(line).or(label(line, "service")).is_none_or(|name| name == service);
    let own_text = |text: &String| match text.split_once(": ") {
        Some((name, _)) if others.contains(&name) => None,
        Some((name, rest)) if name == service => Some(rest.to_owned()),
        _ => Some(text.clone()),
    };
    InstanceReport {
        metrics: report.metrics.lines().filter(is_own).map(|line| unlabelled(line, service) + "\n").collect(),
        reasons: report.reasons.iter().filter_map(own_text).collect(),
        last_error: report.last_error.as_ref().and_then(own_text),
    }
}

fn ready_service(line: &str) -> Option<&str> {
    label(line.strip_prefix("topology_service_ready")?, "name")
}

fn label<'l>(line: &'l str, key: &str) -> Option<&'l str> {
    line.split(['{', ',']).find_map(|pair| pair.strip_prefix(key)?.strip_prefix("=\"")?.split('"').next())
}

/// A sample as the service would write it if it ran alone.
fn unlabelled(line: &str, service: &str) -> String {
    let label = format!("service=\"{service}\"");
    line.replace(&format!("{{{label}}}"), "").replace(&format!("{{{label},"), "{").replace(&format!(",{label}"), "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_gets_only_its_own_samples_and_reasons() {
        let metrics = r#"topology_service_ready{name="web",service="web"} 1
topology_service_ready{service="fraud",name="fraud"} 0
sent{topic="a",service="web"} 5
sent{topic="a",service="fraud"} 7
rebalances{service="fraud"} 2
"#;
        let reasons = ["web: starting", "fraud: failed: no", "warming up"].map(str::to_owned).into();
        let report = InstanceReport { metrics: metrics.to_owned(), reasons, last_error: Some("web: late".to_owned()) };
        let part = part_of(report, "fraud");
        assert_eq!(part.metrics, "topology_service_ready{name=\"fraud\"} 0\nsent{topic=\"a\"} 7\nrebalances 2\n");
        assert_eq!(part.reasons, ["failed: no", "warming up"]);
        assert_eq!(part.last_error, None);
    }
}
