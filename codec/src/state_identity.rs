//! The identity of a state store: everything that its content depends on, apart from its input records.
//!
//! Every changelog partition records the identity of its writer. `lint --against`, `plan` and the service all call
//! [`StateIdentity::adopt`] to decide whether a flow can continue with that state. The schemas of the values are
//! recorded and compared separately, by [`state_schema`](crate::state_schema).
//!
//! Definitions are recorded as digests, so the strings that they are hashed from must never change.
//!
//! * `source`: Rust source as tokens, without comments and formatting.
//! * `functions`: the items of a `functions` file that an expression can reach.

mod functions;
mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::internal::description::WINDOW;
use crate::internal::migration::EARLIER_PARTIALS;
use crate::internal::reported;
pub use functions::{FunctionIndex, Reachable};
pub use source::{included_paths, references, tokens};

/// The record key of a [`StateIdentity`]. It shares the prefix of recorded offsets, which earlier releases skip during
/// a restore.
pub const KEY: &[u8] = b"\xff\xfftopology-offsets-identity";
const VERSION: u8 = 1;

/// The property of an aggregation that is `true` if it can retract the last row of a group.
pub const EMPTY_GROUPS: &str = "whether its groups can become empty";

/// The property that a migration to a longer grace period records: the event time up to which windows had closed.
pub(crate) const CLOSED_UNTIL: &str = "closed until";

/// The property in which migrations list the earlier windows of an aggregation. The number is the format version.
pub(crate) const EARLIER_WINDOWS: &str = "earlier windows 1";

/// Property values, keyed by a description that names the property in error messages. When two identities are compared,
/// a property that only one of them has is ignored.
pub type Properties = BTreeMap<String, String>;

/// What the content of one state store depends on. Its record value is a version byte followed by JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateIdentity {
    /// The current name of its stage.
    pub stage: String,
    /// How its keys and values are encoded. The properties of earlier versions remain in the record.
    pub properties: Properties,
    /// The grace period of its windows, in milliseconds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub grace: u64,
    /// The functions of an aggregation, in the order of their encodings.
    #[serde(default, skip_serializing_if = "is_default")]
    pub fields: Vec<AccumulatorField>,
    /// The computations that the store takes part in, keyed by names that do not change when a stage is renamed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub dependencies: BTreeMap<String, Dependency>,
    /// The settings of the service. [`resolve`](Self::resolve) consumes them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub settings: Vec<SettingValue>,
    /// Whether the store had no entries when this was recorded.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_empty: bool,
}

/// One function in the accumulator of an aggregation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccumulatorField {
    /// The result field; empty if the result is the whole value.
    pub name: String,
    /// The earlier names of that field.
    #[serde(default, skip_serializing_if = "is_default")]
    pub aliases: Vec<String>,
    /// A digest of the function and its type.
    pub format: String,
    /// A digest of its arguments, and of its input in a `cogroup`.
    pub arguments: String,
}

/// A computation that must give the same result as it did for the existing state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dependency {
    /// Why the result must not change.
    pub kind: DependencyKind,
    /// The current name of the stage whose results would be wrong.
    pub stage: String,
    /// The digest of its definition, followed by the digests for the earlier names of renamed fields or topics.
    pub digests: Vec<String>,
    /// Its stages in order, each with a digest that covers its inputs. They are used only to name the changed stage in
    /// an error.
    #[serde(default, skip_serializing_if = "is_default")]
    pub steps: Vec<(String, String)>,
    /// The functions, settings and details of schemas that its expressions use.
    #[serde(default, skip_serializing_if = "is_default")]
    pub properties: Properties,
    /// The identifiers in its expressions that can refer to functions and settings. [`StateIdentity::resolve`] consumes
    /// them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub names: Option<BTreeSet<String>>,
}

/// Why a store depends on a computation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DependencyKind {
    /// A table materializes a topic.
    Topic,
    /// An aggregation retracts a row by computing it again.
    Retractions,
    /// Before deleting a row from a table or a compacted topic, the stage recomputes the row to check that it was
    /// written.
    Deletions,
    /// An aggregation compares new values with stored hashes or ranks.
    Comparisons,
}

/// One setting of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingValue {
    /// The name of its field in Rust.
    pub name: String,
    /// Its value, if that is known.
    #[serde(default, skip_serializing_if = "is_default")]
    pub value: Option<String>,
    /// Its default; `None` if the value is known to come from another source.
    #[serde(default, skip_serializing_if = "is_default")]
    pub default: Option<String>,
    /// Whether it is a secret, of which only a 16-bit digest is recorded.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_secret: bool,
}

/// Why a flow cannot continue with its state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IncompatibleEdit {
    /// The stage whose results would be wrong.
    pub stage: String,
    /// What has changed, and why that matters.
    pub reason: String,
}

impl StateIdentity {
    /// Encodes the record value.
    ///
    /// # Panics
    ///
    /// Never: all maps have string keys.
    pub fn to_bytes(&self) -> Vec<u8> {
        [vec![VERSION], serde_json::to_vec(self).expect("an identity has only strings, numbers and lists")].concat()
    }

