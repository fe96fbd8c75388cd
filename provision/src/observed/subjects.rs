//! Subjects of a schema registry as they are.

use std::collections::BTreeMap;

use schema::Format;
use schema::compatibility::{Level, Policy};
use serde::{Deserialize, Serialize};
use topology::ir::{Metadata, RuleSet};

use crate::desired::Subject;

/// A registry as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedRegistry {
    /// Its base URL, without credentials.
    pub url: String,
    /// The level of subjects that have none of their own.
    pub compatibility: Level,
    /// How JSON Schemas of subjects without a policy of their own are compared.
    #[serde(default)]
    pub policy: Policy,
    /// The declared subjects that exist or have a level.
    pub subjects: BTreeMap<Subject, ObservedSubject>,
}

/// A subject as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedSubject {
    /// Its newest version.
    pub latest: Option<Registered>,
    /// The version that the declared schema is, if it is registered. The registry decides what is the same.
    pub declared_version: Option<u32>,
    /// The format of the newest version, if it is not the declared one.
    pub other_format: Option<String>,
    /// Its own level, if it has one.
    pub compatibility: Option<Level>,
    /// Its own policy, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    /// The property that parts its versions into groups, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Whether it normalises schemas, if it says so itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
    /// Its own mode, if it has one and the manifest declares one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    /// The mode that counts for it, if the declared schema is not registered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_mode: Option<String>,
    /// The subject that the registry takes its name for, if it is an alias.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alias: Option<String>,
    /// The versions that a declared schema that is not registered is compared with, oldest first: the newest, and those
    /// that it must fit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier: Vec<Earlier>,
    /// What the registry itself thinks of that schema, if it was asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verdict: Option<Verdict>,
    /// Why the registry keeps it, or one that it refers to, from this principal: a phrase. Then there is nothing above.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub withheld: Option<String>,
}

impl ObservedSubject {
    /// The newest version, if the declared schema is not registered yet and will follow it.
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
    /// The text.
    pub schema: String,
    /// What is stored beside it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// What serializers do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleSet>,
}

/// A version of a subject with everything that is needed to understand it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Earlier {
    /// The version.
    pub version: u32,
    /// How it is written.
    pub format: Format,
    /// The text.
    pub schema: String,
    /// The texts that it refers to, each after those that it refers to itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<EarlierReference>,
    /// The properties of its metadata.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub properties: BTreeMap<String, String>,
}

/// A text that an [`Earlier`] version refers to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierReference {
    /// The name in the texts.
    pub name: String,
    /// The subject.
    pub subject: String,
    /// Its version.
    pub version: u32,
    /// The text.
    pub schema: String,
}

/// A registry's opinion about a schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// Whether it may be registered.
    pub is_compatible: bool,
    /// Why not, word by word.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "none_or_some")]
    pub messages: Vec<String>,
}

/// Registries write `null` for an empty list.
fn none_or_some<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}
