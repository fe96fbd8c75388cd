//! The topic configs of Kafka 4.3, with their types, defaults and allowed values
//! (`org.apache.kafka.storage.internals.log.LogConfig`).

use std::fmt;

/// A setting of a topic.
#[derive(Debug)]
pub(crate) struct Setting {
    pub(crate) key: &'static str,
    pub(crate) kind: Kind,
    /// The default, in Kafka's notation. A broker can override it.
    pub(crate) default: &'static str,
}

/// The values that a setting accepts. Ranges are inclusive.
#[derive(Debug)]
pub(crate) enum Kind {
    Boolean,
    Int(i64, i64),
    /// A range, plus one allowed value outside it.
    IntOr(i64, i64, i64),
    Long(i64),
    Fraction,
    Word(&'static [&'static str]),
    Words(&'static [&'static str]),
    /// `partition:broker` pairs, or `*`.
    Replicas,
}

/// The settings of Kafka 3 that Kafka 4 has removed.
pub(crate) const REMOVED: [&str; 3] =
    ["message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"];

/// The prefixes of vendor-specific settings, which cannot be validated here.
pub(crate) const VENDORS: [&str; 3] = ["confluent.", "redpanda.", "automq."];

const INT: i64 = i32::MAX as i64;

/// Sorted by key.
static SETTINGS: [Setting; 33] = [
    setting("cleanup.policy", Kind::Words(&["compact", "delete"]), "delete"),
    setting("compression.gzip.level", Kind::IntOr(1, 9, -1), "-1"),
    setting("compression.lz4.level", Kind::Int(1, 17), "9"),
    setting("compression.type", Kind::Word(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), "producer"),
    setting("compression.zstd.level", Kind::Int(-131_072, 22), "3"),
    setting("delete.retention.ms", Kind::Long(0), "86400000"),
    setting("file.delete.delay.ms", Kind::Long(0), "60000"),
    setting("flush.messages", Kind::Long(1), "9223372036854775807"),
    setting("flush.ms", Kind::Long(0), "9223372036854775807"),
    setting("follower.replication.throttled.replicas", Kind::Replicas, ""),
    setting("index.interval.bytes", Kind::Int(0, INT), "4096"),
    setting("leader.replication.throttled.replicas", Kind::Replicas, ""),
    setting("local.retention.bytes", Kind::Long(-2), "-2"),
    setting("local.retention.ms", Kind::Long(-2), "-2"),
    setting("max.compaction.lag.ms", Kind::Long(1), "9223372036854775807"),
    setting("max.message.bytes", Kind::Int(0, INT), "1048588"),
    setting("message.timestamp.after.max.ms", Kind::Long(0), "3600000"),
    setting("message.timestamp.before.max.ms", Kind::Long(0), "9223372036854775807"),
    setting("message.timestamp.type", Kind::Word(&["CreateTime", "LogAppendTime"]), "CreateTime"),
    setting("min.cleanable.dirty.ratio", Kind::Fraction, "0.5"),
    setting("min.compaction.lag.ms", Kind::Long(0), "0"),
    setting("min.insync.replicas", Kind::Int(1, INT), "1"),
    setting("preallocate", Kind::Boolean, "false"),
    setting("remote.log.copy.disable", Kind::Boolean, "false"),
    setting("remote.log.delete.on.disable", Kind::Boolean, "false"),
    setting("remote.storage.enable", Kind::Boolean, "false"),
    setting("retention.bytes", Kind::Long(i64::MIN), "-1"),
    setting("retention.ms", Kind::Long(-1), "604800000"),
    setting("segment.bytes", Kind::Int(1_048_576, INT), "1073741824"),
    setting("segment.index.bytes", Kind::Int(4, INT), "10485760"),
    setting("segment.jitter.ms", Kind::Long(0), "0"),
    setting("segment.ms", Kind::Long(1), "604800000"),
    setting("unclean.leader.election.enable", Kind::Boolean, "false"),
];

const fn setting(key: &'static str, kind: Kind, default: &'static str) -> Setting {
    Setting { key, kind, default }
}

