//! Reads the registry state that `plan` needs.
//!
//! The latest versions are listed in pages if the registry supports that and most of its subjects are declared.
//! Otherwise each subject is requested separately. Earlier versions are read only for changed subjects.

mod versions;
pub(crate) mod declared;
mod external;
mod deletable;

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Duration;

use schema::compatibility::{Level, Policy};
use topology::internal::ir::{subject_context, subject_relative_to};

use self::external::Copies;
use super::model::{DesiredSubject, ObservedRegistry, ObservedSubject, Registered, Subject};
use crate::client::poll::Polling;
use crate::client::registry::Client;
use crate::client::registry::concurrency::try_concurrently;
use crate::client::registry::listing::SubjectNames;
use crate::client::registry::wire::{Config, NewSchema, Refusal, SchemaReference, SchemaVersion, Scope};
use crate::model::error::{Error, Reason};
use crate::model::packing::shrink_to_fit;
use crate::resource::state::{Desired, Observed};

/// The number of subjects that are queued at a time, each with a copy of its schema.
const BATCH_SUBJECTS: usize = 500;

/// How often a registry that is still starting is polled.
const READY_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Subjects are requested one by one if the registry has more than this many subjects per declared subject.
const MAX_BULK_RATIO: usize = 8;

#[derive(Clone, Copy, Debug)]
struct GlobalSettings {
    level: Level,
    policy: Policy,
}

/// The data that is read for all subjects at once.
struct Overview {
    defaults: GlobalSettings,
    existing: SubjectNames,
    latest: BTreeMap<String, SchemaVersion>,
    /// Why this principal may not read it. Managed subjects cannot be compared then.
    refused: Option<String>,
}

struct SubjectQuery {
    subject: Subject,
    wanted: DesiredSubject,
    exists: bool,
    latest: Option<SchemaVersion>,
    /// The registered versions of the declared schema's references; `None` if one of them is not registered.
    references: Option<Vec<SchemaReference>>,
    defaults: GlobalSettings,
}

impl Client {
    /// Reads the current state of these subjects.
    ///
    /// # Errors
    ///
    /// If the registry cannot be reached or refuses a request.
    pub async fn observe(&self, desired: &BTreeMap<Subject, DesiredSubject>) -> Result<ObservedRegistry, Error> {
        let observed = self.observe_with(desired, &Copies::new()).await?;
        self.require_readable(&observed, desired)?;
        Ok(observed)
    }

    /// Checks that this principal could read all of these subjects.
    ///
    /// # Errors
    ///
    /// The registry's authorization error for the first unreadable subject.
    pub fn require_readable(
        &self,
        observed: &ObservedRegistry,
        subjects: &BTreeMap<Subject, DesiredSubject>,
    ) -> Result<(), Error> {
        let withheld = subjects.keys().find_map(|name| Some((name, observed.subjects.get(name)?.withheld.clone()?)));
        let Some((subject, why)) = withheld else { return Ok(()) };
        let action = format!("describe subject `{subject}`");
        Err(Error::Registry { url: self.url().to_owned(), action, reason: Reason::Authorization(why) })
    }

    /// Reads only the global settings. `None` if the registry responds, but withholds them from this principal.
    pub(crate) async fn observe_settings(&self) -> Result<Option<ObservedRegistry>, Error> {
        match self.blocking(Self::defaults).await {
            Ok(GlobalSettings { level: compatibility, policy }) => Ok(Some(ObservedRegistry {
                url: self.url().to_owned(),
                compatibility,
                policy,
                subjects: BTreeMap::new(),
            })),
            Err(Refusal { reason: Reason::Authorization(_), .. }) => Ok(None),
            Err(refusal) => Err(self.error("return its settings", refusal)),
        }
    }

