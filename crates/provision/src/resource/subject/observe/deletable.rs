//! Reads the schemas that reference the subjects which a plan may delete.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::registry::wire::{Listing, Refusal, SchemaVersion};
use crate::client::registry::{Client, encode};
use crate::model::error::{Error, Reason};
use crate::resource::state::{Desired, Observed};
use crate::resource::subject::deletion::{DeletableSubjects, NewerThanDeclared, Referrer};
use crate::resource::subject::model::ObservedRegistry;

impl Client {
    /// Asks for the referrers of every version of these subjects.
    pub(crate) async fn deletable(&self, subjects: Vec<String>) -> Result<DeletableSubjects, Error> {
        let pending = subjects.into_iter().map(|subject| move |client: &Self| (client.referrers(&subject), subject));
        let mut referrers = BTreeMap::new();
        for (found, subject) in self.read_each(pending.collect::<Vec<_>>()).await {
            let found = found.map_err(|refusal| self.error(&format!("list the references to `{subject}`"), refusal))?;
            referrers.insert(subject, found);
        }
        Ok(DeletableSubjects { referrers, ..DeletableSubjects::default() })
    }

    /// Finds the versions that the manifest has registered after the declared ones, and their referrers.
    pub(crate) async fn add_newer_versions(&self, desired: &Desired, observed: &mut Observed) -> Result<(), Error> {
        let history = observed.recorded.histories.of(desired);
        let pending = history.versions.into_iter().filter_map(|(name, registered)| {
            let (subject, _) = desired.subjects.get_key_value(name.as_str())?;
            let seen = observed.registry.as_ref()?.subjects.get(subject)?;
            let (declared, latest) = (seen.declared_version?, seen.latest.as_ref()?.version);
            let is_read_only = seen.effective_mode.as_deref().is_some_and(|mode| mode.starts_with("READONLY"));
            // A state store has values of the newer version, and a pinned key may be written with it.
            let is_kept = desired.internal_subjects.contains(&name) || desired.keeps_versions(subject) || is_read_only;
            let subject = (declared < latest && !is_kept).then(|| subject.clone())?;
            Some(move |client: &Self| (client.newer_versions(&name, (declared, latest), &registered), subject))
        });
        let pending: Vec<_> = pending.collect();
        for (found, subject) in self.read_each(pending).await {
            let found = found.map_err(|refusal| self.error(&format!("describe subject `{subject}`"), refusal))?;
            if !found.own.is_empty() {
                observed.deletable.referrers.extend(self.deletable(vec![subject.to_string()]).await?.referrers);
                observed.deletable.newer.insert(subject, found);
            }
        }
        Ok(())
    }

    /// A permanent deletion frees the number of a version, so its id must match too.
    fn newer_versions(
        &self,
        subject: &str,
        (declared, latest): (u32, u32),
        registered: &BTreeMap<u32, u32>,
    ) -> Result<NewerThanDeclared, Refusal> {
        let mut newer = NewerThanDeclared { declared, own: Vec::new(), latest_other: None };
        for number in self.versions_up_to(subject, latest)?.into_iter().filter(|number| *number > declared) {
            match registered.get(&number) {
                Some(id) if self.version(subject, number, false)?.is_some_and(|found| found.id == *id) => {
                    newer.own.push(number);
                }
                _ => newer.latest_other = Some(number),
            }
        }
        Ok(newer)
    }

