//! Reads Kafka Connect's own formats: the JSON of its REST API, and the properties files of a standalone worker.
//!
//! These files usually contain secrets, so an error names its place without an excerpt.

use std::path::Path;

use serde_json::Value;

use super::connectors::Drafted;
use super::draft::Draft;
use super::{paths, properties};
use crate::diagnostic::Diagnostic;
use crate::internal::ir::ConnectorKind;
use crate::source::{FileId, Location};

const CLASS: &str = "connector.class";

/// Reads the connectors of the file `path`.
pub(super) fn read(file: FileId, path: &str, text: &str, draft: &mut Draft) -> Result<(), Vec<Diagnostic>> {
    let documents = documents(file, path, text).map_err(|error| {
        let finding = Diagnostic::error("import::other-tool", format!("`{path}` is not JSON: {error}"));
        vec![finding.help(
            "correct it, or render it if it is a template; the name of a properties file must end with `.properties`",
        )]
    })?;
    let stem = Path::new(path).file_stem().unwrap_or_default().to_string_lossy();
    let entries: Vec<(&str, &Value)> = documents.iter().flat_map(|document| entries(document, &stem)).collect();
    if entries.iter().all(|(_, entry)| config(entry).is_none()) {
        let finding =
            Diagnostic::error("import::other-tool", format!("`{path}` contains no connector with a `{CLASS}`"));
        return Err(vec![finding.help("omit this file, or import the response to `GET /connectors?expand=info`")]);
    }
    for (key, entry) in entries {
        let info = entry.get("info").unwrap_or(entry);
        let name = info["name"].as_str().or(info["config"]["name"].as_str()).unwrap_or(key).trim();
        let offset = text.find(&format!("\"{name}\"")).unwrap_or_default();
        let place = Location { file, span: schema::Span::from(offset..offset) };
        let of = format!("connector `{}`", name.escape_debug());
        let Some(config) = config(entry) else {
            draft.skip(place, &of, "", &format!("it has no `{CLASS}`"));
            continue;
        };
        let mut drafted = Drafted::new((name.to_owned(), String::new()), place, &of);
        for (key, value) in config.iter().filter(|(key, value)| *key != "name" && !value.is_null()) {
            drafted.set(key.clone(), setting(value));
        }
        drafted.connector.kind = serde_json::from_value::<ConnectorKind>(info["type"].clone()).ok();
        let mut states =
            [&entry["initial_state"], &entry["status"]["connector"]["state"]].into_iter().filter_map(Value::as_str);
        if states.any(|state| ["paused", "stopped"].contains(&state.to_ascii_lowercase().as_str())) {
            drafted.suspend();
        }
        drafted.add_to(draft);
    }
    Ok(())
}

/// Parses a file. It can have several JSON documents, as the output of `jq` does.
fn documents(file: FileId, path: &str, text: &str) -> serde_json::Result<Vec<Value>> {
    if paths::ends_with(path, ".properties") {
        return Ok(vec![properties::parse(file, text).into_iter().map(|(key, value)| (key.text, value)).collect()]);
    }
    serde_json::Deserializer::from_str(text).into_iter().collect()
}

/// The connectors of a document, each with the name to use if it has none.
fn entries<'d>(document: &'d Value, stem: &'d str) -> Vec<(&'d str, &'d Value)> {
    match document {
        Value::Array(items) => items.iter().map(|item| (stem, item)).collect(),
        Value::Object(named) if config(document).is_none() => {
            named.iter().map(|(name, entry)| (name.as_str(), entry)).collect()
        }
        _ => vec![(stem, document)],
    }
}

fn config(entry: &Value) -> Option<&serde_json::Map<String, Value>> {
    [entry, &entry["config"], &entry["info"]["config"]]
        .into_iter()
        .find(|config| config[CLASS].is_string())?
        .as_object()
}

/// A value as a worker reads it.
fn setting(value: &Value) -> Result<String, String> {
    match value {
        Value::String(text) => Ok(text.clone()),
        Value::Bool(_) | Value::Number(_) => Ok(value.to_string()),
        Value::Array(items) => Ok(items.iter().map(setting).collect::<Result<Vec<_>, _>>()?.join(",")),
        Value::Null | Value::Object(_) => Err("it is not a string".to_owned()),
    }
}
