//! Resolves the values that an environment overrides: `defaults`, `topics`, `services`, `connectors` and `settings`.

use std::collections::BTreeMap;

use super::connector::{self, Connectors};
use super::declared::Declared;
use super::environment::template;
use super::fields::{Field, Fields};
use super::implementation::{needs_command, not_exported};
use super::section::{Section, declared_twice};
use super::service::{self, Services};
use super::{hosting, internal, topic, workload};
use crate::findings::Findings;
use crate::grammar::connector::CONNECTOR_OVERRIDE;
use crate::grammar::environment::{SERVICE_OVERRIDE, TOPIC_OVERRIDE};
use crate::grammar::topic::ENVIRONMENT_DEFAULTS;
use crate::internal::ir::{EnvironmentSetting, Layer, Overrides, Topic, TopicId};
use crate::source::{Location, Spanned};

/// The declarations that overrides can refer to.
pub(super) struct Targets<'s, 't> {
    pub(super) topics: &'s [Topic],
    pub(super) topic_names: &'s Declared<'t, TopicId>,
    pub(super) services: &'s Services<'t>,
    pub(super) connectors: &'s Connectors<'t>,
}

/// Reads the overrides and the service settings in all entries of one environment.
pub(super) fn resolve<'t>(
    parts: &[Fields<'t>],
    defaults: Option<Field<'t>>,
    targets: &Targets<'_, 't>,
    findings: &mut Findings,
) -> (Overrides, Vec<EnvironmentSetting>) {
    let all = |key: &str| parts.iter().filter_map(|fields| fields.get(key)).collect::<Vec<_>>();
    let defaults =
        defaults.and_then(|field| Fields::read(&ENVIRONMENT_DEFAULTS, None, field.key, field.value, findings));
    let mut overrides = Overrides {
        defaults: topic::defaults(defaults.as_ref(), findings),
        internal_retention: defaults.map_or_default(|fields| internal::retention(&fields, findings)),
        has_connect: !targets.connectors.list.is_empty() && !all("connect").is_empty(),
        ..Overrides::default()
    };
    for entry in Section::merge(&all("topics"), ("topics", TOPIC_OVERRIDE.noun), findings).entries {
        let id = targets.topic_names.find_key(&entry, findings);
        let fields = Fields::of_named(&TOPIC_OVERRIDE, entry.key, entry.value, findings);
        let Some((id, fields)) = id.zip(fields) else { continue };
        let Topic { external, traffic, .. } = &targets.topics[id.value.index()];
        let mut settings = topic::own_settings(&fields, *external, traffic.as_ref(), findings);
        settings.key_version = topic::key_version(&fields, &targets.topics[id.value.index()], findings);
        let prefixed = fields.get("prefixed").and_then(|field| field.flag(findings));
        overrides.namespace.prefixed.extend(prefixed.map(|prefixed| (id.value, prefixed)));
        overrides.topics.insert(id.value, Spanned::new(settings, whole(&entry)));
    }
    let mut values: Vec<(&str, Field<'t>)> = Vec::new();
    for section in all("settings") {
        let entries = section.named_entries(findings).unwrap_or_default();
        values.extend(entries.into_iter().map(|entry| (entry.key_name(), entry)));
    }
    for entry in Section::merge(&all("services"), ("services", SERVICE_OVERRIDE.noun), findings).entries {
        let id = targets.services.declared.find_key(&entry, findings);
        let fields = Fields::of_named(&SERVICE_OVERRIDE, entry.key, entry.value, findings);
        let Some((id, fields)) = id.zip(fields) else { continue };
        let service = &targets.services.list[id.value.index()];
        if let Some(host) = service.runs_in() {
            hosting::refuse_process_keys(&fields, host, findings);
        } else if let Some(image) = fields.get("image").filter(|_| service.command().is_none()) {
            findings.push(needs_command(&image, service.declared));
        }
        values.extend(fields.get("settings").map(|field| (entry.key_name(), field)));
        let exported = ["ports", "resources", "kubernetes"];
        for field in exported.iter().filter_map(|key| fields.get(key)).filter(|_| service.is_external()) {
            findings.push(not_exported(&field, service.declared));
        }
        let own = service::own_settings(&fields, findings);
        workload::check(&service.workload.clone().overridden_by(&own.workload), findings);
        overrides.services.insert(id.value, Spanned::new(own, whole(&entry)));
    }
    for entry in Section::merge(&all("connectors"), ("connectors", CONNECTOR_OVERRIDE.noun), findings).entries {
        let id = targets.connectors.declared.find_key(&entry, findings);
        let fields = Fields::of_named(&CONNECTOR_OVERRIDE, entry.key, entry.value, findings);
        let target = id.as_ref().map(|id| &targets.connectors.list[id.value.index()]);
        let own = fields.map(|fields| {
            let mut own = connector::own_settings(&fields, target.map(|it| it.kind), findings);
            if target.is_some_and(|it| it.capture.is_some()) {
                connector::refuse_topic_keys(&mut own, Layer::Environment, findings);
            }
            Spanned::new(own, whole(&entry))
        });
        overrides.connectors.extend(id.map(|id| id.value).zip(own));
    }
    super::setting::conceal_secret_values(&values, &targets.services.list, findings);
    (overrides, settings(&values, findings))
}

/// The location of an entry, from its key to the end of its value. If the value is a YAML alias, the location ends at
/// the alias rather than at its anchor.
pub(super) fn whole(entry: &Field<'_>) -> Location {
    entry.key.location().to(entry.value.alias().unwrap_or(entry.value.location()))
}

/// Reads the setting values of an environment. `values` has each service name with its mapping of settings. `lint`
/// checks the names and types.
fn settings(values: &[(&str, Field<'_>)], findings: &mut Findings) -> Vec<EnvironmentSetting> {
    let mut first: BTreeMap<(&str, &str), Location> = BTreeMap::new();
    let mut settings = Vec::new();
    for (service, mapping) in values {
        for entry in mapping.named_entries(findings).unwrap_or_default() {
            let declared = entry.key.location();
            if let Some(first) = first.insert((service, entry.key_name()), declared) {
                findings.push(declared_twice("the value of setting", entry.key, first));
                continue;
            }
            let (service, setting) = ((*service).to_owned(), entry.key_name().to_owned());
            let value = template(&entry, findings);
            settings.extend(value.map(|value| EnvironmentSetting { service, setting, value, declared }));
        }
    }
    settings
}
