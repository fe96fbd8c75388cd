//! Resolves the keys of a service without a stub: `command`, `ready`, `image` and `external`.

use super::fields::{Field, Fields, Shortened};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{Command, Implementation, Library};
use crate::source::{Location, Sources, Spanned};
use crate::syntax::Kind;

/// The keys that need generated code, because the runtime implements them.
const RUNTIME_KEYS: [&str; 8] =
    ["outbox", "concurrency", "batch", "batch_wait", "deadline", "on_error", "inherit_headers", "unknown_types"];

/// Reads how a producer or consumer is implemented. `library` is its explicit `language`.
pub(super) fn resolve(
    fields: &Fields<'_>,
    library: Option<Library>,
    sources: &Sources,
    findings: &mut Findings,
) -> Option<Implementation> {
    if fields.get("runs_in").is_some() {
        // It becomes a guest once its host is known.
        return Some(Implementation::External);
    }
    let external = fields.get("external").filter(|field| field.flag(findings).unwrap_or(false));
    let command = fields.get("command");
    let Some(cause) = external.or(command) else {
        for field in ["image", "ready"].iter().filter_map(|key| fields.get(key)) {
            findings.push(needs_command(&field, fields.place));
        }
        return Some(match library {
            Some(Library::Package(language)) => Implementation::Package(language),
            Some(Library::Crate) | None => Implementation::Generated,
        });
    };
    let of_launch: &[&str] =
        if external.is_some() { &["command", "image", "ready", "ports", "resources", "kubernetes"] } else { &[] };
    for field in RUNTIME_KEYS.iter().filter(|_| library.is_none()).chain(of_launch).filter_map(|key| fields.get(key)) {
        let (key, cause_key) = (field.key_name(), cause.key_name());
        if key == "on_error" && only_declares_dead_letters(&field) {
            continue;
        }
        let message = format!("`{key}` of {} cannot be used with `{cause_key}`", fields.subject);
        let (why, help) = if of_launch.contains(&key) {
            ("An external service is neither launched nor exported.", format!("remove `{key}`"))
        } else if key == "on_error" {
            (
                "Only generated code retries. Another program can write a dead-letter topic itself.",
                "write `on_error: { then: dead_letter }`, or add `language` if the program runs the generated code"
                    .to_owned(),
            )
        } else {
            (
                "Only generated code implements this key; it would have no effect on another program.",
                format!("remove `{key}`, or add `language` if the program runs the generated code"),
            )
        };
        findings.push(
            Diagnostic::error("service::misplaced-key", message)
                .label(field.key.location(), "this key")
                .label(cause.key.location(), "topology does not build the service")
                .note(why)
                .help(help),
        );
    }
    if external.is_some() {
        return Some(Implementation::External);
    }
    let ready = fields.get("ready").and_then(|field| ready(&field, findings));
    let directory = sources.get(fields.place.file).directory().to_owned();
    Some(Implementation::Command(Command { words: words(&cause, findings)?, directory, ready }))
}

/// Whether `on_error` is exactly `{ then: dead_letter }`, which needs only topics and ACLs.
fn only_declares_dead_letters(field: &Field<'_>) -> bool {
    let Kind::Mapping(entries) = field.value.kind() else { return false };
    entries.iter().map(|(key, value)| (key.text(), value.text())).eq([("then", "dead_letter")])
}

/// The error for `image` or `ready` on a service without `command`. `service` is the location of the service.
pub(super) fn needs_command(field: &Field<'_>, service: Location) -> Diagnostic {
    Diagnostic::error("service::misplaced-key", format!("`{}` of {} needs `command`", field.key_name(), field.subject))
        .label(field.key.location(), "this key")
        .label(service, "this service has no `command`")
        .note("The images of generated services are named by `topology export --image`.")
        .help(format!("add `command: [PROGRAM, ARGUMENT]`, or remove `{}`", field.key_name()))
}

/// The error for overriding `ports`, `resources` or `kubernetes` of an external service. `service` is the location of
/// the service.
pub(super) fn not_exported(field: &Field<'_>, service: Location) -> Diagnostic {
    Diagnostic::error("service::misplaced-key", format!("`{}` of {} has no effect", field.key_name(), field.subject))
        .label(field.key.location(), "this key")
        .label(service, "this service is external, so it is not exported")
        .help(format!("remove `{}`", field.key_name()))
}

fn words(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Vec<String>>> {
    const EXPECTED: &str = "a list of a program and its arguments, such as `[python3, main.py]`";
    field.items(EXPECTED, findings)?;
    let items = field.one_or_many();
    if items.first().is_none_or(|program| program.value.text().is_empty()) {
        return field.mismatch(EXPECTED, findings);
    }
    let words: Vec<Option<String>> =
        items.iter().map(|item| Some(item.text("a string", findings)?.value.to_owned())).collect();
    Some(Spanned::new(words.into_iter().collect::<Option<_>>()?, items[0].location()))
}

fn ready(field: &Field<'_>, findings: &mut Findings) -> Option<String> {
    const EXPECTED: &str = "an HTTP path such as `/ready`";
    let path = field.text(EXPECTED, findings)?.value;
    if path.starts_with('/') && path.chars().all(|character| character.is_ascii_graphic()) {
        return Some(path.to_owned());
    }
    field.mismatch(EXPECTED, findings)
}

pub(super) fn image(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    let text = field.text("the name of a container image", findings)?;
    let is_allowed = |character: char| character.is_ascii_alphanumeric() || "._-/:@".contains(character);
    if !text.value.is_empty() && text.value.chars().all(is_allowed) {
        return Some(Spanned::new(text.value.to_owned(), text.location));
    }
    let finding = Diagnostic::error("name::rule", format!("`{}` is not an image name", Shortened(text.value)));
    findings.push(field.point(finding, "this name").help("write a name such as `registry.example.com/fraud:1.4.0`"));
    None
}
