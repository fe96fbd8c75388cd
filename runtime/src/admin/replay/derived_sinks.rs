//! Describes what a derivation writes to output topics, so that the operator can refuse it.

use topology_codec::internal::migration::SinkChanges;

use super::diff::Difference;
use super::losses::LossCheck;

pub(super) fn describe(sinks: &[(&'static str, Difference)], loss_check: &LossCheck) -> SinkChanges {
    let downstream = loss_check.downstream(sinks);
    let needs_consent = !downstream.is_empty() || sinks.iter().any(|(_, rows)| rows.changed + rows.removed > 0);
    let counts = sinks.iter().map(|(topic, Difference { changed, added, removed, .. })| {
        format!("rows of topic `{topic}`: {changed} changed, {added} added, {removed} deleted")
    });
    SinkChanges { lines: counts.chain(downstream).collect(), needs_consent }
}
