//! Reads and lists subjects and their versions.

use std::collections::BTreeSet;

use crate::core::content::Content;
use crate::core::engine::{Engine, OutputFormat};
use crate::core::error::ApiError;
use crate::core::names::{Context, SchemaId, Subject, SubjectPrefix, VersionSelector};
use crate::core::read::candidates;
use crate::core::response::{Page, SchemaResponse};
use crate::core::state::{Entry, State, Visibility};

/// `GET /subjects`
pub(crate) fn subjects(state: &State, prefix: &SubjectPrefix, visibility: Visibility, page: Page) -> Vec<Subject> {
    page.select(state.subjects(prefix, visibility).into_iter().cloned())
}

/// `GET /contexts`: the contexts whose names start with `prefix`, ignoring a leading colon in the prefix.
pub(crate) fn contexts(state: &State, prefix: &str, page: Page) -> Vec<Context> {
    let prefix = prefix.strip_prefix(':').unwrap_or(prefix);
    let mut contexts = state.contexts();
    contexts.retain(|context| context.as_str().starts_with(prefix));
    page.select(contexts)
}

/// How soft-deleted versions are listed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum DeletedStyle {
    /// Like live versions.
    #[default]
    Plain,
    /// As negative numbers (`deletedAsNegative=true`), even without `deleted=true`.
    Negative,
}

/// `GET /subjects/{subject}/versions`
pub(crate) fn versions(
    state: &State,
    subject: &Subject,
    visibility: Visibility,
    style: DeletedStyle,
    page: Page,
) -> Result<Vec<i64>, ApiError> {
    let shown = if visibility == Visibility::Live { Visibility::Live } else { Visibility::All };
    let subject = with_versions(state, subject, shown)?;
    let visibility = if style == DeletedStyle::Negative { Visibility::All } else { visibility };
    let number = |entry: &Entry| {
        let version = i64::from(entry.version.get());
        if entry.deleted && style == DeletedStyle::Negative { -version } else { version }
    };
    Ok(page.select(state.versions(&subject, visibility).map(number)))
}

/// The first of the [`candidates`] for `subject` that has a visible version.
fn with_versions(state: &State, subject: &Subject, visibility: Visibility) -> Result<Subject, ApiError> {
    let shown = |target: &Subject| state.versions(target, visibility).next().is_some();
    let found = candidates(state, subject).into_iter().find(shown);
    found.ok_or_else(|| ApiError::SubjectNotFound(subject.clone()))
}

/// Finds the selected version among the [`candidates`] for `subject`, and returns it with its subject.
///
/// # Errors
///
/// 40401 if the subject does not exist; 40402 if the version does not exist.
pub(crate) fn find<'a>(
    state: &'a State,
    subject: &Subject,
    selector: VersionSelector,
    visibility: Visibility,
) -> Result<(Subject, &'a Entry), ApiError> {
    let mut error = ApiError::SubjectNotFound(subject.clone());
    for target in candidates(state, subject) {
        match find_exactly(state, &target, selector, visibility) {
            Ok(entry) => return Ok((target, entry)),
            Err(missing @ ApiError::VersionNotFound(_)) => error = missing,
            Err(_) => {}
        }
    }
    Err(error)
}

/// Finds the selected version of exactly this subject, without following aliases or searching other contexts.
///
/// # Errors
///
/// 40401 if the subject does not exist; 40402 if the version does not exist.
pub(crate) fn find_exactly<'a>(
    state: &'a State,
    subject: &Subject,
    selector: VersionSelector,
    visibility: Visibility,
) -> Result<&'a Entry, ApiError> {
    let latest = state.versions(subject, visibility).next_back();
    let latest = latest.ok_or_else(|| ApiError::SubjectNotFound(subject.clone()))?;
    let VersionSelector::Exactly(version) = selector else { return Ok(latest) };
    let entry = state.version(subject, version).filter(|entry| visibility.includes(entry.deleted));
    entry.ok_or_else(|| ApiError::VersionNotFound(version.to_string()))
}

/// The log timestamp of a version that was just registered.
pub(crate) fn registration_timestamp(state: &State, subject: &Subject, registered: &SchemaResponse) -> Option<i64> {
    state.version(&state.target(subject), registered.version?)?.timestamp
}

