//! Parses or generates records, encodes them with the schemas of their topic, and writes them.
//!
//! These are separate steps, so that a caller can validate all records before it writes the first.

use std::sync::OnceLock;

use records::document::read_headers;
use records::headers::Header;
use records::internal::{FORBIDDEN_NULL, SchemaHeader, original_bytes, original_headers};
use records::sample::Rng;
use records::validation::ValidationError;
use records::{NewRecord, Place, timestamp};
use serde::Serialize;
use serde_json::{Value, json};
use topology::internal::ir::{Payload, Side};

use super::null_keys;
use crate::failure::Failure;
use crate::interrupt;
use crate::operations::context::{ClusterContext, Encoders, VALUE_TYPE};

/// The settings that apply to every record.
#[derive(Clone, Copy, Debug)]
pub struct ProduceOptions<'a> {
    /// The topic.
    pub topic: &'a str,
    /// The partition. By default, the key determines it.
    pub partition: Option<i32>,
    /// The key, as a string or as JSON. It is ignored for complete records, which have their own keys.
    pub key: Option<&'a str>,
    /// The timestamp, in milliseconds since the epoch. It overrides the timestamp of a complete record.
    pub timestamp: Option<i64>,
    /// The headers to append.
    pub headers: &'a [(String, String)],
}

/// Produces records to one topic.
#[derive(Debug)]
pub struct TopicProducer<'a> {
    context: &'a ClusterContext,
    options: ProduceOptions<'a>,
    keys: Encoders,
    pub(super) values: Encoders,
    /// Why every record needs a key. It is looked up for the first record without one.
    null_key_refusal: OnceLock<Option<String>>,
}

/// A record before encoding.
#[derive(Debug, Default, Serialize)]
pub struct Draft {
    key: Value,
    value: Value,
    #[serde(skip)]
    headers: Vec<Header>,
    #[serde(skip)]
    timestamp: Option<i64>,
    /// The exact bytes of the key and of the value, if they are copied to a topic without a type.
    #[serde(skip)]
    bytes: [Option<Vec<u8>>; 2],
    /// Whether the key is random, so that any type that it matches is right.
    #[serde(skip)]
    has_random_key: bool,
}

/// The location of a record that the brokers have acknowledged.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub struct Acknowledgement(#[serde(with = "PlaceFields")] pub Place);

#[derive(Serialize)]
#[serde(remote = "Place")]
struct PlaceFields {
    topic: String,
    partition: i32,
    offset: i64,
}

impl<'a> TopicProducer<'a> {
    /// Checks that the topic and the partition exist and that a key is allowed, and looks up the schemas.
    pub fn new(context: &'a ClusterContext, options: ProduceOptions<'a>) -> Result<Self, Failure> {
        context.select_partitions(options.topic, options.partition.as_slice())?;
        let is_keyless = context.declared_topic(options.topic).is_some_and(|topic| topic.key.value == Payload::Nothing);
        if is_keyless && options.key.is_some_and(|key| key.trim() != "null") {
            return Err(Failure::findings(format!("`{}` declares no key; nothing was written", options.topic))
                .help("omit the key, or set `key` for the topic in the manifest"));
        }
        let keys = Encoders::find(context, options.topic, Side::Key)?;
        let values = Encoders::find(context, options.topic, Side::Value)?;
        let values = match context.manifest().zip(context.declared_topic(options.topic)) {
            Some((topology, topic)) => values.with_headers(topology, topic),
            None => values,
        };
        Ok(Self { context, options, keys, values, null_key_refusal: OnceLock::new() })
    }

    /// Parses a value. `None` is a tombstone.
    pub fn parse_value(&self, text: Option<&str>) -> Result<Draft, ValidationError> {
        let key = self.options.key.map(|key| self.keys.parse(key)).transpose();
        let key = key.map_err(|error| ValidationError::new(format!("--key: {error}")))?.unwrap_or_default();
        let value = text.map(|text| self.values.parse(text)).transpose()?.unwrap_or_default();
        Ok(Draft { key, value, ..Draft::default() })
    }

