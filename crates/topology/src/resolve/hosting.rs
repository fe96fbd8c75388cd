//! Resolves `runs_in`, and checks that the services of one process fit together.

use super::fields::Fields;
use super::language;
use super::service::Services;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{Environment, Implementation, Library, Service, ServiceId, Setting, Topology};
use crate::name::ServiceName;
use crate::source::Spanned;

const UNSUITABLE_HOST: &str = "service::unsuitable-host";

/// The keys that describe a process, which a guest does not have.
const PROCESS_KEYS: [&str; 9] =
    ["command", "image", "ready", "external", "instances", "principal", "ports", "resources", "kubernetes"];

/// Links each service that has `runs_in` with its host, whose language it gets.
pub(super) fn resolve<'t>(services: &mut Services<'t>, guests: &[(ServiceId, Fields<'t>)], findings: &mut Findings) {
    for (id, fields) in guests {
        let Some(field) = fields.get("runs_in") else { continue };
        let Some(found) = services.declared.find(&field, findings) else { continue };
        let guest = &services.list[id.index()];
        let host = &services.list[found.value.index()];
        let own = guest.library;
        let library = host.library.or(host.is_rust().then_some(Library::Crate));
        let obstacle = if guests.iter().any(|(other, _)| *other == found.value) {
            Some(("has no process of its own", "name a service without `runs_in`"))
        } else if host.processor().is_some() {
            Some(("runs only its flow", "name a producer or a consumer"))
        } else if library.is_none() {
            Some(("has no generated code", "add `language` to the host"))
        } else if own.is_some() && own != library {
            Some(("is in another language", "remove `language` to use that of the host, or remove `runs_in`"))
        } else if fields.get("outbox").is_some_and(|outbox| outbox.value.text() == "sqlite") {
            Some(("gets no volume for its outbox", "make the producer with `outbox: sqlite` the host"))
        } else {
            None
        };
        if let Some((why, help)) = obstacle {
            let message = format!("{} cannot run in `{}`, which {why}", fields.subject, host.name);
            let finding = Diagnostic::error(UNSUITABLE_HOST, message).label(found.location, "this host");
            findings.push(finding.label(host.declared, "it is declared here").help(help));
            continue;
        }
        if let (None, Some(Library::Package(inherited))) = (own, library) {
            language::refuse_rust_only(fields, inherited, host.declared, findings);
        }
        let named = Spanned::new(host.name.clone(), found.location);
        refuse_process_keys(fields, &named, findings);
        let guest = &mut services.list[id.index()];
        (guest.implementation, guest.library) = (Implementation::Guest { host: named }, library);
    }
}

/// Reports the keys of a guest, or of its override, that only its host can have.
pub(super) fn refuse_process_keys(fields: &Fields<'_>, host: &Spanned<ServiceName>, findings: &mut Findings) {
    for field in PROCESS_KEYS.iter().filter_map(|key| fields.get(key)) {
        let key = field.key_name();
        let message = format!("`{key}` of {} cannot be used with `runs_in`", fields.subject);
        findings.push(
            Diagnostic::error("service::misplaced-key", message)
                .label(field.key.location(), "this key describes a process")
                .label(host.location, "the process is that of this service")
                .help(format!("remove `{key}`, or move it to `{}`", host.value)),
        );
    }
}

/// Reports guests that lack their host in an environment, and settings that need one variable for different values.
pub(super) fn check(topology: &Topology, findings: &mut Findings) {
    for (id, guest) in topology.services() {
        let Some(host) = topology.host(guest) else { continue };
        if let Some(finding) = topology.environments.iter().find_map(|it| absent_host(topology, it, id, host)) {
            findings.push(finding);
        }
        for earlier in topology.with_guests(host).take_while(|service| service.name != guest.name) {
            for setting in &guest.settings {
                let conflicts = |other| conflict(topology, (guest, setting), (earlier, other));
                if let Some(finding) = earlier.settings.iter().find_map(conflicts) {
                    findings.push(finding);
                }
            }
        }
    }
}

fn absent_host(topology: &Topology, environment: &Environment, id: ServiceId, host: &Service) -> Option<Diagnostic> {
    let absent = &environment.overrides.namespace.absent_services;
    if absent.contains_key(&id) {
        return None;
    }
    let (_, list) = absent.iter().find(|(other, _)| topology[**other].name == host.name)?;
    let guest = &topology[id];
    let message = format!(
        "{} `{}` cannot run in `{}`, which environment `{}` does not have",
        guest.noun(),
        guest.name,
        host.name,
        environment.name
    );
    Some(
        Diagnostic::error(UNSUITABLE_HOST, message)
            .label(guest.runs_in()?.location, "this host")
            .label(*list, "it exists only in these environments")
            .help(format!("give `{}` the same `environments`", guest.name)),
    )
}

fn conflict(
    topology: &Topology,
    (service, setting): (&Service, &Setting),
    (other_service, other): (&Service, &Setting),
) -> Option<Diagnostic> {
    let name = setting.name.as_str();
    let other_name = other.name.as_str();
    let help = if name.strip_suffix("_file") == Some(other_name) || other_name.strip_suffix("_file") == Some(name) {
        "rename the one that ends in `_file`, because its variable names the file of the other".to_owned()
    } else if name != other_name {
        return None;
    } else if setting.kind != other.kind || setting.default != other.default {
        "rename one of them, or give both the same type and default".to_owned()
    } else {
        let differs = |environment: &&Environment| {
            let mut absent = environment.overrides.namespace.absent_services.keys().map(|id| &topology[*id].name);
            !absent.any(|absent| *absent == service.name || *absent == other_service.name)
                && value(environment, service, name) != value(environment, other_service, name)
        };
        let environment = topology.environments.iter().find(differs)?;
        format!("rename one of them, or give both the same value in environment `{}`", environment.name)
    };
    let message =
        format!("setting `{name}` of `{}` conflicts with `{other_name}` of `{}`", service.name, other_service.name);
    Some(
        Diagnostic::error("service::conflicting-setting", message)
            .label(setting.declared, "this setting")
            .label(other.declared, "this one is read from the same variable")
            .note("The services run in one process, so they share their environment variables.")
            .help(help),
    )
}

/// The value that an environment gives to a setting, as it is written.
fn value(environment: &Environment, service: &Service, setting: &str) -> Option<String> {
    let given = environment.settings.iter().find(|it| it.service == service.name.as_str() && it.setting == setting)?;
    given.value.fill(|variable| Some(format!("${{{variable}}}"))).ok()
}