    /// Gives each subject of a renamed topic that has no version yet the versions of the old topic's subject, so that
    /// its schema is checked against the records that are copied.
    pub(crate) async fn inherit_versions(&self, desired: &Desired, observed: &mut Observed) -> Result<(), Error> {
        let Some(registry) = &mut observed.registry else { return Ok(()) };
        for (name, wanted) in &desired.subjects {
            let Some((topic, old)) = desired.predecessor(name) else { continue };
            let has_versions = registry.subjects.get(name).is_some_and(|seen| seen.latest.is_some());
            if has_versions || !observed.renames.contains_key(topic.as_str()) {
                continue;
            }
            let mut found = self.observe_with(&BTreeMap::from([(old, wanted.clone())]), &Copies::new()).await?;
            if let Some((_, old)) = found.subjects.pop_first() {
                let seen = registry.subjects.entry(name.clone()).or_default();
                (seen.earlier, seen.other_format) = (old.earlier, old.other_format);
            }
        }
        Ok(())
    }

    async fn observe_with(
        &self,
        desired: &BTreeMap<Subject, DesiredSubject>,
        copies: &Copies<'_>,
    ) -> Result<ObservedRegistry, Error> {
        let wanted = desired.len();
        let overview = self.blocking(move |client| client.overview(wanted)).await;
        let overview = match overview {
            Ok(overview) => overview,
            Err(Refusal { reason: Reason::Authorization(why), .. }) => {
                let defaults = GlobalSettings { level: Level::Backward, policy: Policy::default() };
                Overview { defaults, existing: SubjectNames::default(), latest: BTreeMap::new(), refused: Some(why) }
            }
            Err(refusal) => return Err(self.error("list its subjects", refusal)),
        };
        let defaults = overview.defaults;
        let subjects = self.each_subject(desired, overview, copies).await?;
        let url = self.url().to_owned();
        Ok(ObservedRegistry { url, compatibility: defaults.level, policy: defaults.policy, subjects })
    }

