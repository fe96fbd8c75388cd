//! The documentation strings of `DescribeConfigs`: our own sentence for topic configs, and the type and range for all
//! others.

use super::check::Check;
use super::definition::Definition;

pub(crate) fn of(definition: &Definition) -> String {
    match description(definition.name) {
        Some(default_message) => default_message.to_owned(),
        None => type_and_range(definition),
    }
}

fn description(name: &str) -> Option<&'static str> {
    Some(match name {
        "segment.bytes" => "The size in bytes at which a log segment is rolled.",
        "segment.ms" => "The age at which a log segment is rolled even if it is not full.",
        "segment.jitter.ms" => {
            "The maximum random jitter subtracted from segment.ms, so that segments do not all roll at once."
        }
        "segment.index.bytes" => "The size of the offset index of a segment, in bytes.",
        "flush.messages" => "The number of records after which the log is flushed to disk.",
        "flush.ms" => "The time after which the log is flushed to disk.",
        "retention.bytes" => {
            "The maximum size of a partition before its oldest segments are deleted; -1 means no limit."
        }
        "retention.ms" => "The maximum age of records before their segment is deleted; -1 means no limit.",
        "max.message.bytes" => "The maximum size of a record batch, after compression.",
        "index.interval.bytes" => "The number of bytes between two entries of the offset index.",
        "delete.retention.ms" => "How long a compacted topic retains tombstones.",
        "min.compaction.lag.ms" => "The minimum time before a record can be compacted.",
        "max.compaction.lag.ms" => "The maximum time before a record becomes eligible for compaction.",
        "file.delete.delay.ms" => "The delay before the file of a deleted segment is removed from disk.",
        "min.cleanable.dirty.ratio" => {
            "The minimum ratio of uncompacted to total log size at which the log is compacted."
        }
        "cleanup.policy" => "Whether old segments are deleted, compacted, both, or retained forever.",
        "unclean.leader.election.enable" => {
            "Whether an out-of-sync replica can become the leader when no in-sync replica is available."
        }
        "min.insync.replicas" => "The minimum number of in-sync replicas for a write with acks=all to succeed.",
        "compression.type" => "The compression codec of stored records; 'producer' retains the producer's codec.",
        "compression.gzip.level" => "The compression level if compression.type is gzip.",
        "compression.lz4.level" => "The compression level if compression.type is lz4.",
        "compression.zstd.level" => "The compression level if compression.type is zstd.",
        "preallocate" => "Whether the file of a new segment is preallocated.",
        "message.timestamp.type" => {
            "Whether a record's timestamp is the producer's create time or the broker's append time."
        }
        "message.timestamp.before.max.ms" => "How much earlier than the broker's clock a record's timestamp may be.",
        "message.timestamp.after.max.ms" => "How much later than the broker's clock a record's timestamp may be.",
        "leader.replication.throttled.replicas" => "The replicas whose replication is throttled on the leader side.",
        "follower.replication.throttled.replicas" => {
            "The replicas whose replication is throttled on the follower side."
        }
        "remote.storage.enable" => "Whether closed segments are copied to remote storage.",
        "local.retention.ms" => {
            "How long a segment is retained locally after it is copied to remote storage; -2 means retention.ms."
        }
        "local.retention.bytes" => {
            "The maximum size of the local segments of a partition with remote storage; -2 means retention.bytes."
        }
        "remote.log.copy.disable" => "Whether copying segments to remote storage is disabled.",
        "remote.log.delete.on.disable" => "Whether remote data is deleted when remote storage is disabled.",
        _ => return None,
    })
}

fn type_and_range(definition: &Definition) -> String {
    let kind = definition.kind.name().to_lowercase();
    let bounds = match &definition.check {
        Check::Range { min: Some(min), max: Some(max) } => format!(" from {min} to {max}"),
        Check::Range { min: Some(min), .. } => format!(" of at least {min}"),
        Check::Range { max: Some(max), .. } => format!(" of at most {max}"),
        Check::OneOf(of) | Check::OneOfAnyCase(of) => format!(", one of {}", of.join(", ")),
        Check::List { of, .. } if !of.is_empty() => format!(" of {}", of.join(", ")),
        _ => String::new(),
    };
    format!("Type: {kind}{bounds}.")
}
