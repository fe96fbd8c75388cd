//! Resolves schema references against the state.

use std::collections::BTreeSet;
use std::sync::Arc;

use schema::identity::Identity;
use schema::{Format, Referenced};

use crate::core::content::{Content, Reference, SchemaType};
use crate::core::error::{ApiError, truncated};
use crate::core::names::{Context, Subject, Version, VersionSelector};
use crate::core::state::{Entry, State, Visibility};

/// The maximum depth of nested references. Confluent's registry is limited only by its stack size.
const MAX_DEPTH: usize = 100;

/// The maximum number of schemas that one schema may reference transitively.
const MAX_REFERENCES: usize = 10_000;

/// A schema that another schema references, directly or transitively.
#[derive(Clone, Debug)]
pub(super) struct ResolvedReference {
    pub(super) name: Box<str>,
    pub(super) subject: Subject,
    pub(super) version: Version,
    pub(super) content: Arc<Content>,
}

impl ResolvedReference {
    pub(super) fn identity(&self) -> Identity {
        self.content.identity()
    }

    /// Rejects a reference to a schema of another type. Its text might parse by accident, but no client could use it.
    pub(super) fn ensure_format(&self, format: Format) -> Result<(), ApiError> {
        let other = self.content.schema_type();
        if *other == SchemaType::Known(format) {
            return Ok(());
        }
        Err(ApiError::InvalidSchema(format!(
            "Invalid schema of type {format}, details: the reference '{}' is to subject \"{}\", whose version {} is of type \
             {}: refer to a schema of type {format}",
            truncated(&self.name),
            self.subject,
            self.version,
            truncated(other.as_str()),
            format = format.as_str(),
        )))
    }

    pub(super) fn text(&self) -> Referenced {
        Referenced {
            name: (*self.name).into(),
            subject: self.subject.as_str().into(),
            version: self.version.get(),
            text: self.content.text(),
        }
    }
}

/// Resolves the `references` of a schema in `context` transitively. Each schema in the result follows its own
/// dependencies. Fails if a referenced version does not exist, or if the references exceed the limit on depth or count.
pub(super) fn resolve_all(
    state: &State,
    context: &Context,
    references: &[Reference],
    visibility: Visibility,
) -> Result<Vec<ResolvedReference>, ApiError> {
    let mut resolver = Resolver { state, visibility, seen: BTreeSet::new(), found: Vec::new() };
    resolver.follow(context, references, 0)?;
    Ok(resolver.found)
}

/// Resolves one reference of a schema in `context`. Fails with Confluent's message if the version does not exist.
pub(crate) fn resolve<'a>(
    state: &'a State,
    context: &Context,
    reference: &Reference,
    visibility: Visibility,
) -> Result<(Subject, &'a Entry), ApiError> {
    let subject = reference.target(context)?;
    let found = match reference.selector()? {
        VersionSelector::Latest => state.versions(&subject, visibility).next_back(),
        VersionSelector::Exactly(version) => {
            state.version(&subject, version).filter(|entry| visibility.includes(entry.deleted))
        }
    };
    found.map(|entry| (subject.clone(), entry)).ok_or_else(|| missing(state, &subject, reference))
}

fn missing(state: &State, subject: &Subject, reference: &Reference) -> ApiError {
    let Reference { name, version, .. } = reference;
    let reason = if !state.has(subject, Visibility::All) {
        "the subject does not exist: register it first".to_owned()
    } else if !state.has(subject, Visibility::Live) {
        "the subject was deleted".to_owned()
    } else {
        let versions = state.versions(subject, Visibility::Live).map(|entry| entry.version.to_string());
        let deleted = Version::try_from(i64::from(*version)).ok().and_then(|version| state.version(subject, version));
        let deleted_note = if deleted.is_some() { "this version was deleted; " } else { "" };
        let mut live: Vec<_> = versions.collect();
        let first = live.len().saturating_sub(10);
        live.drain(..first);
        format!("{deleted_note}its latest versions are {}", live.join(", "))
    };
    ApiError::InvalidSchema(format!(
        "Invalid schema, details: No schema reference found for subject \"{subject}\" and version {version} \
         (reference '{}': {reason})",
        truncated(name)
    ))
}

struct Resolver<'a> {
    state: &'a State,
    visibility: Visibility,
    seen: BTreeSet<(Subject, Version, Box<str>)>,
    found: Vec<ResolvedReference>,
}

impl Resolver<'_> {
    fn follow(&mut self, context: &Context, references: &[Reference], depth: usize) -> Result<(), ApiError> {
        if depth > MAX_DEPTH {
            return Err(limit_exceeded("are nested too deeply", &format!("{MAX_DEPTH} levels")));
        }
        for reference in references {
            let (subject, entry) = resolve(self.state, context, reference, self.visibility)?;
            // This also breaks reference cycles, which another registry may have written.
            if !self.seen.insert((subject.clone(), entry.version, reference.name.clone())) {
                continue;
            }
            if self.seen.len() > MAX_REFERENCES {
                return Err(limit_exceeded("include too many schemas", &format!("{MAX_REFERENCES} schemas")));
            }
            let content = Arc::clone(&entry.content);
            self.follow(&subject.context(), content.references(), depth + 1)?;
            let version = entry.version;
            self.found.push(ResolvedReference { name: reference.name.clone(), subject, version, content });
        }
        Ok(())
    }
}

fn limit_exceeded(problem: &str, limit: &str) -> ApiError {
    ApiError::InvalidSchema(format!("Invalid schema, details: its references {problem}: the limit is {limit}"))
}
