//! The flow that `topology apply` has recorded for a processor. Only an instance with that flow migrates by itself.
//!
//! Partition 0 of each changelog has the record for its store, because a service may read nothing else that lasts. It
//! describes the state and not the build, so a repaired build of the same flow is wanted too.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::state_identity::StateIdentity;

/// Restores and earlier releases skip keys with the prefix of checkpoints. The number is the format version.
pub const KEY: &[u8] = b"\xff\xfftopology-offsets-wanted1";

/// The record for one store. Its value is JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedStore {
    /// The identity of the store in the wanted flow.
    pub identity: StateIdentity,
    /// The [values](super::migration::Migration::deleted_values) that a migration may delete.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub deletable: BTreeSet<String>,
}

impl WantedStore {
    /// Encodes the record value.
    ///
    /// # Panics
    ///
    /// Never: all maps have string keys.
    pub fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("an identity has only strings, numbers and lists")
    }

    /// Decodes a record value. A damaged one wants no flow.
    pub fn read(bytes: &[u8]) -> Self {
        serde_json::from_slice(bytes).unwrap_or_default()
    }

    /// Whether a store with the identity `own` and the wanted one could each continue with the state of the other.
    pub fn is_for(&self, own: &StateIdentity) -> bool {
        *self != Self::default() && own.adopt(&self.identity).is_ok() && self.identity.adopt(own).is_ok()
    }
}

/// The command that records a flow, with the consent to delete these values of a processor.
pub fn apply_command<'n>(values: impl IntoIterator<Item = (&'n str, &'n String)>) -> String {
    let names: Vec<String> = values.into_iter().map(|(processor, value)| format!("{processor}.{value}")).collect();
    if names.is_empty() {
        "topology apply".to_owned()
    } else {
        format!("topology apply --delete-values {}", names.join(","))
    }
}

/// How to deploy an edit that needs a savepoint. `rollout` has the values that it deletes, if a rollout can migrate it.
pub fn deployment_steps(processor: &str, rollout: Option<&[String]>) -> String {
    let apply = |values: &[String]| apply_command(values.iter().map(|value| (processor, value)));
    let rollout = rollout.map(|values| format!("run `{}` and roll out the exported deployment, or ", apply(values)));
    format!(
        "{}run `topology migrate {processor}` before the new version starts; on a local cluster, `topology up` does that",
        rollout.unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_stays_readable() {
        let value = br#"{"identity":{"stage":"totals","properties":{},"grace":5},"deletable":["totals.unit"]}"#;
        let wanted = WantedStore::read(value);
        assert_eq!((wanted.to_bytes(), KEY), (value.to_vec(), &b"\xff\xfftopology-offsets-wanted1"[..]));
        let with_grace = |grace| StateIdentity { grace, ..StateIdentity::default() };
        assert_eq!([4, 5, 6].map(|grace| wanted.is_for(&with_grace(grace))), [false, true, false]);
        assert!(!WantedStore::read(b"?").is_for(&with_grace(0)));
    }
}
