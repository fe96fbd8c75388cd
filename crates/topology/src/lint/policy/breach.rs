//! Evaluates one rule of a policy for one declaration.
//!
//! If the manifest leaves a value to the broker or the registry, the value violates any bound, because it could be
//! anything.

use std::time::Duration;

use super::VIOLATION;
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{
    Bounds, Constraint, Declaration, Policy, Required, Topic, TopicId, Topology, format_duration,
};
use crate::source::Location;

/// How a declaration violates a rule.
pub(super) struct Breach {
    /// The declaration, such as ``topic `orders` ``, and the location of its name.
    pub(super) subject: (String, Location),
    /// The part of the message that follows the subject, such as "has no `owner`".
    pub(super) what: String,
    /// The location of the offending value.
    pub(super) location: Location,
    /// The help text that says how to comply with the policy.
    pub(super) remedy: String,
}

/// The kind, the name and the location of a declaration.
pub(in crate::lint) fn describe(topology: &Topology, declaration: Declaration) -> (&'static str, &str, Location) {
    match declaration {
        Declaration::Topic(id) => ("topic", topology[id].name.as_str(), topology[id].declared),
        Declaration::Service(id) => (topology[id].noun(), topology[id].name.as_str(), topology[id].declared),
        Declaration::Connector(id) => ("connector", topology[id].name.as_str(), topology[id].declared),
        Declaration::Schema(id) => ("schema", topology[id].name.as_str(), topology[id].declared),
        Declaration::Principal(index) => {
            let principal = &topology.exempt_principals[index];
            ("principal", &principal.value, principal.location)
        }
    }
}

impl Breach {
    pub(super) fn of(topology: &Topology, declaration: Declaration, constraint: &Constraint) -> Option<Self> {
        let (noun, name, declared) = describe(topology, declaration);
        let breach = |what: String, location: Option<Location>, remedy: String| {
            let subject = (format!("{noun} `{name}`"), declared);
            Some(Self { subject, what, location: location.unwrap_or(declared), remedy })
        };
        let bounded = |key: &str, value: Option<(u64, Location)>, bounds: Bounds, show: fn(u64) -> String| {
            let remedy = || format!("set `{key}` to {}", range(bounds, show));
            match value {
                Some((value, _)) if bounds.contains(value) => None,
                Some((value, location)) => breach(format!("has `{key}: {}`", show(value)), Some(location), remedy()),
                None => breach(format!("does not set `{key}`"), None, remedy()),
            }
        };
        match (constraint, declaration) {
            (Constraint::Name(pattern), _) if !pattern.value.is_match(name) => {
                let written = pattern.value.as_str().strip_prefix("^(?:")?.strip_suffix(")$")?;
                breach(format!("does not match `{written}`"), None, format!("rename the {noun}"))
            }
            (Constraint::Requires(Required::Protected), Declaration::Topic(id)) => {
                (!topology[id].protected).then(|| {
                    breach("is not protected".to_owned(), protection(topology, id), "write `protected: true`".into())
                })?
            }
            (Constraint::Requires(key), _) if !has(topology, declaration, *key) => {
                let key = if *key == Required::Owner { "owner" } else { "doc" };
                breach(format!("has no `{key}`"), None, format!("add `{key}`"))
            }
            (Constraint::Partitions(bounds), Declaration::Topic(id)) => {
                let count = &topology[id].partitions;
                bounded("partitions", Some((count.value.get().into(), count.location)), *bounds, number)
            }
            (Constraint::ReplicationFactor(bounds), Declaration::Topic(id)) => {
                let count = &topology[id].replication_factor;
                let Some(known) = count.value.count() else {
                    let remedy = format!("set `replication_factor` to {}", range(*bounds, number));
                    return breach("leaves `replication_factor` to the cluster".into(), Some(count.location), remedy);
                };
                bounded("replication_factor", Some((known.get().into(), count.location)), *bounds, number)
            }
            (Constraint::Retention(bounds), Declaration::Topic(id)) => match only_compacted(&topology[id]) {
                Some(_) if bounds.contains(Bounds::UNLIMITED) => None,
                Some(policy) => {
                    let remedy =
                        format!("write `cleanup: [compact, delete]` and a `retention` of {}", range(*bounds, time));
                    breach("retains the latest record of each key forever".to_owned(), Some(policy), remedy)
                }
                None => bounded("retention", config(&topology[id], "retention.ms"), *bounds, time),
            },
            (Constraint::Config(key, bounds), Declaration::Topic(id)) => {
                bounded(key, config(&topology[id], key), *bounds, number)
            }
            (Constraint::Instances(bounds), Declaration::Service(id)) if topology.host(&topology[id]).is_none() => {
                bounded(
                    "instances",
                    Some((topology[id].instances.get().into(), topology[id].instances_location)),
                    *bounds,
                    number,
                )
            }
            (Constraint::Compatibility(allowed), Declaration::Schema(id)) => {
                // The level belongs to the subject's owner, and to its current version.
                if topology.declared_subject(id).is_some_and(|it| it.is_external || it.version.is_some()) {
                    return None;
                }
                let word = |level: &dyn ToString| level.to_string().to_lowercase();
                let words: Vec<String> = allowed.iter().map(|level| format!("`{}`", word(level))).collect();
                let remedy = format!("set `compatibility` to {}", words.join(" or "));
                match &topology[id].settings.compatibility {
                    Some(level) if allowed.contains(&level.value) => None,
                    Some(level) => {
                        breach(format!("has `compatibility: {}`", word(level)), Some(level.location), remedy)
                    }
                    None => breach("does not set `compatibility`".to_owned(), None, remedy),
                }
            }
            _ => None,
        }
    }

