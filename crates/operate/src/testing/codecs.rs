//! Encodes and decodes the keys and values of tests, with the schemas of the manifest instead of a registry.

use std::collections::BTreeMap;
use std::convert::Infallible;

use records::Payload;
use records::decode::{Decoder, Part, Schemas};
use records::partial::laid_over;
use records::validation::ValidationError;
use schema::Document;
use schema::internal::CollectMap as _;
use serde_json::Value;
use topology::internal::ir::{Datum, Partitioner, SchemaId, Side, TopicId, Topology};

use crate::failure::Failure;
use crate::operations::context::{self, Encoders};

/// The codecs of every topic that a tested processor reads or writes.
#[derive(Debug)]
pub(super) struct TopicCodecs {
    /// The schema id of every subject, assigned here because there is no registry.
    pub(super) ids: BTreeMap<String, u32>,
    /// The same ids by schema.
    pub(super) schema_ids: BTreeMap<SchemaId, u32>,
    topics: BTreeMap<TopicId, (String, [Codec; 2])>,
    decoder: Decoder<DeclaredSchemas>,
    /// The record name of each schema id.
    names: BTreeMap<u32, String>,
}

#[derive(Debug)]
struct Codec {
    encoders: Encoders,
    payload: Payload,
    is_unframed: bool,
    partitioner: Partitioner,
}

/// The schemas of the manifest, by id.
#[derive(Debug)]
struct DeclaredSchemas(BTreeMap<u32, Document>);

impl Schemas for DeclaredSchemas {
    type Error = Infallible;

    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Infallible> {
        Ok(self.0.get(&id).cloned().ok_or_else(|| format!("the manifest has no schema {id}")))
    }
}

impl TopicCodecs {
    pub(super) fn of(topology: &Topology) -> Result<Self, Failure> {
        let (mut subjects, mut external) = (topology.subjects(), topology.external_subjects());
        external.retain(|subject| subjects.iter().all(|own| own.name != subject.name));
        subjects.extend(external);
        // As in a registry, a schema has the same id in all its subjects. Equal keys then encode to equal bytes, and go
        // to the same partition.
        let mut first_ids = BTreeMap::new();
        let ids = subjects.iter().zip(1..).map(|(subject, id)| {
            (subject.name.clone(), subject.schema.map_or(id, |schema| *first_ids.entry(schema).or_insert(id)))
        });
        let ids: BTreeMap<String, u32> = ids.collect_map();
        let documents = subjects
            .iter()
            .filter_map(|subject| Some((ids[&subject.name], Document::clone(&topology[subject.schema?].document))));
        let mut decoder = Decoder::new(DeclaredSchemas(documents.collect_map()));
        context::decoded::declare_messages(topology, &mut decoder);
        let names = subjects
            .iter()
            .filter_map(|subject| Some((ids[&subject.name], context::simple_name(topology, subject.schema?)?)));
        let names = names.collect_map();
        let mut topics = BTreeMap::new();
        for (service, _) in topology.processors().filter(|(_, processor)| !processor.tests.is_empty()) {
            for id in service.reads().chain(service.writes()).map(|topic| topic.value) {
                let topic = &topology[id];
                let codec = |side| {
                    let encoders = Encoders::declared(topology, topic, side, &ids).map_err(|error| {
                        Failure::findings(format!("cannot encode the {}s of `{}`", side.as_str(), topic.name))
                            .because(&error)
                    })?;
                    Ok::<_, Failure>(Codec {
                        encoders: if side == Side::Value { encoders.with_headers(topology, topic) } else { encoders },
                        payload: context::payload(topic, side),
                        is_unframed: topic.is_unframed(side),
                        partitioner: topic.partitioner(),
                    })
                };
                topics.insert(id, (topic.name.to_string(), [codec(Side::Key)?, codec(Side::Value)?]));
            }
        }
        Ok(Self { ids, schema_ids: first_ids, topics, decoder, names })
    }

    fn codec(&self, topic: TopicId, side: Side) -> &Codec {
        &self.topics[&topic].1[usize::from(side == Side::Value)]
    }

