//! The requests about the classes of a worker: which it has, which keys they declare, and whether they accept a
//! configuration.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::json;

use super::client::{ConnectClient, RawConfig};
use crate::client::registry::encode;
use crate::client::registry::wire::Refusal;
use crate::model::error::Error;

/// A connector class that a worker has.
#[derive(Debug, Deserialize)]
pub(super) struct Class {
    pub(super) class: String,
    /// `source` or `sink`.
    #[serde(default, rename = "type")]
    pub(super) kind: String,
}

/// A worker's verdict on a configuration, with an entry for every key that it knows.
#[derive(Deserialize)]
pub(super) struct Validation {
    pub(super) configs: Vec<ValidatedKey>,
}

#[derive(Deserialize)]
pub(super) struct ValidatedKey {
    pub(super) definition: Option<KeyDefinition>,
    pub(super) value: Option<ValidatedValue>,
}

#[derive(Deserialize)]
pub(super) struct KeyDefinition {
    pub(super) name: String,
    #[serde(rename = "type")]
    kind: String,
}

#[derive(Deserialize)]
pub(super) struct ValidatedValue {
    pub(super) name: String,
    /// The value after the worker's config providers have resolved it, which may be a secret.
    pub(super) value: Option<String>,
    #[serde(default)]
    pub(super) errors: Vec<String>,
}

impl KeyDefinition {
    pub(super) fn is_password(&self) -> bool {
        self.kind == "PASSWORD"
    }
}

impl Class {
    /// Whether a name selects this class. A worker also accepts the simple name, with or without `Connector`.
    pub(super) fn is_named(&self, name: &str) -> bool {
        let simple = self.class.rsplit(['.', '$']).next().unwrap_or_default();
        name == self.class || name == simple || simple.strip_suffix("Connector") == Some(name)
    }
}

impl ConnectClient {
    pub(super) fn classes(&self) -> Result<Vec<Class>, Error> {
        self.request("GET", "/connector-plugins", None).map_err(|refusal| self.error("list its plugins", refusal))
    }

    /// The keys that a class declares as passwords; `None` if the worker does not say.
    pub(super) fn password_keys(&self, class: &str) -> Option<BTreeSet<String>> {
        let path = format!("/connector-plugins/{}/config", encode(class));
        let keys: Vec<KeyDefinition> = self.request("GET", &path, None).ok()?;
        Some(keys.into_iter().filter(KeyDefinition::is_password).map(|key| key.name).collect())
    }

    /// Validates a configuration, which must have `name` and `connector.class`. Nothing changes on the worker.
    pub(super) fn validate(&self, class: &str, config: &RawConfig) -> Result<Validation, Refusal> {
        self.request("PUT", &format!("/connector-plugins/{}/config/validate", encode(class)), Some(&json!(config)))
    }
}
