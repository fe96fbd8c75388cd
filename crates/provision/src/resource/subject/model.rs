//! The declared state, the observed state and the changes of subjects.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::fmt;

use schema::Format;
use schema::compatibility::{Level, Policy};
use serde::{Deserialize, Serialize};
use topology::internal::ir::{self, Metadata, Mode, RuleSet, Settings, Topology};

use crate::client::registry::wire::Verdict;
use crate::model::config::Override;

/// Precedes the version in a pinned [`Subject`]. No subject name contains it.
const PIN_SEPARATOR: char = '\t';

/// The name of a registry subject: not empty, and without control characters.
///
/// Declared subjects follow the topic's subject name strategy, by default `<topic>-key` and `<topic>-value`. A
/// subject can be [pinned](Self::pin) to an earlier version, and is then a different map key with the same name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Subject(pub(crate) Box<str>);

/// A subject as declared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredSubject {
    /// The schema format.
    #[serde(default = "avro")]
    pub format: Format,
    /// The schema definition.
    pub schema: String,
    /// The schema references, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<DesiredReference>,
    /// The compatibility level; the registry's default if absent.
    pub compatibility: Option<Level>,
    /// How JSON Schemas are compared; the registry's default if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    /// The metadata property that defines compatibility groups, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// Whether schemas are normalised; the registry's default if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
    /// The subject mode; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<Mode>,
    /// The schema metadata; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// The rule set; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleSet>,
}

/// A reference from a schema to another subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredReference {
    /// The name that the referencing schema uses.
    pub name: String,
    /// The subject, which is declared too. It is pinned if the reference is to an earlier version.
    pub subject: Subject,
}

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

/// A subject whose compatibility level changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetCompatibility {
    /// The subject.
    pub subject: Subject,
    /// The current subject-level setting; the registry's default if absent.
    pub before: Option<Level>,
    /// The new level; the registry's default if absent.
    pub after: Option<Level>,
    /// Whether this comes before the subject's schema (looser) or after it (stricter).
    pub order: CompatibilityOrder,
}

/// When a subject's compatibility level changes, relative to the registration of its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CompatibilityOrder {
    /// Before it: the level gets looser, or neither looser nor stricter.
    BeforeSchema,
    /// After it: the level gets stricter.
    AfterSchema,
}

/// A subject whose other settings change: `compatibilityPolicy`, `compatibilityGroup`, `normalize`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigureSubject {
    /// The subject.
    pub subject: Subject,
    /// The changed settings, by their Confluent names.
    pub config: BTreeMap<String, Override>,
}

/// A subject whose mode changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetMode {
    /// The subject.
    pub subject: Subject,
    /// The current subject-level mode; that of its context if absent.
    pub before: Option<String>,
    /// The new mode.
    pub after: Mode,
}

/// A subject that gets a new version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterSchema {
    /// The subject.
    pub subject: Subject,
    /// The current latest version. Its id is 0 if an earlier step of the plan registers it.
    pub before: Option<Registered>,
    /// The schema to register.
    pub schema: String,
    /// The format, references, metadata and rules, unless it is a plain Avro schema.
    #[serde(flatten)]
    pub contract: Contract,
    /// The partitioning subject that this plan has to register first, to pin the id of the newest version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pinned_by: Option<Subject>,
}

/// Everything that is registered together with a schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contract {
    /// The schema format.
    #[serde(default = "avro", skip_serializing_if = "is_avro")]
    pub format: Format,
    /// The schema references, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<PlannedReference>,
    /// The schema metadata; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Metadata>,
    /// The rule set; left unchanged if absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<RuleSet>,
    /// Whether the registry should normalize the schema.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub normalize: Option<bool>,
}

/// A reference from a schema to a version of another subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedReference {
    /// The name that the referencing schema uses.
    pub name: String,
    /// The subject.
    pub subject: Subject,
    /// Its version; absent where this plan registers it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
}

