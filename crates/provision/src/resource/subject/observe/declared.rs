//! Finds the registered version of a declared schema. After a schema is reverted, that is not the latest version.

use std::collections::BTreeMap;

use schema::compatibility::{Level, Policy};

use super::{GlobalSettings, SubjectQuery};
use crate::client::registry::Client;
use crate::client::registry::wire::{Refusal, SchemaReference, SchemaVersion};
use crate::resource::subject::model::{DesiredSubject, Subject};

impl Client {
    /// The version of a subject that has the schema declared in `subjects`, as `plan` identifies it; `None` if there is none.
    pub fn declared(
        &self,
        subjects: &BTreeMap<Subject, DesiredSubject>,
        subject: &str,
    ) -> Result<Option<SchemaVersion>, Refusal> {
        self.declared_once(subjects, subject, &mut BTreeMap::new())
    }

    /// `known` caches earlier results, because many schemas can share a reference.
    fn declared_once<'s>(
        &self,
        subjects: &'s BTreeMap<Subject, DesiredSubject>,
        name: &'s str,
        known: &mut BTreeMap<&'s str, SchemaVersion>,
    ) -> Result<Option<SchemaVersion>, Refusal> {
        if let Some(version) = known.get(name) {
            return Ok(Some(version.clone()));
        }
        let Some((subject, wanted)) = subjects.get_key_value(name) else { return Ok(None) };
        let Some(latest) = self.latest(name)? else { return Ok(None) };
        let mut references = Vec::new();
        for to in &wanted.references {
            let found = self.declared_once(subjects, to.subject.as_str(), known)?;
            let Some(version) = found.and_then(|found| i32::try_from(found.version).ok()) else { return Ok(None) };
            references.push(SchemaReference {
                name: to.name.clone(),
                subject: to.subject.as_str().to_owned(),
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
        known.extend(found.clone().map(|version| (name, version)));
        Ok(found)
    }
}
