//! Reads the SASL settings of one listener from the static configs. Configs with the prefix `listener.name.<listener>.`
//! override those without it.

use std::collections::BTreeMap;

use super::Mechanism;
use super::oauth::Validator;
use crate::api::security::jaas;
use crate::protocol::Timestamp;
use crate::storage::config::secret::Secret;

#[derive(Debug)]
pub(crate) struct SaslSettings {
    pub(super) mechanisms: Vec<Mechanism>,
    /// The users and passwords for PLAIN.
    pub(super) users: BTreeMap<String, Secret>,
    pub(super) validator: Validator,
    /// The maximum session lifetime (`connections.max.reauth.ms`) of each enabled mechanism that has one.
    max_lifetime: Vec<(Mechanism, Timestamp)>,
}

impl SaslSettings {
    /// Reads a listener's settings. PLAIN accepts `users` in addition to the users in its JAAS config.
    pub(crate) fn new(configs: &BTreeMap<String, String>, listener: &str, users: &BTreeMap<String, Secret>) -> Self {
        let listener = listener.to_lowercase();
        let find = |mechanism: Option<Mechanism>, key: &str| {
            let mechanism = mechanism.map(|mechanism| format!("{}.", mechanism.name().to_lowercase()));
            let mechanism = mechanism.unwrap_or_default();
            let own = configs.get(&format!("listener.name.{listener}.{mechanism}{key}"));
            own.or_else(|| configs.get(&format!("listener.name.{listener}.{key}"))).or_else(|| configs.get(key))
        };
        let enabled = find(None, "sasl.enabled.mechanisms").map(String::as_str);
        let is_enabled = |mechanism: &Mechanism| {
            enabled.is_none_or(|text| text.split(',').any(|name| name.trim() == mechanism.name()))
        };
        let mechanisms: Vec<Mechanism> = Mechanism::ALL.into_iter().filter(is_enabled).collect();
        let options = |mechanism| find(Some(mechanism), "sasl.jaas.config").map_or_default(|text| jaas::options(text));
        let mut users = users.clone();
        for (key, password) in options(Mechanism::Plain) {
            if let Some(user) = key.strip_prefix("user_") {
                users.insert(user.to_owned(), Secret(password));
            }
        }
        let max_lifetime_of = |mechanism: &Mechanism| {
            let text = find(Some(*mechanism), "connections.max.reauth.ms")?;
            Some((*mechanism, text.trim().parse().ok().filter(|limit| *limit > 0)?))
        };
        let max_lifetime = mechanisms.iter().filter_map(max_lifetime_of).collect();
        Self { mechanisms, users, validator: Validator::new(&options(Mechanism::OauthBearer)), max_lifetime }
    }

    /// Returns the maximum session lifetime in milliseconds, if there is one.
    pub(super) fn max_lifetime(&self, mechanism: Mechanism) -> Option<Timestamp> {
        self.max_lifetime.iter().find(|(known, _)| *known == mechanism).map(|(_, limit)| *limit)
    }
}