    fn overview(&self, wanted: usize) -> Result<Overview, Refusal> {
        const FEW: usize = 16;
        // The listing takes two requests, so it does not wait for the settings, unless the registry is still starting.
        let (defaults, existing) = thread::scope(|scope| {
            let existing = scope.spawn(|| SubjectNames::read(self));
            (self.defaults(), existing.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        });
        let defaults = defaults?;
        let existing = match existing {
            Err(Refusal { reason: Reason::NotReady(_), .. }) => SubjectNames::read(self)?,
            listed => listed?,
        };
        let count = existing.listed.len();
        let pays_off = wanted >= FEW && count <= wanted.saturating_mul(MAX_BULK_RATIO);
        let latest = if pays_off { self.latest_in_bulk(count) } else { BTreeMap::new() };
        Ok(Overview { defaults, existing, latest, refused: None })
    }

    async fn each_subject(
        &self,
        desired: &BTreeMap<Subject, DesiredSubject>,
        Overview { defaults, existing, mut latest, refused }: Overview,
        copies: &Copies<'_>,
    ) -> Result<BTreeMap<Subject, ObservedSubject>, Error> {
        let mut found: BTreeMap<Subject, ObservedSubject> = BTreeMap::new();
        let only_copied = copies.iter().filter(|(subject, _)| !desired.contains_key(**subject));
        let waves =
            waves(desired.iter().chain(only_copied.map(|(subject, (wanted, _))| (*subject, *wanted))).collect());
        let batches: Vec<&[_]> = waves.iter().flat_map(|wave| wave.chunks(BATCH_SUBJECTS)).collect();
        for batch in batches {
            let pending = batch.iter().map(|&(subject, wanted)| {
                let query = SubjectQuery {
                    subject: subject.clone(),
                    wanted: wanted.clone(),
                    exists: existing.may_have(subject.as_str()) || !subject_context(subject.as_str()).0.is_empty(),
                    latest: latest.remove(&*subject.0),
                    references: registered_references(subject, wanted, &found),
                    defaults,
                };
                let hidden = wanted.references.iter().find_map(|to| found.get(&to.subject)?.withheld.clone());
                let copy = copies.get(subject).map(|(_, versions)| *versions);
                let hidden = hidden.or_else(|| refused.clone().filter(|_| copy.is_none()));
                let is_managed = refused.is_none() && desired.contains_key(subject);
                move |client: &Self| {
                    let observed = match (hidden, copy) {
                        (Some(why), _) => Ok(withheld(why)),
                        (None, None) => client.subject(&query),
                        (None, Some(versions)) if is_managed => client.shared_subject(&query, versions),
                        (None, Some(versions)) => client.copied_subject(&query, versions),
                    };
                    (query.subject, observed)
                }
            });
            let responses = self.read_each(pending.collect::<Vec<_>>()).await;
            for (subject, observed) in responses {
                let observed = match observed {
                    Ok(observed) => observed,
                    Err(Refusal { reason: Reason::Authorization(why), .. }) => withheld(why),
                    Err(refusal) => return Err(self.error(&format!("describe subject `{subject}`"), refusal)),
                };
                found.insert(subject, observed);
            }
        }
        found.retain(|_, observed| *observed != ObservedSubject::default());
        shrink_to_fit(&mut found);
        Ok(found)
    }

    /// Reads the settings and the latest version of these subjects, without comparing them with a declaration.
    pub(crate) async fn present(&self, subjects: BTreeSet<Subject>) -> Result<ObservedRegistry, Error> {
        let defaults = self.blocking(Self::defaults).await;
        let defaults = defaults.map_err(|refusal| self.error("return its settings", refusal))?;
        let pending = subjects.into_iter().map(|subject| {
            move |client: &Self| {
                let seen = client.present_subject(subject.as_str());
                (subject, seen)
            }
        });
        let mut found = BTreeMap::new();
        for (subject, seen) in self.read_each(pending).await {
            let seen = seen.map_err(|refusal| self.error(&format!("describe subject `{subject}`"), refusal))?;
            found.insert(subject, seen);
        }
        let url = self.url().to_owned();
        Ok(ObservedRegistry { url, compatibility: defaults.level, policy: defaults.policy, subjects: found })
    }

    fn present_subject(&self, name: &str) -> Result<ObservedSubject, Refusal> {
        let config = self.config(Scope::Subject(name))?.unwrap_or_default();
        Ok(ObservedSubject {
            compatibility: config.compatibility,
            policy: config.policy,
            group: config.group,
            normalize: config.normalize,
            alias: config.alias,
            mode: self.mode(Scope::Subject(name))?,
            latest: self.latest(name)?.map(registered),
            ..ObservedSubject::default()
        })
    }

    /// The names of the live subjects. Those of `needed` are included even if the registry cuts its list.
    pub(crate) async fn existing(&self, mut needed: Vec<String>) -> Result<BTreeSet<String>, Error> {
        let existing = self.blocking(move |client| {
            let mut names = SubjectNames::read(client)?;
            needed.retain(|name| names.may_have(name) && !names.listed.contains(name));
            let found = try_concurrently(&needed, |name| match client.latest(name) {
                // The registry has omitted it for this principal.
                Err(Refusal { reason: Reason::Authorization(_), .. }) => Ok(None),
                // The versions of an alias are those of its target.
                response => Ok(response?.filter(|latest| client.unqualified(latest.subject.clone()) == *name)),
            })?;
            names.listed.extend(found.into_iter().filter_map(|(name, latest)| latest.map(|_| name.clone())));
            Ok(names.listed)
        });
        existing.await.map_err(|refusal| self.error("list its subjects", refusal))
    }

    /// Reads the global settings. This is the first request, so it waits for a starting registry to load its log.
    fn defaults(&self) -> Result<GlobalSettings, Refusal> {
        let mut polling = Polling::every(READY_POLL_INTERVAL).timeout(self.transport.timeout);
        loop {
            // If the base URL names a context, that context inherits the global settings unless it has its own.
            match self.get::<Config>("/config?defaultToGlobal=true") {
                Err(Refusal { reason: Reason::NotReady(_), .. }) if polling.wait_blocking() => {}
                response => {
                    let config = response?;
                    let level = config.compatibility.unwrap_or(Level::Backward);
                    return Ok(GlobalSettings { level, policy: config.policy.unwrap_or_default() });
                }
            }
        }
    }

    fn subject(&self, query: &SubjectQuery) -> Result<ObservedSubject, Refusal> {
        let (name, wanted) = (query.subject.as_str(), &query.wanted);
        let config = self.config(Scope::Subject(name))?.unwrap_or_default();
        let hidden = wanted.compatibility.filter(|level| *level == Level::None && self.hides_level_none());
        let mut observed = ObservedSubject {
            compatibility: config.compatibility.or(hidden),
            policy: config.policy,
            group: config.group,
            normalize: config.normalize,
            alias: config.alias,
            ..Default::default()
        };
        if wanted.mode.is_some() {
            observed.mode = self.mode(Scope::Subject(name))?;
        }
        if query.exists || observed.alias.is_some() {
            self.versions_of(query, &mut observed)?;
        }
        if observed.declared_version.is_none() {
            observed.effective_mode = self.effective_mode(name)?;
        }
        Ok(observed)
    }
}

/// Reads the managed and the external subjects of a manifest. Those that this principal may not see are `withheld`.
///
/// # Errors
///
/// If the registry cannot be reached or refuses a request for another reason than authorization.
pub async fn observe_subjects(client: &Client, desired: &Desired) -> Result<ObservedRegistry, Error> {
    let mut observed = client.observe_with(&desired.subjects, &external::copies(desired)).await?;
    for (subject, seen) in client.primitive_subjects(&desired.external).await? {
        observed.subjects.entry(subject).or_insert(seen);
    }
    Ok(observed)
}

fn withheld(why: String) -> ObservedSubject {
    ObservedSubject { withheld: Some(why), ..ObservedSubject::default() }
}

/// Groups subjects into waves, each subject after its references.
fn waves<'d>(mut remaining: Vec<(&'d Subject, &'d DesiredSubject)>) -> Vec<Vec<(&'d Subject, &'d DesiredSubject)>> {
    let mut waves = Vec::new();
    while !remaining.is_empty() {
        let open: BTreeSet<&Subject> = remaining.iter().map(|(subject, _)| *subject).collect();
        let is_ready = |wanted: &DesiredSubject| wanted.references.iter().all(|to| !open.contains(&to.subject));
        let (ready, waiting): (Vec<_>, Vec<_>) = remaining.into_iter().partition(|(_, wanted)| is_ready(wanted));
        if ready.is_empty() {
            // The references form a cycle. Manifest resolution rejects cycles, so no saved plan has one.
            waves.push(waiting);
            return waves;
        }
        waves.push(ready);
        remaining = waiting;
    }
    waves
}

