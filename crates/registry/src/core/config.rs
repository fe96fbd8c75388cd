//! The configuration of a scope: compatibility, normalization, and the metadata and rules that are added to schemas.

mod update;

use schema::compatibility::{Level, Policy};
use schema::contract::{Metadata, RuleSet, effective_metadata, effective_rule_set};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::core::names::Scope;
use crate::core::state::State;

pub(crate) use update::{ConfigUpdate, Field};

/// The compatibility level if none is configured.
pub(crate) const DEFAULT_LEVEL: Level = Level::Backward;

/// The configuration of one scope. Absent fields are inherited from the parent scope.
///
/// This type is both the value of a `CONFIG` record and the response of `GET /config`. Levels and policies are stored
/// as strings, because another registry may write values that this registry does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Config {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) alias: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) alias_for_deks: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) normalize: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) validate_fields: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) validate_new_schemas: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) validate_rules: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) compatibility_level: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) compatibility_policy: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) compatibility_group: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) default_metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) override_metadata: Option<Metadata>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) default_rule_set: Option<RuleSet>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) override_rule_set: Option<RuleSet>,
    /// Unknown fields, from other versions of the format. Does not include `subject`.
    #[serde(flatten)]
    pub(crate) other: Map<String, Value>,
}

impl Config {
    /// The configuration in effect for a scope: its own fields, then those of each parent scope, then the defaults.
    pub(crate) fn effective(state: &State, scope: &Scope) -> Self {
        let scopes = std::iter::successors(Some(scope.clone()), Scope::parent);
        let mut merged = scopes
            .filter_map(|scope| state.config(&scope))
            .fold(Self::default(), |child, parent| Self::merged(parent, &child));
        merged.compatibility_level.get_or_insert_with(|| DEFAULT_LEVEL.as_str().to_owned());
        merged
    }

    /// Merges two configurations. The fields of `child` take precedence.
    fn merged(parent: &Self, child: &Self) -> Self {
        fn either<T: Clone>(child: Option<&T>, parent: Option<&T>) -> Option<T> {
            child.or(parent).cloned()
        }
        let mut other = parent.other.clone();
        other.extend(child.other.clone());
        Self {
            // An alias applies to one subject, so it is not inherited.
            alias: child.alias.clone(),
            alias_for_deks: child.alias_for_deks.clone(),
            normalize: child.normalize.or(parent.normalize),
            validate_fields: child.validate_fields.or(parent.validate_fields),
            validate_new_schemas: child.validate_new_schemas.or(parent.validate_new_schemas),
            validate_rules: child.validate_rules.or(parent.validate_rules),
            compatibility_level: either(child.compatibility_level.as_ref(), parent.compatibility_level.as_ref()),
            compatibility_policy: either(child.compatibility_policy.as_ref(), parent.compatibility_policy.as_ref()),
            compatibility_group: either(child.compatibility_group.as_ref(), parent.compatibility_group.as_ref()),
            default_metadata: effective_metadata(
                parent.default_metadata.as_ref(),
                child.default_metadata.as_ref(),
                None,
            ),
            override_metadata: effective_metadata(
                parent.override_metadata.as_ref(),
                child.override_metadata.as_ref(),
                None,
            ),
            default_rule_set: effective_rule_set(
                parent.default_rule_set.as_ref(),
                child.default_rule_set.as_ref(),
                None,
            ),
            override_rule_set: effective_rule_set(
                parent.override_rule_set.as_ref(),
                child.override_rule_set.as_ref(),
                None,
            ),
            other,
        }
    }

    /// The compatibility level, or the default level if another registry wrote an unknown value.
    pub(crate) fn level(&self) -> Level {
        self.compatibility_level.as_deref().and_then(Level::from_name).unwrap_or(DEFAULT_LEVEL)
    }

    pub(crate) fn policy(&self) -> Policy {
        match self.compatibility_policy.as_deref() {
            Some(policy) if policy.eq_ignore_ascii_case("LENIENT") => Policy::Lenient,
            _ => Policy::Strict,
        }
    }

    /// Whether this configuration adds metadata or rules to new schemas.
    pub(crate) fn adds_metadata_or_rules(&self) -> bool {
        self.default_metadata.is_some()
            || self.override_metadata.is_some()
            || self.default_rule_set.is_some()
            || self.override_rule_set.is_some()
    }
}
