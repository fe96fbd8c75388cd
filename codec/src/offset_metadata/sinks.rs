//! Lists the sinks of a processor in its offset metadata.
//!
//! A stateless processor has no changelog for a [flow record](crate::flow_record). The list tells a later flow which of its
//! sinks are new, so that only then does it search the changelogs of other processors. If the topic of an
//! offset reaches only some sinks, a second list has those, so that a new path between existing topics is noticed too.
//! Upstream of a store, the time of the commit follows, which tells a path that runs from one that has come back.
//!
//! A stateful processor lists only its sinks, for a `plan` that may not read its changelogs.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::{CHANGELOGS_LABEL, PENDING_LABEL, hash};

/// Precedes the [`hash`] of each declared name, at the end of the metadata. The number is the version of the format.
pub(super) const SINKS_LABEL: &str = " sinks1=";
/// Precedes the second list.
const REACHED_LABEL: &str = " reached1=";
/// Precedes the time, in milliseconds since the Unix epoch.
const TIME_LABEL: &str = " time1=";
/// Precedes the list of a stateful processor. Commas separate its hashes, because earlier releases take any 16
/// hexadecimal digits for a changelog id.
const STATEFUL_LABEL: &str = " writes1=";
/// The second list is omitted from longer metadata, because brokers accept 4096 bytes by default.
const MAX_LENGTH: usize = 3600;
/// A longer list is omitted, because it would not fit beside the retired changelogs.
const MAX_SINKS: usize = 50;

/// Appends the list of these sinks to the other parts of the metadata.
pub fn append(metadata: &mut String, sinks: &BTreeSet<String>) {
    if sinks.len() > MAX_SINKS {
        return;
    }
    // `CHANGELOGS_LABEL` marks the end of the instance address, which is empty for a stateless processor.
    metadata.push_str(if metadata.contains(CHANGELOGS_LABEL) { "" } else { CHANGELOGS_LABEL });
    write_list(metadata, SINKS_LABEL, sinks);
}

/// Inserts the sinks of a stateful processor before its pending results, if there is room.
pub fn insert(metadata: &mut String, sinks: &BTreeSet<String>) {
    let hashes: Vec<String> = sinks.iter().map(|sink| format!("{:08x}", hash(sink.as_bytes()))).collect();
    let part = format!("{STATEFUL_LABEL}{}", hashes.join(","));
    if let Some(at) = metadata.find(PENDING_LABEL).filter(|_| metadata.len() + part.len() <= super::MAX_LENGTH) {
        metadata.insert_str(at, &part);
    }
}

/// The hashes of the sinks of any processor; `None` if the metadata has no list.
pub(crate) fn written_in(metadata: &str) -> Option<Vec<u32>> {
    let Some((_, rest)) = metadata.split_once(STATEFUL_LABEL) else { return listed_in(metadata) };
    Some(rest.split(' ').next()?.split(',').filter_map(|digits| u32::from_str_radix(digits, 16).ok()).collect())
}

/// Appends the sinks that the topic of the offset reaches, after the list of all sinks.
pub fn append_reached(metadata: &mut String, reached: &BTreeSet<String>) {
    if metadata.len() <= MAX_LENGTH && listed_in(metadata).is_some_and(|all| all.len() > reached.len()) {
        write_list(metadata, REACHED_LABEL, reached);
    }
}

/// Appends the time of the commit, after the lists.
pub fn append_time(metadata: &mut String, now: i64) {
    if metadata.contains(SINKS_LABEL) {
        write!(metadata, "{TIME_LABEL}{now}").ok();
    }
}

/// The time of the commit; 0 if the metadata has none.
pub(crate) fn time_in(metadata: &str) -> i64 {
    metadata.split_once(TIME_LABEL).and_then(|(_, rest)| rest.split(' ').next()?.parse().ok()).unwrap_or(0)
}

fn write_list(metadata: &mut String, label: &str, sinks: &BTreeSet<String>) {
    metadata.push_str(label);
    for sink in sinks {
        write!(metadata, "{:08x}", hash(sink.as_bytes())).ok();
    }
}

/// The hashes in the list; `None` if the metadata has no list.
pub(crate) fn listed_in(metadata: &str) -> Option<Vec<u32>> {
    list_after(SINKS_LABEL, metadata)
}

/// The hashes of the sinks that the topic of the offset reaches.
pub(crate) fn reached_in(metadata: &str) -> Option<Vec<u32>> {
    list_after(REACHED_LABEL, metadata).or_else(|| listed_in(metadata))
}

fn list_after(label: &str, metadata: &str) -> Option<Vec<u32>> {
    let list = metadata.split_once(label)?.1.split(' ').next()?;
    Some((0..list.len() / 8).filter_map(|at| u32::from_str_radix(list.get(at * 8..(at + 1) * 8)?, 16).ok()).collect())
}