fn registered_references(
    referrer: &Subject,
    wanted: &DesiredSubject,
    found: &BTreeMap<Subject, ObservedSubject>,
) -> Option<Vec<SchemaReference>> {
    let references = wanted.references.iter().map(|to| {
        let version = found.get(&to.subject)?.declared_version?;
        let version = i32::try_from(version).ok()?;
        Some(SchemaReference {
            name: to.name.clone(),
            subject: subject_relative_to(to.subject.as_str(), referrer.as_str()),
            version,
        })
    });
    references.collect()
}

fn registered(version: SchemaVersion) -> Registered {
    Registered {
        id: version.id,
        version: version.version,
        metadata: typed(version.metadata.as_ref()),
        rules: typed(version.rule_set.as_ref()),
        schema: version.schema,
    }
}

/// Deserializes a stored value; `None` if it is absent or has an unknown shape.
fn typed<T: serde::de::DeserializeOwned>(value: Option<&serde_json::Value>) -> Option<T> {
    value.filter(|value| !value.is_null()).and_then(|value| serde_json::from_value(value.clone()).ok())
}

/// A declared schema as a request.
pub(crate) fn request(wanted: &DesiredSubject, references: Vec<SchemaReference>) -> NewSchema {
    NewSchema {
        references,
        metadata: wanted.metadata.as_ref().filter(|metadata| !metadata.is_empty()).map(json),
        rule_set: wanted.rules.as_ref().filter(|rules| !rules.is_empty()).map(json),
        ..NewSchema::new(wanted.format, &wanted.schema)
    }
}

fn json(value: &impl serde::Serialize) -> serde_json::Value {
    serde_json::to_value(value).expect("maps with string keys serialize")
}
