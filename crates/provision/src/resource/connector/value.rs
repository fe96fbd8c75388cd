//! Translates between the values on a worker and their forms in plans and ownership records.
//!
//! A value with a variable is stored as it is written, with a hash of its result. The hash shows that the variable has
//! changed, even if the worker masks the value.

use std::collections::BTreeMap;

use pbkdf2::pbkdf2_hmac;
use schema::internal::CollectMap as _;
use sha2::Sha256;
use topology::internal::ir::{ConfigText, Connector};

use super::client::{ConnectClient, RawConfig};
use super::defaults::is_added;
use super::model::{ConnectorDefinition, ConnectorValue};
use super::settings::Lookup;
use super::written::{MARKER, WrittenConfigs};

/// Makes guessing slow, and still hashes the secrets of hundreds of connectors in a fraction of a second.
const ITERATIONS: u32 = 1024;

/// The values of the connectors on one Kafka cluster.
pub(super) struct Values {
    /// The key of the hashes, which therefore differ between clusters.
    key: String,
    lookup: Lookup,
    written: WrittenConfigs,
    hashes: BTreeMap<String, String>,
}

impl Values {
    pub(super) fn new(cluster_id: &str, client: &ConnectClient) -> Self {
        Self {
            key: format!("topology connector {cluster_id}"),
            lookup: client.lookup.clone(),
            written: client.written.clone(),
            hashes: BTreeMap::new(),
        }
    }

    fn hash(&mut self, value: &str) -> String {
        let key = self.key.as_bytes();
        let hash = self.hashes.entry(value.to_owned()).or_insert_with(|| {
            let mut bytes = [0; 16];
            pbkdf2_hmac::<Sha256>(value.as_bytes(), key, ITERATIONS, &mut bytes);
            format!("{:032x}", u128::from_be_bytes(bytes))
        });
        hash.clone()
    }

    fn filled(&self, key: &str, text: &ConfigText) -> Result<String, String> {
        // An unset secret of a CI system is usually passed as an empty variable.
        let lookup =
            |name: &str| (self.lookup)(name).filter(|value| !value.is_empty() || !ConfigText::is_secret_key(key));
        text.fill(lookup)
            .map_err(|missing| format!("`{key}` needs the environment variable `{}`, which is not set", missing.name))
    }

    /// The stored form of a declared configuration, or why it has none.
    pub(super) fn declared(
        &mut self,
        config: &BTreeMap<String, ConfigText>,
    ) -> Result<BTreeMap<String, ConnectorValue>, String> {
        let value = |(key, text): (&String, &ConfigText)| {
            let filled = self.filled(key, text)?;
            if text.reveals_secret(key) && self.written.values(key).any(|written| written == text) {
                return Ok((key.clone(), marked(self.hash(&filled))));
            }
            let hash = text.variables().next().map(|_| self.hash(&filled));
            Ok((key.clone(), ConnectorValue { written: Some(text.clone()), hash }))
        };
        config.iter().map(value).collect()
    }

    /// The configuration to send. Fails unless every variable still has the value that the definition records.
    pub(super) fn raw_config(&mut self, definition: &ConnectorDefinition) -> Result<RawConfig, String> {
        let raw = |(key, value): (&String, &ConnectorValue)| {
            let text = value.written.as_ref().ok_or_else(|| format!("the value of `{key}` is not recorded"))?;
            if text.written() == MARKER {
                return Ok((key.clone(), self.written_secret(key, value)?));
            }
            let filled = self.filled(key, text)?;
            if !self.is(value, &filled) {
                return Err(format!("`{key}` is `{value}`, and the variable has another value than it had"));
            }
            Ok((key.clone(), filled))
        };
        definition.config.iter().map(raw).collect()
    }

    /// The secret of the manifest that a marker stands for.
    fn written_secret(&mut self, key: &str, value: &ConnectorValue) -> Result<String, String> {
        let candidates: Vec<String> = self.written.values(key).filter_map(|text| self.filled(key, text).ok()).collect();
        let found = candidates.into_iter().find(|candidate| self.is(value, candidate));
        found.ok_or_else(|| format!("`{key}` had a secret that is not recorded, and the manifest no longer has it"))
    }

    /// An applied definition with markers for its secrets, which 0.2.0 recorded in plain text.
    pub(super) fn without_secrets(&mut self, mut definition: ConnectorDefinition) -> ConnectorDefinition {
        for (key, value) in &mut definition.config {
            let Some(text) = value.written.as_ref().filter(|text| text.reveals_secret(key)) else { continue };
            let hash = value.hash.clone().unwrap_or_else(|| self.hash(&text.fill(|_| None).unwrap_or_default()));
            *value = marked(hash);
        }
        definition
    }

