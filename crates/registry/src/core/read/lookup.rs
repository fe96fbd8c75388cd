//! Finds the version of a subject that has a given schema.

use crate::core::config::Config;
use crate::core::engine::{Candidate, Engine, OutputFormat};
use crate::core::error::ApiError;
use crate::core::names::{Scope, Subject};
use crate::core::read::candidates;
use crate::core::request::SchemaRequest;
use crate::core::response::SchemaResponse;
use crate::core::state::{State, Visibility};

/// `POST /subjects/{subject}`
#[derive(Clone, Debug)]
pub(crate) struct Lookup {
    pub(crate) subject: Subject,
    pub(crate) request: SchemaRequest,
    /// The parameter `normalize`. The subject's configuration can also enable normalization.
    pub(crate) normalize: bool,
    pub(crate) visibility: Visibility,
    pub(crate) output_format: OutputFormat,
}

/// Returns the version of the subject that has the request's schema.
///
/// # Errors
///
/// 40401 if the subject does not exist; 40403 if no version matches or the request has no schema; 42201 for an invalid
/// schema.
pub(crate) fn look_up(state: &State, engine: &Engine, lookup: &Lookup) -> Result<SchemaResponse, ApiError> {
    let Lookup { subject, request, normalize, visibility, output_format } = lookup;
    let mut error = ApiError::SubjectNotFound(subject.clone());
    for target in candidates(state, subject) {
        if state.versions(&target, *visibility).next().is_none() {
            continue;
        }
        if request.text.is_none() {
            return Err(ApiError::SchemaNotFound(None));
        }
        let config = Config::effective(state, &Scope::Subject(target.clone()));
        let normalize = *normalize || config.normalize == Some(true);
        let candidate = Candidate::lenient(state, engine, &target, request, normalize)?;
        if let Some(entry) = engine.find(state, &target, &candidate, *visibility) {
            let response = SchemaResponse::version(&target, entry);
            return Ok(engine.present(state, &target.context(), &entry.content, output_format, response));
        }
        error = ApiError::SchemaNotFound(None);
    }
    Err(error)
}
