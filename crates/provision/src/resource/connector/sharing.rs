//! Finds connectors that would share a consumer group, a replication slot, or a publication that one of them filters.
//!
//! Each would miss a part of its records, while both report that they run. A connector is compared with every connector of
//! the workers, including those of other manifests.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use topology::internal::ir::{ConnectorKind, publication, replication_slot};

use super::client::RawConfig;
use super::diff::problem;
use crate::model::problem::Problem;

/// What all connectors subscribe to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Subscriptions {
    /// Those of each existing connector.
    current: BTreeMap<String, Vec<Subscription>>,
    /// Those that each declared connector should get.
    target: BTreeMap<String, Vec<Subscription>>,
    /// The sinks whose new group has members that are not connectors of these workers.
    pub(super) busy: BTreeSet<String>,
}

/// Its names are numbered, because they may come from variables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Subscription {
    kind: Kind,
    /// Everything that identifies it, apart from the host.
    name: usize,
    host: usize,
    /// Whether it tolerates no other user.
    is_exclusive: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Kind {
    Group,
    Slot,
    Publication,
}

impl Kind {
    /// Its noun, and the key that names it.
    fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Group => ("consumer group", "group"),
            Self::Slot => ("replication slot", "slot.name"),
            Self::Publication => ("publication", "publication.name"),
        }
    }
}

/// Builds [`Subscriptions`] from the configurations as a worker has them.
#[derive(Default)]
pub(super) struct Numbering {
    numbers: BTreeMap<String, usize>,
    pub(super) subscriptions: Subscriptions,
}

impl Numbering {
    pub(super) fn add_current(&mut self, name: &str, kind: ConnectorKind, config: &RawConfig) {
        let own = self.of(name, kind, config);
        self.subscriptions.current.insert(name.to_owned(), own);
    }

    pub(super) fn add_target(&mut self, name: &str, kind: ConnectorKind, config: &RawConfig) {
        let own = self.of(name, kind, config);
        self.subscriptions.target.insert(name.to_owned(), own);
    }

    /// Adds a connector that `undo` deletes.
    pub(super) fn add_deletion(&mut self, name: &str) {
        self.subscriptions.target.insert(name.to_owned(), Vec::new());
    }

    fn of(&mut self, name: &str, kind: ConnectorKind, config: &RawConfig) -> Vec<Subscription> {
        let setting = |key: &str| config.get(key).map(String::as_str);
        let mut number = |text: String| {
            let next = self.numbers.len();
            *self.numbers.entry(text).or_insert(next)
        };
        let mut new = |kind, name: &[&str], host: &str, is_exclusive| {
            let (name, host) = (number(name.join("\n")), number(host.to_ascii_lowercase()));
            Subscription { kind, name, host, is_exclusive }
        };
        if kind == ConnectorKind::Sink {
            let default = format!("connect-{name}");
            let group = setting("consumer.override.group.id").unwrap_or(&default);
            let brokers = setting("consumer.override.bootstrap.servers").unwrap_or_default();
            return vec![new(Kind::Group, &[group], brokers, true)];
        }
        let class = setting("connector.class").unwrap_or_default();
        let both = replication_slot(class, setting).zip(publication(class, setting));
        let Some(([slot, host, port], ([name, database, ..], is_filtered))) = both else { return Vec::new() };
        vec![
            new(Kind::Slot, &[slot, port], host, true),
            new(Kind::Publication, &[name, database, port], host, is_filtered),
        ]
    }
}

/// The owned connectors that are no longer declared, and whether the plan deletes them.
pub(super) type Removed<'a> = (&'a BTreeSet<&'a str>, bool);

impl Subscriptions {
    /// Whether a connector should get a subscription that no existing connector has.
    pub(super) fn is_unused(&self, name: &str) -> bool {
        self.gained(name).any(|own| self.current.values().all(|others| !others.contains(own)))
    }

    /// The problem of a connector that would get a subscription which stays in use.
    pub(super) fn conflict(&self, name: &str, removed: Removed<'_>) -> Option<Problem> {
        let (kind, whose, help) = match self.rivals(name, removed).find(|(_, _, is_same_host)| *is_same_host) {
            Some((kind, other, _)) if removed.0.contains(other) => {
                (kind, format!("connector `{other}`"), format!("apply with `--delete`, which deletes `{other}` first"))
            }
            Some((kind, other, _)) => {
                (kind, format!("connector `{}`", other.escape_debug()), format!("give it its own `{}`", kind.words().1))
            }
            None if self.busy.contains(name) => {
                let help = "give it its own `group`; to take over from them, stop them first";
                (Kind::Group, "other consumers".to_owned(), help.to_owned())
            }
            None => return None,
        };
        let what = format!("connector `{name}` would share the {} of {whose}", kind.words().0);
        Some(problem(name, what, "Each would miss a part of its records.", &help))
    }

    /// The risk of a connector that differs from a rival only in the host, because a server can have several names.
    pub(super) fn risk(&self, name: &str, removed: Removed<'_>) -> Option<String> {
        let (kind, other, _) = self.rivals(name, removed).next()?;
        let (noun, key) = kind.words();
        Some(format!(
            "Connector `{}` has a {noun} of the same name at another address. If that is the same server, each misses a part \
             of its records; give this one its own `{key}`.",
            other.escape_debug()
        ))
    }

    /// The subscriptions that a connector should get, and does not have yet.
    fn gained(&self, name: &str) -> impl Iterator<Item = &Subscription> {
        let current = self.current.get(name);
        self.target.get(name).into_iter().flatten().filter(move |own| current.is_none_or(|has| !has.contains(own)))
    }

    /// The other connectors that will have the name of a gained subscription, and whether they have its host too.
    fn rivals<'s>(
        &'s self,
        name: &'s str,
        (removed, deletes): Removed<'s>,
    ) -> impl Iterator<Item = (Kind, &'s str, bool)> {
        let stays =
            move |other: &String| !(self.target.contains_key(other) || (deletes && removed.contains(other.as_str())));
        let others = self.current.iter().filter(move |(other, _)| stays(other)).chain(&self.target);
        let others = others.filter(move |(other, _)| *other != name);
        let others = others.flat_map(|(other, all)| all.iter().map(move |theirs| (other.as_str(), theirs)));
        others.filter_map(move |(other, theirs)| {
            let own = self.gained(name).find(|own| (own.kind, own.name) == (theirs.kind, theirs.name))?;
            (own.is_exclusive || theirs.is_exclusive).then_some((own.kind, other, own.host == theirs.host))
        })
    }
}
