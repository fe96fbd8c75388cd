//! Evaluates the rules of a policy that restrict the values of topics, services and connectors.

use std::collections::BTreeMap;

use super::breach::{Breach, describe};
use crate::diagnostic::Diagnostic;
use crate::grammar::word::text_of;
use crate::internal::ir::{
    Connector, Declaration, Guarantee, Medium, Policy, Processor, Property, Service, SettingKind, Topic, Topology,
    ValueRule,
};
use crate::lint::environments::suffix;
use crate::source::Location;

/// A value with the location that sets it; `None` if the manifest leaves it unset.
type Found = Option<(String, Location)>;

/// The findings of one rule for one declaration. `scope` names the environments of the policy.
pub(super) fn violations(
    topology: &Topology,
    (policy, scope): (&Policy, &str),
    declaration: Declaration,
    (property, rule): (&Property, &ValueRule),
) -> Vec<Diagnostic> {
    let (noun, name, declared) = describe(topology, declaration);
    let subject = || (format!("{noun} `{name}`"), declared);
    let found = match (declaration, property) {
        (Declaration::Topic(id), Property::Config(key)) => Some(config(&topology[id], key)),
        (Declaration::Service(id), Property::Setting(setting)) => {
            let remedy = remedy(property, rule);
            let finding = |((location, what), names): ((Location, String), Vec<String>)| {
                let scope = if names.len() < topology.environments.len() { suffix(&names) } else { String::new() };
                Breach { subject: subject(), what, location, remedy: remedy.clone() }.finding(policy, &scope)
            };
            return settings(topology, policy, (&topology[id], setting), rule).into_iter().map(finding).collect();
        }
        (Declaration::Service(id), _) => of_service(topology, &topology[id], property),
        (Declaration::Connector(id), _) => of_connector(topology, &topology[id], property),
        _ => None,
    };
    let key = key(property);
    let (what, location) = match found {
        Some(Some((value, location))) if !allows(rule, property, &value) => (format!("has `{key}: {value}`"), location),
        // Any value could come from a variable, including a forbidden one.
        Some(Some((value, location))) if is_unchecked(property, rule, &value) => {
            (format!("takes `{key}` from a variable that cannot be checked"), location)
        }
        Some(None) if !rule.is_optional => (format!("does not set `{key}`"), declared),
        _ => return Vec::new(),
    };
    vec![Breach { subject: subject(), what, location, remedy: remedy(property, rule) }.finding(policy, scope)]
}

fn is_unchecked(property: &Property, rule: &ValueRule, value: &str) -> bool {
    matches!(property, Property::ConnectorConfig(_)) && value.contains("${") && !rule.excluded.is_empty()
}

fn config(topic: &Topic, key: &str) -> Found {
    let value = topic.config.get(key).map(|value| (value.value.clone(), value.location));
    value.or_else(|| (key == "cleanup.policy").then(|| ("delete".to_owned(), topic.declared)))
}

/// Looks up a property of a service. The outer `Option` is `None` if this kind of service does not have the property.
fn of_service(topology: &Topology, service: &Service, property: &Property) -> Option<Found> {
    let word = |word: &str| Some((word.to_owned(), service.declared));
    let is_stateful = service.processor().is_some_and(Processor::has_state);
    Some(match property {
        Property::Guarantee if is_stateful => word(text_of(&Guarantee::ExactlyOnce)),
        Property::Guarantee => word(text_of(&service.membership()?.guarantee)),
        Property::Start => word(text_of(&service.reading()?.start)),
        Property::OnError if service.command().is_none() || service.has_generated_code() => {
            word(text_of(&service.reading()?.on_error.then))
        }
        Property::Store if is_stateful => match &service.processor()?.state {
            Some(store) => Some((text_of(&store.value).to_owned(), store.location)),
            None => word(text_of(&Medium::Memory)),
        },
        Property::Image if service.command().is_some() => {
            service.image.as_ref().map(|image| (image.value.clone(), image.location))
        }
        Property::Group => {
            let reading = service.membership()?;
            Some((reading.group.to_string(), reading.group_named.unwrap_or(service.declared)))
        }
        Property::Principal => {
            let location = service.principal.as_ref().map_or(service.declared, |principal| principal.location);
            Some((topology.principal(service).to_string(), location))
        }
        _ => return None,
    })
}

fn of_connector(topology: &Topology, connector: &Connector, property: &Property) -> Option<Found> {
    Some(match property {
        Property::Class => Some((connector.class.value.clone(), connector.class.location)),
        Property::Tasks => Some((connector.tasks.value.to_string(), connector.tasks.location)),
        Property::Principal => {
            let location = connector.principal.as_ref().map_or(connector.declared, |principal| principal.location);
            Some((topology.connector_principal(connector).to_string(), location))
        }
        Property::ConnectorConfig(key) => connector.config.get(key).map(|entry| {
            let text = &entry.value.value;
            (if text.reveals_secret(key) { "<secret>" } else { text.written() }.to_owned(), entry.value.location)
        }),
        _ => return None,
    })
}

