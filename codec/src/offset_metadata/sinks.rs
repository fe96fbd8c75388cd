//! Lists the sinks of a stateless processor in its offset metadata.
//!
//! Such a processor has no changelog for a [flow record](crate::flow_record). The list tells a later flow which of its
//! sinks are new, so that only then does it search the changelogs of other processors.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::{CHANGELOGS_LABEL, hash};

/// Precedes the [`hash`] of each declared name, at the end of the metadata. The number is the version of the format.
pub(super) const SINKS_LABEL: &str = " sinks1=";
/// A longer list is omitted, because it would not fit beside the retired changelogs.
const MAX_SINKS: usize = 50;

/// Appends the list of these sinks to the other parts of the metadata.
pub fn append(metadata: &mut String, sinks: &BTreeSet<String>) {
    if sinks.len() > MAX_SINKS {
        return;
    }
    // `CHANGELOGS_LABEL` marks the end of the instance address, which is empty for a stateless processor.
    metadata.push_str(if metadata.contains(CHANGELOGS_LABEL) { "" } else { CHANGELOGS_LABEL });
    metadata.push_str(SINKS_LABEL);
    for sink in sinks {
        write!(metadata, "{:08x}", hash(sink.as_bytes())).ok();
    }
}

/// The hashes in the list; `None` if the metadata has no list.
pub(crate) fn listed_in(metadata: &str) -> Option<Vec<u32>> {
    let list = metadata.split_once(SINKS_LABEL)?.1.split(' ').next()?;
    Some((0..list.len() / 8).filter_map(|at| u32::from_str_radix(list.get(at * 8..(at + 1) * 8)?, 16).ok()).collect())
}