    /// Adds what a permanent deletion also depends on: the soft-deleted subjects, and the references of soft-deleted
    /// versions, whose records are still readable. `live` has all other subjects.
    pub(crate) async fn add_soft_deleted(
        &self,
        live: &BTreeSet<String>,
        found: &mut DeletableSubjects,
    ) -> Result<(), Error> {
        let listed = self.blocking(|client| {
            let prefix = (!unless_unavailable(client.several_contexts())?.is_empty()).then_some(":*:");
            let all = Listing { prefix, deleted: true, ..Listing::default() };
            let mut versions = unless_unavailable(client.schemas(all))?;
            // Karapace lists the deleted versions only if it is not asked for them.
            versions.extend(unless_unavailable(client.schemas(Listing { deleted: false, ..all }))?);
            Ok::<_, Refusal>((client.subjects(all)?, versions))
        });
        let (subjects, versions) = listed.await.map_err(|refusal| self.error("list its deleted subjects", refusal))?;
        found.soft_deleted =
            subjects.into_iter().map(|it| self.unqualified(it)).filter(|it| !live.contains(it)).collect();
        for version in versions {
            for to in self.qualified_references(&version) {
                let referrer = self.referrer(&version, to.version.unsigned_abs());
                found.stored_referrers.entry(to.subject).or_default().insert(referrer);
            }
        }
        Ok(())
    }

    /// Adds the references of each latest version, without which `undo` cannot recognize a reformatted schema.
    pub(crate) async fn add_latest_references(&self, registry: &mut ObservedRegistry) -> Result<(), Error> {
        let pending = registry.subjects.keys().cloned().map(|subject| {
            move |client: &Self| client.latest(subject.as_str())?.map_or(Ok(None), |latest| client.earlier(latest))
        });
        let responses = self.read_each(pending.collect::<Vec<_>>()).await;
        for ((subject, seen), latest) in registry.subjects.iter_mut().zip(responses) {
            seen.earlier
                .extend(latest.map_err(|refusal| self.error(&format!("describe subject `{subject}`"), refusal))?);
        }
        Ok(())
    }

    fn referrers(&self, subject: &str) -> Result<BTreeSet<Referrer>, Refusal> {
        let mut found = BTreeSet::new();
        for version in unless_unavailable(self.versions(subject, false))? {
            let path = format!("/subjects/{}/versions/{version}/referencedby", encode(subject));
            let ids: Vec<u32> = unless_unavailable(self.pages(&path, &[], |_| false).map(|ids| ids.entries))?;
            let contexts = if ids.is_empty() { Vec::new() } else { unless_unavailable(self.several_contexts())? };
            for id in ids {
                let mut users = if contexts.is_empty() { self.versions_with_id(id, None)? } else { Vec::new() };
                // Each context has its own ids, and the registry does not say which one it means.
                for context in &contexts {
                    let candidates = self.versions_with_id(id, Some(&format!(":{context}:")))?;
                    let Some(first) = candidates.first() else { continue };
                    let stored = self.version(&first.subject, first.version, true).map(Vec::from_iter);
                    let stored = unless_unavailable(stored)?;
                    if stored.iter().flat_map(|it| self.qualified_references(it)).any(|to| to.subject == subject) {
                        users.extend(candidates);
                    }
                }
                found.extend(users.iter().map(|user| self.referrer(user, version)));
                found.extend(users.is_empty().then_some(Referrer { to: version, version: None }));
            }
        }
        Ok(found)
    }

    /// The subjects and versions of a schema. Karapace counts a reference until its schema is deleted permanently, so
    /// these are the soft-deleted ones if there are no others.
    fn versions_with_id(&self, id: u32, context: Option<&str>) -> Result<Vec<SchemaVersion>, Refusal> {
        let list = |deleted: bool| unless_unavailable(self.versions_by_id(id, context, deleted));
        let live: Vec<SchemaVersion> = list(false)?;
        if live.is_empty() { list(true) } else { Ok(live) }
    }

    fn referrer(&self, user: &SchemaVersion, to: u32) -> Referrer {
        Referrer { to, version: Some((self.unqualified(user.subject.clone()), user.version)) }
    }
}

/// A list that the registry lacks or withholds is empty. The registry still refuses to delete what is referenced.
fn unless_unavailable<T>(response: Result<Vec<T>, Refusal>) -> Result<Vec<T>, Refusal> {
    match response {
        Err(Refusal { reason: Reason::Authorization(_), .. }) => Ok(Vec::new()),
        Err(refusal) if refusal.is_absent() || refusal.is_unknown_request() => Ok(Vec::new()),
        response => response,
    }
}
