//! The settings of one topic: what holds, beside what the manifest says.

use std::collections::BTreeSet;

use maud::{Markup, html};
use provision::desired::DesiredTopic;
use provision::observed::ObservedTopic;
use provision::plan::KEPT_CONFIG;
use provision::setting::same_value;
use topology::name::TopicName;

use crate::system::Comparison;

/// Nothing of a topic that the cluster does not have.
pub(super) fn settings(comparison: &Comparison, name: &str) -> Markup {
    let Some(topic) = comparison.observed.topics.get(name) else { return html! {} };
    let declared = name.parse().ok().and_then(|name: TopicName| comparison.desired.topics.get(&name));
    html! {
        div .wide tabindex="0" role="region" aria-label="Settings" {
            table {
                thead { tr { th { "Setting" } th { "Current value" } @if declared.is_some() { th { "Manifest" } } } }
                tbody { @for row in rows(topic, declared) { (shown(&row, declared.is_some())) } }
            }
        }
    }
}

/// A setting, with what it is where nobody has set it.
struct Row<'a> {
    name: &'a str,
    value: Option<String>,
    default: Option<&'a str>,
    declared: Option<String>,
    /// Whether it may differ from the manifest.
    is_free: bool,
}

fn rows<'a>(topic: &'a ObservedTopic, declared: Option<&'a DesiredTopic>) -> Vec<Row<'a>> {
    let has_own_partitions = declared.is_some_and(|declared| declared.keeps_partitions);
    let number = |name, value: u32, declared: Option<u32>| Row {
        name,
        value: Some(value.to_string()),
        default: None,
        declared: declared.map(|declared| declared.to_string()),
        is_free: has_own_partitions && name == "partitions",
    };
    let mut rows = vec![
        number("partitions", topic.partitions, declared.map(|declared| declared.partitions)),
        number("replicas", topic.replication_factor, declared.map(|declared| declared.replication_factor)),
    ];
    let names: BTreeSet<&String> =
        topic.config.keys().chain(declared.into_iter().flat_map(|declared| declared.config.keys())).collect();
    rows.extend(names.into_iter().map(|name| Row {
        name,
        value: topic.config.get(name).cloned(),
        default: topic.defaults.get(name).map(String::as_str),
        declared: declared.and_then(|declared| declared.config.get(name).cloned()),
        is_free: KEPT_CONFIG.contains(&name.as_str()),
    }));
    rows
}

fn shown(Row { name, value, default, declared, is_free }: &Row<'_>, has_manifest: bool) -> Markup {
    let is_same = match (value, declared) {
        (Some(value), Some(declared)) => same_value(name, value, declared),
        (value, declared) => value.is_none() && declared.is_none(),
    };
    let differs = has_manifest && !is_free && !is_same;
    html! {
        tr {
            th scope="row" { (name) }
            td {
                @match value {
                    Some(value) => span .bad[differs] { (value) },
                    None => span .bad[differs] { (default.unwrap_or_default()) " " small { "default" } },
                }
            }
            @if has_manifest { td { @match declared { Some(declared) => (declared), None => small { "the default" } } } }
        }
    }
}