    fn is(&mut self, value: &ConnectorValue, raw: &str) -> bool {
        match (&value.hash, &value.written) {
            (Some(hash), _) => *hash == self.hash(raw),
            (None, written) => written.as_ref().is_some_and(|text| text.fill(|_| None).as_deref() == Ok(raw)),
        }
    }

    /// A worker's configuration without the added entries, except for those that one of the definitions has too.
    fn comparable(&mut self, raw: &RawConfig, definitions: &[&ConnectorDefinition]) -> RawConfig {
        let mut config = normalized(raw);
        config.retain(|key, raw| {
            let mut values = definitions.iter().filter_map(|definition| definition.config.get(key));
            !is_added(key, raw) || values.any(|value| self.is(value, raw))
        });
        config
    }

    /// Whether a worker's configuration is that of a definition, as far as it shows.
    pub(super) fn matches(&mut self, definition: &ConnectorDefinition, raw: &RawConfig) -> bool {
        let raw = self.comparable(raw, &[definition]);
        raw.keys().eq(definition.config.keys())
            && raw.values().zip(definition.config.values()).all(|(raw, value)| is_masked(raw) || self.is(value, raw))
    }

    /// The stored form of a worker's configuration.
    ///
    /// A value is written as in the first of the `known` definitions that has it, and a masked value as in `applied`. Any
    /// other value is hidden if `is_password` says so, or if the manifest takes it from a variable.
    pub(super) fn observed(
        &mut self,
        raw: &RawConfig,
        (known, applied): (&[&ConnectorDefinition], Option<&ConnectorDefinition>),
        mut is_password: impl FnMut(&str) -> bool,
    ) -> BTreeMap<String, ConnectorValue> {
        let config = self.comparable(raw, known);
        let value = |(key, raw): (String, String)| {
            let candidates = || known.iter().filter_map(|definition| definition.config.get(&key));
            let masked = || applied?.config.get(&key).filter(|_| is_masked(&raw));
            let value = candidates().find(|value| self.is(value, &raw)).or_else(masked).cloned().unwrap_or_else(|| {
                let text = ConfigText::escaped(&raw);
                let is_identifying = key == "connector.class" || key == Connector::MANIFEST_KEY;
                let is_secret = is_masked(&raw)
                    || text.reveals_secret(&key)
                    || candidates().any(|value| value.hash.is_some())
                    || (text.is_literal() && !is_identifying && is_password(&key));
                ConnectorValue { written: (!is_secret).then_some(text), hash: is_secret.then(|| self.hash(&raw)) }
            });
            (key, value)
        };
        config.into_iter().map(value).collect_map()
    }
}

fn marked(hash: String) -> ConnectorValue {
    ConnectorValue { written: Some(ConfigText::new(MARKER)), hash: Some(hash) }
}

impl ConnectorValue {
    /// How it is shown for `key`, without a secret that 0.2.0 has recorded.
    pub(super) fn shown(&self, key: &str) -> String {
        let is_secret = self.written.as_ref().is_some_and(|text| text.reveals_secret(key));
        if is_secret { MARKER.to_owned() } else { self.to_string() }
    }
}

/// Whether a worker's configuration names the manifest of a declared one, or has all its other values as far as they are known.
pub(super) fn is_declared(declared: &BTreeMap<String, ConfigText>, raw: &RawConfig, lookup: &Lookup) -> bool {
    let raw = normalized(raw);
    let agrees = |key: &str| {
        let Some((text, raw)) = declared.get(key).zip(raw.get(key)) else { return false };
        is_masked(raw) || text.fill(&**lookup).ok().is_none_or(|filled| filled == *raw)
    };
    agrees(Connector::MANIFEST_KEY) || declared.keys().all(|key| key == Connector::MANIFEST_KEY || agrees(key))
}

/// A worker's configuration without the differences that have no effect.
fn normalized(raw: &RawConfig) -> RawConfig {
    let mut config = raw.clone();
    config.remove("name");
    config.entry("tasks.max".to_owned()).or_insert_with(|| "1".to_owned());
    config
}

/// Whether a worker has returned a mask instead of a password, as Confluent's builds do.
fn is_masked(raw: &str) -> bool {
    raw == "[hidden]" || (raw.chars().count() > 2 && raw.chars().all(|c| c == '*' || c == '•'))
}