/// `GET /subjects/{subject}/versions/{version}`
pub(crate) fn version(
    state: &State,
    engine: &Engine,
    (subject, selector): (&Subject, VersionSelector),
    visibility: Visibility,
    output_format: &OutputFormat,
) -> Result<SchemaResponse, ApiError> {
    let (subject, entry) = find(state, subject, selector, visibility)?;
    let response = SchemaResponse::version(&subject, entry);
    Ok(engine.present(state, &subject.context(), &entry.content, output_format, response))
}

/// `GET /subjects/{subject}/versions/{version}/referencedby`. The referenced version may be soft-deleted.
pub(crate) fn referenced_by(
    state: &State,
    subject: &Subject,
    selector: VersionSelector,
    visibility: Visibility,
    page: Page,
) -> Result<Vec<SchemaId>, ApiError> {
    let (subject, entry) = find(state, subject, selector, Visibility::All)?;
    let referrers = state.referrers(&subject, entry.version).filter(|(_, entry)| visibility.includes(entry.deleted));
    let ids: BTreeSet<_> = referrers.map(|(_, entry)| entry.id).collect();
    Ok(page.select(ids))
}

/// `GET /subjects/{subject}/metadata`: the latest version that has all these properties.
pub(crate) fn with_metadata(
    state: &State,
    engine: &Engine,
    (subject, properties): (&Subject, &[(String, String)]),
    visibility: Visibility,
    output_format: &OutputFormat,
) -> Result<SchemaResponse, ApiError> {
    let subject = with_versions(state, subject, visibility)?;
    let has_all = |content: &Content| {
        let value = |name: &str| content.metadata().and_then(|metadata| metadata.property(name));
        properties.iter().all(|(name, wanted)| value(name) == Some(wanted))
    };
    let found = state.versions(&subject, visibility).rev().find(|entry| has_all(&entry.content));
    let entry = found.ok_or(ApiError::SchemaNotFound(None))?;
    let response = SchemaResponse::version(&subject, entry);
    Ok(engine.present(state, &subject.context(), &entry.content, output_format, response))
}

/// The parameters of `GET /schemas`.
#[derive(Clone, Debug)]
pub(crate) struct Listing {
    pub(crate) prefix: SubjectPrefix,
    pub(crate) visibility: Visibility,
    /// Whether to list only the latest version of each subject.
    pub(crate) latest_only: bool,
    /// Whether to include the aliases of each subject.
    pub(crate) aliases: bool,
    /// Lists only the schemas that have a rule of this type.
    pub(crate) rule_type: Option<String>,
    pub(crate) page: Page,
}

impl Listing {
    /// The maximum number of schemas in one response, as in Confluent's registry.
    pub(crate) const LIMIT: usize = 1000;
}

/// `GET /schemas`
pub(crate) fn schemas(state: &State, listing: &Listing) -> Vec<SchemaResponse> {
    let Listing { prefix, visibility, latest_only, aliases, rule_type, page } = listing;
    let with_rule = |entry: &Entry| {
        let rules = entry.content.rule_set().into_iter().flat_map(schema::contract::RuleSet::rules);
        rule_type.is_none() || rules.into_iter().any(|rule| rule.rule_type == *rule_type)
    };
    // Soft-deleted versions are listed even if their subject still has live versions.
    let subjects =
        state.subjects(prefix, if *visibility == Visibility::Live { Visibility::Live } else { Visibility::All });
    let entries = subjects.into_iter().flat_map(|subject| {
        let versions = state.versions(subject, *visibility).rev().take(if *latest_only { 1 } else { usize::MAX });
        let oldest_first: Vec<_> = versions.collect();
        oldest_first.into_iter().rev().filter(|entry| with_rule(entry)).map(move |entry| (subject, entry))
    });
    let shown = page.select(entries).into_iter();
    shown
        .map(|(subject, entry)| {
            let mut response = SchemaResponse::version(subject, entry);
            if *aliases {
                response.aliases = state.aliases_of(subject).cloned().collect();
            }
            response
        })
        .collect()
}
