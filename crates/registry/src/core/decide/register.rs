//! Registers a schema under a subject, or returns its existing version.
//!
//! The checks run in the same order as in Confluent's registry, so that a request with several problems gets the same
//! error.

use std::sync::Arc;

use super::{Decision, Outcome, ensure_writable, not_permitted, with_highest_ids};
use crate::core::config::Config;
use crate::core::content::{self, Content};
use crate::core::engine::{Candidate, Engine};
use crate::core::error::ApiError;
use crate::core::mode::Mode;
use crate::core::names::{Context, SchemaId, Scope, Subject, Version};
use crate::core::record::{Record, SchemaValue};
use crate::core::request::SchemaRequest;
use crate::core::response::SchemaResponse;
use crate::core::state::{Entry, State, Visibility};

/// `POST /subjects/{subject}/versions`
#[derive(Clone, Debug)]
pub(crate) struct Registration {
    pub(crate) subject: Subject,
    pub(crate) request: SchemaRequest,
    /// The parameter `normalize`. The subject's configuration can also enable normalization.
    pub(crate) normalize: bool,
    /// The parameter `force`, which skips the compatibility check.
    pub(crate) force: bool,
}

/// A registration, with the configuration and mode that apply to its subject.
struct PendingRegistration<'a> {
    state: &'a State,
    engine: &'a Engine,
    registration: &'a Registration,
    subject: Subject,
    context: Context,
    config: Config,
    mode: Mode,
}

/// Decides a registration.
///
/// # Errors
///
/// 42201 for an invalid schema; 40901 for an incompatible schema; 42205 if the mode forbids the registration.
pub(crate) fn register(state: &State, engine: &Engine, registration: &Registration) -> Outcome<SchemaResponse> {
    let subject = state.target(&registration.subject);
    if subject.context().is_global() {
        let reason = "the context .__GLOBAL has settings and no schemas";
        return Err(ApiError::InvalidSubject { subject: subject.to_string(), reason });
    }
    let scope = Scope::Subject(subject.clone());
    let pending = PendingRegistration {
        state,
        engine,
        registration,
        context: subject.context(),
        config: Config::effective(state, &scope),
        mode: Mode::effective(state, &scope),
        subject,
    };
    if let Some(entry) = pending.existing_version() {
        return Ok(Decision::without_records(SchemaResponse::registered(entry)));
    }
    pending.check_mode()?;
    pending.decide()
}

