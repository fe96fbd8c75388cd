//! Keys and values of tests to the bytes that travel, and back: as `topic produce` and `topic tail` do it, but with the schemas
//! of the manifest in place of a registry's.

use std::collections::BTreeMap;
use std::convert::Infallible;

use records::Payload;
use records::decode::{Decoder, Part, Schemas};
use records::misfit::Misfit;
use records::partial::laid_over;
use schema::Document;
use serde_json::Value;
use topology::Topology;
use topology::ir::{Datum, Side, TopicId};

use crate::failure::Failure;
use crate::site::{self, Encoders};

/// The formats of every topic that a processor reads or writes.
pub(super) struct Formats {
    /// Of every subject, as no registry is there to tell them.
    pub(super) ids: BTreeMap<String, u32>,
    topics: BTreeMap<TopicId, (String, [Form; 2])>,
    decoder: Decoder<Declared>,
    /// What the records of each schema are called.
    names: BTreeMap<u32, String>,
}

/// How one side of a topic's records is written and read.
struct Form {
    encoders: Encoders,
    payload: Payload,
}

/// The schemas of the manifest by those ids.
struct Declared(BTreeMap<u32, Document>);

impl Schemas for Declared {
    type Error = Infallible;

    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Infallible> {
        Ok(self.0.get(&id).cloned().ok_or_else(|| format!("the manifest has no schema {id}")))
    }
}

impl Formats {
    pub(super) fn of(topology: &Topology) -> Result<Self, Failure> {
        let subjects = topology.subjects();
        // A registry gives a schema one id in all its subjects, so that equal keys have equal bytes and the same partition.
        let mut first_ids = BTreeMap::new();
        let ids = subjects.iter().zip(1..).map(|(subject, id)| {
            (subject.name.clone(), subject.schema.map_or(id, |schema| *first_ids.entry(schema).or_insert(id)))
        });
        let ids: BTreeMap<String, u32> = ids.collect();
        let documents = subjects
            .iter()
            .filter_map(|subject| Some((ids[&subject.name], Document::clone(&topology[subject.schema?].document))));
        let decoder = Decoder::new(Declared(documents.collect()));
        let names = subjects
            .iter()
            .filter_map(|subject| Some((ids[&subject.name], site::simple_name(topology, subject.schema?)?)));
        let names = names.collect();
        let mut topics = BTreeMap::new();
        for (service, _) in topology.processors().filter(|(_, processor)| !processor.tests.is_empty()) {
            for id in service.reads().chain(service.writes()).map(|topic| topic.value) {
                let topic = &topology[id];
                let form = |side| {
                    let encoders = Encoders::declared(topology, topic, side, &ids).map_err(|misfit| {
                        Failure::findings(format!("the {}s of `{}` cannot be written", side.as_str(), topic.name))
                            .because(&misfit)
                    })?;
                    Ok::<_, Failure>(Form { encoders, payload: site::payload(topic.payload(side).value) })
                };
                topics.insert(id, (topic.name.to_string(), [form(Side::Key)?, form(Side::Value)?]));
            }
        }
        Ok(Self { ids, topics, decoder, names })
    }

    fn form(&self, topic: TopicId, side: Side) -> &Form {
        &self.topics[&topic].1[usize::from(side == Side::Value)]
    }

    pub(super) fn name(&self, topic: TopicId) -> &str {
        &self.topics[&topic].0
    }

    /// What a value of a test stands for. In a topic of texts, every scalar is one.
    pub(super) fn value(&self, topic: TopicId, side: Side, datum: &Datum) -> Value {
        match datum.text() {
            Some(text) if self.form(topic, side).encoders.is_text() => text.into(),
            _ => datum.to_json(),
        }
    }

    /// The key that a name stands for.
    pub(super) fn key(&self, topic: TopicId, name: &str) -> Result<Value, Misfit> {
        let key = self.form(topic, Side::Key).encoders.parse(name)?;
        self.write(topic, Side::Key, &key).map(|_| key)
    }

    pub(super) fn write(&self, topic: TopicId, side: Side, value: &Value) -> Result<Option<Vec<u8>>, Misfit> {
        self.form(topic, side).encoders.write(value)
    }

    /// Whether there is a value with these fields.
    pub(super) fn check_part(&self, topic: TopicId, side: Side, part: &Value) -> Result<(), Misfit> {
        self.form(topic, side).encoders.check_part(part)
    }

    /// The name that a value has beside it, where that says which of several schemas it is of, and what is left.
    pub(super) fn named<'v>(&self, topic: TopicId, value: &'v Value) -> Option<(&str, &'v Value)> {
        self.form(topic, Side::Value).encoders.named(value)
    }

    /// What the record of these bytes is called.
    pub(super) fn name_of(&self, bytes: &[u8]) -> Option<&str> {
        let id = bytes.split_first_chunk::<5>()?.0;
        self.names.get(&u32::from_be_bytes([id[1], id[2], id[3], id[4]])).map(String::as_str)
    }

    /// The value of bytes; what cannot be read is told in its place.
    pub(super) fn read(&mut self, topic: TopicId, side: Side, bytes: Option<&[u8]>) -> Value {
        let payload = self.form(topic, side).payload;
        let Ok(part) = self.decoder.read(payload, bytes);
        match part {
            Part::Unreadable { reason, .. } => format!("unreadable: {reason}").into(),
            part => part.value().clone(),
        }
    }

    /// A value as it is when it comes back.
    pub(super) fn as_read(&mut self, topic: TopicId, side: Side, value: &Value) -> Value {
        let bytes = self.write(topic, side, value).unwrap_or_default();
        self.read(topic, side, bytes.as_deref())
    }

    /// The value that came with what a test expects of it in its place; none where there is no such value.
    pub(super) fn with(&mut self, topic: TopicId, came: &Value, part: &Value) -> Option<Value> {
        let bytes = self.write(topic, Side::Value, &laid_over(came, part)).ok()?;
        Some(self.read(topic, Side::Value, bytes.as_deref()))
    }
}
