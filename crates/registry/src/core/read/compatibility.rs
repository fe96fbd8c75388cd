//! Checks the compatibility of a schema without registering it.

use crate::core::config::Config;
use crate::core::engine::{Candidate, Engine};
use crate::core::error::ApiError;
use crate::core::names::{Scope, Subject, VersionSelector};
use crate::core::read::subjects;
use crate::core::request::SchemaRequest;
use crate::core::response::CompatibilityResponse;
use crate::core::state::{State, Visibility};

/// `POST /compatibility/subjects/{subject}/versions` and `.../versions/{version}`
#[derive(Clone, Debug)]
pub(crate) struct CompatibilityCheck {
    pub(crate) subject: Subject,
    /// The version to check against. `None` selects the versions that the compatibility level requires.
    pub(crate) version: Option<VersionSelector>,
    pub(crate) request: SchemaRequest,
    pub(crate) normalize: bool,
    /// Whether the response lists the incompatibilities.
    pub(crate) verbose: bool,
}

/// Checks whether the schema satisfies the subject's compatibility level.
///
/// # Errors
///
/// 40402 if the version does not exist, except that any schema is compatible with `latest` of an unknown subject; 42201
/// for an invalid schema, unless the request is verbose.
pub(crate) fn check(
    state: &State,
    engine: &Engine,
    check: &CompatibilityCheck,
) -> Result<CompatibilityResponse, ApiError> {
    let CompatibilityCheck { subject, version, request, normalize, verbose } = check;
    let target = state.target(subject);
    let config = Config::effective(state, &Scope::Subject(target.clone()));
    let normalize = *normalize || config.normalize == Some(true);
    let (target, against) = match version {
        None => (target.clone(), state.versions(&target, Visibility::Live).collect()),
        Some(selector) => match subjects::find(state, &target, *selector, Visibility::Live) {
            Ok((subject, entry)) => (subject, vec![entry]),
            Err(ApiError::SubjectNotFound(_)) if *selector == VersionSelector::Latest => (target, Vec::new()),
            Err(ApiError::SubjectNotFound(_)) => return Err(unknown(*selector)),
            Err(error) => return Err(error),
        },
    };
    let candidate = match Candidate::new(state, engine, &target, &config, request, normalize) {
        // A verbose check reports an invalid schema as an incompatibility.
        Err(ApiError::InvalidSchema(reason)) if *verbose => {
            return Ok(CompatibilityResponse { is_compatible: false, messages: Some(vec![reason]) });
        }
        candidate => candidate?,
    };
    let found = engine.incompatibility(state, &target, &candidate, &against, &config)?;
    let is_compatible = found.is_none();
    let messages = verbose.then(|| found.map_or_default(|found| found.messages));
    Ok(CompatibilityResponse { is_compatible, messages })
}

fn unknown(selector: VersionSelector) -> ApiError {
    match selector {
        VersionSelector::Exactly(version) => ApiError::VersionNotFound(version.to_string()),
        VersionSelector::Latest => ApiError::VersionNotFound("latest".to_owned()),
    }
}
