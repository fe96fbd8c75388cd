//! Replaces the secrets that a `config` has in plain text with variables of the workers.
//!
//! A wrong guess would break a working connector, so a value that only looks like a secret stays, with a warning.

use topology::internal::ir::{ConfigEntry, ConfigText, Connector};

use super::{Workers, reference};

/// The finding that a manifest allows if such a value is no secret.
const FINDING: &str = "connector::likely-secret";

impl Workers<'_> {
    /// The likely secrets of a connector, or of the workers for `None`: each key, with its variable if it is replaced.
    fn secrets(self, connector: Option<&Connector>) -> Vec<(String, Option<String>)> {
        let config = connector.map_or(&self.environment.connect.config, |connector| &connector.config);
        let owner = connector.map_or("worker", |connector| connector.name.as_str());
        let is_allowed = |entry: &ConfigEntry| {
            let mut allowances = self.topology.allowances.iter().filter(|allowance| allowance.code.value == FINDING);
            allowances
                .any(|it| it.scope.contains(entry.key) || connector.is_some_and(|own| it.scope.contains(own.declared)))
        };
        let secrets = config.iter().filter(|(key, entry)| entry.value.value.reveals_secret(key) && !is_allowed(entry));
        let variable =
            |key: &str, text: &ConfigText| text.is_named_secret(key).then(|| ConfigText::secret_variable(owner, key));
        secrets.map(|(key, entry)| (key.clone(), variable(key, &entry.value.value))).collect()
    }

    /// The entries that replace the secrets of a connector, or of the workers for `None`.
    pub(super) fn secret_references(self, connector: Option<&Connector>) -> Vec<(String, String)> {
        self.secrets(connector).into_iter().filter_map(|(key, variable)| Some((key, reference(&variable?)))).collect()
    }

    /// The likely secrets of everything that is exported.
    pub(super) fn all_secrets(self) -> Vec<(String, Option<String>)> {
        let connectors = self.topology.existing_connectors().filter(|_| self.has_connectors).map(Some);
        connectors.chain(self.are_deployed().then_some(None)).flat_map(|owner| self.secrets(owner)).collect()
    }

    pub(super) fn secret_warnings(self) -> Vec<String> {
        let warning = |(key, variable): (String, Option<String>)| {
            let key = key.escape_default();
            let Some(variable) = variable else {
                return format!(
                    "the export contains the value of `{key}`, which may have a secret\n    \
                     help: write `${{env:NAME}}` in place of the secret; if there is none, `allow` the finding `{FINDING}`"
                );
            };
            format!(
                "`{key}` looks like a secret, so the export has the workers' variable `{variable}` in place of its value\n    \
                 help: set that variable before you deploy; if the value is no secret, `allow` the finding `{FINDING}`"
            )
        };
        self.all_secrets().into_iter().map(warning).collect()
    }
}
