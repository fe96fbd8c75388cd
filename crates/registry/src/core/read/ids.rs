//! Reads schemas by id and by GUID.

use std::collections::BTreeMap;
use std::sync::Arc;

use schema::identity::Identity;

use crate::core::content::Content;
use crate::core::engine::{Engine, OutputFormat};
use crate::core::error::{ApiError, truncated};
use crate::core::names::{Context, SchemaId, Subject};
use crate::core::read::candidates;
use crate::core::response::{ContextId, Page, SchemaResponse, SubjectVersion};
use crate::core::state::{Entry, State, Visibility};

/// The parameters of a request for a schema id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct IdQuery {
    pub(crate) id: SchemaId,
    /// The context in the path, or the default context.
    pub(crate) context: Context,
    /// The parameter `subject`. If it is present, the id is looked up in the subject's context.
    pub(crate) subject: Option<Subject>,
}

/// A schema, the context in which it was found, and the matching version of the requested subject, if any.
struct SchemaMatch<'a> {
    context: Context,
    content: &'a Arc<Content>,
    subject_version: Option<(Subject, &'a Entry)>,
}

fn find<'a>(state: &'a State, query: &IdQuery) -> Result<SchemaMatch<'a>, ApiError> {
    let IdQuery { id, context, subject } = query;
    for one in subject.iter().flat_map(|subject| candidates(state, subject)) {
        let context = one.context();
        // Like the index of Confluent's registry, use the highest version that has the id.
        let entry = state.versions(&one, Visibility::All).rev().find(|entry| entry.id == *id);
        if let Some(entry) = entry {
            return Ok(SchemaMatch { context, content: &entry.content, subject_version: Some((one, entry)) });
        }
    }
    let context = subject.as_ref().map_or_else(|| context.clone(), Subject::context);
    let content = state.schema(&context, *id).ok_or_else(|| ApiError::SchemaNotFound(Some(id.to_string())))?;
    Ok(SchemaMatch { context, content, subject_version: None })
}

/// `GET /schemas/ids/{id}`
pub(crate) fn by_id(
    state: &State,
    engine: &Engine,
    query: &IdQuery,
    output_format: &OutputFormat,
) -> Result<SchemaResponse, ApiError> {
    let SchemaMatch { context, content, subject_version } = find(state, query)?;
    let mut response = SchemaResponse::from_content(content);
    if let Some((subject, entry)) = subject_version {
        response = SchemaResponse { id: None, ..SchemaResponse::version(&subject, entry) };
    } else if let Some((_, entry)) = state.uses(&context, query.id).next() {
        response.ts = entry.timestamp;
        response.deleted = state.uses(&context, query.id).all(|(_, entry)| entry.deleted);
    }
    Ok(engine.present(state, &context, content, output_format, response))
}

/// The highest id in the context where `query` finds its schema, for the parameter `fetchMaxId`.
pub(crate) fn max_id(state: &State, query: &IdQuery) -> Option<SchemaId> {
    find(state, query).ok().and_then(|found| state.highest_id(&found.context))
}

/// `GET /schemas/ids/{id}/subjects`
pub(crate) fn subjects_of(
    state: &State,
    query: &IdQuery,
    visibility: Visibility,
    page: Page,
) -> Result<Vec<Subject>, ApiError> {
    let uses = versions_of(state, query, visibility, Page::default())?;
    Ok(page.select(uses.into_iter().map(|one| one.subject)))
}

/// `GET /schemas/ids/{id}/versions`: the highest version of each subject.
pub(crate) fn versions_of(
    state: &State,
    query: &IdQuery,
    visibility: Visibility,
    page: Page,
) -> Result<Vec<SubjectVersion>, ApiError> {
    let found = find(state, query)?;
    let uses = state.uses(&found.context, query.id).filter(|(_, entry)| visibility.includes(entry.deleted));
    let highest: BTreeMap<_, _> = uses.map(|(subject, entry)| (subject, entry.version)).collect();
    let uses = highest.into_iter().map(|(subject, version)| SubjectVersion { subject: subject.clone(), version });
    Ok(page.select(uses))
}

/// `GET /schemas/guids/{guid}`
pub(crate) fn by_guid(
    state: &State,
    engine: &Engine,
    guid: &str,
    output_format: &OutputFormat,
) -> Result<SchemaResponse, ApiError> {
    let (context, id) = lookup_guid(state, guid).next().ok_or_else(|| unknown_guid(guid))?;
    let content = state.schema(&context, id).ok_or_else(|| unknown_guid(guid))?;
    let mut response = SchemaResponse::from_content(content);
    response.ts = state.uses(&context, id).next().and_then(|(_, entry)| entry.timestamp);
    Ok(engine.present(state, &context, content, output_format, response))
}

/// `GET /schemas/guids/{guid}/ids`
pub(crate) fn ids_of_guid(state: &State, guid: &str) -> Result<Vec<ContextId>, ApiError> {
    let ids: Vec<_> = lookup_guid(state, guid).map(|(context, id)| ContextId { context, id }).collect();
    if ids.is_empty() { Err(unknown_guid(guid)) } else { Ok(ids) }
}

fn lookup_guid<'a>(state: &'a State, guid: &str) -> impl Iterator<Item = (Context, SchemaId)> + use<'a> {
    let identity = guid.parse::<Identity>().ok();
    let ids = identity.into_iter().flat_map(|identity| state.ids_of(identity));
    ids.map(|(context, id)| (context.clone(), id))
}

fn unknown_guid(guid: &str) -> ApiError {
    ApiError::SchemaNotFound(Some(truncated(guid)))
}
