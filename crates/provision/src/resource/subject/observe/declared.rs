//! Finds the registered version of a declared schema. After a schema is reverted, that is not the latest version.

use std::collections::BTreeMap;

use schema::compatibility::{Level, Policy};
use topology::internal::ir::subject_relative_to;

use super::{GlobalSettings, SubjectQuery};
use crate::client::registry::Client;
use crate::client::registry::wire::{Refusal, SchemaReference, SchemaVersion};
use crate::resource::state::Desired;
use crate::resource::subject::model::{DesiredSubject, Subject};

impl Client {
    /// The version of a subject that has the schema declared in `subjects`, as `plan` identifies it; `None` if there is none.
    pub fn declared(
        &self,
        subjects: &BTreeMap<Subject, DesiredSubject>,
        subject: &str,
    ) -> Result<Option<SchemaVersion>, Refusal> {
        self.declared_once(&|name| subjects.get(name), &Subject(subject.into()), &mut BTreeMap::new())
    }

    /// `known` caches earlier results, because many schemas can share a reference.
    fn declared_once<'s>(
        &self,
        subjects: &dyn Fn(&Subject) -> Option<&'s DesiredSubject>,
        subject: &Subject,
        known: &mut BTreeMap<Subject, SchemaVersion>,
    ) -> Result<Option<SchemaVersion>, Refusal> {
        if let Some(version) = known.get(subject) {
            return Ok(Some(version.clone()));
        }
        let name = subject.as_str();
        let Some(wanted) = subjects(subject) else { return Ok(None) };
        let Some(latest) = self.latest(name)? else { return Ok(None) };
        let mut references = Vec::new();
        for to in &wanted.references {
            let found = self.declared_once(subjects, &to.subject, known)?;
            let Some(version) = found.and_then(|found| i32::try_from(found.version).ok()) else { return Ok(None) };
            references.push(SchemaReference {
                name: to.name.clone(),
                subject: subject_relative_to(to.subject.as_str(), name),
                version,
            });
        }
        let query = SubjectQuery {
            subject: subject.clone(),
            wanted: wanted.clone(),
            exists: true,
            latest: None,
            references: Some(references),
            // Only a compatibility check reads these.
            defaults: GlobalSettings { level: Level::Backward, policy: Policy::default() },
        };
        let found = match self.declared_version(&query, &latest)? {
            Some(version) if version == latest.version => Some(latest),
            Some(version) => self.version(name, version, false)?,
            None => None,
        };
        known.extend(found.clone().map(|version| (subject.clone(), version)));
        Ok(found)
    }
}

/// Like [`Client::declared`], and also finds external subjects and follows pinned references.
pub fn declared_version(client: &Client, desired: &Desired, subject: &str) -> Result<Option<SchemaVersion>, Refusal> {
    client.declared_once(&|name| desired.schema(name), &Subject(subject.into()), &mut BTreeMap::new())
}