    /// Parses a complete record in the format of `topology topic tail --format json`.
    pub fn parse_record(&self, text: &str) -> Result<Draft, ValidationError> {
        self.keys.require_exact_numbers(text).and(self.values.require_exact_numbers(text))?;
        let record: Value =
            serde_json::from_str(text).map_err(|error| ValidationError::new(format!("not valid JSON: {error}")))?;
        if record.get("key").is_none() && record.get("value").is_none() {
            return Err(ValidationError::new(
                "expected an object with `key` and `value`; omit `--records` for values alone",
            ));
        }
        let sides = [("key", &self.keys), ("value", &self.values)];
        let bytes = sides.map(|(side, encoders)| original_bytes(&record, side).filter(|_| encoders.accepts_bytes()));
        // An unreadable key or value has lost its content. A forbidden null has not, and this topic may allow null.
        let is_lost = |((side, _), bytes): (&(&str, _), &Option<_>)| {
            let failure = record["unreadable"].get(side).filter(|failure| failure["reason"] != FORBIDDEN_NULL);
            failure.is_some() && record[side].is_null() && bytes.is_none()
        };
        if record.get("unreadable").is_some_and(|parts| !parts.is_object()) || sides.iter().zip(&bytes).any(is_lost) {
            return Err(ValidationError::at("unreadable", "an unreadable record cannot be produced again"));
        }
        let timestamp = timestamp_of(&record).or_else(|error| self.options.timestamp.map(Some).ok_or(error))?;
        let mut headers = original_headers(&record)
            .map_or_else(|| read_headers(&record["headers"]), Ok)
            .map_err(|error| ValidationError::new(format!("headers: {error}")))?;
        // A part that is encoded again gets its schema id as a prefix, so the header would name the wrong schema.
        for ((side, encoders), name) in sides.into_iter().zip([SchemaHeader::KEY, SchemaHeader::VALUE]) {
            if !encoders.accepts_bytes() || record.get(format!("{side}_schema")).is_some() {
                headers.retain(|header| header.name != name.as_bytes());
            }
        }
        // Name the value's type. Otherwise it would be encoded as the first type that has the same fields.
        let named = record[VALUE_TYPE].as_str().map(|name| json!({ name: record["value"] }));
        let value = named.filter(|named| self.values.named(named).is_some()).unwrap_or_else(|| record["value"].clone());
        Ok(Draft { key: record["key"].clone(), value, headers, timestamp, bytes, has_random_key: false })
    }

    /// Generates sample records. If keys are strings and the value has an id field, that id becomes the key.
    pub fn samples(&self, count: u32, seed: u64) -> Result<Vec<Draft>, Failure> {
        let mut rng = Rng::new(seed);
        let sample = |_| {
            let value = self.values.sample("value", &mut rng)?;
            let key = match (self.options.key, id_of(&value)) {
                (Some(key), _) => self.keys.parse(key)?,
                (None, Some(id)) if self.keys.is_text() => id.clone(),
                _ => self.keys.sample("key_id", &mut rng)?,
            };
            Ok(Draft { key, value, has_random_key: self.options.key.is_none(), ..Draft::default() })
        };
        (0..count).map(sample).collect::<Result<_, ValidationError>>().map_err(|error| {
            Failure::findings(format!("cannot generate sample records for `{}`", self.options.topic)).because(&error)
        })
    }

    /// Encodes a record, or fails if it does not match its schemas.
    pub fn encode(&self, draft: &Draft) -> Result<NewRecord, ValidationError> {
        let ProduceOptions { topic, partition, timestamp, headers, .. } = self.options;
        let header = |(name, value): (String, String)| Header { name: name.into(), value: Some(value.into()) };
        let [key, value] = draft.bytes.clone();
        let key = key.map_or_else(|| self.encode_key(draft), |bytes| Ok(Some(bytes)));
        let given: Vec<Header> = draft.headers.iter().cloned().chain(headers.iter().cloned().map(header)).collect();
        let typed = self.values.typed_by(&draft.value, &given)?;
        let content = typed.as_ref().unwrap_or(&draft.value);
        let mut constants = self.values.headers(content);
        constants.retain(|(name, _)| given.iter().all(|header| header.name != name.as_bytes()));
        Ok(NewRecord {
            topic: topic.to_owned(),
            partition,
            timestamp: timestamp.or(draft.timestamp),
            key: key.map_err(|error| ValidationError::new(format!("the key: {error}")))?,
            value: value.map_or_else(|| self.values.write(content), |bytes| Ok(Some(bytes)))?,
            headers: constants.into_iter().map(header).chain(given).collect(),
        })
    }

    /// A key that generated services cannot write has no partition in common with theirs, so it needs an explicit one.
    fn encode_key(&self, draft: &Draft) -> Result<Option<Vec<u8>>, ValidationError> {
        let key = &draft.key;
        if !draft.has_random_key {
            self.keys.require_one_type(key)?;
        }
        self.keys.write(key).or_else(|error| {
            let bytes = self.keys.write_as_given(key)?;
            self.options.partition.map(|_| bytes).ok_or_else(|| {
                ValidationError::new(format!(
                    "{error}, so its partition could differ from that of the services; change the key, or choose a \
                     partition (`--partition`) to write it as given"
                ))
            })
        })
    }

