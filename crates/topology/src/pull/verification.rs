//! Loads the project that a pull would leave, before anything is written.
//!
//! A flow that no longer fits a new schema does not prevent the pull, because it can only be corrected afterwards.

use std::collections::BTreeMap;
use std::sync::Arc;

use schema::internal::CollectMap as _;

use super::copies::Copies;
use super::declarations::PullError;
use super::placement::Pulled;
use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::editor::Project;
use crate::internal::ir::{Topic, Topology};

/// Fails if the pull breaks a schema or the YAML, or moves the keys of a topic that the project manages.
pub(super) fn verify(copies: Copies<'_>, pulled: &Pulled) -> Result<(), PullError> {
    let before = copies.declarations.project;
    let texts: BTreeMap<_, _> = pulled.files.iter().map(|(path, file)| (path.clone(), file.text.clone())).collect_map();
    let after = before
        .with_files(&texts, copies.files)
        .map_err(|error| PullError::new(format!("the manifest could not be read: {error}"), "run the command again"))?;
    let is_new = |found: &&Diagnostic| before.loaded.diagnostics.iter().all(|old| old.message != found.message);
    if let Some(error) = after.loaded.diagnostics.iter().filter(is_new).find(|found| is_fatal(found, &after)) {
        let place = error.labels.first().map_or("", |label| after.path(label.location.file));
        let help = error.help.as_deref().unwrap_or("pin the schema with `subject`, `external` and `version`");
        return Err(PullError::new(format!("after the pull, `{place}` would have an error: {}", error.message), help));
    }
    let old = copies.declarations.topology.as_declared();
    let Some(new) = &after.loaded.topology else { return Ok(()) };
    let new = new.with_untyped_topics.as_deref().unwrap_or(new);
    let earlier: BTreeMap<_, _> = old.topics.iter().map(|topic| (&topic.name, key_texts(old, topic))).collect_map();
    for topic in new.topics.iter().filter(|topic| topic.external.is_none() && topic.key_version().is_none()) {
        if earlier.get(&topic.name).is_some_and(|texts| !texts.is_empty() && *texts != key_texts(new, topic)) {
            return Err(PullError::new(
                format!("the pull would change the key schema of your topic `{}`, and so move its keys", topic.name),
                "pin the external schema that the key uses with `version`, or set the topic's `key_version`",
            ));
        }
    }
    Ok(())
}

fn is_fatal(found: &Diagnostic, project: &Project) -> bool {
    let is_in_schema =
        found.labels.first().is_some_and(|label| project.manifests().all(|it| it != label.location.file));
    let family = found.code.split(':').next();
    found.severity == Severity::Error && (is_in_schema || matches!(family, Some("schema" | "yaml" | "name")))
}

/// The canonical form of each key schema, with the contents of its references.
fn key_texts(topology: &Topology, topic: &Topic) -> Vec<(String, Vec<Arc<str>>)> {
    let documents = topology.schemas_of(topic.key.value).into_iter().map(|id| &topology[id].document);
    documents.map(|it| (it.canonical(), it.source().references.iter().map(|to| to.text.clone()).collect())).collect()
}
