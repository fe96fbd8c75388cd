//! Converts the keys and values of state stores to JSON, and commands from JSON, in the format of
//! `topology topic tail`.

use std::borrow::Borrow as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::Value;
use topology_codec::dynamic::JsonCodec;
use topology_codec::{Contract, SchemaFormat};

use crate::streams::state::key::Key;

/// How the bytes from [`Key::write`] are displayed.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// No value.
    Nothing,
    /// Base64.
    Bytes,
    /// A string.
    Text,
    /// A 32-bit integer.
    Int,
    /// A 64-bit integer.
    Long,
    /// A record of the schema whose index is the first byte.
    Event,
}

/// The type of the keys or values of a stage.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    kind: Kind,
    contracts: &'static [Contract],
    /// Decodes bytes with the type and encodes them again, which gives the bytes that a store has.
    rewrite: fn(&[u8]) -> Option<Vec<u8>>,
}

/// The name of a Protobuf message, and the `FileDescriptorSet` that defines it and its dependencies. If a service has
/// several definitions of a name, each later name is followed by the texts of its schema and of its references.
pub(crate) type Described = (&'static str, &'static [u8]);

impl Shape {
    pub(crate) fn of<K: Key>() -> Self {
        let rewrite = |bytes: &[u8]| {
            let mut out = Vec::new();
            K::write(K::read(bytes)?.borrow(), &mut out);
            Some(out)
        };
        Self { kind: K::KIND, contracts: K::SCHEMAS, rewrite }
    }

    pub(crate) fn contracts(self) -> &'static [Contract] {
        self.contracts
    }

    /// Whether the partition of a key can be computed from its stored bytes. The partitioner also hashes the schema id
    /// of a key that has a schema, and stores do not retain that id.
    pub(crate) fn is_partitionable(self) -> bool {
        self.kind != Kind::Event
    }

    /// Parses a key or command that has no schema. The error is the expected format, such as "a 32-bit integer".
    /// Keys with a schema are [matched](JsonPrinter::is) against the stored keys instead.
    pub(crate) fn parse(self, text: &str) -> Result<Vec<u8>, &'static str> {
        match self.kind {
            Kind::Nothing if text.is_empty() => Ok(Vec::new()),
            Kind::Nothing => Err("empty"),
            Kind::Text => Ok(text.as_bytes().to_vec()),
            Kind::Event => Err("JSON that matches its schema"),
            Kind::Bytes => BASE64.decode(text).map_err(|_| "bytes in base64"),
            Kind::Int => text.parse().map(|key: i32| key.to_be_bytes().to_vec()).map_err(|_| "a 32-bit integer"),
            Kind::Long => text.parse().map(|key: i64| key.to_be_bytes().to_vec()).map_err(|_| "a 64-bit integer"),
        }
    }

    /// Parses a key that has a schema. A string needs no quotes, unless the text is also the JSON of another key.
    pub(crate) fn parse_json(self, printer: &JsonPrinter, text: &str) -> serde_json::Result<Value> {
        let parsed = serde_json::from_str(text);
        let is_key = |key: &Value| !self.stored_keys(printer, key).is_empty();
        let is_json = text.trim_start().starts_with(['{', '[', '"']) || parsed.as_ref().is_ok_and(is_key);
        if !is_json && is_key(&text.into()) { Ok(text.into()) } else { parsed }
    }

    /// The stored bytes of a key, for each schema that it matches. They do not depend on the notation of its numbers,
    /// or on whether it omits defaults.
    pub(crate) fn stored_keys(self, printer: &JsonPrinter, key: &Value) -> Vec<Vec<u8>> {
        let stored = |(reader, contract): (&JsonReader, u8)| {
            let stored = (self.rewrite)(&[vec![contract], reader.bytes(key).ok()?].concat())?;
            // The type of a JSON Schema drops unknown properties, so a misspelt name would select another key.
            let is_complete = !matches!(reader, JsonReader::Json)
                || serde_json::from_slice(stored.get(1..)?).is_ok_and(|kept| has_properties(&kept, key));
            is_complete.then_some(stored)
        };
        printer.readers.iter().zip(0..=u8::MAX).filter_map(stored).collect()
    }

    /// Parses a key prefix. The error explains why keys of this type cannot be queried by prefix.
    pub(crate) fn prefix(self, text: &str) -> Result<Vec<u8>, &'static str> {
        match self.kind {
            Kind::Text => Ok(text.as_bytes().to_vec()),
            Kind::Nothing => Err("its records have no keys"),
            Kind::Bytes => Err("`prefix` needs string keys, but its keys are bytes"),
            Kind::Int | Kind::Long => Err("`prefix` needs string keys, but its keys are integers"),
            Kind::Event => Err("`prefix` needs string keys, but its keys have a schema"),
        }
    }

    /// Creates a reusable JSON converter for this type.
    pub(crate) fn printer(self, described: &[Described]) -> JsonPrinter {
        let reader = |contract: &Contract| match contract.format {
            SchemaFormat::Avro => JsonCodec::parse(contract.definition).map_or(JsonReader::None, JsonReader::Avro),
            SchemaFormat::Json => JsonReader::Json,
            SchemaFormat::Protobuf => JsonReader::message(contract, described),
        };
        JsonPrinter { kind: self.kind, readers: self.contracts.iter().map(reader).collect() }
    }
}

