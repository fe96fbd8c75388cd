//! Checks the compatibility of a schema without registering it.

use crate::core::answer::Verdict;
use crate::core::config::Config;
use crate::core::engine::{Candidate, Engine};
use crate::core::names::{Scope, Subject, VersionSelector};
use crate::core::read::subjects;
use crate::core::refusal::Refusal;
use crate::core::request::SchemaRequest;
use crate::core::state::{State, Visibility};

/// `POST /compatibility/subjects/{subject}/versions` and `.../versions/{version}`
#[derive(Clone, Debug)]
pub(crate) struct Question {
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
pub(crate) fn check(state: &State, engine: &Engine, question: &Question) -> Result<Verdict, Refusal> {
    let Question { subject, version, request, normalize, verbose } = question;
    let target = state.target(subject);
    let config = Config::effective(state, &Scope::Subject(target.clone()));
    let normalize = *normalize || config.normalize == Some(true);
    let (target, against) = match version {
        None => (target.clone(), state.versions(&target, Visibility::Live).collect()),
        Some(selector) => match subjects::find(state, &target, *selector, Visibility::Live) {
            Ok((subject, entry)) => (subject, vec![entry]),
            Err(Refusal::SubjectNotFound(_)) if *selector == VersionSelector::Latest => (target, Vec::new()),
            Err(Refusal::SubjectNotFound(_)) => return Err(unknown(*selector)),
            Err(refusal) => return Err(refusal),
        },
    };
    let candidate = match Candidate::new(state, engine, &target, &config, request, normalize) {
        // A verbose check reports an invalid schema as an incompatibility.
        Err(Refusal::InvalidSchema(why)) if *verbose => {
            return Ok(Verdict { is_compatible: false, messages: Some(vec![why]) });
        }
        candidate => candidate?,
    };
    let found = engine.incompatibility(state, &target, &candidate, &against, &config)?;
    let is_compatible = found.is_none();
    let messages = verbose.then(|| found.map(|found| found.messages).unwrap_or_default());
    Ok(Verdict { is_compatible, messages })
}

fn unknown(selector: VersionSelector) -> Refusal {
    match selector {
        VersionSelector::Exactly(version) => Refusal::VersionNotFound(version.to_string()),
        VersionSelector::Latest => Refusal::VersionNotFound("latest".to_owned()),
    }
}
