//! Runs the startup checks on the settings of generated services, before the services are built.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;
use topology::internal::ir::{Environment, EnvironmentSetting, Service, Setting};

use crate::failure::Failure;
use crate::operations::processes::known_settings;

/// Fails if any setting of these services has no value, or a value of the wrong type. The error lists them all.
///
/// `inherited` looks up the variables that the services inherit.
pub fn require_values<'t>(
    services: impl IntoIterator<Item = &'t Service>,
    environment: &Environment,
    inherited: &dyn Fn(&str) -> Option<String>,
) -> Result<(), Failure> {
    let mut problems = Vec::new();
    for service in services {
        let declared: BTreeMap<_, _> = known_settings(environment, service).collect_map();
        // A service treats an empty variable as unset.
        let value = |name: &str| declared.get(name).cloned().or_else(|| inherited(name)).filter(|it| !it.is_empty());
        for Setting { name, kind, default, .. } in &service.settings {
            let variable = format!("TOPOLOGY_SETTING_{}", name.as_str().to_uppercase());
            // The value is not shown, because it may be a secret.
            let problem = match value(&variable) {
                Some(text) if !kind.takes(text.trim()) => format!("is not of type `{}`", kind.as_str()),
                None if default.is_none() && value(&format!("{variable}_FILE")).is_none() => "has no value".to_owned(),
                _ => continue,
            };
            problems.push(format!("setting `{name}` of `{}` {problem} (`{variable}`)", service.name));
        }
    }
    if problems.is_empty() {
        return Ok(());
    }
    Err(Failure::usage(format!("{}; nothing was built or started", problems.join("; "))).help(format!(
        "set a value under `services.SERVICE.settings` of environment `{}`, give the setting a `default`, or set its variable",
        environment.name
    )))
}

/// Fails if a service's flow uses settings, and a setting is missing or refers to an unset variable. Falling back to
/// the default would give different results from those of the running instances.
pub fn require_flow_settings(service: &Service, environment: &Environment) -> Result<(), Failure> {
    if !service.flow_reads_settings() {
        return Ok(());
    }
    let (name, lookup) = (service.name.as_str(), |variable: &str| std::env::var(variable).ok());
    for EnvironmentSetting { setting, value, .. } in environment.settings.iter().filter(|it| it.service == name) {
        value.fill(lookup).map_err(|missing| {
            let variable = missing.name;
            Failure::usage(format!("setting `{setting}` of `{name}` refers to `{variable}`, which is not set"))
                .help(format!("set `{variable}` to the value that the service runs with; its results depend on it"))
        })?;
    }
    require_values([service], environment, &lookup)
}
