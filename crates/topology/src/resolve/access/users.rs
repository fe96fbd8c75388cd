//! Resolves the SCRAM users under `access`, and the sources of their passwords.

use schema::internal::CollectMap as _;

use super::super::fields::{Field, Fields, name};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::access::USER;
use crate::grammar::word::Word as _;
use crate::internal::ir::{PasswordSource, ScramMechanism, User};
use crate::source::{Sources, Spanned};
use crate::syntax::Kind;

/// The iteration counts that Kafka accepts.
const ITERATIONS: std::ops::RangeInclusive<u32> = 4096..=16384;

/// Reads a user. If the entry overrides `base`, that has the values of the omitted keys.
pub(super) fn user(entry: &Field<'_>, base: Option<&User>, sources: &Sources, findings: &mut Findings) -> Option<User> {
    let declared = entry.key.location();
    let name = name("user", entry.key.text(), declared, findings);
    if let Kind::Scalar(_) = entry.value.kind() {
        // The value may be a password that was written here by mistake.
        findings.conceal(entry.value.location());
    }
    let fields = Fields::of_named(&USER, entry.key, entry.value, findings)?;
    let password = match base.filter(|_| fields.get("password").is_none() && fields.get("password_file").is_none()) {
        Some(base) => Some(base.password.clone()),
        None => password(&fields, sources.get(declared.file).directory(), findings),
    };
    let mechanisms = match fields.get("mechanism") {
        Some(field) => mechanisms(&field, findings),
        None => {
            Some(base.map_or_else(|| vec![ScramMechanism::Sha512], |base| base.credentials.keys().copied().collect()))
        }
    };
    let iterations = fields.get("iterations").and_then(|field| field.number(ITERATIONS, findings));
    let inherited = base.and_then(|base| base.credentials.values().next()).copied().unwrap_or(*ITERATIONS.start());
    let iterations = iterations.map_or(inherited, |iterations| iterations.value);
    let revision = fields.get("revision").and_then(|field| field.number(1..=u32::MAX, findings));
    Some(User {
        name: Spanned::new(name?, base.map_or(declared, |base| base.name.location)),
        password: password?,
        credentials: mechanisms?.into_iter().map(|mechanism| (mechanism, iterations)).collect_map(),
        revision: revision.map(|revision| revision.value).or_else(|| base?.revision),
    })
}

/// Reads one mechanism or a list.
fn mechanisms(field: &Field<'_>, findings: &mut Findings) -> Option<Vec<ScramMechanism>> {
    let words = field.one_or_many();
    if words.is_empty() {
        return field.mismatch(ScramMechanism::NOUN, findings);
    }
    let found: Vec<_> = words.iter().map(|word| word.word::<ScramMechanism>(findings)).collect();
    found.into_iter().map(|word| Some(word?.value)).collect()
}

fn password(fields: &Fields<'_>, directory: &str, findings: &mut Findings) -> Option<PasswordSource> {
    let Some(file) = fields.get("password_file") else {
        let field = fields.require("password", "\"${PASSWORD}\"", findings)?;
        return variable(&field, findings);
    };
    if let Some(password) = fields.get("password") {
        variable(&password, findings);
        findings.push(
            Diagnostic::error(
                "access::two-passwords",
                format!("{} has both `password` and `password_file`", fields.subject),
            )
            .label(password.key.location(), "here")
            .label(file.key.location(), "and here")
            .help("keep one of the two"),
        );
    }
    let path = file.text("the path of a file", findings)?.value;
    let is_resolved = directory.is_empty() || path.starts_with('/');
    Some(PasswordSource::File(if is_resolved { path.to_owned() } else { format!("{directory}/{path}") }))
}

/// Reads a value that consists of one variable. A literal password is concealed in all findings.
fn variable(field: &Field<'_>, findings: &mut Findings) -> Option<PasswordSource> {
    let text = field.verbatim("a variable such as `\"${PASSWORD}\"`", findings)?;
    let name = text.value.strip_prefix("${").and_then(|rest| rest.strip_suffix('}'));
    let is_name = |name: &&str| {
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
        !name.is_empty() && name.chars().all(is_word)
    };
    if let Some(name) = name.filter(is_name) {
        return Some(PasswordSource::Variable(name.to_owned()));
    }
    findings.conceal(text.location);
    findings.push(
        Diagnostic::error("access::written-password", format!("`password` of {} is not a variable", field.subject))
            .label(field.key.location(), "anyone who can read the manifest has this password")
            .note("`topology apply` reads a password from an environment variable or a file when it needs one.")
            .help("use a variable, such as `password: \"${PASSWORD}\"`, or `password_file: PATH`"),
    );
    None
}
