//! Keys and values of state as people see them, and commands as people write them: as JSON, in the form of `topology topic tail`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;
use topology_codec::{Contract, SchemaFormat};

use crate::schema::resolution::JsonCodec;
use crate::streams::state::key::Key;

/// How people see bytes that [`Key::write`] has made.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// There is nothing.
    Nothing,
    /// Base64.
    Bytes,
    /// A text.
    Text,
    /// A number of 32 bits.
    Int,
    /// A number of 64 bits.
    Long,
    /// What the schema says that the first byte names.
    Event,
}

/// What keys or values of a stage are.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    kind: Kind,
    contracts: &'static [Contract],
}

/// A Protobuf message by its name, with the files that define it and all that it uses, as `protoc` describes them.
pub(crate) type Described = (&'static str, &'static [u8]);

impl Shape {
    pub(crate) fn of<K: Key>() -> Self {
        Self { kind: K::KIND, contracts: K::CONTRACTS }
    }

    /// The schemas that they can be of.
    pub(crate) fn contracts(self) -> &'static [Contract] {
        self.contracts
    }

    /// Whether records of these keys are where their bytes here lead: what has a schema travels with the id of its writer's.
    pub(crate) fn has_place(self) -> bool {
        self.kind != Kind::Event
    }

    /// The bytes of a key that somebody writes; or, as a phrase, what keys are. Those with a schema are
    /// [found](Printer::is) among the others.
    pub(crate) fn parse(self, text: &str) -> Result<Vec<u8>, &'static str> {
        match self.kind {
            Kind::Nothing if text.is_empty() => Ok(Vec::new()),
            Kind::Nothing => Err("its records have no keys"),
            Kind::Text => Ok(text.as_bytes().to_vec()),
            Kind::Event => Err("its keys have a schema"),
            Kind::Bytes => BASE64.decode(text).map_err(|_| "its keys are bytes, written in base64"),
            Kind::Int => {
                text.parse().map(|key: i32| key.to_be_bytes().to_vec()).map_err(|_| "its keys are numbers of 32 bits")
            }
            Kind::Long => {
                text.parse().map(|key: i64| key.to_be_bytes().to_vec()).map_err(|_| "its keys are numbers of 64 bits")
            }
        }
    }

    /// The bytes of the beginning of a key; or, as a phrase, what keys are that have none.
    pub(crate) fn prefix(self, text: &str) -> Result<Vec<u8>, &'static str> {
        match self.kind {
            Kind::Text => Ok(text.as_bytes().to_vec()),
            Kind::Nothing => Err("its records have no keys"),
            Kind::Bytes => Err("its keys are bytes"),
            Kind::Int | Kind::Long => Err("its keys are numbers"),
            Kind::Event => Err("its keys have a schema"),
        }
    }

    /// What shows many of them.
    pub(crate) fn printer(self, described: &[Described]) -> JsonPrinter {
        let reader = |contract: &Contract| match contract.format {
            SchemaFormat::Avro => JsonCodec::of(contract.definition).map_or(JsonReader::None, JsonReader::Avro),
            SchemaFormat::Json => JsonReader::Json,
            SchemaFormat::Protobuf => JsonReader::message(contract.name, described),
        };
        JsonPrinter { kind: self.kind, readers: self.contracts.iter().map(reader).collect() }
    }
}

/// Shows bytes of one shape as JSON, and reads them from it.
#[derive(Debug)]
pub(crate) struct JsonPrinter {
    kind: Kind,
    /// One for each contract.
    readers: Vec<JsonReader>,
}

/// What knows the records of a schema.
#[derive(Debug)]
enum JsonReader {
    Avro(JsonCodec),
    Json,
    #[cfg(feature = "protobuf")]
    Protobuf(prost_reflect::MessageDescriptor),
    /// Nothing does, and they stay bytes.
    None,
}

impl JsonPrinter {
    pub(crate) fn json(&self, bytes: &[u8]) -> String {
        let value = match self.kind {
            Kind::Nothing => Value::Null,
            Kind::Bytes => BASE64.encode(bytes).into(),
            Kind::Text => String::from_utf8_lossy(bytes).into(),
            Kind::Int => bytes.try_into().map_or(Value::Null, |bytes| i32::from_be_bytes(bytes).into()),
            Kind::Long => bytes.try_into().map_or(Value::Null, |bytes| i64::from_be_bytes(bytes).into()),
            Kind::Event => {
                let (contract, body) = bytes.split_first().unwrap_or((&0, &[]));
                let read = self.readers.get(usize::from(*contract)).and_then(|reader| reader.json(body));
                return read.unwrap_or_else(|| Value::from(BASE64.encode(body)).to_string());
            }
        };
        value.to_string()
    }