/// A subject to delete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteSubject {
    /// Its name.
    pub subject: Subject,
}

/// A version of a subject to delete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteVersion {
    /// The subject.
    pub subject: Subject,
    /// The version.
    pub version: u32,
}

impl Default for Contract {
    fn default() -> Self {
        Self { format: avro(), references: Vec::new(), metadata: None, rules: None, normalize: None }
    }
}

fn avro() -> Format {
    Format::Avro
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_avro(format: &Format) -> bool {
    *format == Format::Avro
}

impl DesiredSubject {
    /// Creates a subject with no references and the registry's default settings.
    pub fn new(format: Format, schema: impl Into<String>) -> Self {
        Self {
            format,
            schema: schema.into(),
            references: Vec::new(),
            compatibility: None,
            policy: None,
            group: None,
            normalize: None,
            mode: None,
            metadata: None,
            rules: None,
        }
    }

    /// Whether the subject has settings other than its compatibility level.
    pub fn has_settings(&self) -> bool {
        self.policy.is_some() || self.group.is_some() || self.normalize.is_some()
    }

    pub(crate) fn of(topology: &Topology, ir::SubjectVersion { subject, pins, .. }: &ir::SubjectVersion) -> Self {
        let bare = Self {
            references: subject
                .references
                .iter()
                .zip(pins)
                .map(|((name, subject), pin)| DesiredReference {
                    name: name.clone(),
                    subject: Subject::pinned(subject, *pin),
                })
                .collect(),
            ..Self::new(subject.format, &*subject.text)
        };
        let Some(schema) = subject.schema else { return bare };
        let Settings { compatibility, policy, mode, normalize, compatibility_group, metadata, rules } =
            &topology[schema].settings;
        Self {
            compatibility: compatibility.as_ref().map(|level| level.value),
            policy: policy.as_ref().map(|policy| policy.value),
            group: compatibility_group.as_ref().map(|group| group.value.clone()),
            normalize: normalize.as_ref().map(|normalize| normalize.value),
            mode: mode.as_ref().map(|mode| mode.value),
            metadata: metadata.as_ref().map(|metadata| metadata.value.clone()),
            rules: rules.as_ref().map(|rules| rules.value.clone()),
            ..bare
        }
    }
}

impl Subject {
    /// The name as a string.
    pub fn as_str(&self) -> &str {
        self.0.split_once(PIN_SEPARATOR).map_or(&*self.0, |(name, _)| name)
    }

    /// The `version` under which the manifest declares the earlier version that this stands for.
    pub fn pin(&self) -> Option<u32> {
        self.0.split_once(PIN_SEPARATOR)?.1.parse().ok()
    }

    pub(crate) fn pinned(name: &str, version: Option<u32>) -> Self {
        // The padding sorts the versions of a subject numerically.
        Self(version.map_or_else(|| name.into(), |version| format!("{name}{PIN_SEPARATOR}{version:010}").into()))
    }

    pub(crate) fn unpinned(&self) -> Self {
        Self(self.as_str().into())
    }
}

impl RegisterSchema {
    /// The number by which other steps of the plan refer to the new version. The registry assigns a higher one if
    /// versions were deleted.
    pub(crate) fn planned_version(&self) -> u32 {
        self.before.as_ref().map_or(1, |before| before.version + 1)
    }
}

impl Borrow<str> for Subject {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl TryFrom<String> for Subject {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let pinned = text.split_once(PIN_SEPARATOR).filter(|(_, version)| version.parse::<u32>().is_ok());
        let name = pinned.map_or(text.as_str(), |(name, _)| name);
        if name.is_empty() || name.chars().any(char::is_control) {
            return Err(format!("{text:?} is not a subject name: it is empty or contains control characters"));
        }
        Ok(Self(text.into()))
    }
}

impl From<Subject> for String {
    fn from(subject: Subject) -> Self {
        subject.0.into()
    }
}
