//! The stored form of a record, and its encoding before schema ids are known.
//!
//! An insert never contacts the schema registry. Until the ids are known, the wire-format header holds the schema's
//! index within its topic, and the row stores the schema text. The relay, possibly of a later version of the service,
//! then looks up the id. Once the ids are known, rows hold exactly the bytes that are produced.

use std::collections::HashMap;
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use topology_codec::{Contract, Reference, SchemaFormat};

use crate::client::config;
use crate::client::producer::Span;
use crate::record::error::SendError;
use crate::record::owned::OwnedRecord;
use crate::schema::format::Format;
use crate::schema::key_version::KeyVersion;
use crate::schema::registry::RegistryError;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{Registered, SideSchemas, TopicSchemas};
use crate::service::Service;

const ID: std::ops::Range<usize> = 1..5;
/// An upper bound on the overhead of a single-record batch, beyond its key, value and headers.
const BATCH_OVERHEAD: usize = 100;

/// A record in the outbox table.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Row {
    pub(super) id: i64,
    pub(super) topic: String,
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
    /// A JSON array of header names and base64 values.
    pub(super) headers: String,
    /// The schemas of key and value whose ids were not known, as JSON.
    pub(super) schemas: Option<String>,
    /// In milliseconds since the Unix epoch.
    pub(super) time: i64,
}

pub(super) type Headers = Vec<(String, Vec<u8>)>;

pub(super) struct Encoder {
    topics: Vec<TopicSchemas>,
    /// The same topics, with schema indexes in place of schema ids.
    numbered: Vec<TopicSchemas>,
}

impl Encoder {
    /// `numbered` must be independent copies of `topics`.
    pub(super) fn new(topics: Vec<TopicSchemas>, numbered: Vec<TopicSchemas>) -> Self {
        for side in numbered.iter().flat_map(TopicSchemas::sides) {
            (0..).zip(side.registered()).for_each(|(number, _)| side.set_id(number as usize, number));
        }
        Self { topics, numbered }
    }

    pub(super) fn topics(&self) -> &[TopicSchemas] {
        &self.topics
    }

    /// The index of a topic among the service's topics.
    pub(super) fn number(&self, topic: &str) -> Result<usize, SendError> {
        let number = self.topics.iter().position(|schemas| schemas.topic == topic);
        number.ok_or_else(|| SendError::UndeclaredTopic { topic: topic.to_owned() })
    }

    pub(super) fn row<K: Format, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<Row, SendError> {
        let number = self.topics.iter().position(|schemas| schemas.declared == topic.name());
        let number = number.ok_or_else(|| SendError::UndeclaredTopic { topic: topic.name().to_owned() })?;
        let has_ids =
            self.topics[number].sides().iter().all(|side| side.registered().iter().all(|one| one.id().is_some()));
        let schemas = if has_ids { &self.topics[number] } else { &self.numbered[number] };
        let mut bytes = Vec::new();
        let key = Span::written(&mut bytes, |out| K::encode(key, &schemas.key, out));
        let value = Span::of_value::<V>(value, schemas, &mut bytes)?;
        let [key, value] = [key, value].map(|span| span.of(&bytes).map(<[u8]>::to_vec));
        let described = |side, payload: &Option<Vec<u8>>| described(side, payload.as_deref()).unwrap_or_default();
        let described = [described(&schemas.key, &key), described(&schemas.value, &value)];
        Ok(Row {
            topic: schemas.topic.to_owned(),
            schemas: (!has_ids && described.iter().any(|schema| !schema.is_null()))
                .then(|| json!(described).to_string()),
            key,
            value,
            time: now(),
            ..Row::default()
        })
    }

    /// Adds the headers, and checks the complete record against the topic's declared size limit. The limit on the
    /// cluster may be lower.
    pub(super) fn finish(&self, row: &mut Row, headers: &Headers) -> Result<(), SendError> {
        let texts: Vec<_> = headers.iter().map(|(name, value)| (name, BASE64_STANDARD.encode(value))).collect();
        row.headers = json!(texts).to_string();
        let payloads = [&row.key, &row.value].into_iter().flatten().map(Vec::len);
        let headers = headers.iter().map(|(name, value)| name.len() + value.len() + 10);
        let bytes = payloads.chain(headers).sum::<usize>() + BATCH_OVERHEAD;
        let limit = self.topics[self.number(&row.topic)?].max_message_bytes.unwrap_or(config::MAX_MESSAGE_BYTES);
        if bytes > limit as usize {
            let reason = format!("it has about {bytes} bytes, and `max.message.bytes` is {limit}");
            return Err(SendError::Refused { topic: row.topic.clone(), reason });
        }
        Ok(())
    }
}

impl Row {
    /// Decodes the row's headers.
    pub(super) fn headers(&self) -> Result<Headers, String> {
        let texts: Vec<(String, String)> = serde_json::from_str(&self.headers).map_err(|error| error.to_string())?;
        let decode = |(name, value): (String, String)| Ok((name, BASE64_STANDARD.decode(value)?));
        texts.into_iter().map(decode).collect::<Result<_, base64::DecodeError>>().map_err(|error| error.to_string())
    }

    /// Converts the row to a record, for the test harness.
    pub(super) fn into_record(self) -> Result<OwnedRecord, String> {
        let headers = self.headers()?.into_iter().map(|(name, value)| (name.into_bytes(), Some(value)));
        let headers = headers.collect();
        Ok(OwnedRecord {
            partition: 0,
            offset: self.id,
            timestamp: Some(self.time),
            key: self.key,
            value: self.value,
            headers,
        })
    }
}

/// The ids of `rows` as a JSON array, for use as a statement parameter.
pub(super) fn ids(rows: &[Row]) -> String {
    json!(rows.iter().map(|row| row.id).collect::<Vec<_>>()).to_string()
}