    pub(super) fn partitioner(&self, topic: TopicId) -> Partitioner {
        self.codec(topic, Side::Key).partitioner
    }

    pub(super) fn name(&self, topic: TopicId) -> &str {
        &self.topics[&topic].0
    }

    /// Converts a value of a test to JSON. In a topic of strings, every scalar is a string.
    pub(super) fn value(&self, topic: TopicId, side: Side, datum: &Datum) -> Value {
        json(&self.codec(topic, side).encoders, datum)
    }

    /// Parses the key of an expected table row.
    pub(super) fn key(&self, topic: TopicId, name: &str) -> Result<Value, ValidationError> {
        let key = self.codec(topic, Side::Key).encoders.parse(name)?;
        self.write(topic, Side::Key, &key).map(|_| key)
    }

    pub(super) fn write(&self, topic: TopicId, side: Side, value: &Value) -> Result<Option<Vec<u8>>, ValidationError> {
        // A test can stand for another producer, with a key or a value that no generated service writes.
        let encoders = &self.codec(topic, side).encoders;
        encoders.write(value).or_else(|error| encoders.write_as_given(value).or(Err(error)))
    }

    /// Checks a partial value: its fields must exist and have the right types.
    pub(super) fn check_part(&self, topic: TopicId, side: Side, part: &Value) -> Result<(), ValidationError> {
        self.codec(topic, side).encoders.check_part(part)
    }

    /// Splits a value into its type name and content, if the topic has several types.
    pub(super) fn named<'v>(&self, topic: TopicId, value: &'v Value) -> Option<(&str, &'v Value)> {
        self.codec(topic, Side::Value).encoders.named(value)
    }

    /// The constant headers of a value.
    pub(super) fn headers(&self, topic: TopicId, value: &Value) -> Vec<(String, String)> {
        self.codec(topic, Side::Value).encoders.headers(value)
    }

    /// The record name of an encoded value with these headers.
    pub(super) fn name_of(&self, topic: TopicId, bytes: &[u8], headers: &[(String, String)]) -> Option<&str> {
        let codec = self.codec(topic, Side::Value);
        if codec.is_unframed {
            return codec.encoders.name_by_type_header(headers);
        }
        let id = bytes.split_first_chunk::<5>()?.0;
        self.names.get(&u32::from_be_bytes([id[1], id[2], id[3], id[4]])).map(String::as_str)
    }

    /// Decodes bytes. Unreadable bytes become a string with the reason.
    pub(super) fn read(&mut self, topic: TopicId, side: Side, bytes: Option<&[u8]>) -> Value {
        let Codec { payload, is_unframed, .. } = *self.codec(topic, side);
        let Ok(part) = match side {
            _ if !is_unframed => self.decoder.read(payload, bytes),
            Side::Key => Ok(self.decoder.read_unframed(bytes)),
            Side::Value => Ok(self.decoder.read_unframed_value(self.name(topic), bytes)),
        };
        match part {
            Part::Unreadable { reason, .. } => format!("unreadable: {reason}").into(),
            part => part.value().clone(),
        }
    }

    /// Normalises a value by encoding and decoding it.
    pub(super) fn normalize(&mut self, topic: TopicId, side: Side, value: &Value) -> Value {
        let bytes = self.write(topic, side, value).unwrap_or_default();
        self.read(topic, side, bytes.as_deref())
    }

    /// Overlays the expected fields on the actual value. `None` if the result does not match the schema.
    pub(super) fn with(&mut self, topic: TopicId, actual: &Value, part: &Value) -> Option<Value> {
        let bytes = self.write(topic, Side::Value, &laid_over(actual, part)).ok()?;
        Some(self.read(topic, Side::Value, bytes.as_deref()))
    }
}

pub(super) fn json(encoders: &Encoders, datum: &Datum) -> Value {
    let json = datum.to_json();
    match datum.text() {
        Some(text) if encoders.is_text() || encoders.is_unquoted_string(text, Some(&json)) => text.into(),
        _ => encoders.with_full_name(json),
    }
}
