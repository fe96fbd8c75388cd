//! The registry settings and the subjects that differ by environment.

use std::collections::BTreeMap;

use super::{Environment, SchemaId, Settings, Topology};
use crate::source::{Location, Spanned};

/// How the schemas of one environment differ from their declarations.
#[derive(Clone, Debug, Default)]
pub(crate) struct SchemaOverrides {
    /// The effective settings of each overridden schema, with the location of the whole override.
    pub(crate) settings: BTreeMap<SchemaId, Spanned<Settings>>,
    /// The schemas whose `subject` it lacks, each with the location of its `environments` key.
    pub(crate) absent: BTreeMap<SchemaId, Location>,
}

impl SchemaOverrides {
    pub(crate) fn is_empty(&self) -> bool {
        self.settings.is_empty() && self.absent.is_empty()
    }
}

impl Settings {
    /// These settings, with the absent ones taken from `declared`.
    pub(crate) fn or(self, declared: Self) -> Self {
        Self {
            compatibility: self.compatibility.or(declared.compatibility),
            policy: self.policy.or(declared.policy),
            mode: self.mode.or(declared.mode),
            normalize: self.normalize.or(declared.normalize),
            compatibility_group: self.compatibility_group.or(declared.compatibility_group),
            metadata: self.metadata.or(declared.metadata),
            rules: self.rules.or(declared.rules),
        }
    }
}

impl Environment {
    /// Whether it lacks the `subject` of a schema.
    pub fn lacks_subjects(&self) -> bool {
        !self.overrides.schemas.absent.is_empty()
    }
}

impl Topology {
    /// Whether the schemas of any environment differ from their declarations.
    pub(crate) fn has_schema_overrides(&self) -> bool {
        self.environments.iter().any(|environment| !environment.overrides.schemas.is_empty())
    }

    /// The location of a schema's `environments`, if that excludes its `subject` from the selected environment.
    pub(crate) fn subject_excluded_by(&self, schema: SchemaId) -> Option<Location> {
        self.selected_overrides()?.schemas.absent.get(&schema).copied()
    }

    /// Sets the registry settings to those of the environment with this index.
    pub(crate) fn configure_schemas(&mut self, environment: Option<usize>) {
        let own = environment.map(|index| &self.environments[index].overrides);
        for (id, declared) in &self.layers.schemas {
            let overridden = own.and_then(|own| own.schemas.settings.get(id));
            self.schemas[id.0].settings.clone_from(overridden.map_or(declared, |entry| &entry.value));
        }
    }
}
