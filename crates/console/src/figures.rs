//! Condenses the `/metrics` of a process for the JSON API: partitions are summed, and zeros are omitted.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::prometheus::SampleLine;

/// A figure is grouped by the first of these labels that a sample has, and summed over all other labels.
const GROUPING_LABELS: [&str; 3] = ["topic", "stage", "changelog"];

/// One metric, summed over partitions.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Figure {
    pub(crate) help: String,
    /// The values by topic, stage or changelog, or by an empty name without such a label. A histogram becomes its mean.
    pub(crate) values: BTreeMap<String, f64>,
}

/// Parses the Prometheus text format into figures, by name.
pub(crate) fn read(text: &str) -> BTreeMap<String, Figure> {
    let mut figures: BTreeMap<String, Figure> = BTreeMap::new();
    for line in text.lines() {
        if let Some((name, help)) = line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')) {
            help.clone_into(&mut figures.entry(name.to_owned()).or_default().help);
        } else if let Some(sample) = SampleLine::parse(line).filter(|sample| !sample.name.ends_with("_bucket")) {
            let part = GROUPING_LABELS.into_iter().find_map(|name| sample.label(name)).unwrap_or_default();
            let figure = figures.entry(sample.name.to_owned()).or_default();
            *figure.values.entry(part.to_owned()).or_default() += sample.value;
        }
    }
    let names: Vec<String> = figures.keys().cloned().collect();
    for name in names {
        let Some(sums) = figures.remove(&format!("{name}_sum")) else { continue };
        let counts = figures.remove(&format!("{name}_count")).unwrap_or_default().values;
        let means = sums.values.into_iter().filter_map(|(part, sum)| Some((part.clone(), sum / counts.get(&part)?)));
        figures.entry(name).or_default().values = means.collect();
    }
    for figure in figures.values_mut() {
        figure.values.retain(|_, value| value.is_finite() && *value != 0.0);
    }
    figures.retain(|_, figure| !figure.values.is_empty());
    figures
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_summed_by_topic_and_zeros_are_omitted() {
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
        let figures = read(text);
        let values: Vec<_> = figures.iter().map(|(name, figure)| (name.as_str(), figure.values["orders"])).collect();
        assert_eq!(values, [("handled", 3.0), ("lag", 7.0), ("seconds", 0.5)]);
        assert_eq!(figures["seconds"].help, "How long a try takes.");
        assert_eq!(figures["handled"].values.len(), 1);
    }
}
