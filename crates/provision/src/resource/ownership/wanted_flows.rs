//! Records for which processors `apply` has written a wanted flow, so that a later `apply` knows when to replace it.
//!
//! The flow itself is in the changelogs, where only a read of a whole partition would find it. Earlier releases skip the
//! key of this record.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::resource::state::Observed;

/// The version of the stored format. Earlier releases would misread a field that is called `format_version`.
const WANTED_FORMAT: u32 = 1;

/// A digest of the wanted flow of each consumer group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct WantedDigests(BTreeMap<String, String>);

/// The record key, with the group. Its stored form never changes.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Key {
    WantedFlow(String),
}

#[derive(Serialize, Deserialize)]
struct Value {
    wanted_format: u32,
    digest: String,
}

impl WantedDigests {
    /// Adds a record or a tombstone of the ownership topic. Returns `false` if it is of another kind.
    pub(crate) fn ingest(&mut self, key: &[u8], value: Option<&[u8]>) -> bool {
        let own = Some(key).filter(|key| key.starts_with(br#"{"wanted_flow":"#));
        let Some(Key::WantedFlow(group)) = own.and_then(|key| serde_json::from_slice(key).ok()) else { return false };
        self.0.remove(&group);
        // A value that cannot be read differs from every flow.
        let digest = |value| serde_json::from_slice(value).map_or_default(|value: Value| value.digest);
        self.0.extend(value.map(|value| (group, digest(value))));
        true
    }
}

/// The digest that `apply` has last stored for a group.
pub fn wanted_digest<'o>(observed: &'o Observed, group: &str) -> Option<&'o str> {
    observed.recorded.wanted_flows.0.get(group).map(String::as_str)
}

/// The key and the value of the record.
pub(crate) fn entry(group: &str, digest: &str) -> (Vec<u8>, Option<Vec<u8>>) {
    let value = Value { wanted_format: WANTED_FORMAT, digest: digest.to_owned() };
    let key = serde_json::to_vec(&Key::WantedFlow(group.to_owned())).expect("strings serialize");
    (key, serde_json::to_vec(&value).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resource::ownership::ClaimRecord;

    #[test]
    fn the_stored_format_is_stable_and_is_not_an_ownership_record() {
        let (key, value) = (br#"{"wanted_flow":"shop-report"}"#, br#"{"wanted_format":1,"digest":"7f"}"#);
        assert_eq!(entry("shop-report", "7f"), (key.to_vec(), Some(value.to_vec())));
        let mut digests = WantedDigests::default();
        assert!(digests.ingest(key, Some(value)) && digests.0["shop-report"] == "7f");
        assert_eq!(ClaimRecord::read(key, value), ClaimRecord::Other);
    }
}
