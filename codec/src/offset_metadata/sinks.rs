//! Adds the sinks of a processor to the string of its offset metadata.

use std::collections::BTreeSet;

use super::parts::{OffsetMetadata, name_hashes};

/// Adds the sinks of a stateless processor.
pub fn append(metadata: &mut String, sinks: &BTreeSet<String>) {
    edit(metadata, |parts| parts.sinks = Some(name_hashes(sinks)));
}

/// Adds the sinks of a stateful processor, if the metadata lists its pending results.
pub fn insert(metadata: &mut String, sinks: &BTreeSet<String>) {
    edit(metadata, |parts| parts.stateful_sinks = parts.pending.is_some().then(|| name_hashes(sinks)));
}

/// Adds the sinks that the topic of the offset reaches, if the metadata lists further ones.
pub fn append_reached(metadata: &mut String, reached: &BTreeSet<String>) {
    edit(metadata, |parts| parts.set_reached(reached));
}

/// Adds the time of the commit, if the metadata lists the sinks of a stateless processor.
pub fn append_time(metadata: &mut String, now: i64) {
    edit(metadata, |parts| parts.time = Some(now));
}

fn edit(metadata: &mut String, change: impl FnOnce(&mut OffsetMetadata)) {
    let mut parts = OffsetMetadata::parse(metadata);
    change(&mut parts);
    *metadata = parts.encode();
}