impl<'a> PendingRegistration<'a> {
    fn request(&self) -> &'a SchemaRequest {
        &self.registration.request
    }

    fn normalize(&self) -> bool {
        self.registration.normalize || self.config.normalize == Some(true)
    }

    /// Whether the entry has the version and id that the request specifies, if any.
    fn matches_request(&self, entry: &Entry) -> bool {
        self.request().version.is_none_or(|version| version == entry.version)
            && self.request().id.is_none_or(|id| id == entry.id)
    }

    /// The live version that already has this schema. Returns `None` if the configuration adds metadata or rules,
    /// because the schema must then be compared after merging.
    fn existing_version(&self) -> Option<&'a Entry> {
        let request = self.request();
        let text = request.text.as_deref().filter(|_| !self.config.adds_metadata_or_rules())?;
        if !self.normalize() && request.references.iter().all(|reference| reference.version > 0) {
            let identity = content::identity(text, &request.references, &request.contract);
            let known = self.state.ids_of(identity).any(|(context, _)| *context == self.context);
            let versions = || self.state.versions(&self.subject, Visibility::Live).rev();
            let is_identical = |entry: &&Entry| {
                entry.content.identity() == identity && *entry.content.schema_type() == request.schema_type
            };
            let entry = known.then(versions).and_then(|mut versions| versions.find(is_identical));
            if let Some(entry) = entry.filter(|entry| self.matches_request(entry)) {
                return Some(entry);
            }
        }
        if !self.state.has(&self.subject, Visibility::Live) {
            return None;
        }
        let candidate = Candidate::lenient(self.state, self.engine, &self.subject, request, self.normalize());
        // An invalid schema is reported later, by `decide`.
        let found = self.engine.find(self.state, &self.subject, &candidate.ok()?, Visibility::Live);
        found.filter(|entry| self.matches_request(entry))
    }

    /// Checks that the mode allows the request. `READWRITE` forbids an `id`, and the import modes require it.
    fn check_mode(&self) -> Result<(), ApiError> {
        let scope = Scope::Subject(self.subject.clone());
        ensure_writable(self.state, &scope)?;
        match (self.request().id, self.mode) {
            (Some(_), Mode::Import | Mode::Forward) | (None, Mode::ReadWrite) => Ok(()),
            (Some(id), _) => Err(not_permitted(
                &scope,
                &format!("not in import mode: the registry assigns ids, so omit `id` ({id}) or set the mode to IMPORT"),
            )),
            (None, mode) => Err(not_permitted(
                &scope,
                &format!("not in read-write mode: in mode {mode} the request must include the schema's `id`"),
            )),
        }
    }

    fn decide(&self) -> Outcome<SchemaResponse> {
        let exhausted = |what: &str| ApiError::OperationNotPermitted(format!("there are no more {what}"));
        let next = self.state.next_version(&self.subject).ok_or_else(|| exhausted("versions of this subject"))?;
        let candidate = self.candidate()?;
        let known = self.state.id_of(&self.context, &candidate.content);
        if let Some(entry) = self.engine.find(self.state, &self.subject, &candidate, Visibility::Live)
            && self.matches_request(entry)
        {
            return Ok(Decision::without_records(SchemaResponse::registered(entry)));
        }
        if !self.mode.is_import() && !self.registration.force {
            self.check_compatibility(&candidate)?;
        }
        let version = self.version(next)?;
        // An import may give a schema a second id, because other registries tell more schemas apart than this one.
        let id = self.request().id.or(known).or_else(|| self.state.next_id(&self.context));
        let id = id.ok_or_else(|| exhausted("schema ids"))?;
        self.ensure_id_available(id, &candidate)?;
        Ok(self.decision(version, id, candidate.content))
    }

    /// The schema in the form in which it would be stored.
    fn candidate(&self) -> Result<Candidate, ApiError> {
        let Self { state, engine, subject, config, .. } = self;
        if self.mode.is_import() {
            return Candidate::lenient(state, engine, subject, self.request(), false);
        }
        Candidate::new(state, engine, subject, config, self.request(), self.normalize())
    }

    fn check_compatibility(&self, candidate: &Candidate) -> Result<(), ApiError> {
        let earlier: Vec<_> = self.state.versions(&self.subject, Visibility::Live).collect();
        let found = self.engine.incompatibility(self.state, &self.subject, candidate, &earlier, &self.config)?;
        found.map_or(Ok(()), |found| Err(found.to_error(&self.subject)))
    }

    /// Selects the version number, which is normally the next number. An import may use any number and replace an
    /// existing version, because the source registry may have deleted and recreated the subject.
    fn version(&self, next: Version) -> Result<Version, ApiError> {
        let Some(requested) = self.request().version else { return Ok(next) };
        if self.mode.is_import() || requested == next {
            return Ok(requested);
        }
        Err(ApiError::InvalidSchema(format!(
            "Invalid schema, details: Version is not one more than previous version: version {requested} was asked for, \
             and the next version of subject \"{}\" is {next}",
            self.subject
        )))
    }

    /// Fails if the id belongs to another schema.
    fn ensure_id_available(&self, id: SchemaId, candidate: &Candidate) -> Result<(), ApiError> {
        match self.state.schema(&self.context, id) {
            Some(content) if **content != *candidate.content => Err(ApiError::OperationNotPermitted(format!(
                "Overwrite new schema with id {id} is not permitted: in context {} it belongs to another schema",
                self.context
            ))),
            _ => Ok(()),
        }
    }

    fn decision(&self, version: Version, id: SchemaId, content: Arc<Content>) -> Decision<SchemaResponse> {
        let is_new_context = !self.context.is_default() && !self.state.is_declared(&self.context);
        let context = is_new_context.then(|| Record::Context { context: self.context.clone(), exists: true });
        let content = self.state.schema(&self.context, id).cloned().unwrap_or(content);
        let entry = Entry { version, id, content: Arc::clone(&content), deleted: false, timestamp: None };
        let value = SchemaValue { id, content, deleted: false };
        let record = Record::Schema { subject: self.subject.clone(), version, value: Some(value) };
        let records: Vec<_> = context.into_iter().chain(self.superseded(version, id)).chain([record]).collect();
        // Superseded versions have the same id as the new version, so no id is lost. Only an import can replace a
        // version that has another id.
        let records = if self.mode.is_import() { with_highest_ids(self.state, records) } else { records };
        Decision { response: SchemaResponse::registered(&entry), records }
    }

    /// Tombstones for earlier soft-deleted versions of the same schema. The new version makes them redundant, unless
    /// they are referenced.
    fn superseded(&self, version: Version, id: SchemaId) -> impl Iterator<Item = Record> {
        let deleted = self.state.versions(&self.subject, Visibility::Deleted);
        let unneeded = deleted.filter(move |entry| {
            let is_referred_to = self.state.referrers(&self.subject, entry.version).next().is_some();
            entry.id == id && entry.version < version && !is_referred_to
        });
        unneeded.map(|entry| Record::Schema { subject: self.subject.clone(), version: entry.version, value: None })
    }
}
