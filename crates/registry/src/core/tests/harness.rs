//! A registry without Kafka. Records are serialized, parsed and applied, as if they passed through the log.

use serde_json::{Value, json};

use crate::core::decide::delete::{delete_subject, delete_version};
use crate::core::decide::register::{Registration, register};
use crate::core::decide::settings::{Force, set_config, set_mode};
use crate::core::decide::{Deletion, Outcome};
use crate::core::engine::{Engine, OutputFormat};
use crate::core::error::ApiError;
use crate::core::names::{Context, SchemaId, Scope, Subject, Version, VersionSelector};
use crate::core::read::{compatibility, lookup};
use crate::core::record::{Encoded, Position, Record};
use crate::core::request::{self, SchemaRequest};
use crate::core::response::{CompatibilityResponse, SchemaResponse};
use crate::core::state::{Conflict, State, Visibility};

#[derive(Default)]
pub(super) struct Registry {
    pub(super) state: State,
    pub(super) engine: Engine,
    pub(super) log: Vec<Encoded>,
}

impl Registry {
    pub(super) fn append(&mut self, record: &Record) -> Option<Conflict> {
        let encoded = record.encode().unwrap();
        let read = Record::parse(Some(&encoded.key), encoded.value.as_deref()).unwrap();
        let at = Position { offset: i64::try_from(self.log.len()).unwrap(), timestamp: Some(1000) };
        let conflict = self.state.apply(&encoded.key, read, at);
        self.log.push(encoded);
        conflict
    }

    /// Commits a decision, and checks that applying it speculatively gives the same state.
    pub(super) fn commit<T>(&mut self, outcome: Outcome<T>) -> Result<T, ApiError> {
        let decision = outcome?;
        let mut speculative = self.state.clone();
        speculative.apply_speculatively(&decision.records);
        assert!(decision.records.iter().all(|record| self.append(record).is_none()));
        assert_eq!(describe(&speculative), describe(&self.state));
        Ok(decision.response)
    }

    /// A new registry that has read the same log.
    pub(super) fn replayed(&self) -> Self {
        let mut state = State::default();
        for Encoded { key, value } in &self.log {
            let record = Record::parse(Some(key), value.as_deref()).unwrap();
            state.apply(key, record, Position { offset: 0, timestamp: Some(1000) });
        }
        Self { state, engine: Engine::default(), log: self.log.clone() }
    }

    /// A new registry that has read the log after compaction and the removal of tombstones.
    pub(super) fn compacted(&self) -> Self {
        let is_last = |position: usize, key: &[u8]| self.log[position + 1..].iter().all(|later| later.key != key);
        let retained = self.log.iter().enumerate();
        let retained = retained.filter(|(position, entry)| entry.value.is_some() && is_last(*position, &entry.key));
        let log = retained.map(|(_, entry)| entry.clone()).collect();
        Self { log, ..Self::default() }.replayed()
    }

    pub(super) fn register(&mut self, name: &str, body: impl Into<Body>) -> Result<SchemaResponse, ApiError> {
        let registration = registration(name, body)?;
        let outcome = register(&self.state, &self.engine, &registration);
        self.commit(outcome)
    }

    /// Registers a schema, and returns its version and id.
    pub(super) fn version_and_id(&mut self, name: &str, body: impl Into<Body>) -> (u32, u32) {
        let response = self.register(name, body).unwrap();
        let id: u32 = response.id.unwrap().to_string().parse().unwrap();
        (response.version.unwrap().get(), id)
    }

    pub(super) fn look_up(&self, name: &str, body: impl Into<Body>) -> Result<SchemaResponse, ApiError> {
        let lookup = lookup::Lookup {
            subject: subject(name),
            request: parsed(body)?,
            normalize: false,
            visibility: Visibility::Live,
            output_format: OutputFormat::default(),
        };
        lookup::look_up(&self.state, &self.engine, &lookup)
    }

    pub(super) fn check(
        &self,
        name: &str,
        version: Option<&str>,
        body: impl Into<Body>,
    ) -> Result<CompatibilityResponse, ApiError> {
        self.check_with(name, version, body, true)
    }

    pub(super) fn check_with(
        &self,
        name: &str,
        version: Option<&str>,
        body: impl Into<Body>,
        verbose: bool,
    ) -> Result<CompatibilityResponse, ApiError> {
        let check = compatibility::CompatibilityCheck {
            subject: subject(name),
            version: version.map(|version| version.parse().unwrap()),
            request: parsed(body)?,
            normalize: false,
            verbose,
        };
        compatibility::check(&self.state, &self.engine, &check)
    }

