//! Resolves the settings of services and their values in environments.

use super::fields::{Field, Fields, name};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::service::SETTING;
use crate::internal::ir::{Service, Setting, SettingKind};
use crate::secret::literal_text;
use crate::syntax::Kind;

pub(super) fn settings(fields: &Fields<'_>, findings: &mut Findings) -> Vec<Setting> {
    let entries = fields.get("settings").and_then(|field| field.named_entries(findings)).unwrap_or_default();
    entries.iter().filter_map(|entry| setting(entry, findings)).collect()
}

/// Conceals the environment's values for secret settings. String values of unknown settings are concealed too, because
/// they may be secrets.
pub(super) fn conceal_secret_values(values: &[(&str, Field<'_>)], services: &[Service], findings: &mut Findings) {
    for (service, mapping) in values {
        let Kind::Mapping(entries) = mapping.value.kind() else { continue };
        let service = services.iter().find(|known| known.name.as_str() == *service);
        for (key, value) in entries.iter() {
            let setting = service.and_then(|service| service.settings.iter().find(|it| it.name.as_str() == key.text()));
            let is_secret = match setting {
                Some(setting) => setting.kind == SettingKind::Secret,
                None => SettingKind::of(value.text()) == SettingKind::String,
            };
            let is_variable = matches!(value.kind(), Kind::Scalar(it) if literal_text(&it.text).next().is_none());
            if is_secret && !is_variable {
                findings.conceal(value.location());
            }
        }
    }
}

/// Reads a setting, which is either a mapping or a bare default value. The type of a bare value is inferred.
fn setting(entry: &Field<'_>, findings: &mut Findings) -> Option<Setting> {
    let declared = entry.key.location();
    let name = name("setting", entry.key.text(), declared, findings);
    if let Kind::Scalar(scalar) = entry.value.kind() {
        let kind = if scalar.is_plain { SettingKind::of(&scalar.text) } else { SettingKind::String };
        return Some(Setting { name: name?, declared, kind, default: Some(scalar.text.to_string()), doc: None });
    }
    let fields = Fields::of_named(&SETTING, entry.key, entry.value, findings)?;
    let kind = fields.get("type").and_then(|field| field.word(findings)).map(|kind| kind.value);
    let doc = fields.get("doc").and_then(|field| field.prose(findings));
    let given = fields.get("default");
    let default =
        given.as_ref().and_then(|field| field.verbatim("a value", findings)).map(|text| text.value.to_owned());
    let kind = kind.or_else(|| default.as_deref().map(SettingKind::of)).unwrap_or(SettingKind::String);
    if let (Some(text), Some(field)) = (&default, &given) {
        check_default(kind, text, field, findings);
    }
    Some(Setting { name: name?, declared, kind, default, doc })
}

fn check_default(kind: SettingKind, text: &str, field: &Field<'_>, findings: &mut Findings) {
    let word = kind.as_str();
    if kind == SettingKind::Secret {
        findings.conceal(field.value.location());
        let finding = Diagnostic::error(
            "manifest::misplaced-secret",
            format!("the secret of {} is in the manifest", field.subject),
        );
        findings.push(
            field
                .point(finding, "visible to anyone who can read the manifest")
                .help("remove `default`, and set `${VARIABLE}` under `settings` of an environment"),
        );
    } else if !kind.takes(text) {
        let finding =
            Diagnostic::error("manifest::wrong-type", format!("`default` of {} is not a {word}", field.subject));
        let finding =
            field.point(finding, format!("not a {word}")).help(format!("write a {word}, or change the `type`"));
        findings.push(match crate::syntax::boolean(text).filter(|_| kind == SettingKind::Bool) {
            Some(meant) => finding.fix(field.location(), meant),
            None => finding,
        });
    }
}
