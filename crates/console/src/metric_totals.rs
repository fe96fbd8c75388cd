//! Condenses the `/metrics` of a process for the JSON API: partitions are summed, and zeros are omitted.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;
use serde::Serialize;

use crate::prometheus::SampleLine;

/// A total is grouped by the first of these labels that a sample has, and summed over all other labels.
const GROUPING_LABELS: [&str; 3] = ["topic", "stage", "changelog"];

/// One metric, summed over partitions.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct MetricTotal {
    pub(crate) help: String,
    /// The values by topic, stage or changelog, or by an empty name without such a label. A histogram becomes its mean.
    pub(crate) values: BTreeMap<String, f64>,
}

/// Parses the Prometheus text format into totals, by name.
pub(crate) fn read(text: &str) -> BTreeMap<String, MetricTotal> {
    let mut totals: BTreeMap<String, MetricTotal> = BTreeMap::new();
    for line in text.lines() {
        if let Some((name, help)) = line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')) {
            help.clone_into(&mut totals.entry(name.to_owned()).or_default().help);
        } else if let Some(sample) = SampleLine::parse(line).filter(|sample| !sample.name.ends_with("_bucket")) {
            let part = GROUPING_LABELS.into_iter().find_map(|name| sample.label(name)).unwrap_or_default();
            let total = totals.entry(sample.name.to_owned()).or_default();
            *total.values.entry(part.to_owned()).or_default() += sample.value;
        }
    }
    let names: Vec<String> = totals.keys().cloned().collect();
    for name in names {
        let Some(sums) = totals.remove(&format!("{name}_sum")) else { continue };
        let counts = totals.remove(&format!("{name}_count")).unwrap_or_default().values;
        let means = sums.values.into_iter().filter_map(|(part, sum)| Some((part.clone(), sum / counts.get(&part)?)));
        totals.entry(name).or_default().values = means.collect_map();
    }
    for total in totals.values_mut() {
        total.values.retain(|_, value| value.is_finite() && *value != 0.0);
    }
    totals.retain(|_, total| !total.values.is_empty());
    totals
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_are_summed_by_topic_and_zeros_are_omitted() {
        let text = "\
# HELP handled Records that are done with.
# TYPE handled counter
handled{topic=\"orders\"} 3
handled{topic=\"payments\"} 0
# HELP lag Records that wait.
lag{topic=\"orders\",partition=\"0\"} 2
lag{topic=\"orders\",partition=\"1\"} 5
# HELP seconds How long a try takes.
seconds_bucket{topic=\"orders\",le=\"+Inf\"} 4
seconds_sum{topic=\"orders\"} 2
seconds_count{topic=\"orders\"} 4
rebalances 0
";
        let totals = read(text);
        let values: Vec<_> = totals.iter().map(|(name, total)| (name.as_str(), total.values["orders"])).collect();
        assert_eq!(values, [("handled", 3.0), ("lag", 7.0), ("seconds", 0.5)]);
        assert_eq!(totals["seconds"].help, "How long a try takes.");
        assert_eq!(totals["handled"].values.len(), 1);
    }
}
