//! The current state of registry subjects.

use std::collections::BTreeMap;

use schema::Format;
use schema::compatibility::{Level, Policy};
use serde::{Deserialize, Serialize};
use topology::ir::{Metadata, RuleSet};

use crate::desired::Subject;

/// The current state of a registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedRegistry {
    /// Its base URL, without credentials.
    pub url: String,
    /// The global compatibility level.
    pub compatibility: Level,
    /// The global compatibility policy for JSON Schemas.
    #[serde(default)]
    pub policy: Policy,
    /// The declared subjects that exist or have a compatibility level.
    pub subjects: BTreeMap<Subject, ObservedSubject>,
}

/// The current state of a subject.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedSubject {
    /// Its newest version.
    pub latest: Option<Registered>,
    /// The version that matches the declared schema, if the registry finds one.
    pub declared_version: Option<u32>,
    /// The format of the newest version, if it is not the declared one.
    pub other_format: Option<String>,
    /// The subject-level compatibility level, if any.
    pub compatibility: Option<Level>,
    /// The subject-level compatibility policy, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    /// The metadata property that defines compatibility groups, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The subject-level `normalize` setting, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
    /// The subject-level mode, if it has one and the manifest declares one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    /// The effective mode, if the declared schema is not registered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_mode: Option<String>,
    /// The target subject, if this subject is an alias.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alias: Option<String>,
    /// The versions that an unregistered declared schema is compared with, oldest first: the latest version, and all
    /// that it must be compatible with.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<Earlier>,
    /// The result of the registry's own compatibility check, if it was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verdict: Option<Verdict>,
    /// Why this principal cannot read the subject or one of its references. All other fields are then empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub withheld: Option<String>,
}

impl ObservedSubject {
    /// The latest version, if the declared schema is not registered yet and will supersede it.
    pub(crate) fn outgoing(&self) -> Option<&Registered> {
        self.latest.as_ref().filter(|_| self.declared_version.is_none())
    }
}

/// A version of a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registered {
    /// The id that records carry.
    pub id: u32,
    /// The version within the subject, from 1.
    pub version: u32,
    /// The schema definition.
    pub schema: String,
    /// The schema metadata.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// The rule set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleSet>,
}

/// A version of a subject, with everything needed to parse it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Earlier {
    /// The version.
    pub version: u32,
    /// The schema format.
    pub format: Format,
    /// The schema definition.
    pub schema: String,
    /// Its direct and transitive references, in dependency order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<EarlierReference>,
    /// The properties of its metadata.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
}

/// A schema that an [`Earlier`] version references.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierReference {
    /// The name that the referencing schema uses.
    pub name: String,
    /// The subject.
    pub subject: String,
    /// Its version.
    pub version: u32,
    /// The schema definition.
    pub schema: String,
}

/// The result of a registry's compatibility check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// Whether it may be registered.
    pub is_compatible: bool,
    /// The registry's messages, verbatim.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "none_or_some")]
    pub messages: Vec<String>,
}

/// Registries write `null` for an empty list.
fn none_or_some<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}
