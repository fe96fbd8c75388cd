//! The desired and observed state that the released structs [`Desired`] and [`Observed`] have no field for.
//!
//! Programs build those structs with literals, so they cannot gain a field. Each stores its extension in a member that
//! is `#[non_exhaustive]`. A wrapper would not do: a program that calls the released `Desired::of`, `observe` and `plan`
//! would lose the extension, and get a wrong plan for a manifest that uses newer keys.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::acl::model::ObservedAuthorizer;
use super::ownership::baseline::Baselines;
use super::selection::Selection;
use super::state::{Desired, Observed};
use super::subject::deletion::DeletableSubjects;
use super::subject::model::{DesiredSubject, Subject};
use crate::model::revision::CommitId;

/// Extends [`Desired`]. Its serialized form is part of the digest, so each field is skipped while it has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct DesiredExtension {
    /// The subjects that only keys with a `key_version` use.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) pinned_key_subjects: BTreeSet<String>,
    /// The earlier versions of managed subjects, by pinned subject.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) earlier_versions: BTreeMap<Subject, DesiredSubject>,
    /// The resources to which the plan is limited. It is an option of the command.
    #[serde(skip)]
    pub(crate) selection: Option<Selection>,
    /// The subjects to delete permanently; empty for all that are deleted. It is an option of the command.
    #[serde(skip)]
    pub(crate) purge: Option<BTreeSet<String>>,
}

/// Extends [`Observed`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ObservedExtension {
    /// The last applied commit of the manifest, by environment.
    #[serde(skip)]
    pub(crate) last_applied: BTreeMap<String, CommitId>,
    /// Read together with the ownership records.
    #[serde(skip)]
    pub(crate) baselines: Baselines,

    /// The state of the subjects that the plan may delete.
    #[serde(skip)]
    pub(crate) deletable: DeletableSubjects,
}

impl Desired {
    /// Whether a subject gets no further version, because no writer needs the id of its declared schema.
    pub(crate) fn keeps_versions(&self, subject: &Subject) -> bool {
        self.extension().pinned_key_subjects.contains(subject.as_str())
    }

    pub(crate) fn extension(&self) -> &DesiredExtension {
        &self.connector_rules.extension
    }

    pub(crate) fn extension_mut(&mut self) -> &mut DesiredExtension {
        &mut self.connector_rules.extension
    }
}

impl Observed {
    pub(crate) fn extension(&self) -> &ObservedExtension {
        &self.authorizer.extension
    }

    pub(crate) fn extension_mut(&mut self) -> &mut ObservedExtension {
        &mut self.authorizer.extension
    }

    /// Replaces the settings of the authorizer, and keeps the extension.
    pub(crate) fn set_authorizer(&mut self, authorizer: ObservedAuthorizer) {
        let extension = std::mem::take(&mut self.authorizer.extension);
        self.authorizer = ObservedAuthorizer { extension, ..authorizer };
    }
}

/// Serializes the member of [`Desired`] that stores its extension as that extension alone.
pub(super) mod of_desired {
    use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

    use crate::resource::connector::model::ConnectorRules;

    /// Whether the extension declares nothing. It can still have fields that are never serialized.
    pub(crate) fn is_empty(rules: &ConnectorRules) -> bool {
        serde_json::to_string(&rules.extension).is_ok_and(|json| json == "{}")
    }

    pub(crate) fn serialize<S: Serializer>(rules: &ConnectorRules, serializer: S) -> Result<S::Ok, S::Error> {
        rules.extension.serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ConnectorRules, D::Error> {
        Ok(ConnectorRules { extension: Box::deserialize(deserializer)?, ..ConnectorRules::default() })
    }
}
