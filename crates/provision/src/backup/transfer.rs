//! Exports an archive from a registry, and imports its missing parts into another.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use serde_json::{Map, Value};
use topology::ir::Mode;

use super::{Archive, ImportPlan, Imported, Settings, Watch};
use crate::client::registry::Client;
use crate::client::registry::wire::{Config, Listing, NewSchema, Refusal, SchemaVersion, Scope};
use crate::model::error::Reason;

const CONCURRENCY: usize = 16;

impl Client {
    /// Exports all subjects that start with `prefix`, which may name a context; `:*:` selects all contexts. Aliases of
    /// these subjects are included if the registry reports them.
    pub fn archive(&self, prefix: &str) -> Result<Archive, Refusal> {
        let mut archive = Archive { global: self.settings(Scope::Global)?, ..Archive::default() };
        for mut version in self.every_version(prefix)? {
            // Most aliases have no versions of their own, so no subject listing includes them.
            for alias in std::mem::take(&mut version.aliases) {
                archive.subjects.entry(alias).or_default();
            }
            let subject = archive.subjects.entry(version.subject.clone()).or_default();
            subject.versions.insert(version.version, version);
        }
        let contexts = self.contexts()?;
        // The settings above all contexts are stored as a pseudo-context, which no listing includes.
        let above = (!contexts.is_empty()).then(|| ".__GLOBAL".to_owned());
        for context in contexts.into_iter().filter(|context| context != ".").chain(above) {
            let name = format!(":{context}:");
            let settings = self.settings(Scope::Subject(&name))?;
            if settings != Settings::default() {
                archive.contexts.insert(name, settings);
            }
        }
        let names: Vec<String> = archive.subjects.keys().cloned().collect();
        for (name, settings) in try_concurrently(&names, |name| self.settings(Scope::Subject(name)))? {
            if let Some(subject) = archive.subjects.get_mut(name) {
                subject.settings = settings;
            }
        }
        Ok(archive)
    }

    fn settings(&self, scope: Scope<'_>) -> Result<Settings, Refusal> {
        let config = self.config(scope)?.map(|config| fields(&config)).unwrap_or_default();
        let mode = match self.mode(scope) {
            // Karapace supports only the global mode.
            Err(refusal) if refusal.is_unknown_request() => None,
            response => response?,
        };
        Ok(Settings { config, mode })
    }

    /// Fetches every version, in one listing if the registry supports that.
    pub(super) fn every_version(&self, prefix: &str) -> Result<Vec<SchemaVersion>, Refusal> {
        let listing = Listing { prefix: Some(prefix), deleted: true, aliases: true, latest_only: false };
        match self.schemas(listing) {
            Err(refusal) if refusal.is_unknown_request() || refusal.is_absent() => {}
            response => return response,
        }
        let subjects = self.subjects(listing)?;
        let versions = try_concurrently(&subjects, |subject| {
            let live: BTreeSet<u32> = self.versions(subject, false)?.into_iter().collect();
            let mut found = Vec::new();
            for number in self.versions(subject, true)? {
                let version = self.version(subject, number, true)?;
                found.extend(version.map(|version| SchemaVersion { deleted: !live.contains(&number), ..version }));
            }
            Ok(found)
        })?;
        Ok(versions.into_iter().flat_map(|(_, versions)| versions).collect())
    }

    /// Writes the missing versions and settings. `watch` receives the number of written versions, and can stop the
    /// import.
    ///
    /// # Errors
    ///
    /// The registry's first refusal. Written versions stay, and the modes of subjects are restored.
    pub fn import(&self, plan: &ImportPlan, watch: &Watch<'_>) -> Result<Imported, Refusal> {
        let names: BTreeSet<String> = plan.steps.iter().flatten().map(|version| version.subject.clone()).collect();
        let names: Vec<String> = names.into_iter().collect();
        let before = try_concurrently(&names, |name| {
            let mode = self.mode(Scope::Subject(name))?;
            Ok(mode.filter(|_| !plan.left_open.contains(name)))
        })?;
        let opened =
            try_concurrently(&names, |name| self.set_mode(Scope::Subject(name), Mode::Import.as_str(), true)).map(drop);
        let written = opened.and_then(|()| self.write(plan, watch));
        // Restores the mode of every subject, even if some of these requests fail.
        let closed = try_concurrently(&before, |(name, mode)| Ok(self.restore_mode(name, mode.as_deref())))?;
        let failures: Vec<_> =
            closed.into_iter().filter_map(|((name, _), closed)| Some((name.as_str(), closed.err()?))).collect();
        if let Some((_, first)) = failures.first() {
            return Err(written.err().unwrap_or_else(|| first.clone()).with(&describe_unrestored(&failures)));
        }
        if written? == Imported::Stopped {
            return Ok(Imported::Stopped);
        }
        for subject in plan.left_open.iter().filter(|subject| !names.contains(subject)) {
            self.delete_mode(Scope::Subject(subject))?;
        }
        self.put_settings(&plan.settings)?;
        Ok(Imported::Whole)
    }

