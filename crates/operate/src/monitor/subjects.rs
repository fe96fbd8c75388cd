//! Lists the subjects of the registry, reads the fields of a version, and compares two versions.

use std::time::{Duration, Instant};

use monitoring::{SchemaFields, Subject, Version, Versions};
use provision::Connection;
use provision::registry::{Client, Listing, Refusal, SchemaVersion};
use provision::status::LAG_TIMEOUTS;
use schema::{Format, json, layout};
use serde_json::json;
use similar::TextDiff;

use super::fields;
use crate::failure::Failure;
use crate::operations::context::document;
use crate::schema_diff::SchemaDiff;

/// The total time limit for fetching compatibility levels, which takes one request for each subject.
const LEVELS_TIMEOUT: Duration = Duration::from_secs(1);

/// After this time, the diff is completed with an approximation that may show larger changes than necessary.
const DIFF_TIMEOUT: Duration = Duration::from_secs(1);

/// Every subject with its latest version, sorted by name.
pub fn subjects(connection: &Connection) -> Result<Vec<Subject>, Failure> {
    let client = client(connection)?;
    let latest = provision::internal::latest_versions(&client);
    let latest = latest.map_err(|refusal| Failure::from(client.error("list its schemas", refusal)))?;
    let subject = |found: SchemaVersion| Subject {
        format: found
            .format()
            .map_or_else(|| found.schema_type.clone().unwrap_or_default(), |format| format.to_string()),
        name: found.subject,
        version: found.version,
        id: found.id,
        level: None,
    };
    let mut subjects: Vec<Subject> = latest.into_iter().map(subject).collect();
    let start = Instant::now();
    for subject in subjects.iter_mut().take_while(|_| start.elapsed() < LEVELS_TIMEOUT) {
        let level = client.effective_config(&subject.name).ok().and_then(|config| config.compatibility);
        subject.level = level.map(|level| level.to_string());
    }
    Ok(subjects)
}

/// The name of every subject, in order.
pub fn subject_names(connection: &Connection) -> Result<Vec<String>, Failure> {
    let client = client(connection)?;
    client.subjects(Listing::default()).map_err(|refusal| client.error("list its subjects", refusal).into())
}

/// The versions of a subject, and how `new` differs from `old`. By default, compares the latest two versions.
pub fn versions(
    connection: &Connection,
    subject: &str,
    old: Option<u32>,
    new: Option<u32>,
) -> Result<Versions, Failure> {
    let client = client(connection)?;
    let refused = |refusal: Refusal| Failure::from(client.error(&format!("return subject `{subject}`"), refusal));
    let versions = client.versions(subject, false).map_err(refused)?;
    let Some(last) = versions.last() else {
        return Err(Failure::usage(format!("the registry has no subject `{subject}`")));
    };
    let new = new.unwrap_or(*last);
    let old = old.or_else(|| versions.iter().rev().copied().find(|version| *version < new));
    let read = |version: u32| {
        let found = client.version(subject, version, false).map_err(refused)?;
        found.ok_or_else(|| Failure::usage(format!("`{subject}` has no version {version}")))
    };
    let (old, new) = (old.map(read).transpose()?, read(new)?);
    let config = client.effective_config(subject).map_err(refused)?;
    let differences = old.as_ref().map(|old| {
        let read = |version| document(&client, version).map_err(refused)?.map_err(Failure::environment);
        SchemaDiff::between(&read(old)?, &read(&new)?, config.policy.unwrap_or_default()).map(|diff| json!(diff))
    });
    let (differences, problem) = match differences {
        None => (None, None),
        Some(Ok(differences)) => (Some(differences), None),
        Some(Err(failure)) => (None, Some(Failure::sentence(&failure))),
    };
    let (old, new) = (old.map(version), version(new));
    let lines = old.as_ref().map(|old| {
        let diff = TextDiff::configure().timeout(DIFF_TIMEOUT).diff_lines(&old.text, &new.text);
        diff.unified_diff().context_radius(3).to_string()
    });
    Ok(Versions {
        level: config.compatibility.map(|level| level.to_string()),
        old,
        new,
        lines,
        differences,
        problem,
        versions,
    })
}

/// The fields of one version of a subject, including those of the schemas that it references.
pub fn schema_fields(connection: &Connection, subject: &str, version: u32) -> Result<SchemaFields, Failure> {
    let client = client(connection)?;
    let refused = |refusal: Refusal| Failure::from(client.error(&format!("return subject `{subject}`"), refusal));
    let found = client.version(subject, version, false).map_err(refused)?;
    let found = found.ok_or_else(|| Failure::usage(format!("`{subject}` has no version {version}")))?;
    Ok(fields::of(&document(&client, &found).map_err(refused)?.map_err(Failure::environment)?))
}

fn client(connection: &Connection) -> Result<Client, Failure> {
    let connection = connection.clone().with_timeouts(LAG_TIMEOUTS);
    let endpoint = connection.registry.as_ref().ok_or_else(|| Failure::usage("no schema registry is configured"))?;
    Ok(Client::of(endpoint, &connection)?)
}

/// A version, formatted as by `topology schema fmt`.
fn version(found: SchemaVersion) -> Version {
    let text = match found.format() {
        Some(Format::Avro) => layout::avro(&found.schema).ok(),
        Some(Format::Json) => json::read(&found.schema).ok().map(|value| layout::json(&found.schema, &value)),
        _ => None,
    };
    Version { version: found.version, id: found.id, text: text.unwrap_or(found.schema) }
}
