//! Deletes versions and subjects. A soft delete must precede a permanent delete.

use super::{Decision, Outcome, ensure_writable, with_highest_ids};
use crate::core::error::ApiError;
use crate::core::names::{Scope, Subject, Version, VersionSelector};
use crate::core::read::subjects::find_exactly;
use crate::core::record::{Record, SchemaValue};
use crate::core::state::{State, Visibility};

/// The kind of delete that a client requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deletion {
    /// Hides the version from listings. Its schema stays readable by id.
    Soft,
    /// Removes a version that is already soft-deleted.
    Permanent,
}

impl Deletion {
    /// The versions whose schema references block this kind of delete.
    fn blocked_by(self) -> Visibility {
        match self {
            Self::Soft => Visibility::Live,
            Self::Permanent => Visibility::All,
        }
    }
}

/// `DELETE /subjects/{subject}`: deletes all versions and returns their numbers.
///
/// # Errors
///
/// 40401 if the subject does not exist; 40404 if it is already soft-deleted; 40405 for a permanent delete without a
/// soft delete; 42206 if another subject references it.
pub(crate) fn delete_subject(state: &State, subject: &Subject, deletion: Deletion) -> Outcome<Vec<Version>> {
    let subject = &state.target(subject);
    let scope = Scope::Subject(subject.clone());
    ensure_writable(state, &scope)?;
    let has = |visibility| state.versions(subject, visibility).next().is_some();
    let visibility = match deletion {
        _ if !has(Visibility::All) => return Err(ApiError::SubjectNotFound(subject.clone())),
        Deletion::Soft if !has(Visibility::Live) => return Err(ApiError::SubjectSoftDeleted(subject.clone())),
        Deletion::Permanent if has(Visibility::Live) => return Err(ApiError::SubjectNotSoftDeleted(subject.clone())),
        Deletion::Soft => Visibility::Live,
        Deletion::Permanent => Visibility::All,
    };
    let versions: Vec<_> = state.versions(subject, visibility).map(|entry| entry.version).collect();
    for &version in &versions {
        // References from the same subject do not block, because those versions are deleted too.
        ensure_unreferenced(state, subject, version, |referrer| referrer != subject, deletion)?;
    }
    let records = match deletion {
        Deletion::Soft => {
            let up_to = versions.last().copied().unwrap_or(Version::FIRST);
            vec![Record::DeleteSubject { subject: subject.clone(), up_to }]
        }
        Deletion::Permanent => {
            let remove = |&version| Record::Schema { subject: subject.clone(), version, value: None };
            let config = state.config(&scope).map(|_| Record::Config { scope: scope.clone(), value: None });
            let mode = state.mode(&scope).map(|_| Record::Mode { scope: scope.clone(), mode: None });
            with_highest_ids(state, versions.iter().rev().map(remove).chain(config).chain(mode).collect())
        }
    };
    Ok(Decision { response: versions, records })
}

/// `DELETE /subjects/{subject}/versions/{version}`: deletes one version and returns its number.
///
/// # Errors
///
/// 40401 or 40402 if the subject or version does not exist; 40406 if the version is already soft-deleted; 40407 for a
/// permanent delete without a soft delete; 42206 if another version references it.
pub(crate) fn delete_version(
    state: &State,
    subject: &Subject,
    selector: VersionSelector,
    deletion: Deletion,
) -> Outcome<Version> {
    let subject = &state.target(subject);
    ensure_writable(state, &Scope::Subject(subject.clone()))?;
    let visibility = match (selector, deletion) {
        (VersionSelector::Latest, Deletion::Soft) => Visibility::Live,
        _ => Visibility::All,
    };
    let entry = find_exactly(state, subject, selector, visibility)?;
    let version = entry.version;
    match deletion {
        Deletion::Soft if entry.deleted => return Err(ApiError::VersionSoftDeleted(subject.clone(), version)),
        Deletion::Permanent if !entry.deleted => return Err(ApiError::VersionNotSoftDeleted(subject.clone(), version)),
        _ => ensure_unreferenced(state, subject, version, |_| true, deletion)?,
    }
    let value = match deletion {
        Deletion::Soft => Some(SchemaValue { deleted: true, ..entry.value() }),
        Deletion::Permanent => None,
    };
    let records = vec![Record::Schema { subject: subject.clone(), version, value }];
    let records = if deletion == Deletion::Permanent { with_highest_ids(state, records) } else { records };
    Ok(Decision { response: version, records })
}

fn ensure_unreferenced(
    state: &State,
    subject: &Subject,
    version: Version,
    is_blocking: impl Fn(&Subject) -> bool,
    deletion: Deletion,
) -> Result<(), ApiError> {
    let visibility = deletion.blocked_by();
    let mut referrers = state.referrers(subject, version);
    match referrers.find(|(referrer, entry)| is_blocking(referrer) && visibility.includes(entry.deleted)) {
        Some((referrer, entry)) => {
            let referrer = format!("version {} of subject '{referrer}' (id {})", entry.version, entry.id);
            Err(ApiError::ReferenceExists(subject.clone(), version, referrer))
        }
        None => Ok(()),
    }
}