    pub(super) fn delete(&mut self, name: &str, deletion: Deletion) -> Result<Vec<Version>, ApiError> {
        let outcome = delete_subject(&self.state, &subject(name), deletion);
        self.commit(outcome)
    }

    pub(super) fn delete_version(
        &mut self,
        name: &str,
        version: &str,
        deletion: Deletion,
    ) -> Result<Version, ApiError> {
        let selector: VersionSelector = version.parse()?;
        let outcome = delete_version(&self.state, &subject(name), selector, deletion);
        self.commit(outcome)
    }

    pub(super) fn configure(&mut self, scope: &Scope, body: &Value) -> Result<(), ApiError> {
        let update = request::config_update(body.to_string().as_bytes())?;
        let outcome = set_config(&self.state, scope, &update);
        self.commit(outcome).map(|_| ())
    }

    pub(super) fn set_mode(&mut self, scope: &Scope, mode: &str) -> Result<(), ApiError> {
        let outcome = set_mode(&self.state, scope, mode.parse()?, Force::No);
        self.commit(outcome).map(|_| ())
    }

    pub(super) fn versions(&self, name: &str, visibility: Visibility) -> Vec<u32> {
        self.state.versions(&subject(name), visibility).map(|entry| entry.version.get()).collect()
    }
}

/// Prints the observable contents of a state, so that two states can be compared.
pub(super) fn describe(state: &State) -> String {
    use crate::core::names::SubjectPrefix;
    let mut text = format!("{:?} {:?}\n", state.size(), state.contexts());
    for context in state.contexts() {
        text += &format!("{context} {:?}\n", state.highest_id(&context));
    }
    for subject in state.subjects(&SubjectPrefix::all(), Visibility::All) {
        let scope = Scope::Subject(subject.clone());
        text += &format!("{subject} {:?} {:?}\n", state.config(&scope), state.mode(&scope));
        for entry in state.versions(subject, Visibility::All) {
            let referrers: Vec<_> =
                state.referrers(subject, entry.version).map(|(name, other)| (name, other.version)).collect();
            let uses: Vec<_> =
                state.uses(&subject.context(), entry.id).map(|(name, other)| (name, other.version)).collect();
            let identity = entry.content.identity();
            let ids: Vec<_> = state.ids_of(identity).collect();
            text += &format!("  {} {} {} {referrers:?} {uses:?} {ids:?}\n", entry.version, entry.id, entry.deleted);
        }
    }
    text
}

pub(super) struct Body(Value);

impl From<Value> for Body {
    fn from(body: Value) -> Self {
        Self(body)
    }
}

impl From<&str> for Body {
    /// A request that has only an Avro schema.
    fn from(schema: &str) -> Self {
        Self(json!({ "schema": schema }))
    }
}

impl From<String> for Body {
    fn from(schema: String) -> Self {
        schema.as_str().into()
    }
}

fn parsed(body: impl Into<Body>) -> Result<SchemaRequest, ApiError> {
    SchemaRequest::parse(body.into().0.to_string().as_bytes())
}

pub(super) fn registration(name: &str, body: impl Into<Body>) -> Result<Registration, ApiError> {
    Ok(Registration { subject: name.parse()?, request: parsed(body)?, normalize: false, force: false })
}

pub(super) fn subject(name: &str) -> Subject {
    name.parse().unwrap()
}

pub(super) fn scope(name: &str) -> Scope {
    Scope::parse(name).unwrap()
}

pub(super) fn id(number: i64) -> SchemaId {
    SchemaId::try_from(number).unwrap()
}

pub(super) fn context(name: &str) -> Context {
    name.parse().unwrap()
}

pub(super) fn code<T: std::fmt::Debug>(outcome: Result<T, ApiError>) -> u32 {
    outcome.unwrap_err().code()
}

/// The canonical text of an Avro record with one `int` field, `a`.
pub(super) fn record(name: &str) -> String {
    format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"a","type":"int"}}]}}"#)
}

/// An Avro record `R` with the given optional fields. All such records are compatible with each other.
pub(super) fn fields(names: &[&str]) -> String {
    let fields: Vec<_> = names.iter().map(|name| format!(r#"{{"name":"{name}","type":"int","default":0}}"#)).collect();
    format!(r#"{{"type":"record","name":"R","fields":[{}]}}"#, fields.join(","))
}

pub(super) fn reference(name: &str, subject: &str, version: i64) -> Value {
    json!({ "name": name, "subject": subject, "version": version })
}
