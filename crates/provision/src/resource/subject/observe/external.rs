//! Reads the subjects of external topics. Only versions are requested, because the settings are the owner's concern.

use std::collections::BTreeMap;

use schema::compatibility::{Level, Policy};

use super::{CONCURRENCY, GlobalSettings, SubjectQuery, registered, registered_references, waves, withheld};
use crate::client::registry::Client;
use crate::client::registry::wire::Refusal;
use crate::model::error::{Error, Reason};
use crate::resource::external::External;
use crate::resource::subject::model::{ObservedSubject, Subject};

impl Client {
    pub(crate) async fn external_subjects(
        &self,
        external: &External,
    ) -> Result<BTreeMap<Subject, ObservedSubject>, Error> {
        let mut found: BTreeMap<Subject, ObservedSubject> = BTreeMap::new();
        let schemas = external.subjects.iter().map(|(name, subject)| (name.clone(), subject.schema.clone())).collect();
        for wave in waves(&schemas) {
            let pending = wave.into_iter().map(|(subject, wanted)| {
                let query = SubjectQuery {
                    subject: subject.clone(),
                    wanted: wanted.clone(),
                    exists: true,
                    latest: None,
                    references: registered_references(wanted, &found),
                    defaults: GlobalSettings { level: Level::None, policy: Policy::default() },
                };
                let is_read = external.subjects[subject].is_read;
                let hidden = wanted.references.iter().find_map(|to| found.get(&to.subject)?.withheld.clone());
                move |client: &Self| {
                    let observed = hidden.map_or_else(
                        || if is_read { client.with_all_versions(&query) } else { client.external_subject(&query) },
                        |why| Ok(withheld(why)),
                    );
                    (query.subject, observed)
                }
            });
            for (subject, observed) in self.concurrently(CONCURRENCY, pending.collect::<Vec<_>>()).await {
                let observed = match observed {
                    Ok(observed) => observed,
                    Err(Refusal { reason: Reason::Authorization(why), .. }) => withheld(why),
                    Err(refusal) => return Err(self.error(&format!("describe subject `{subject}`"), refusal)),
                };
                found.insert(subject, observed);
            }
        }
        found.extend(self.primitive_subjects(external).await?);
        Ok(found)
    }

    /// The subjects that have a schema although a primitive type is declared. Most do not exist, and a registry may
    /// refuse to answer for those, so a refusal counts as no schema.
    async fn primitive_subjects(&self, external: &External) -> Result<Vec<(Subject, ObservedSubject)>, Error> {
        let unread = external.primitive_subjects().filter(|subject| !external.subjects.contains_key(*subject));
        let pending = unread.cloned().map(|subject| move |client: &Self| (client.latest(subject.as_str()), subject));
        let mut found = Vec::new();
        for (latest, subject) in self.concurrently(CONCURRENCY, pending.collect::<Vec<_>>()).await {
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

    /// Adds every version but the declared one: the topic can hold records of any of them.
    fn with_all_versions(&self, query: &SubjectQuery) -> Result<ObservedSubject, Refusal> {
        let (name, mut observed) = (query.subject.as_str(), self.external_subject(query)?);
        if observed.latest.is_none() {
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
