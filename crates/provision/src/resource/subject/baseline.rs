//! Reads the versions and settings of subjects as baselines, and keeps a baseline in step with a manifest's own changes.

use std::collections::BTreeMap;

use schema::compatibility::Level;
use schema::internal::CollectMap as _;
use serde_json::Value;
use topology::internal::ir::Mode;

use super::diff::policy;
use super::model::{DesiredSubject, ObservedSubject};
use crate::client::registry::Client;
use crate::client::registry::wire::{Refusal, Scope};
use crate::model::error::{Error, Reason};
use crate::resource::change::Change;
use crate::resource::ownership::baseline::Baseline;

pub(crate) const COMPATIBILITY: &str = "compatibility";
const POLICY: &str = "compatibilityPolicy";
const GROUP: &str = "compatibilityGroup";
const NORMALIZE: &str = "normalize";
const MODE: &str = "mode";

/// The current state of each subject, or why this principal may not read it.
pub(crate) type SubjectStates = BTreeMap<String, Result<Baseline, String>>;

impl Client {
    /// Reads the current state of subjects, with four requests for each.
    pub(crate) async fn subject_states(&self, subjects: Vec<String>) -> Result<SubjectStates, Error> {
        if subjects.is_empty() {
            return Ok(SubjectStates::new());
        }
        let Some(level) = self.observe_settings().await?.map(|registry| registry.compatibility) else {
            return Ok(subjects
                .into_iter()
                .map(|name| (name, Err("the global settings are withheld".to_owned())))
                .collect_map());
        };
        let requests: Vec<_> =
            subjects.into_iter().map(|name| move |client: &Self| (client.subject_state(&name, level), name)).collect();
        let responses = self.read_each(requests).await;
        let states = responses.into_iter().map(|(state, name)| match state {
            Ok(state) => Ok((name, Ok(state))),
            Err(Refusal { reason: Reason::Authorization(why), .. }) => Ok((name, Err(why))),
            Err(refusal) => Err(self.error(&format!("describe subject `{name}`"), refusal)),
        });
        states.collect()
    }

    fn subject_state(&self, name: &str, inherited: Level) -> Result<Baseline, Refusal> {
        let mut state = Baseline::inheriting(inherited);
        if let Some(latest) = self.latest(name)? {
            state.versions.extend(self.versions_up_to(name, latest.version)?.into_iter().map(|number| (number, None)));
            state.versions.insert(latest.version, Some(latest.id));
        }
        let config = self.config(Scope::Subject(name))?.unwrap_or_default();
        state.set(COMPATIBILITY, config.compatibility.map(level_name));
        state.set(POLICY, config.policy.map(policy));
        state.set(GROUP, config.group);
        state.set(NORMALIZE, config.normalize.map(|flag| flag.to_string()));
        state.set("alias", config.alias);
        for (key, value) in config.others {
            match value {
                Value::Null => {}
                Value::String(text) => state.set(&key, Some(text)),
                value => state.set(&key, Some(value.to_string())),
            }
        }
        match self.mode(Scope::Subject(name)) {
            Err(refusal) if refusal.is_unknown_request() => {}
            mode => state.set(MODE, mode?),
        }
        Ok(state)
    }

    /// The version of a subject that has this schema id. Some registries omit it from the response to a registration.
    pub(crate) fn version_with_id(&self, subject: &str, id: u32) -> Result<Option<u32>, Refusal> {
        for version in self.versions(subject, false)?.into_iter().rev() {
            if self.version(subject, version, false)?.is_some_and(|found| found.id == id) {
                return Ok(Some(version));
            }
        }
        Ok(None)
    }
}

impl Baseline {
    /// The baseline of a subject without versions and settings.
    pub(crate) fn inheriting(level: Level) -> Self {
        let mut baseline = Self::default();
        baseline.inherit(level);
        baseline
    }

    pub(crate) fn inherit(&mut self, level: Level) {
        self.inherited = Some(level_name(level));
    }

    /// Removes the level `NONE`, for a registry that does not report it.
    pub(crate) fn forget_level_none(&mut self) {
        self.settings.retain(|key, value| key != COMPATIBILITY || value != Level::None.as_str());
    }

    /// Adds a version. It replaces a deleted version of the same schema.
    pub(crate) fn register(&mut self, version: u32, id: u32) {
        self.versions.retain(|_, known| *known != Some(id));
        self.versions.insert(version, Some(id));
    }

    /// Adds a completed change other than a registration.
    pub(crate) fn follow(&mut self, change: &Change) {
        match change {
            Change::SetCompatibility(change) => self.set(COMPATIBILITY, change.after.map(level_name)),
            Change::SetMode(change) => self.set(MODE, Some(change.after.as_str().to_owned())),
            Change::ConfigureSubject(change) => {
                for (key, value) in &change.config {
                    self.set(key, value.after.clone());
                }
            }
            Change::DeleteVersion(change) => {
                self.versions.remove(&change.version);
            }
            _ => {}
        }
    }

    /// Adds what a plan has found to be as declared. An interrupted run or an earlier release may have applied it.
    pub(crate) fn catch_up(&mut self, wanted: &DesiredSubject, seen: &ObservedSubject) {
        let mut current = Self::default();
        current.set(COMPATIBILITY, seen.compatibility.map(level_name));
        current.set(POLICY, seen.policy.map(policy));
        current.set(GROUP, seen.group.clone());
        current.set(NORMALIZE, seen.normalize.map(|flag| flag.to_string()));
        current.set(MODE, seen.mode.clone());
        self.accept_declared_settings(wanted, &current);
        match (seen.declared_version, &seen.latest) {
            (Some(version), Some(latest)) if latest.version == version => self.register(version, latest.id),
            (Some(version), _) => {
                self.versions.entry(version).or_default();
            }
            (None, _) => {}
        }
    }

    /// Takes over the settings of `current` that match the manifest.
    pub(crate) fn accept_declared_settings(&mut self, wanted: &DesiredSubject, current: &Self) {
        let implied = self.inherited.clone().filter(|_| wanted.has_settings());
        let declared = [
            (COMPATIBILITY, wanted.compatibility.map(level_name).or(implied)),
            (POLICY, wanted.policy.map(policy)),
            (GROUP, wanted.group.clone()),
            (NORMALIZE, wanted.normalize.map(|flag| flag.to_string())),
        ];
        let mode = wanted.mode.map(|mode| (MODE, (mode != Mode::ReadWrite).then(|| mode.as_str().to_owned())));
        for (key, value) in declared.into_iter().chain(mode) {
            if current.settings.get(key) == value.as_ref() {
                self.set(key, value);
            }
        }
    }

    fn set(&mut self, key: &str, value: Option<String>) {
        // Some registries report READWRITE for a subject without a mode.
        match value.filter(|value| key != MODE || value != Mode::ReadWrite.as_str()) {
            Some(value) => self.settings.insert(key.to_owned(), value),
            None => self.settings.remove(key),
        };
    }
}

fn level_name(level: Level) -> String {
    level.as_str().to_owned()
}