/// Converts the bytes of one type to and from JSON.
#[derive(Debug)]
pub(crate) struct JsonPrinter {
    kind: Kind,
    /// The converter for each schema of the type.
    readers: Vec<JsonReader>,
}

#[derive(Debug)]
enum JsonReader {
    Avro(JsonCodec),
    Json,
    #[cfg(feature = "protobuf")]
    Protobuf(prost_reflect::MessageDescriptor),
    /// No converter is available; records are displayed as base64.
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

    /// Encodes JSON with the schema at index `contract`. The error describes the mismatch and its path.
    pub(crate) fn bytes(&self, contract: usize, written: &Value) -> Result<Vec<u8>, String> {
        self.readers.get(contract).unwrap_or(&JsonReader::None).bytes(written)
    }

    /// Whether the JSON form of these bytes equals `wanted`, ignoring the order of fields.
    pub(crate) fn is(&self, bytes: &[u8], wanted: &Value) -> bool {
        serde_json::from_str(&self.json(bytes)).is_ok_and(|value: Value| value == *wanted)
    }
}

impl JsonReader {
    #[cfg(feature = "protobuf")]
    fn message(contract: &Contract, described: &[Described]) -> Self {
        let name = contract.name;
        let texts = contract.references.iter().map(|reference| reference.text);
        let with_texts: String = [name, contract.text].into_iter().chain(texts).collect();
        let find = |name: &str| described.iter().find(|(described, _)| *described == name).map(|(_, files)| *files);
        let files = find(&with_texts).or_else(|| find(name));
        let pool = files.and_then(|files| prost_reflect::DescriptorPool::decode(files).ok());
        pool.and_then(|pool| pool.get_message_by_name(name)).map_or(Self::None, Self::Protobuf)
    }

    #[cfg(not(feature = "protobuf"))]
    fn message(_: &Contract, _: &[Described]) -> Self {
        Self::None
    }

    fn json(&self, body: &[u8]) -> Option<String> {
        match self {
            Self::Avro(schema) => schema.decode(body).ok(),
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
            Self::Avro(schema) => schema.encode(written).map_err(|mismatch| mismatch.to_string()),
            Self::Json => Ok(written.to_string().into_bytes()),
            #[cfg(feature = "protobuf")]
            Self::Protobuf(message) => {
                let mut track = serde_path_to_error::Track::new();
                let tracked = serde_path_to_error::Deserializer::new(written, &mut track);
                let message = prost_reflect::DynamicMessage::deserialize(message.clone(), tracked);
                let message = message.map_err(|error| describe_mismatch(&track.path(), written, &error))?;
                Ok(prost_reflect::prost::Message::encode_to_vec(&message))
            }
            Self::None => {
                Err("the service has no descriptor for its commands; run `topology generate` and rebuild it".to_owned())
            }
        }
    }
}

/// Whether `kept` has every property of `given` that is not null, at any depth.
fn has_properties(kept: &Value, given: &Value) -> bool {
    match given {
        Value::Null => true,
        Value::Object(members) => {
            members.iter().all(|(name, member)| has_properties(&kept[name], member)) && kept.is_object()
        }
        Value::Array(items) => {
            items.iter().enumerate().all(|(index, item)| has_properties(&kept[index], item)) && kept.is_array()
        }
        _ => !kept.is_null(),
    }
}

