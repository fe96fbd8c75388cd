//! Finds connectors that would share a subscription: the consumer group of a sink, or the replication slot of a source.
//!
//! Either delivers each record once, so two connectors that share one each miss a part, while both report that they run.
//! Subscriptions are compared with every connector of the workers, including those of other manifests.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use topology::ir::{ConnectorKind, replication_slot};

use super::client::RawConfig;
use super::diff::problem;
use crate::model::problem::Problem;

/// The subscriptions of all connectors. They are numbered, because the address of a database may come from a variable.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Subscriptions {
    /// The subscription of each existing connector.
    current: BTreeMap<String, usize>,
    /// The subscription that each declared connector should get; `None` if it should have none.
    target: BTreeMap<String, Option<usize>>,
    /// The sinks whose new group has members that are not connectors of these workers.
    pub(super) busy: BTreeSet<String>,
}

/// Builds [`Subscriptions`] from the configurations as a worker has them.
#[derive(Default)]
pub(super) struct Numbering {
    numbers: BTreeMap<Vec<String>, usize>,
    pub(super) subscriptions: Subscriptions,
}

impl Numbering {
    pub(super) fn add_current(&mut self, name: &str, kind: ConnectorKind, config: &RawConfig) {
        if let Some(number) = self.number(name, kind, config) {
            self.subscriptions.current.insert(name.to_owned(), number);
        }
    }

    pub(super) fn add_target(&mut self, name: &str, kind: ConnectorKind, config: &RawConfig) {
        let number = self.number(name, kind, config);
        self.subscriptions.target.insert(name.to_owned(), number);
    }

    /// Adds a connector that `undo` deletes.
    pub(super) fn add_deletion(&mut self, name: &str) {
        self.subscriptions.target.insert(name.to_owned(), None);
    }

    fn number(&mut self, name: &str, kind: ConnectorKind, config: &RawConfig) -> Option<usize> {
        let setting = |key: &str| config.get(key).map(String::as_str);
        let identity = match kind {
            ConnectorKind::Source => {
                replication_slot(setting("connector.class")?, setting)?.map(str::to_owned).to_vec()
            }
            ConnectorKind::Sink => vec![
                setting("consumer.override.group.id").map_or_else(|| format!("connect-{name}"), str::to_owned),
                setting("consumer.override.bootstrap.servers").unwrap_or_default().to_owned(),
            ],
        };
        let next = self.numbers.len();
        Some(*self.numbers.entry(identity).or_insert(next))
    }
}

impl Subscriptions {
    /// Whether a connector should get a subscription that no existing connector has.
    pub(super) fn is_unused(&self, name: &str) -> bool {
        self.target.get(name).copied().flatten().is_some_and(|own| self.current.values().all(|other| *other != own))
    }

    /// The problem of a connector that would take a subscription which stays in use. `removed` has the owned connectors that are
    /// no longer declared, and `deletes` says whether the plan deletes them.
    pub(super) fn conflict(
        &self,
        (name, kind): (&str, ConnectorKind),
        (removed, deletes): (&BTreeSet<&str>, bool),
    ) -> Option<Problem> {
        let own = self.target.get(name).copied().flatten().filter(|own| self.current.get(name) != Some(own))?;
        let (subscription, key) = match kind {
            ConnectorKind::Source => ("replication slot", "`slot.name` and `publication.name`"),
            ConnectorKind::Sink => ("consumer group", "`group`"),
        };
        let staying = self.current.iter().filter(|(other, _)| !self.target.contains_key(*other));
        let staying = staying.filter(|(other, _)| !(deletes && removed.contains(other.as_str())));
        let declared = self.target.iter().filter_map(|(other, number)| Some((other, number.as_ref()?)));
        let other = staying.chain(declared).find(|(other, number)| **number == own && *other != name);
        let (what, help) = match other.map(|(other, _)| other.as_str()) {
            Some(other) if removed.contains(other) => {
                (format!("of connector `{other}`"), format!("apply with `--delete`, which deletes `{other}` first"))
            }
            Some(other) => (format!("of connector `{}`", other.escape_debug()), format!("give it its own {key}")),
            None if self.busy.contains(name) => (
                "of other consumers".to_owned(),
                format!("give it its own {key}; to take over from them, stop them first"),
            ),
            None => return None,
        };
        let what = format!("connector `{name}` would share the {subscription} {what}");
        Some(problem(name, what, "Each would miss the records that the other receives.", &help))
    }
}