/// Caches the registry ids of the schemas that rows store as text.
#[derive(Default)]
pub(super) struct Ids(HashMap<String, u32>);

impl Ids {
    /// Fills in the schema ids of a row that lacks them.
    pub(super) async fn complete(&mut self, row: &mut Row, service: &Service) -> Result<(), RegistryError> {
        let Some(schemas) = row.schemas.take() else { return Ok(()) };
        let schemas: Vec<Value> = serde_json::from_str(&schemas).unwrap_or_default();
        for (schema, payload) in schemas.iter().zip([&mut row.key, &mut row.value]) {
            let id = payload.as_mut().filter(|_| !schema.is_null()).and_then(|bytes| bytes.get_mut(ID));
            let Some(id) = id else { continue };
            id.copy_from_slice(&self.of(schema, service).await?.to_be_bytes());
        }
        Ok(())
    }

    async fn of(&mut self, schema: &Value, service: &Service) -> Result<u32, RegistryError> {
        let text = schema.to_string();
        if let Some(id) = self.0.get(&text) {
            return Ok(*id);
        }
        let subject = schema["subject"].as_str().unwrap_or_default();
        let version = schema["key_version"].as_u64().and_then(|version| u32::try_from(version).ok());
        let pinned = version.map(|version| KeyVersion { subject: subject.to_owned(), version });
        let id = service.registry().writer_id(subject, contract(schema), pinned.as_ref()).await?;
        self.0.insert(text, id);
        Ok(id)
    }
}

/// Describes the schema whose index is in `payload`, for a later registry lookup.
fn described(side: &SideSchemas, payload: Option<&[u8]>) -> Option<Value> {
    let number = u32::from_be_bytes(payload?.get(ID)?.try_into().ok()?);
    let Registered { subject, contract, key_version, .. } = side.registered().get(number as usize)?;
    let references = contract.references.iter();
    let references = references.map(|one| json!({ "name": one.name, "text": one.text, "refers_to": one.refers_to }));
    let mut schema = json!({
        "subject": subject,
        "format": contract.format.as_str(),
        "text": contract.text,
        "refers_to": contract.refers_to,
        "references": references.collect::<Vec<_>>(),
    });
    if let Some(pinned) = key_version {
        schema["key_version"] = pinned.version.into();
        schema["name"] = contract.name.into();
        schema["definition"] = contract.definition.into();
    }
    Some(schema)
}

/// Parses the output of `described`. The result is leaked, but only once per schema version in the outbox.
fn contract(schema: &Value) -> &'static Contract {
    let text = |value: &Value| -> &'static str { value.as_str().unwrap_or_default().to_owned().leak() };
    let list = |value: &Value| -> &'static [&'static str] {
        value.as_array().into_iter().flatten().map(text).collect::<Vec<_>>().leak()
    };
    let references = schema["references"].as_array().into_iter().flatten();
    let references = references.map(|one| Reference {
        name: text(&one["name"]),
        text: text(&one["text"]),
        refers_to: list(&one["refers_to"]),
    });
    let formats = [SchemaFormat::Avro, SchemaFormat::Protobuf, SchemaFormat::Json];
    let format = formats.into_iter().find(|format| schema["format"] == format.as_str());
    Box::leak(Box::new(Contract {
        format: format.unwrap_or(SchemaFormat::Avro),
        refers_to: list(&schema["refers_to"]),
        references: references.collect::<Vec<_>>().leak(),
        definition: text(schema.get("definition").unwrap_or(&schema["text"])),
        ..Contract::avro(text(&schema["name"]), text(&schema["text"]))
    }))
}

fn now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::{Nothing, Utf8};

    const CLICKS: Topic<Utf8, Nothing> = Topic::new("clicks").with_max_message_bytes(1000);

    fn encoder() -> Encoder {
        Encoder::new(vec![TopicSchemas::of(CLICKS)], vec![TopicSchemas::of(CLICKS)])
    }

    #[test]
    fn headers_round_trip() {
        let mut row = encoder().row(&CLICKS, "web", &()).unwrap();
        let headers = vec![("source".to_owned(), b"\xff".to_vec()), ("source".to_owned(), Vec::new())];
        encoder().finish(&mut row, &headers).unwrap();
        assert_eq!(row.headers().unwrap(), headers);
        assert_eq!((row.key, row.value, row.schemas), (Some(b"web".to_vec()), None, None));
    }

    #[test]
    fn rejects_rows_that_the_topic_would_reject() {
        let finish = |bytes| {
            let mut row = encoder().row(&CLICKS, &"x".repeat(bytes), &())?;
            encoder().finish(&mut row, &Vec::new())
        };
        assert_eq!(finish(900), Ok(()));
        assert!(matches!(finish(901), Err(SendError::Refused { .. })));
    }

    #[test]
    fn a_schema_without_an_id_is_stored_in_full() {
        const REFERENCE: Reference = Reference { name: "b.proto", text: "b", refers_to: &["c.proto"] };
        const CONTRACT: Contract = Contract {
            format: SchemaFormat::Protobuf,
            references: &[REFERENCE],
            refers_to: &["b.proto"],
            ..Contract::avro("", "a")
        };
        let side = SideSchemas::new("t-value".to_owned(), &[CONTRACT], &[]);
        let schema = described(&side, Some(&[0, 0, 0, 0, 0, 1])).unwrap();
        assert_eq!(schema["subject"], "t-value");
        assert_eq!(*contract(&schema), Contract { definition: "a", ..CONTRACT });
        let pinned = side.with_key_version(Some(KeyVersion { subject: "t-value".to_owned(), version: 3 }));
        assert_eq!(described(&pinned, Some(&[0; 6])).unwrap()["key_version"], 3);
    }
}
