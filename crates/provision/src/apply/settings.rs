//! Changes the compatibility level, mode and other settings of subjects.

use serde_json::{Map, Value};
use topology::ir::Mode;

use super::subjects::SubjectResponse;
use crate::desired::Subject;
use crate::plan::{ConfigureSubject, Override, SetCompatibility, SetMode};
use crate::registry::{Client, Refusal, Scope};

pub(super) fn compatibility(change: SetCompatibility) -> impl FnOnce(&Client) -> Result<SubjectResponse, Refusal> {
    let level = change.after.map_or(Value::Null, |level| level.as_str().into());
    move |client| set(client, &change.subject, Map::from_iter([("compatibility".to_owned(), level)]))
}

pub(super) fn others(change: ConfigureSubject) -> impl FnOnce(&Client) -> Result<SubjectResponse, Refusal> {
    let settings = change.config.iter().map(|(key, value)| (key.clone(), setting(value))).collect();
    move |client| set(client, &change.subject, settings)
}

pub(super) fn mode(change: SetMode) -> impl FnOnce(&Client) -> Result<SubjectResponse, Refusal> {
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
    let is_left = |key: &String, value: &Value| {
        let key = if key == "compatibilityLevel" { "compatibility" } else { key };
        !value.is_null() && !settings.contains_key(key)
    };
    if own.iter().any(|(key, value)| is_left(key, value)) {
        client.set_config(scope, settings)?;
    } else {
        client.delete_config(scope)?;
    }
    Ok(SubjectResponse::Empty)
}