    /// Decodes a record value; `None` if it is corrupt or has a later format.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        serde_json::from_slice(bytes.strip_prefix(&[VERSION])?).ok()
    }

    /// Completes a declared identity with the functions and setting values that its expressions use. The service does
    /// this at run time, because both can change without another run of `topology generate`.
    #[must_use]
    pub fn resolve(mut self, functions: &FunctionIndex<'_>) -> Self {
        let settings = std::mem::take(&mut self.settings);
        for (name, dependency) in &mut self.dependencies {
            let Some(names) = dependency.names.take() else { continue };
            let reachable = functions.reachable(names.iter().map(String::as_str));
            if name == reported::UPSTREAM_CODE {
                dependency.steps = reachable.named_digests();
                continue;
            }
            let is_used = |word: &str| names.contains(word) || reachable.words.contains(word);
            if names.iter().map(String::as_str).chain(reachable.words.iter().copied()).any(is_settings) {
                let used = settings.iter().filter(|setting| is_used(setting.name.trim_start_matches("r#")));
                dependency.properties.extend(used.flat_map(SettingValue::properties));
            }
            dependency.properties.extend(reachable.properties().into_iter().chain(functions.glob_imports()));
            // A new item in `functions` can shadow a glob-imported name. Record this property even if no code is
            // reachable, because a property that only one identity has is not compared.
            if functions.has_glob_imports() {
                dependency.properties.entry("the code in `functions`".to_owned()).or_insert_with(|| digest([""; 0]));
            }
        }
        self
    }

    /// Checks that a store with this identity can continue with state that has the identity `recorded`. Returns the
    /// identity to record from now on, which preserves the recorded order of the fields.
    ///
    /// # Errors
    ///
    /// Returns the first reason why results would be wrong.
    pub fn adopt(&self, recorded: &Self) -> Result<Self, IncompatibleEdit> {
        // The grace period is checked even for an empty store, because closed windows leave no entries.
        if self.grace > recorded.grace {
            return Err(self.refuse("its grace period is longer, so closed windows would reopen without their values"));
        }
        let mut adopted = self.clone();
        if let Some(order) = self.order_of(recorded) {
            adopted.fields = reordered(&self.fields, &order);
        }
        if adopted.fields != self.fields {
            let names = self.fields.iter().map(|field| (field.name.clone(), String::new()));
            reported::record(&mut adopted, reported::DECLARED_ORDER, names.collect());
        }
        for what in [CLOSED_UNTIL, EARLIER_PARTIALS] {
            adopted.properties.extend(recorded.properties.get(what).map(|value| (what.to_owned(), value.clone())));
        }
        if let Some(list) = recorded.properties.get(EARLIER_WINDOWS)
            && self.properties.get(WINDOW) == recorded.properties.get(WINDOW)
        {
            adopted.properties.insert(EARLIER_WINDOWS.to_owned(), list.clone());
        }
        if !recorded.is_empty {
            self.check(recorded)?;
            adopted.properties = recorded.properties.clone().into_iter().chain(adopted.properties).collect();
        }
        Ok(adopted)
    }

    /// Like [`adopt`](Self::adopt), but takes an encoded record value. `is_empty` overrides the recorded flag.
    ///
    /// # Errors
    ///
    /// Fails as `adopt` does, and if the record cannot be decoded.
    pub fn adopt_record(&self, record: &[u8], is_empty: Option<bool>) -> Result<Self, IncompatibleEdit> {
        let unknown =
            "the identity of its state is damaged or was recorded by a later release, so it cannot be checked";
        let recorded = Self::read(record).ok_or_else(|| self.refuse(unknown))?;
        self.adopt(&StateIdentity { is_empty: is_empty.unwrap_or(recorded.is_empty), ..recorded })
    }

    /// Whether this aggregation deletes a group when its last row is retracted. Earlier releases did not.
    pub fn deletes_empty_groups(&self) -> bool {
        self.properties.get(EMPTY_GROUPS).is_some_and(|value| value == "true")
    }

    /// For each field of `other`, the position of the same field here; `None` unless the fields correspond one to one. A field is
    /// identified by its name, else by an alias, else by its arguments.
    pub fn order_of(&self, other: &Self) -> Option<Vec<usize>> {
        let rules: [fn(&AccumulatorField, &AccumulatorField) -> bool; 3] = [
            |own, other| own.name == other.name,
            |own, other| own.aliases.contains(&other.name) || other.aliases.contains(&own.name),
            |own, other| own.format == other.format && own.arguments == other.arguments,
        ];
        let mut order: Vec<Option<usize>> = vec![None; other.fields.len()];
        for is_same in rules {
            for (position, field) in other.fields.iter().enumerate() {
                let mut unused = (0..self.fields.len()).filter(|own| !order.contains(&Some(*own)));
                order[position] = order[position].or_else(|| unused.find(|own| is_same(&self.fields[*own], field)));
            }
        }
        let order: Vec<usize> = order.into_iter().collect::<Option<_>>()?;
        let has_formats = order.iter().zip(&other.fields).all(|(own, field)| self.fields[*own].format == field.format);
        (has_formats && order.len() == self.fields.len()).then_some(order)
    }

    fn check(&self, recorded: &Self) -> Result<(), IncompatibleEdit> {
        if let Some(what) = changed(&self.properties, &recorded.properties) {
            return Err(self.refuse(&format!("{what} has changed, so its state would be misread")));
        }
        if self.order_of(recorded).is_none() {
            return Err(self.refuse("its state has other aggregate functions, or has them in other fields or types"));
        }
        self.dependencies.iter().try_for_each(|(name, own)| {
            let reason = own.difference(recorded.dependencies.get(name));
            reason.map_or(Ok(()), |reason| Err(IncompatibleEdit { stage: own.stage.clone(), reason }))
        })
    }

    fn refuse(&self, reason: &str) -> IncompatibleEdit {
        IncompatibleEdit { stage: self.stage.clone(), reason: reason.to_owned() }
    }
}

