//! Exports an archive from a registry, and imports its missing parts into another.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use schema::internal::CollectMap as _;
use serde_json::{Map, Value};
use topology::internal::ir::Mode;

use super::{Archive, ArchivedSubject, ImportPlan, Imported, Settings, Watch};
use crate::client::registry::Client;
use crate::client::registry::concurrency::try_concurrently;
use crate::client::registry::wire::{Config, NewSchema, Refusal, SchemaVersion, Scope};
use crate::model::error::Reason;

impl Client {
    /// Exports all subjects that start with `prefix`, which may name a context; `:*:` selects all contexts. Aliases of
    /// these subjects are included if the registry reports them. The archive has every version, or this fails.
    pub fn archive(&self, prefix: &str) -> Result<Archive, Refusal> {
        let mut archive = Archive { global: self.settings(Scope::Global)?, ..Archive::default() };
        let contexts = self.contexts()?;
        // A registry without contexts would take the wildcard for the start of a name.
        let prefix = prefix
            .strip_prefix(":*:")
            .filter(|_| contexts.is_empty() && !self.url().contains("/contexts/"))
            .unwrap_or(prefix);
        for (name, (config, versions)) in self.every_subject(prefix)? {
            let settings = Settings { config: fields(&config), mode: None };
            let versions = versions.into_iter().map(|version| (version.version, version)).collect_map();
            archive.subjects.insert(name, ArchivedSubject { settings, versions });
        }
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
        let modes = try_concurrently(&names, |name| self.mode_if_supported(Scope::Subject(name)))?;
        for (subject, (_, mode)) in archive.subjects.values_mut().zip(modes) {
            subject.settings.mode = mode;
        }
        Ok(archive)
    }

    fn settings(&self, scope: Scope<'_>) -> Result<Settings, Refusal> {
        let config = self.config(scope)?.map_or_default(|config| fields(&config));
        Ok(Settings { config, mode: self.mode_if_supported(scope)? })
    }

    fn mode_if_supported(&self, scope: Scope<'_>) -> Result<Option<String>, Refusal> {
        match self.mode(scope) {
            // Karapace supports only the global mode.
            Err(refusal) if refusal.is_unknown_request() => Ok(None),
            response => response,
        }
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
