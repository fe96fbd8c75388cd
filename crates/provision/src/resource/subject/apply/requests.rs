//! Builds the registry request for each change to a subject.

use serde_json::{Map, Value};
use topology::internal::ir::{Mode, subject_relative_to};

use super::{SubjectResponse, Versions};
use crate::client::registry::Client;
use crate::client::registry::wire::{Refusal, SchemaReference, Scope};
use crate::model::config::Override;
use crate::resource::subject::model::{
    ConfigureSubject, DesiredSubject, PlannedReference, RegisterSchema, SetCompatibility, SetMode, Subject,
};
use crate::resource::subject::observe::request;

/// Registers a schema. Each reference gets the version from the plan, or else the version that this run has registered.
pub(crate) fn register(
    change: RegisterSchema,
    known: &Versions,
) -> impl FnOnce(&Client) -> Result<SubjectResponse, Refusal> + use<> {
    let version = |to: &PlannedReference| known.get(&(to.subject.clone(), to.version)).copied().or(to.version);
    let is_pinned = known.contains_key(&(change.subject.clone(), Some(change.planned_version())));
    let versions: Vec<Option<u32>> = change.contract.references.iter().map(version).collect();
    move |client| {
        let RegisterSchema { subject, schema, contract, .. } = change;
        let mut references = Vec::with_capacity(versions.len());
        for (to, version) in contract.references.into_iter().zip(versions) {
            let version = match version {
                Some(version) => Some(version),
                // Old registries return only the id of a registered schema, not its version.
                None => client.latest(to.subject.as_str())?.map(|latest| latest.version),
            };
            let version = version.and_then(|version| i32::try_from(version).ok()).unwrap_or(-1);
            references.push(SchemaReference {
                name: to.name,
                subject: subject_relative_to(to.subject.as_str(), subject.as_str()),
                version,
            });
        }
        let wanted = DesiredSubject {
            metadata: contract.metadata,
            rules: contract.rules,
            ..DesiredSubject::new(contract.format, schema)
        };
        let normalize = contract.normalize.unwrap_or(false);
        let request = request(&wanted, references);
        let mut registered = client.register(subject.as_str(), &request, normalize)?;
        if is_pinned && registered.version.is_none() {
            registered.version = client.look_up(subject.as_str(), &request, normalize)?.map(|found| found.version);
        }
        Ok(SubjectResponse::Registered { id: registered.id, version: registered.version })
    }
}

pub(crate) fn config(change: ConfigureSubject) -> impl FnOnce(&Client) -> Result<SubjectResponse, Refusal> {
    let settings = change.config.iter().map(|(key, value)| (key.clone(), setting(value))).collect();
    move |client| set(client, &change.subject, settings)
}

pub(crate) fn compatibility(change: SetCompatibility) -> impl FnOnce(&Client) -> Result<SubjectResponse, Refusal> {
    let level = change.after.map_or(Value::Null, |level| level.as_str().into());
    move |client| set(client, &change.subject, Map::from_iter([("compatibility".to_owned(), level)]))
}

pub(crate) fn mode(change: SetMode) -> impl FnOnce(&Client) -> Result<SubjectResponse, Refusal> {
    move |client| {
        let force = change.after == Mode::Import;
        client.set_mode(Scope::Subject(change.subject.as_str()), change.after.as_str(), force)?;
        Ok(SubjectResponse::Empty)
    }
}

fn setting(value: &Override) -> Value {
    match value.after.as_deref() {
        None => Value::Null,
        Some("true") => true.into(),
        Some("false") => false.into(),
        Some(text) => text.into(),
    }
}

/// Changes the settings of a subject. If none remain, deletes its config, because old registries do not support `null`.
fn set(client: &Client, subject: &Subject, settings: Map<String, Value>) -> Result<SubjectResponse, Refusal> {
    let scope = Scope::Subject(subject.as_str());
    if settings.values().any(|value| !value.is_null()) {
        return client.set_config(scope, settings).map(|()| SubjectResponse::Empty);
    }
    let Some(config) = client.config(scope)? else { return Ok(SubjectResponse::Empty) };
    let Value::Object(own) = serde_json::to_value(&config).unwrap_or_default() else {
        return Ok(SubjectResponse::Empty);
    };
    let remains = |key: &String, value: &Value| {
        let key = if key == "compatibilityLevel" { "compatibility" } else { key };
        !value.is_null() && !settings.contains_key(key)
    };
    if own.iter().any(|(key, value)| remains(key, value)) {
        client.set_config(scope, settings)?;
    } else {
        client.delete_config(scope)?;
    }
    Ok(SubjectResponse::Empty)
}
