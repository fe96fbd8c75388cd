//! The `config` of the declared connectors as it is written, which may contain secrets that `lint` only warns of.
//!
//! Plans, runs and ownership records have a marker and a hash in place of such a secret. Its value comes from here.

use std::collections::BTreeMap;
use std::sync::Arc;

use schema::internal::CollectMap as _;
use topology::internal::ir::{ConfigText, Connector, Topology};

/// What is shown and stored in place of a secret that the manifest contains. It differs from `<secret>`, an unknown value, so
/// that `drift` sees a change.
pub(super) const MARKER: &str = "<secret in the manifest>";

/// The `config` of each declared connector. Cheap to clone.
#[derive(Clone, Default)]
pub(super) struct WrittenConfigs(Arc<BTreeMap<String, BTreeMap<String, ConfigText>>>);

impl WrittenConfigs {
    pub(super) fn of(topology: &Topology) -> Self {
        let written = |connector: &Connector| {
            let config = connector.config.iter().map(|(key, entry)| (key.clone(), entry.value.value.clone()));
            (connector.name.to_string(), config.collect_map())
        };
        Self(Arc::new(topology.existing_connectors().map(written).collect_map()))
    }

    /// The values of a key in all connectors.
    pub(super) fn values<'w>(&'w self, key: &'w str) -> impl Iterator<Item = &'w ConfigText> {
        self.0.values().filter_map(move |config| config.get(key))
    }

    /// Whether a connector has the value of a variable in plain text, and does not use the variable's placeholder.
    pub(super) fn has_literally(&self, connector: &str, value: &str, placeholder: &str) -> bool {
        let entries = || self.0.get(connector).into_iter().flatten();
        entries().any(|(key, text)| text.written().contains(value) && !text.reveals_secret(key))
            && entries().all(|(_, text)| !text.written().contains(placeholder))
    }
}
