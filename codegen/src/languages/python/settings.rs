//! Generates the dataclass of a service's settings.

use topology::internal::ir::{Setting, SettingKind, Topology};

use super::names::{attribute, built_in, unique};
use super::source::{documented, float, list, string};
use crate::internal::languages::description::Service;
use crate::internal::languages::template::fill;

/// The argument that tells the run-time code which variables to read.
pub(super) fn declarations(service: &Service<'_>) -> Option<String> {
    let declaration = |setting: &Setting| {
        let kind = match setting.kind {
            SettingKind::String => "string",
            SettingKind::Int => "int",
            SettingKind::Float => "float",
            SettingKind::Bool => "bool",
            SettingKind::Duration => "duration",
            SettingKind::Secret => "secret",
        };
        let default = setting.default.as_ref().map_or_default(|default| format!(", {}", string(default)));
        format!("_variables.Setting({}, \"{kind}\"{default})", string(setting.name.as_str()))
    };
    let declarations: Vec<String> = service.settings.iter().map(declaration).collect();
    (!declarations.is_empty()).then(|| list("settings=[", &declarations, "]", 1))
}

/// The argument that names the settings of the other services in the same process, which `run` must not refuse.
pub(super) fn of_other_services(topology: &Topology, service: &Service<'_>) -> Option<String> {
    let own = topology.services.iter().find(|known| known.name.as_str() == service.name)?;
    let others = topology.with_guests(topology.host(own).unwrap_or(own)).filter(|other| other.name != own.name);
    let names: Vec<String> =
        others.flat_map(|other| &other.settings).map(|setting| string(setting.name.as_str())).collect();
    (!names.is_empty()).then(|| list("other_settings=[", &names, "]", 1))
}

pub(super) fn class(service: &Service<'_>) -> Option<String> {
    if service.settings.is_empty() {
        return None;
    }
    let members = unique(service.settings.iter().map(|setting| setting.name.as_str()), attribute, &["from_env"]);
    let fields = service.settings.iter().zip(&members).map(|(setting, member)| {
        let default = default(setting, &members).map_or_default(|default| format!(" = {default}"));
        documented(&format!("{member}: {}{default}", annotation(setting.kind, &members)), setting.doc.as_deref())
    });
    let arguments: Vec<String> = members.iter().enumerate().map(|(at, name)| format!("{name}=values[{at}]")).collect();
    Some(fill!(
        include_str!("templates/settings.py.txt"),
        fields = fields.collect::<String>(),
        classmethod = built_in("classmethod", &members),
        construct = list("return cls(", &arguments, ")", 2),
    ))
}

fn annotation(kind: SettingKind, members: &[String]) -> String {
    match kind {
        SettingKind::String => built_in("str", members),
        SettingKind::Int => built_in("int", members),
        SettingKind::Float => built_in("float", members),
        SettingKind::Bool => built_in("bool", members),
        SettingKind::Duration => "_datetime.timedelta".to_owned(),
        // A setting may be named `runtime`.
        SettingKind::Secret => "_values.Secret".to_owned(),
    }
}

fn default(setting: &Setting, members: &[String]) -> Option<String> {
    let text = setting.default.as_deref()?;
    match setting.kind {
        SettingKind::String => Some(string(text)),
        SettingKind::Int => text.parse::<i64>().ok().map(|number| number.to_string()),
        SettingKind::Float => text.parse().ok().map(|number| float(number, &built_in("float", members))),
        SettingKind::Bool => Some(if text == "true" { "True" } else { "False" }.to_owned()),
        SettingKind::Duration => {
            let millis = codec::duration::parse(text).ok()?.as_millis();
            Some(format!("_datetime.timedelta(milliseconds={millis})"))
        }
        SettingKind::Secret => None,
    }
}