    /// Fails for a record that lacks its declared key, if the topic is compacted or a service would fail on the record.
    pub fn require_key(&self, record: &NewRecord) -> Result<(), ValidationError> {
        if !self.lacks_key(record) {
            return Ok(());
        }
        match self.null_key_refusal.get_or_init(|| null_keys::refusal(self.context, self.options.topic)) {
            Some(reason) => Err(ValidationError::new(format!("it has no key, and {reason}"))),
            None => Ok(()),
        }
    }

    fn lacks_key(&self, record: &NewRecord) -> bool {
        record.key.is_none()
            && self.context.declared_topic(self.options.topic).is_some_and(|topic| topic.key.value != Payload::Nothing)
    }

    /// Describes how services would mishandle these records.
    pub fn warnings(&self, records: &[NewRecord]) -> Vec<String> {
        let (topic, mut warnings) = (self.options.topic, Vec::new());
        let declared = self.context.declared_topic(topic);
        let allows_null = declared.is_none_or(|topic| topic.tombstones || self.context.allows_null(topic.value.value));
        if !allows_null && records.iter().any(|record| record.value.is_none()) {
            warnings.push(format!("`{topic}` is not compacted, so services treat a null value as a poison record"));
        }
        // A caller that skips `require_key` intends its null keys.
        let is_checked = self.null_key_refusal.get().is_some();
        let allows_null_key =
            declared.is_some_and(|topic| topic.has_null_keys() || self.context.allows_null(topic.key.value));
        if is_checked && !allows_null_key && records.iter().any(|record| self.lacks_key(record)) {
            warnings.push(format!(
                "`{topic}` declares a key, so a reader that expects one may fail on a record without a key"
            ));
        }
        for subject in self.keys.unapplied().iter().chain(self.values.unapplied()) {
            warnings.push(format!(
                "subject `{subject}` does not have the manifest's schema, so its latest version is used; `topology apply` \
                 registers the schema"
            ));
        }
        if let Some(aggregate) = self.context.aggregate_of(topic) {
            warnings.push(format!(
                "`{topic}` is the event log of aggregate `{aggregate}`, which does not see events from other \
                 producers; send it a command with `topology aggregates send`"
            ));
        }
        warnings
    }

    /// Writes records, and calls `each` in their order as they are acknowledged.
    pub fn write(&self, records: &[NewRecord], mut each: impl FnMut(Acknowledgement)) -> Result<(), Failure> {
        let declared = self.context.declared_topic(self.options.topic);
        let mut properties = Vec::from_iter(declared.map(|topic| ("partitioner", topic.partitioner().librdkafka())));
        properties.extend(declared.and_then(|topic| Some(("compression.type", topic.compression?.as_str()))));
        let (writer, mut count) = (records::internal::writer_with(&self.context.cluster, &properties)?, 0);
        let acknowledged = |place| {
            count += 1;
            each(Acknowledgement(place));
        };
        let written = interrupt::block_on(async { Ok(writer.write(records, acknowledged).await) })?;
        written.map_err(|error| {
            let total = records.len();
            let failure =
                Failure::environment(format!("{count} of {total} records were written; the next one was rejected"));
            let is_compacted = self.context.declared_topic(self.options.topic).is_some_and(|topic| topic.tombstones);
            let lacks_key = records.get(count).is_some_and(|record| record.key.is_none());
            failure.because(&error).help(if error.is_invalid_record() && is_compacted && lacks_key {
                "a compacted topic accepts only records with a key"
            } else if error.is_invalid_record() {
                "the brokers validate this topic against its schemas (`validate` in the manifest); pass \
                 `--registry-url` so that the records are encoded with them"
            } else {
                "fix the cause above and write the remaining records again"
            })
        })
    }
}

/// The timestamp of a complete record, which is a string or milliseconds since the epoch.
fn timestamp_of(record: &Value) -> Result<Option<i64>, ValidationError> {
    let written = &record["timestamp"];
    let timestamp = written.as_str().and_then(timestamp::parse).or_else(|| written.as_i64());
    if timestamp.is_none() && !written.is_null() {
        let reason = format!("expected a time such as `2026-03-01T09:30:00Z`, found {written}");
        return Err(ValidationError::at("timestamp", reason));
    }
    Ok(timestamp)
}

fn id_of(value: &Value) -> Option<&Value> {
    let mut fields = value.as_object()?.iter();
    fields.find(|(name, value)| name.to_lowercase().ends_with("id") && value.is_string()).map(|(_, value)| value)
}