    /// The bytes of the schema with this number that somebody has written; or what is wrong with it, and where.
    pub(crate) fn bytes(&self, contract: usize, written: &Value) -> Result<Vec<u8>, String> {
        self.readers.get(contract).unwrap_or(&JsonReader::None).bytes(written)
    }

    /// Whether people would write these bytes so, in whatever order the members stand.
    pub(crate) fn is(&self, bytes: &[u8], wanted: &Value) -> bool {
        serde_json::from_str(&self.json(bytes)).is_ok_and(|value: Value| value == *wanted)
    }
}

impl JsonReader {
    #[cfg(feature = "protobuf")]
    fn message(name: &str, described: &[Described]) -> Self {
        let files = described.iter().find(|(described, _)| *described == name).map(|(_, files)| *files);
        let pool = files.and_then(|files| prost_reflect::DescriptorPool::decode(files).ok());
        pool.and_then(|pool| pool.get_message_by_name(name)).map_or(Self::None, Self::Protobuf)
    }

    #[cfg(not(feature = "protobuf"))]
    fn message(_: &str, _: &[Described]) -> Self {
        Self::None
    }

    fn json(&self, body: &[u8]) -> Option<String> {
        match self {
            Self::Avro(schema) => schema.json(body).ok(),
            Self::Json => String::from_utf8(body.to_vec()).ok(),
            #[cfg(feature = "protobuf")]
            Self::Protobuf(message) => {
                let message = prost_reflect::DynamicMessage::decode(message.clone(), body).ok()?;
                let options = prost_reflect::SerializeOptions::new()
                    .stringify_64_bit_integers(false)
                    .use_proto_field_name(true)
                    .skip_default_fields(false);
                let mut json = Vec::new();
                message.serialize_with_options(&mut serde_json::Serializer::new(&mut json), &options).ok()?;
                String::from_utf8(json).ok()
            }
            Self::None => None,
        }
    }

    fn bytes(&self, written: &Value) -> Result<Vec<u8>, String> {
        match self {
            Self::Avro(schema) => schema.bytes(written),
            Self::Json => Ok(written.to_string().into_bytes()),
            #[cfg(feature = "protobuf")]
            Self::Protobuf(message) => {
                let mut track = serde_path_to_error::Track::new();
                let tracked = serde_path_to_error::Deserializer::new(written, &mut track);
                let message = prost_reflect::DynamicMessage::deserialize(message.clone(), tracked);
                let message = message.map_err(|error| misfit(&track.path(), written, &error))?;
                Ok(prost_reflect::prost::Message::encode_to_vec(&message))
            }
            Self::None => Err("the service does not know the fields of its commands: generate it anew".to_owned()),
        }
    }
}

/// What is wrong with a message, with its place, and what stands there if that is short.
#[cfg(feature = "protobuf")]
fn misfit(path: &serde_path_to_error::Path, written: &Value, error: &serde_json::Error) -> String {
    use serde_path_to_error::Segment;

    let found = path.iter().try_fold(written, |value, segment| match segment {
        Segment::Map { key } => value.get(key),
        Segment::Seq { index } => value.get(index),
        _ => None,
    });
    let place = if path.iter().next().is_some() { format!("`{path}`: ") } else { String::new() };
    match found {
        Some(Value::Object(_) | Value::Array(_)) | None => format!("{place}{error}"),
        Some(found) => format!("{place}`{found}` does not fit: {error}"),
    }
}

#[cfg(all(test, feature = "protobuf"))]
mod tests {
    use super::*;

    /// A field of a message: its number, and bytes.
    fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
        [&[number << 3 | 2, u8::try_from(bytes.len()).expect("it is short")], bytes].concat()
    }

    #[test]
    fn a_message_is_shown_as_the_command_line_shows_it() {
        let named = |name: &str, number: u8, kind: u8| {
            field(2, &[field(1, name.as_bytes()), vec![3 << 3, number, 4 << 3, 1, 5 << 3, kind]].concat())
        };
        let message = [field(1, b"Sale"), named("sold_pieces", 1, 3), named("sold_by", 2, 9)].concat();
        let files = field(1, &[field(1, b"sale.proto"), field(4, &message), field(12, b"proto3")].concat());
        let contract = Contract { format: SchemaFormat::Protobuf, name: "Sale", ..Contract::avro("", "") };
        let shape = Shape { kind: Kind::Event, contracts: vec![contract].leak() };
        let printer = shape.printer(&[("Sale", files.leak())]);
        assert_eq!(printer.json(&[0, 1 << 3, 7]), r#"{"sold_pieces":7,"sold_by":""}"#);
        assert!(printer.is(&[0, 1 << 3, 7], &serde_json::json!({ "sold_by": "", "sold_pieces": 7 })));
        // What nobody has described stays bytes.
        assert_eq!(shape.printer(&[]).json(&[0, 1 << 3, 7]), "\"CAc=\"");
    }
}
