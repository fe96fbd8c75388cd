//! Finds changes that send schema-encoded keys to other partitions than those that hold their state.
//!
//! A key's partition is a hash of its bytes, which begin with the schema id. For a sub-topology that reads only
//! internal topics, `apply` pins the schema id that is hashed, so a new schema version moves no keys. This module
//! reports the cases in which that does not help.

use std::collections::BTreeSet;

use super::encoding::registration;
use super::state::described;
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{FlowRole, Service, Stage, Topic, Topology};
use crate::name::TopicName;

/// The code for keys that move away from their state because the hashed schema id changes.
pub const KEYS_MOVE: &str = "flow::keys-move";

/// The state stores of a sub-topology that share a key schema.
struct Keyed<'t> {
    topology: &'t Topology,
    service: &'t Service,
    /// The stage of the first store.
    stage: &'t Stage,
    changelogs: BTreeSet<TopicName>,
    /// The declared topics from which the sub-topology reads keys of this schema. Their producers choose the
    /// partitions.
    declared: Vec<&'t Topic>,
    /// The internal topics of the sub-topology that have keys of this schema.
    internal: BTreeSet<TopicName>,
}

pub(super) fn changes(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let before = keyed(old);
    let finding = |now: &Keyed<'_>| {
        let mut earlier = before.iter().filter(|earlier| !now.changelogs.is_disjoint(&earlier.changelogs));
        earlier.find_map(|earlier| now.moved(earlier))
    };
    keyed(new).iter().filter_map(finding).collect()
}

fn keyed(topology: &Topology) -> Vec<Keyed<'_>> {
    let mut all = Vec::new();
    for (service, processor) in topology.processors() {
        let topics = topology.flow_topics(service);
        for part in processor.parts() {
            let of_part = || topics.iter().filter(|topic| part.has(topic.role, processor));
            let stores = of_part().filter(|topic| matches!(topic.role, FlowRole::Changelog(_)));
            let mut stores: Vec<_> = stores.map(|topic| (processor.stage(topic.role.stage()), &topic.name)).collect();
            stores.retain(|(stage, _)| !topology.schemas_of(stage.key).is_empty() && !topology.is_plain_key(stage.key));
            while let Some(&(stage, _)) = stores.first() {
                let alike = stores.extract_if(.., |(other, _)| other.key == stage.key);
                all.push(Keyed {
                    topology,
                    service,
                    stage,
                    changelogs: alike.map(|(_, name)| name.clone()).collect(),
                    declared: topology.sources_keyed_by(&part, stage.key),
                    internal: of_part()
                        .filter(|topic| topic.key == stage.key)
                        .map(|topic| topic.name.clone())
                        .collect(),
                });
            }
        }
    }
    all
}

impl Keyed<'_> {
    fn moved(&self, earlier: &Self) -> Option<Diagnostic> {
        // `flow::state-changed` reports a different key type.
        if described(self.topology, self.stage.key) != described(earlier.topology, earlier.stage.key) {
            return None;
        }
        let (service, stage) = (&self.service.name, &self.stage.name);
        let replay = format!(
            "run `topology replay {service}` when you deploy this change (add `--restart` under `topology up`)"
        );
        let has_new_id =
            registration(self.topology, self.stage.key) != registration(earlier.topology, earlier.stage.key);
        let (message, note, help) = match (self.declared.first(), earlier.declared.first()) {
            (Some(_), Some(_)) if has_new_id => {
                let unpinned = self.declared.iter().find(|topic| topic.key_version().is_none())?;
                return Some(self.of_declared(unpinned));
            }
            (Some(_), None) | (None, Some(_)) => (
                format!("the partitioning of stage `{stage}` of `{service}` has changed"),
                "Keys of a declared topic are hashed with the current id of their schema. Keys that pass only through \
                 internal topics are hashed with the schema id that their state was partitioned by. If the key schema \
                 has ever changed, the two ids differ and existing state is not found.",
                format!("if the key schema has more than one version, {replay}"),
            ),
            (None, None) if has_new_id && self.internal.is_disjoint(&earlier.internal) => (
                format!("stage `{stage}` of `{service}` gets new internal topics and a new key schema at once"),
                "`apply` pins the old schema id from the subjects of the old topics. Without them, keys move away \
                 from their state.",
                format!("apply the two changes one after the other, or {replay}"),
            ),
            _ => return None,
        };
        Some(
            Diagnostic::warning(KEYS_MOVE, message)
                .label(self.stage.declared, "this stage is stateful")
                .note(note)
                .help(help),
        )
    }

    fn of_declared(&self, topic: &Topic) -> Diagnostic {
        let service = &self.service.name;
        let help = if self.service.is_aggregate() {
            "revert the change of the key schema".to_owned()
        } else {
            format!(
                "revert the change of the key schema, or read the topic with `source` and `key_by: key` (then \
                 `to_table` for a table) and run `topology replay {service}` (add `--restart` under `topology up`)"
            )
        };
        let message = format!(
            "keys of topic `{}` move away from the partitions that hold their state in `{service}`",
            topic.name
        );
        Diagnostic::warning(KEYS_MOVE, message)
            .label(topic.key.location, "this schema has changed, and gets a new id")
            .label(self.stage.declared, "the state of this stage is partitioned like the topic")
            .note(
                "Producers hash the schema id with the key, so most keys go to other partitions, where their state is \
                 empty.",
            )
            .help(help)
    }
}