/// The violations of a rule for a service's setting: each location and description, with the quoted names of the
/// environments that have it. No description includes the value, which may be a secret.
fn settings(
    topology: &Topology,
    policy: &Policy,
    (service, name): (&Service, &str),
    rule: &ValueRule,
) -> BTreeMap<(Location, String), Vec<String>> {
    let mut found: BTreeMap<(Location, String), Vec<String>> = BTreeMap::new();
    let Some(setting) = service.settings.iter().find(|setting| setting.name.as_str() == name) else { return found };
    let property = Property::Setting(name.to_owned());
    let judge = |value: Option<String>| match value.filter(|_| setting.kind != SettingKind::Secret) {
        Some(value) if allows(rule, &property, &value) => None,
        Some(_) => Some(format!("has a value of setting `{name}` that is not allowed")),
        None => Some(format!("takes setting `{name}` from a variable or a secret that cannot be checked")),
    };
    let applies = |index: &usize| policy.environments.as_ref().is_none_or(|only| only.contains(index));
    for (_, environment) in topology.current_environments().filter(|(index, _)| applies(index)) {
        let mut given = environment.settings.iter();
        let (what, location) = match given.find(|it| it.service == service.name.as_str() && it.setting == name) {
            Some(given) => (judge(given.value.fill(|_| None).ok()), given.declared),
            None if setting.default.is_some() => (judge(setting.default.clone()), setting.declared),
            None => ((!rule.is_optional).then(|| format!("has no value for setting `{name}`")), setting.declared),
        };
        if let Some(what) = what {
            found.entry((location, what)).or_default().push(format!("`{}`", environment.name));
        }
    }
    found
}

/// Whether a value meets all conditions of a rule. For `cleanup.policy`, every item of the list must meet them.
pub(super) fn allows(rule: &ValueRule, property: &Property, value: &str) -> bool {
    let is_allowed = |value: &str| {
        let number = property.magnitude(value);
        let is_same = |other: &String| match number.zip(property.magnitude(other)) {
            Some((number, other)) => number.total_cmp(&other).is_eq(),
            None => value == other || (is_boolean(value) && value.eq_ignore_ascii_case(other)),
        };
        rule.one_of.as_ref().is_none_or(|values| values.iter().any(is_same))
            && !rule.excluded.iter().any(is_same)
            && rule.matching.as_ref().is_none_or(|regex| regex.is_match(value))
            && rule.min.as_ref().is_none_or(|(min, _)| number.is_some_and(|number| number >= *min))
            && rule.max.as_ref().is_none_or(|(max, _)| number.is_some_and(|number| number <= *max))
    };
    match property {
        Property::Config(key) if key == "cleanup.policy" => value.split(',').map(str::trim).all(is_allowed),
        // Kafka ignores the spaces around a value.
        Property::Config(_) => is_allowed(value.trim()),
        _ => is_allowed(value),
    }
}

fn is_boolean(text: &str) -> bool {
    text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false")
}

/// The name of a property in messages.
pub(super) fn key(property: &Property) -> &str {
    match property {
        Property::Config(key) | Property::Setting(key) | Property::ConnectorConfig(key) => key,
        Property::Guarantee => "guarantee",
        Property::Start => "start",
        Property::Store => "store",
        Property::OnError => "on_error.then",
        Property::Image => "image",
        Property::Group => "group",
        Property::Principal => "principal",
        Property::Operation => "operation",
        Property::Resource => "resource",
        Property::Pattern => "pattern",
        Property::Host => "host",
        Property::Class => "class",
        Property::Tasks => "tasks",
    }
}

fn remedy(property: &Property, rule: &ValueRule) -> String {
    format!("set `{}` to {}", key(property), conditions(rule))
}

/// The values that a rule allows, as a noun phrase.
pub(super) fn conditions(rule: &ValueRule) -> String {
    let list = |values: &[String]| format!("`{}`", values.join("` or `"));
    let written = |regex: &str| regex.strip_prefix("^(?:")?.strip_suffix(")$").map(str::to_owned);
    let conditions = [
        rule.one_of.as_deref().map(list),
        rule.matching.as_ref().and_then(|it| written(it.as_str())).map(|it| format!("a value that matches `{it}`")),
        rule.min.as_ref().map(|(_, min)| format!("at least {min}")),
        rule.max.as_ref().map(|(_, max)| format!("at most {max}")),
        (!rule.excluded.is_empty()).then(|| format!("a value other than {}", list(&rule.excluded))),
    ];
    conditions.into_iter().flatten().collect::<Vec<_>>().join(" and ")
}