pub(crate) fn find(key: &str) -> Option<&'static Setting> {
    SETTINGS.binary_search_by(|setting| setting.key.cmp(key)).ok().map(|position| &SETTINGS[position])
}

pub(crate) fn keys() -> impl Iterator<Item = &'static str> {
    SETTINGS.iter().map(|setting| setting.key)
}

/// Why no version of Kafka accepts this value. `None` if the value is valid or the setting is unknown.
pub(crate) fn rejection_reason(key: &str, value: &str) -> Option<String> {
    let setting = find(key).filter(|setting| !setting.kind.allows(value) && !needs_kafka_3(key, value))?;
    Some(format!("`{value}` is not {}", setting.kind))
}

/// Whether only an external cluster can have this setting: it is a vendor's, or Kafka 4 no longer accepts it.
pub(crate) fn needs_external_cluster(key: &str, value: &str) -> bool {
    REMOVED.contains(&key) || needs_kafka_3(key, value) || VENDORS.iter().any(|vendor| key.starts_with(vendor))
}

/// Whether only Kafka 3 accepts this value. Kafka 4 raised the minimum `segment.bytes` from 14 bytes to 1 MiB.
pub(crate) fn needs_kafka_3(key: &str, value: &str) -> bool {
    key == "segment.bytes" && value.parse().is_ok_and(|bytes: u32| (14..1 << 20).contains(&bytes))
}

impl Kind {
    /// Whether Kafka accepts this value.
    pub(crate) fn allows(&self, text: &str) -> bool {
        let whole = || text.trim().parse::<i64>().ok();
        let mut words = text.split(',').map(str::trim);
        match self {
            Self::Boolean => matches!(text.trim().to_ascii_lowercase().as_str(), "true" | "false"),
            Self::Int(min, max) => whole().is_some_and(|number| (*min..=*max).contains(&number)),
            Self::IntOr(min, max, other) => {
                whole().is_some_and(|number| (*min..=*max).contains(&number) || number == *other)
            }
            Self::Long(min) => whole().is_some_and(|number| number >= *min),
            Self::Fraction => text.trim().parse::<f64>().is_ok_and(|number| (0.0..=1.0).contains(&number)),
            Self::Word(allowed) => allowed.contains(&text.trim()),
            Self::Words(allowed) => text.is_empty() || words.all(|word| allowed.contains(&word)),
            Self::Replicas => text.trim().is_empty() || text.trim() == "*" || words.all(is_replica),
        }
    }

    /// The allowed values, if they are enumerated.
    pub(crate) fn words(&self) -> &'static [&'static str] {
        match self {
            Self::Word(words) | Self::Words(words) => words,
            Self::Boolean => &["true", "false"],
            _ => &[],
        }
    }
}

fn is_replica(text: &str) -> bool {
    text.split_once(':')
        .is_some_and(|(partition, broker)| partition.parse::<u32>().is_ok() && broker.parse::<u32>().is_ok())
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Boolean => f.write_str("`true` or `false`"),
            Self::Int(min, max) if *max == INT => write!(f, "a 32-bit integer of at least {min}"),
            Self::Int(min, max) => write!(f, "an integer from {min} to {max}"),
            Self::IntOr(min, max, other) => write!(f, "an integer from {min} to {max}, or {other}"),
            Self::Long(i64::MIN) => f.write_str("an integer"),
            Self::Long(min) => write!(f, "an integer of at least {min}"),
            Self::Fraction => f.write_str("a number from 0 to 1"),
            Self::Word(words) => write!(f, "one of `{}`", words.join("`, `")),
            Self::Words(words) => write!(f, "a list of `{}`", words.join("`, `")),
            Self::Replicas => f.write_str("a list of `PARTITION:BROKER`, or `*`"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::SETTINGS;

    #[test]
    fn settings_are_sorted_by_key() {
        assert!(SETTINGS.is_sorted_by(|left, right| left.key < right.key));
    }

    #[test]
    fn every_default_is_allowed() {
        for setting in &SETTINGS {
            assert!(setting.kind.allows(setting.default), "{}", setting.key);
        }
    }
}
