//! Every setting of one topic with its source, beside what the manifest declares, in readable units.

use std::collections::BTreeMap;

use maud::{Html as Markup, html};
use provision::desired::DesiredTopic;
use provision::observed::{EffectiveSetting, ObservedTopic, SettingSource};
use provision::plan::KEPT_CONFIG;
use provision::setting::same_value;
use schema::internal::CollectMap as _;

use crate::ui::{self, Table, Tone, View, units};

struct Row<'a> {
    name: &'a str,
    /// `None` for the counts, and for a declared setting that the cluster does not report.
    effective: Option<&'a EffectiveSetting>,
    /// The value that is set on the topic itself.
    own: Option<String>,
    declared: Option<String>,
    /// Whether `apply` leaves this setting unchanged.
    is_unmanaged: bool,
}

impl Row<'_> {
    fn is_sensitive(&self) -> bool {
        self.effective.is_some_and(|setting| setting.is_sensitive)
    }

    fn has_drifted(&self) -> bool {
        !self.is_unmanaged
            && !self.is_sensitive()
            && match (&self.own, &self.declared) {
                (Some(value), Some(declared)) => !same_value(self.name, value, declared),
                (value, declared) => value.is_some() || declared.is_some(),
            }
    }
}

pub(crate) fn config(
    view: &View,
    described: &Result<(ObservedTopic, Vec<EffectiveSetting>), String>,
    declared: Option<&DesiredTopic>,
) -> Markup {
    let (topic, settings) = match described {
        Ok(described) => described,
        Err(why) => return ui::unavailable("The topic's configuration", why),
    };
    let mut table = Table::<Row<'_>>::new("Configuration", "setting")
        .searchable(|row| row.name)
        .text("Setting", |row| html! { (row.name) })
        .sorted_by(|row| row.name)
        .text("Value", |row| {
            row.effective.map_or_else(|| html! { (row.own.as_deref().unwrap_or(units::UNKNOWN)) }, value)
        })
        .text("Source", |row| row.effective.map_or_else(|| html! { @if row.own.is_some() { "Topic" } }, source))
        .sorted_by(|row| row.effective.map(|setting| setting.source));
    if declared.is_some() {
        table = table.text("Manifest", |row| {
            html! {
                @match &row.declared {
                    Some(_) if row.is_sensitive() => span .muted { "Hidden" },
                    Some(value) => (readable(row.name, value)),
                    None => span .muted { "Not set" },
                }
                @if row.has_drifted() { " " (ui::badge(Tone::Warning, "Drift")) }
            }
        });
    }
    html! { div .card { (table.render(view, rows(topic, settings, declared))) } }
}

/// The counts, then the settings that the topic or the manifest overrides, then the inherited ones.
fn rows<'a>(
    topic: &ObservedTopic,
    settings: &'a [EffectiveSetting],
    declared: Option<&'a DesiredTopic>,
) -> Vec<Row<'a>> {
    let number = |name, value: u32, wanted: Option<u32>| Row {
        name,
        effective: None,
        own: Some(value.to_string()),
        declared: wanted
            .map(|wanted| if wanted == 0 { "the cluster's default".to_owned() } else { wanted.to_string() }),
        is_unmanaged: wanted == Some(0)
            || (name == "partitions" && declared.is_some_and(|declared| declared.keeps_partitions)),
    };
    let mut rows = vec![
        number("partitions", topic.partitions, declared.map(|declared| declared.partitions)),
        number("replication factor", topic.replication_factor, declared.map(|declared| declared.replication_factor)),
    ];
    let wanted = declared.into_iter().flat_map(|declared| declared.config.keys()).map(|name| (name.as_str(), None));
    let all: BTreeMap<&str, Option<&EffectiveSetting>> =
        wanted.chain(settings.iter().map(|setting| (setting.name.as_str(), Some(setting)))).collect_map();
    rows.extend(
        all.into_iter().map(|(name, effective)| Row {
            name,
            effective,
            own: effective
                .filter(|setting| setting.source == SettingSource::Topic)
                .and_then(|setting| setting.value.clone()),
            declared: declared.and_then(|declared| declared.config.get(name).cloned()),
            is_unmanaged: KEPT_CONFIG.contains(&name),
        }),
    );
    rows.sort_by_key(|row| row.own.is_none() && row.declared.is_none());
    rows
}

/// The value of a setting of a topic or a broker.
pub(super) fn value(setting: &EffectiveSetting) -> Markup {
    html! {
        @match setting.value.as_deref() {
            _ if setting.is_sensitive => span .muted { "Hidden (sensitive)" },
            None => span .muted { "Not set" },
            Some("") => span .muted { "Empty" },
            Some(value) => span .setting-value { (readable(&setting.name, value)) },
        }
    }
}

/// Where the value of a setting comes from.
pub(super) fn source(setting: &EffectiveSetting) -> Markup {
    let label = match setting.source {
        SettingSource::Topic => "Topic",
        SettingSource::DynamicBroker => "Broker, dynamic",
        SettingSource::DynamicCluster => "Cluster, dynamic",
        SettingSource::StaticBroker => "Broker, static",
        SettingSource::Default => "Kafka default",
        _ => "Inherited",
    };
    html! {
        span .muted[setting.source >= SettingSource::Default] { (label) }
        @if let Some(name) = &setting.inherited_from { " " small .mono { (name) } }
    }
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
        -1 if name.trim_start_matches("log.").starts_with("retention.") => Some("Unlimited".to_owned()),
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