    /// Converts the breach to a finding. `scope` is the message suffix that names the environments, if the policy does
    /// not apply in all of them.
    pub(super) fn finding(self, policy: &Policy, scope: &str) -> Diagnostic {
        let Self { subject: (subject, declared), what, location, remedy } = self;
        let message = format!("{subject} {what}, which violates policy `{}`{scope}", policy.name);
        let mut finding = Diagnostic { severity: policy.severity, ..VIOLATION.finding(message) };
        finding = finding.label(location, "this violates the policy");
        if location != declared {
            finding = finding.label(declared, "declared here");
        }
        finding.note(&*policy.reason).help(format!("{remedy}, or ask for an entry in the policy's `exemptions`"))
    }
}

fn has(topology: &Topology, declaration: Declaration, key: Required) -> bool {
    let (owner, doc) = match declaration {
        Declaration::Topic(id) => (topology[id].owner.as_ref(), &topology[id].doc),
        Declaration::Service(id) => (topology[id].owner.as_ref(), &topology[id].doc),
        Declaration::Connector(id) => (topology[id].owner.as_ref(), &topology[id].doc),
        Declaration::Schema(id) => (topology.schema_owner(id), &topology[id].doc),
        Declaration::Principal(_) => return true,
    };
    let text = if key == Required::Owner { owner.map(|owner| &owner.value) } else { doc.as_ref() };
    text.is_some_and(|text| !text.trim().is_empty())
}

/// The location of the `protected` that applies to a topic in the current environments.
fn protection(topology: &Topology, id: TopicId) -> Option<Location> {
    let (_, environment) = topology.current_environments().next()?;
    let layers = topology.layers.of_topic(id, &environment.overrides);
    layers.iter().rev().find_map(|(_, settings)| Some(settings.protected.as_ref()?.location))
}

/// The location of a cleanup policy that never deletes by age.
fn only_compacted(topic: &Topic) -> Option<Location> {
    topic.config.get("cleanup.policy").filter(|policy| !policy.value.contains("delete")).map(|policy| policy.location)
}

fn config(topic: &Topic, key: &str) -> Option<(u64, Location)> {
    let setting = topic.config.get(key)?;
    let value = if setting.value == "-1" { Bounds::UNLIMITED } else { setting.value.parse().ok()? };
    Some((value, setting.location))
}

pub(super) fn range(bounds: Bounds, show: fn(u64) -> String) -> String {
    match (bounds.min.map(show), bounds.max.map(show)) {
        (Some(min), Some(max)) if min == max => min,
        (Some(min), Some(max)) => format!("{min} to {max}"),
        (Some(min), None) => format!("at least {min}"),
        (None, max) => format!("at most {}", max.unwrap_or_default()),
    }
}

pub(super) fn number(value: u64) -> String {
    if value == Bounds::UNLIMITED { "-1".to_owned() } else { value.to_string() }
}

pub(super) fn time(millis: u64) -> String {
    if millis == Bounds::UNLIMITED { "forever".to_owned() } else { format_duration(Duration::from_millis(millis)) }
}
