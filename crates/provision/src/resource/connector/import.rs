//! Reads all connectors of a Connect cluster for a new manifest.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::import::FoundConnector;
use topology::internal::ir::ConnectorKind;

use super::client::ConnectClient;
use crate::model::error::Error;

impl ConnectClient {
    /// Every connector, with its configuration as the worker has it. That may contain secrets.
    pub fn connectors(&self) -> Result<BTreeMap<String, FoundConnector>, Error> {
        let mut passwords: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        let found = self.infos()?.into_iter().map(|(name, info)| {
            let mut connector = FoundConnector::default();
            let class = info.config.get("connector.class").cloned().unwrap_or_default();
            let keys = passwords.entry(class).or_insert_with_key(|class| self.password_keys(class).unwrap_or_default());
            connector.passwords.clone_from(keys);
            (connector.kind, connector.config) = (info.direction(), info.config);
            connector.config.retain(|key, _| !key.starts_with("__"));
            if connector.kind != Some(ConnectorKind::Sink) {
                connector.topics = self.active_topics(&name).unwrap_or_default();
            }
            (name, connector)
        });
        Ok(found.collect_map())
    }
}