impl Dependency {
    pub(crate) fn difference(&self, recorded: Option<&Self>) -> Option<String> {
        let Some(recorded) = recorded else {
            let reason = "it would retract existing rows that it has never added";
            return (self.kind == DependencyKind::Retractions).then(|| reason.to_owned());
        };
        let what = if self.digests.iter().any(|digest| recorded.digests.contains(digest)) {
            changed(&self.properties, &recorded.properties)?.to_owned()
        } else {
            let is_new = |(_, own): &&(String, String)| recorded.steps.iter().all(|(_, digest)| digest != own);
            // Prefer to name an added stage: by reading an upstream store's values, it can change that store's digest.
            let is_added = |(own, _): &&(String, String)| recorded.steps.iter().all(|(stage, _)| stage != own);
            match self.steps.iter().filter(is_new).find(is_added).or_else(|| self.steps.iter().find(is_new)) {
                Some((stage, _)) if *stage != self.stage => format!("stage `{stage}` or its input"),
                _ => "its definition or its input".to_owned(),
            }
        };
        let consequence = match self.kind {
            DependencyKind::Topic => "it would retain the rows of another topic",
            DependencyKind::Retractions => "it would retract other values than it has added",
            DependencyKind::Deletions => "rows that it has written would never be deleted",
            DependencyKind::Comparisons => "new values cannot be compared with the stored hashes or ranks",
        };
        Some(format!("{what} has changed, so {consequence}"))
    }
}

impl SettingValue {
    /// The default has its own entry, because `plan` cannot know whether a deployment overrides it.
    fn properties(&self) -> impl Iterator<Item = (String, String)> {
        let default = self.default.as_ref().filter(|default| self.value.as_ref().is_none_or(|value| value == *default));
        [("the setting", self.value.as_ref()), ("the value of the setting", default)].into_iter().filter_map(
            |(what, value)| {
                let mut digest = digest([self.name.as_str(), value?]);
                digest.truncate(if self.is_secret { 4 } else { usize::MAX });
                Some((format!("{what} `{}`", self.name), digest))
            },
        )
    }
}

impl fmt::Display for IncompatibleEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot migrate stage `{}`: {}", self.stage, self.reason)
    }
}

impl std::error::Error for IncompatibleEdit {}

/// Whether an identifier names the settings variable or a settings type.
pub fn is_settings(name: &str) -> bool {
    name == "settings" || name.ends_with("Settings")
}

/// Hashes a sequence of strings to 16 hexadecimal digits. The result is the same in every release, and ignores carriage
/// returns.
pub fn digest<S: AsRef<str>>(parts: impl IntoIterator<Item = S>) -> String {
    let fold = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    // FNV-1a, with the separator 0xff, which never occurs in UTF-8.
    let hash = parts.into_iter().fold(0xcbf2_9ce4_8422_2325, |hash, part| {
        part.as_ref().bytes().filter(|byte| *byte != b'\r').chain([0xff]).fold(hash, fold)
    });
    format!("{:016x}", (hash ^ (hash >> 32)).wrapping_mul(0xd6e8_feb8_6659_fd93))
}

/// Permutes the first `order.len()` items by the indexes in `order`, and leaves the remaining items in place.
///
/// # Panics
///
/// If there are fewer items than indexes.
pub fn reordered<T: Clone>(items: &[T], order: &[usize]) -> Vec<T> {
    order.iter().map(|position| &items[*position]).chain(&items[order.len()..]).cloned().collect()
}

pub(crate) fn changed<'p>(own: &'p Properties, recorded: &Properties) -> Option<&'p str> {
    let mut changed = own.iter().filter(|(what, value)| recorded.get(*what).is_some_and(|other| other != *value));
    changed.next().map(|(what, _)| what.as_str())
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[cfg(test)]
mod tests;
