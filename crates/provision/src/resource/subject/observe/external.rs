//! Finds the manifest's copies of registered schemas: external subjects, and earlier versions. Only versions are
//! requested, because a copy declares no settings.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::{SubjectQuery, registered};
use crate::client::registry::Client;
use crate::client::registry::wire::Refusal;
use crate::model::error::{Error, Reason};
use crate::resource::external::External;
use crate::resource::state::Desired;
use crate::resource::subject::model::{DesiredSubject, ObservedSubject, Subject};

pub(super) type Copies<'d> = BTreeMap<&'d Subject, (&'d DesiredSubject, NeededVersions)>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum NeededVersions {
    Declared,
    /// A service reads the topic, which can hold records of any version.
    All,
}

pub(super) fn copies(desired: &Desired) -> Copies<'_> {
    let earlier = desired.pinned.earlier_versions.iter();
    let external = desired.external.subjects.iter().map(|(name, subject)| {
        (name, (&subject.schema, if subject.is_read { NeededVersions::All } else { NeededVersions::Declared }))
    });
    earlier.map(|(name, wanted)| (name, (wanted, NeededVersions::Declared))).chain(external).collect_map()
}

impl Client {
    /// Reads a subject that is managed or external, depending on its owner, which is not known yet.
    pub(super) fn shared_subject(
        &self,
        query: &SubjectQuery,
        versions: NeededVersions,
    ) -> Result<ObservedSubject, Refusal> {
        match self.subject(query) {
            Err(Refusal { reason: Reason::Authorization(_), .. }) => self.copied_subject(query, versions),
            Ok(seen) if seen.declared_version.is_some() && versions == NeededVersions::All => {
                Ok(ObservedSubject { earlier: self.copied_subject(query, versions)?.earlier, ..seen })
            }
            response => response,
        }
    }

    /// The subjects that have a schema although a primitive type is declared. Most do not exist, and a registry may
    /// refuse to answer for those, so a refusal counts as no schema.
    pub(super) async fn primitive_subjects(
        &self,
        external: &External,
    ) -> Result<Vec<(Subject, ObservedSubject)>, Error> {
        let unread = external.primitive_subjects().filter(|subject| !external.subjects.contains_key(*subject));
        let pending = unread.cloned().map(|subject| move |client: &Self| (client.latest(subject.as_str()), subject));
        let mut found = Vec::new();
        for (latest, subject) in self.read_each(pending.collect::<Vec<_>>()).await {
            match latest {
                Ok(Some(latest)) => {
                    found.push((subject, ObservedSubject { latest: Some(registered(latest)), ..Default::default() }));
                }
                Ok(None) | Err(Refusal { reason: Reason::Authorization(_), .. }) => {}
                Err(refusal) => return Err(self.error(&format!("describe subject `{subject}`"), refusal)),
            }
        }
        Ok(found)
    }

    fn external_subject(&self, query: &SubjectQuery) -> Result<ObservedSubject, Refusal> {
        let Some(latest) = self.latest(query.subject.as_str())? else { return Ok(ObservedSubject::default()) };
        let format = latest.format();
        let name = || format.map_or_else(|| latest.schema_type.clone().unwrap_or_default(), |it| it.to_string());
        Ok(ObservedSubject {
            other_format: (format != Some(query.wanted.format)).then(name),
            declared_version: self.declared_version(query, &latest)?,
            latest: Some(registered(latest)),
            ..ObservedSubject::default()
        })
    }

    pub(super) fn copied_subject(
        &self,
        query: &SubjectQuery,
        versions: NeededVersions,
    ) -> Result<ObservedSubject, Refusal> {
        let (name, mut observed) = (query.subject.as_str(), self.external_subject(query)?);
        if observed.latest.is_none() || versions == NeededVersions::Declared {
            return Ok(observed);
        }
        for number in self.versions(name, false)? {
            if Some(number) != observed.declared_version
                && let Some(version) = self.version(name, number, false)?
            {
                observed.earlier.extend(self.earlier(version)?);
            }
        }
        Ok(observed)
    }
}
