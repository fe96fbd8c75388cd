//! Partial updates of a configuration.

use schema::compatibility::Level;
use schema::contract::{Metadata, RuleSet};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::Config;
use crate::core::error::{ApiError, truncated};
use crate::core::names::Subject;

/// One field of an update.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Field<T> {
    /// The field is omitted, and keeps its value.
    #[default]
    Absent,
    /// The field is `null`, which clears its value.
    Null,
    Value(T),
}

impl<T> Field<T> {
    fn value(&self) -> Option<&T> {
        match self {
            Self::Value(value) => Some(value),
            Self::Absent | Self::Null => None,
        }
    }

    fn from_option(value: Option<&T>) -> Self
    where
        T: Clone,
    {
        value.map_or(Self::Absent, |value| Self::Value(value.clone()))
    }

    fn is_unset(&self) -> bool {
        self.value().is_none()
    }
}

impl<T: Clone> Field<T> {
    fn update(&self, field: &mut Option<T>) {
        match self {
            Self::Absent => {}
            Self::Null => *field = None,
            Self::Value(value) => *field = Some(value.clone()),
        }
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Field<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Option::deserialize(deserializer)?.map_or(Self::Null, Self::Value))
    }
}

impl<T: Serialize> Serialize for Field<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.value().serialize(serializer)
    }
}

/// The request and response body of `PUT /config`. Absent fields keep their value, and `null` clears a field.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct ConfigUpdate {
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) alias: Field<String>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) alias_for_deks: Field<String>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) normalize: Field<bool>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) validate_fields: Field<bool>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) validate_new_schemas: Field<bool>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) validate_rules: Field<bool>,
    #[serde(alias = "compatibilityLevel", skip_serializing_if = "Field::is_unset")]
    pub(crate) compatibility: Field<String>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) compatibility_policy: Field<String>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) compatibility_group: Field<String>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) default_metadata: Field<Metadata>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) override_metadata: Field<Metadata>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) default_rule_set: Field<RuleSet>,
    #[serde(skip_serializing_if = "Field::is_unset")]
    pub(crate) override_rule_set: Field<RuleSet>,
}

impl ConfigUpdate {
    /// The update that produces `config` from an empty configuration. `PUT /config` responds in this form.
    pub(crate) fn from_config(config: &Config) -> Self {
        Self {
            alias: Field::from_option(config.alias.as_ref()),
            alias_for_deks: Field::from_option(config.alias_for_deks.as_ref()),
            normalize: Field::from_option(config.normalize.as_ref()),
            validate_fields: Field::from_option(config.validate_fields.as_ref()),
            validate_new_schemas: Field::from_option(config.validate_new_schemas.as_ref()),
            validate_rules: Field::from_option(config.validate_rules.as_ref()),
            compatibility: Field::from_option(config.compatibility_level.as_ref()),
            compatibility_policy: Field::from_option(config.compatibility_policy.as_ref()),
            compatibility_group: Field::from_option(config.compatibility_group.as_ref()),
            default_metadata: Field::from_option(config.default_metadata.as_ref()),
            override_metadata: Field::from_option(config.override_metadata.as_ref()),
            default_rule_set: Field::from_option(config.default_rule_set.as_ref()),
            override_rule_set: Field::from_option(config.override_rule_set.as_ref()),
        }
    }

    /// Returns the configuration with this update applied.
    pub(crate) fn apply(&self, current: &Config) -> Config {
        let mut config = current.clone();
        self.alias.update(&mut config.alias);
        self.alias_for_deks.update(&mut config.alias_for_deks);
        self.normalize.update(&mut config.normalize);
        self.validate_fields.update(&mut config.validate_fields);
        self.validate_new_schemas.update(&mut config.validate_new_schemas);
        self.validate_rules.update(&mut config.validate_rules);
        self.compatibility.update(&mut config.compatibility_level);
        self.compatibility_policy.update(&mut config.compatibility_policy);
        self.compatibility_group.update(&mut config.compatibility_group);
        self.default_metadata.update(&mut config.default_metadata);
        self.override_metadata.update(&mut config.override_metadata);
        self.default_rule_set.update(&mut config.default_rule_set);
        self.override_rule_set.update(&mut config.override_rule_set);
        config
    }

    /// Validates the update, and converts its level and policy to upper case. Fails if the level, the policy, an alias
    /// or a rule set is invalid.
    pub(crate) fn validated(mut self) -> Result<Self, ApiError> {
        if let Field::Value(level) = &mut self.compatibility {
            let known = Level::from_name(level).ok_or_else(|| ApiError::InvalidCompatibilityLevel(truncated(level)))?;
            known.as_str().clone_into(level);
        }
        if let Field::Value(policy) = &mut self.compatibility_policy {
            policy.make_ascii_uppercase();
            if !matches!(policy.as_str(), "STRICT" | "LENIENT") {
                return Err(ApiError::InvalidCompatibilityPolicy(truncated(policy)));
            }
        }
        for alias in [&self.alias, &self.alias_for_deks].into_iter().filter_map(Field::value) {
            alias.parse::<Subject>()?;
        }
        let rules = [&self.default_rule_set, &self.override_rule_set];
        let reason = rules.into_iter().filter_map(Field::value).find_map(RuleSet::fault);
        reason.map_or(Ok(self), |reason| Err(ApiError::InvalidRuleSet(reason)))
    }
}
