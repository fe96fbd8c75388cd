//! Resolves the offsets at which adopted state continues, and looks for signs that they skip unprocessed records.
//!
//! Internal topics always continue at their ends: a task reads them out of order, so no single offset describes its
//! progress. The absence of warnings proves nothing, because a copy does not show the original offsets.

use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaResult;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_codec::internal::adoption::{AdoptRequest, AdoptedOffset, StatedOffset};

use crate::admin::driver::{Driver, blocking, error};
use crate::admin::reader::REQUEST_TIMEOUT;
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::service::ServiceError;
use crate::streams::checkpoint::{CopiedCheckpoints, Layout};

/// The offsets of all input partitions, and the warnings about them.
pub(super) fn resolve(
    request: &AdoptRequest,
    layout: &Layout,
    copied: &CopiedCheckpoints,
    driver: &Driver<AdoptRequest>,
) -> Result<(Vec<AdoptedOffset>, Vec<String>), ServiceError> {
    let partitions = driver.partitions(&layout.inputs)?;
    let sources: Vec<_> = partitions.iter().copied().filter(|(topic, _)| !layout.internal.contains(topic)).collect();
    check_partitions(request, sources)?;
    let client = blocking(|| QuietContext::consumer(driver.config.clone().set("isolation.level", "read_uncommitted")))?;
    let mut offsets = Vec::new();
    let mut warnings = Vec::new();
    for (topic, partition) in partitions {
        let (start, end) = blocking(|| client.fetch_watermarks(topic, partition, REQUEST_TIMEOUT))?;
        let stated = request.offsets.iter().find(|stated| stated.topic == topic && stated.partition == partition);
        let after = stated.map_or(end, |stated| stated.offset);
        if !(start..=end).contains(&after) {
            let help = format!("pass an offset from {start} to {end}; nothing was changed");
            return Err(error(format!("`{topic}[{partition}]` has no offset {after} on this cluster"), &help));
        }
        let before = copied.offset(topic, partition);
        let read = before.unwrap_or_default();
        // The timestamps in internal topics are event times, which can be ahead of the clock.
        if !layout.internal.contains(&topic)
            && let Some(newer) = blocking(|| first_after(&client, (topic, partition), copied.last_commit()))?
            && newer < after
        {
            warnings.push(format!("the record at `{topic}:{partition}:{newer}` is newer than the last commit"));
        } else if after > read {
            warnings
                .push(format!("`{topic}[{partition}]` would continue at offset {after}, but was read only to {read}"));
        }
        offsets.push(AdoptedOffset { topic: topic.to_owned(), partition, before, after, end });
    }
    Ok((offsets, warnings))
}

/// Checks that the request has exactly one offset for each of the `sources`.
fn check_partitions(request: &AdoptRequest, mut sources: Vec<(&str, i32)>) -> Result<(), ServiceError> {
    for StatedOffset { topic, partition, .. } in &request.offsets {
        let Some(index) = sources.iter().position(|source| *source == (topic.as_str(), *partition)) else {
            return Err(error(
                format!(
                    "`{topic}[{partition}]` is not a source partition of the service, or has more than one `--offset`"
                ),
                "`--to latest --dry-run` lists the source partitions; nothing was changed",
            ));
        };
        sources.remove(index);
    }
    let Some((topic, partition)) = sources.first().filter(|_| !request.to_latest) else { return Ok(()) };
    Err(error(
        format!("no offset is given for `{topic}[{partition}]`"),
        "add an `--offset` for it, or `--to latest` if the state includes all its records; nothing was changed",
    ))
}

/// The offset of the first record whose timestamp is later than `time`.
fn first_after(client: &StandaloneConsumer, (topic, partition): (&str, i32), time: i64) -> KafkaResult<Option<i64>> {
    let mut request = TopicPartitionList::new();
    request.add_partition_offset(topic, partition, Offset::Offset(time.saturating_add(1)))?;
    let found = client.offsets_for_times(request, REQUEST_TIMEOUT)?;
    let Some(element) = found.find_partition(topic, partition) else { return Ok(None) };
    element.error()?;
    Ok(if let Offset::Offset(offset) = element.offset() { Some(offset) } else { None })
}
