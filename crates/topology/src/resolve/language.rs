//! Resolves `language`, and refuses the features that only Rust services have.

use super::fields::{Field, Fields};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{Implementation, Language, Library, Topology};
use crate::source::Location;

const UNSUPPORTED: &str = "service::unsupported-in-language";

/// A key that only Rust services implement.
struct RustOnly {
    key: &'static str,
    /// The value that is refused; `None` for all.
    value: Option<&'static str>,
    alternative: &'static str,
}

const RUST_ONLY: [RustOnly; 2] = [
    RustOnly {
        key: "outbox",
        value: None,
        alternative: "send the records directly, or relay an outbox table with a connector such as Debezium",
    },
    RustOnly {
        key: "guarantee",
        value: Some("exactly_once"),
        alternative: "remove `guarantee` and make the handler idempotent",
    },
];

/// Reads the language of a producer or consumer, if it declares one.
pub(super) fn of_handlers(fields: &Fields<'_>, findings: &mut Findings) -> Option<Library> {
    let Some((declared, language)) = declared(fields, findings) else {
        return fields.get("language").map(|_| Library::Crate);
    };
    refuse_rust_only(fields, language, declared.location(), findings);
    Some(Library::Package(language))
}

/// Reports the keys that a language does not implement.
pub(super) fn refuse_rust_only(fields: &Fields<'_>, language: Language, declared: Location, findings: &mut Findings) {
    for RustOnly { key, value, alternative } in RUST_ONLY {
        let Some(field) = fields.get(key).filter(|field| value.is_none_or(|value| field.value.text() == value)) else {
            continue;
        };
        let what = value.map_or_else(|| key.to_owned(), |value| format!("{key}: {value}"));
        findings.push(
            Diagnostic::error(UNSUPPORTED, format!("`{what}` of {} is not available in {language}", fields.subject))
                .label(field.key.location(), "only Rust services implement this")
                .label(declared, "the language is declared here")
                .help(format!("{alternative}; or write this service in Rust")),
        );
    }
}

/// Reads the language of a processor or an aggregate, which must be Rust.
pub(super) fn of_flow(fields: &Fields<'_>, findings: &mut Findings) -> Implementation {
    if let Some((declared, language)) = declared(fields, findings) {
        findings.push(
            Diagnostic::error(UNSUPPORTED, format!("{} cannot be written in {language}", fields.subject))
                .label(declared.location(), "this language")
                .note("State stores, windows and transactions are part of the Rust runtime.")
                .help(format!(
                    "remove `language`, or declare a consumer with `produces` and write the logic in its {language} handler"
                )),
        );
    }
    Implementation::Generated
}

/// The key `language`, unless it is absent, Rust or unknown.
fn declared<'t>(fields: &Fields<'t>, findings: &mut Findings) -> Option<(Field<'t>, Language)> {
    let field = fields.get("language")?;
    Some((field, field.word::<Option<Language>>(findings)?.value?))
}

/// Reports a Rust service whose crate would be in the directory of a language's package.
pub(super) fn check_names(topology: &Topology, findings: &mut Findings) {
    for language in Language::ALL {
        let name = language.as_str();
        let named = topology.rust_libraries().find(|service| service.name.as_str() == name);
        let user = topology.package_services(language).next().map(|service| service.declared);
        let Some((named, user)) = named.zip(user.or(topology.package().entry(language))) else { continue };
        findings.push(
            Diagnostic::error("name::reserved", format!("a Rust {} cannot be named `{name}`", named.noun()))
                .label(named.declared, "this name")
                .label(user, format!("this needs the {language} package"))
                .note(format!("`generated/{name}` is the {language} package."))
                .help(format!("choose another name, and set `was: {name}` to keep its code and committed offsets")),
        );
    }
}
