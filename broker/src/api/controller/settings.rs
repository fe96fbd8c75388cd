//! Reads the configs that affect leader elections.

use crate::api::machine::Machine;
use crate::storage::metadata::ConfigResource;

/// Whether `unclean.leader.election.enable` is in effect for a topic.
pub(crate) fn unclean(machine: &Machine, topic: &str) -> bool {
    const KEY: &str = "unclean.leader.election.enable";
    let own = machine.metadata.config(ConfigResource::TOPIC, topic, KEY);
    own.map_or_else(|| machine.config().broker_bool(KEY), |value| value == "true")
}
