//! The configuration of one topic beside what the manifest declares, in readable units.

use std::collections::BTreeSet;

use maud::{Markup, html};
use provision::desired::DesiredTopic;
use provision::observed::ObservedTopic;
use provision::plan::KEPT_CONFIG;
use provision::setting::same_value;

use crate::ui::{self, Table, Tone, View, units};

/// The settings that are listed even if neither the topic nor the manifest overrides them.
const ALWAYS_LISTED: [&str; 7] = [
    "cleanup.policy",
    "compression.type",
    "max.message.bytes",
    "min.insync.replicas",
    "retention.bytes",
    "retention.ms",
    "segment.bytes",
];

/// A topic with its configuration; `None` if the cluster had no such topic at the last poll.
pub(crate) type Described = Result<Option<ObservedTopic>, String>;

struct Setting<'a> {
    name: &'a str,
    /// The topic's override.
    value: Option<String>,
    default: Option<&'a str>,
    declared: Option<String>,
    /// Whether `apply` leaves this setting unchanged.
    is_unmanaged: bool,
}

impl Setting<'_> {
    fn has_drifted(&self) -> bool {
        !self.is_unmanaged
            && match (&self.value, &self.declared) {
                (Some(value), Some(declared)) => !same_value(self.name, value, declared),
                (value, declared) => value.is_some() || declared.is_some(),
            }
    }
}

pub(crate) fn config(view: &View, topic: &Described, declared: Option<&DesiredTopic>) -> Markup {
    let topic = match topic {
        Ok(topic) => topic,
        Err(why) => return ui::unavailable("The topic's configuration", why),
    };
    let Some(topic) = topic else {
        return ui::empty(
            "The cluster had no such topic at the last poll.",
            "It may be new, or hidden from this principal.",
        );
    };
    if topic.withheld {
        return ui::unavailable(
            "The topic's configuration",
            "this principal lacks the DescribeConfigs ACL on the topic",
        );
    }
    let mut table = Table::<Setting<'_>>::new("Configuration", "setting")
        .searchable(|setting| setting.name)
        .text("Setting", |setting| html! { (setting.name) })
        .text("Value", |setting| {
            readable(setting.name, setting.value.as_deref().or(setting.default).unwrap_or(units::UNKNOWN))
        })
        .text(
            "Source",
            |setting| html! { @if setting.value.is_some() { "Topic" } @else { span .muted { "Broker default" } } },
        );
    if declared.is_some() {
        table = table.text("Manifest", |setting| {
            html! {
                @match &setting.declared { Some(value) => (readable(setting.name, value)), None => span .muted { "Not set" } }
                @if setting.has_drifted() { " " (ui::badge(Tone::Warning, "Drift")) }
            }
        });
    }
    html! { div .card { (table.render(view, settings(topic, declared))) } }
}

fn settings<'a>(topic: &'a ObservedTopic, declared: Option<&'a DesiredTopic>) -> Vec<Setting<'a>> {
    let number = |name, value: u32, wanted: Option<u32>| Setting {
        name,
        value: Some(value.to_string()),
        default: None,
        declared: wanted.map(|wanted| wanted.to_string()),
        is_unmanaged: name == "partitions" && declared.is_some_and(|declared| declared.keeps_partitions),
    };
    let counts = [
        number("partitions", topic.partitions, declared.map(|declared| declared.partitions)),
        number("replication factor", topic.replication_factor, declared.map(|declared| declared.replication_factor)),
    ];
    let overridden = topic.config.keys().chain(declared.into_iter().flat_map(|declared| declared.config.keys()));
    let defaults = ALWAYS_LISTED.into_iter().filter(|name| topic.defaults.get(name).is_some());
    let names: BTreeSet<&str> = overridden.map(String::as_str).chain(defaults).collect();
    let configs = names.into_iter().map(|name| Setting {
        name,
        value: topic.config.get(name).cloned(),
        default: topic.defaults.get(name).map(String::as_str),
        declared: declared.and_then(|declared| declared.config.get(name).cloned()),
        is_unmanaged: KEPT_CONFIG.contains(&name),
    });
    counts.into_iter().chain(configs).collect()
}

/// A duration or a size in readable units, followed by the raw value.
fn readable(name: &str, value: &str) -> Markup {
    html! { @match in_units(name, value) { Some(text) => { (text) " " small .mono { (value) } }, None => (value) } }
}

pub(super) fn in_units(name: &str, value: &str) -> Option<String> {
    let format = match name.rsplit('.').next()? {
        "ms" => units::duration,
        "bytes" => units::bytes,
        _ => return None,
    };
    match value.parse::<i64>().ok()? {
        i64::MAX => Some("Unlimited".to_owned()),
        -1 if name.starts_with("retention.") => Some("Unlimited".to_owned()),
        number => u64::try_from(number).ok().map(format),
    }
}

/// How long a topic retains records, such as `7 d`, `Compacted` or `7 d or 1.0 GB per partition`.
pub(super) fn retention(topic: &ObservedTopic) -> Option<String> {
    let effective =
        |name: &str| topic.config.get(name).or_else(|| topic.defaults.get(name)).filter(|_| !topic.withheld);
    let policy = effective("cleanup.policy").map_or("delete", String::as_str);
    if !policy.contains("delete") {
        return Some(if policy.contains("compact") { "Compacted" } else { "Unlimited" }.to_owned());
    }
    let time = in_units("retention.ms", effective("retention.ms")?)?;
    let limit = match effective("retention.bytes").and_then(|bytes| bytes.parse().ok()).map(units::bytes) {
        Some(size) if time == "Unlimited" => format!("{size} per partition"),
        Some(size) => format!("{time} or {size} per partition"),
        None => time,
    };
    Some(if policy.contains("compact") { format!("{limit}, compacted") } else { limit })
}