/// Describes a mismatch with its path, and with the offending value if that is a scalar.
#[cfg(feature = "protobuf")]
fn describe_mismatch(path: &serde_path_to_error::Path, written: &Value, error: &serde_json::Error) -> String {
    use serde_path_to_error::Segment;

    let found = path.iter().try_fold(written, |value, segment| match segment {
        Segment::Map { key } => value.get(key),
        Segment::Seq { index } => value.get(index),
        _ => None,
    });
    let location = if path.iter().next().is_some() { format!("`{path}`: ") } else { String::new() };
    match found {
        Some(Value::Object(_) | Value::Array(_)) | None => format!("{location}{error}"),
        Some(found) => format!("{location}`{found}` does not match the schema: {error}"),
    }
}

#[cfg(all(test, feature = "protobuf"))]
mod tests {
    use serde_json::json;

    use super::*;

    /// Encodes a length-delimited Protobuf field.
    fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
        [&[number << 3 | 2, u8::try_from(bytes.len()).expect("it is short")], bytes].concat()
    }

    /// Reads and writes as the generated type of a JSON Schema with one optional number.
    struct Point(Option<f64>);

    impl topology_codec::Event for Point {
        const CONTRACTS: &'static [Contract] = &[Contract { format: SchemaFormat::Json, ..Contract::avro("", "") }];

        fn write(&self, out: &mut Vec<u8>) {
            out.extend(self.0.map_or_else(|| json!({}), |x| json!({ "x": x })).to_string().bytes());
        }

        fn read(_: usize, bytes: &[u8]) -> Result<Self, topology_codec::ReadError> {
            Ok(Self(serde_json::from_slice::<Value>(bytes).expect("it is JSON")["x"].as_f64()))
        }
    }

    #[test]
    fn a_wanted_key_gets_the_bytes_of_its_type_unless_it_loses_a_property() {
        let shape = Shape::of::<crate::schema::format::Json<Point>>();
        let stored = |key: Value| shape.stored_keys(&shape.printer(&[]), &key);
        assert_eq!(stored(json!({ "x": 1 })), [b"\0{\"x\":1.0}"]);
        assert_eq!(stored(json!({ "x": null })), [b"\0{}"]);
        assert!(stored(json!({ "y": 1 })).is_empty());

        let schema = r#"{"type": "record", "name": "K", "fields": [{"name": "n", "type": "int", "default": 1}]}"#;
        let contracts = vec![Contract { definition: schema, ..Contract::avro("", "") }].leak();
        let shape = Shape { kind: Kind::Event, contracts, rewrite: |bytes| Some(bytes.to_vec()) };
        assert_eq!(shape.stored_keys(&shape.printer(&[]), &json!({})), [[0, 2]]);
        assert!(shape.stored_keys(&shape.printer(&[]), &json!({ "m": 1 })).is_empty());
    }

    #[test]
    fn protobuf_messages_are_printed_as_the_cli_prints_them() {
        let named = |name: &str, number: u8, kind: u8| {
            field(2, &[field(1, name.as_bytes()), vec![3 << 3, number, 4 << 3, 1, 5 << 3, kind]].concat())
        };
        let message = [field(1, b"Sale"), named("sold_pieces", 1, 3), named("sold_by", 2, 9)].concat();
        let files = field(1, &[field(1, b"sale.proto"), field(4, &message), field(12, b"proto3")].concat());
        let contract = Contract { format: SchemaFormat::Protobuf, ..Contract::avro("Sale", "message Sale {}") };
        let shape = Shape { kind: Kind::Event, contracts: vec![contract].leak(), rewrite: |_| None };
        let files: &[u8] = files.leak();
        let with_text: &str = format!("Sale{}", shape.contracts[0].text).leak();
        let second = shape.printer(&[("Sale", &[]), (with_text, files)]);
        assert_eq!(second.json(&[0, 1 << 3, 7]), r#"{"sold_pieces":7,"sold_by":""}"#);
        let printer = shape.printer(&[("Sale", files)]);
        assert_eq!(printer.json(&[0, 1 << 3, 7]), r#"{"sold_pieces":7,"sold_by":""}"#);
        assert!(printer.is(&[0, 1 << 3, 7], &json!({ "sold_by": "", "sold_pieces": 7 })));
        // A message without a descriptor is displayed as base64.
        assert_eq!(shape.printer(&[]).json(&[0, 1 << 3, 7]), "\"CAc=\"");
    }
}