    fn write(&self, plan: &ImportPlan, watch: &Watch<'_>) -> Result<Imported, Refusal> {
        let written = AtomicUsize::new(0);
        for step in &plan.steps {
            try_concurrently(step, |version| {
                if watch(written.load(Ordering::Relaxed)).is_continue() {
                    self.register(&version.subject, &imported(version), false)?;
                    written.fetch_add(1, Ordering::Relaxed);
                }
                Ok(())
            })?;
        }
        for (subject, version) in &plan.deletions {
            if watch(written.load(Ordering::Relaxed)).is_break() {
                return Ok(Imported::Stopped);
            }
            self.delete_version(subject, *version, false)?;
        }
        Ok(if watch(written.into_inner()).is_continue() { Imported::Whole } else { Imported::Stopped })
    }

    fn restore_mode(&self, subject: &str, mode: Option<&str>) -> Result<(), Refusal> {
        match mode {
            Some(mode) => self.set_mode(Scope::Subject(subject), mode, true),
            None => self.delete_mode(Scope::Subject(subject)),
        }
    }

    /// Writes modes last, because a read-only mode would block the configs of narrower scopes.
    fn put_settings(&self, settings: &BTreeMap<String, Settings>) -> Result<(), Refusal> {
        for (name, settings) in settings.iter().filter(|(_, settings)| !settings.config.is_empty()) {
            self.set_config(scope(name), settings.config.clone())?;
        }
        for (name, mode) in settings.iter().filter_map(|(name, settings)| Some((name, settings.mode.as_deref()?))) {
            self.set_mode(scope(name), mode, true)?;
        }
        Ok(())
    }
}

/// The scope for a key of [`ImportPlan::settings`].
fn scope(name: &str) -> Scope<'_> {
    if name.is_empty() { Scope::Global } else { Scope::Subject(name) }
}

/// Names the subjects that are still in IMPORT mode, so that the user can reset them.
fn describe_unrestored(failures: &[(&str, Refusal)]) -> String {
    const SHOWN: usize = 10;
    let shown: Vec<_> =
        failures.iter().take(SHOWN).map(|(name, refusal)| format!("`{name}` ({})", refusal.reason)).collect();
    let more = failures.len().saturating_sub(SHOWN);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    format!("; could not revert mode IMPORT on {}{more}", shown.join(", "))
}

impl Refusal {
    /// Appends `more` to the message.
    fn with(self, more: &str) -> Self {
        let reason = match self.reason {
            Reason::Tls(text) => Reason::Tls(text + more),
            Reason::Authentication(text) => Reason::Authentication(text + more),
            Reason::Authorization(text) => Reason::Authorization(text + more),
            Reason::NotReady(text) => Reason::NotReady(text + more),
            other => Reason::Other(format!("{other}{more}")),
        };
        Self { reason, ..self }
    }
}

/// The fields of a config as an update request takes them, where `compatibilityLevel` is called `compatibility`.
fn fields(config: &Config) -> Map<String, Value> {
    let mut fields = match serde_json::to_value(config) {
        Ok(Value::Object(fields)) => fields,
        _ => Map::new(),
    };
    fields.retain(|_, value| !value.is_null());
    if let Some(level) = fields.remove("compatibilityLevel") {
        fields.insert("compatibility".to_owned(), level);
    }
    fields
}

fn imported(version: &SchemaVersion) -> NewSchema {
    NewSchema {
        schema: version.schema.clone(),
        schema_type: version.schema_type.clone(),
        references: version.references.clone(),
        metadata: version.metadata.clone(),
        rule_set: version.rule_set.clone(),
        version: Some(version.version),
        id: Some(version.id),
    }
}

/// Runs a request for each input on a few threads. Returns the responses in input order, or the first error, after
/// which no request is started. Async callers that need every response use [`Client::concurrently`].
pub(super) fn try_concurrently<I: Sync, R: Send>(
    inputs: &[I],
    request: impl Fn(&I) -> Result<R, Refusal> + Sync,
) -> Result<Vec<(&I, R)>, Refusal> {
    let next = AtomicUsize::new(0);
    let responses: Mutex<BTreeMap<usize, R>> = Mutex::new(BTreeMap::new());
    let first_error = Mutex::new(None);
    let lock = "no thread panics while it holds the lock";
    thread::scope(|scope| {
        for _ in 0..CONCURRENCY.min(inputs.len()) {
            scope.spawn(|| {
                while first_error.lock().expect(lock).is_none() {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(input) = inputs.get(index) else { return };
                    match request(input) {
                        Ok(response) => drop(responses.lock().expect(lock).insert(index, response)),
                        Err(refusal) => drop(first_error.lock().expect(lock).get_or_insert(refusal)),
                    }
                }
            });
        }
    });
    match first_error.into_inner().expect(lock) {
        Some(refusal) => Err(refusal),
        None => Ok(inputs.iter().zip(responses.into_inner().expect(lock).into_values()).collect()),
    }
}
