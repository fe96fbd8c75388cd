//! The subjects of the registry, their versions, and what is different between two of them.

use std::time::{Duration, Instant};

use console::{Subject, Version, Versions};
use provision::Connection;
use provision::registry::{Client, Listing, Refusal, SchemaVersion};
use provision::status::LAG_TIMEOUTS;
use schema::{Format, json, layout};
use similar::TextDiff;

use crate::connect;
use crate::failure::Failure;
use crate::site::document;
use operate::schema_diff::SchemaDiff;

/// For so long the registry is asked for levels: each subject takes a question.
const PATIENCE: Duration = Duration::from_secs(1);

pub(super) fn subjects(connection: &Connection) -> Result<Vec<Subject>, Failure> {
    let client = client(connection)?;
    let latest = client.schemas(Listing { latest_only: true, ..Listing::default() });
    let latest = latest.map_err(|refusal| connect::failed(&client.error("list its schemas", refusal)))?;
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
    subjects.sort_by(|one, other| one.name.cmp(&other.name));
    let begun = Instant::now();
    for subject in subjects.iter_mut().take_while(|_| begun.elapsed() < PATIENCE) {
        let level = client.effective_config(&subject.name).ok().and_then(|config| config.compatibility);
        subject.level = level.map(|level| level.to_string());
    }
    Ok(subjects)
}

/// The versions of a subject, and how `new` differs from `old`. Without them, the last one from the one before.
pub(super) fn versions(
    connection: &Connection,
    subject: &str,
    old: Option<u32>,
    new: Option<u32>,
) -> Result<Versions, Failure> {
    let client = client(connection)?;
    let refused = |refusal: Refusal| connect::failed(&client.error(&format!("tell of `{subject}`"), refusal));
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
        let read = |version| document(&client, version).map_err(refused)?.map_err(Failure::world);
        SchemaDiff::between(&read(old)?, &read(&new)?, config.policy.unwrap_or_default()).map(|diff| diff.to_json())
    });
    let (differences, problem) = match differences {
        None => (None, None),
        Some(Ok(differences)) => (Some(differences), None),
        Some(Err(failure)) => (None, Some(Failure::sentence(&failure))),
    };
    let (old, new) = (old.map(version), version(new));
    let lines =
        old.as_ref().map(|old| TextDiff::from_lines(&old.text, &new.text).unified_diff().context_radius(3).to_string());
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

fn client(connection: &Connection) -> Result<Client, Failure> {
    let connection = connection.clone().with_timeouts(LAG_TIMEOUTS);
    let endpoint = connection.registry.as_ref().ok_or_else(|| Failure::usage("there is no schema registry"))?;
    Client::of(endpoint, &connection).map_err(|error| connect::failed(&error))
}

/// A version, laid out as `topology schema fmt` does it.
fn version(found: SchemaVersion) -> Version {
    let text = match found.format() {
        Some(Format::Avro) => layout::avro(&found.schema).ok(),
        Some(Format::Json) => json::read(&found.schema).ok().map(|value| layout::json(&found.schema, &value)),
        _ => None,
    };
    Version { version: found.version, id: found.id, text: text.unwrap_or(found.schema) }
}
