//! Converts the keys and payloads of AsyncAPI messages to schemas or primitive types.

use std::collections::BTreeSet;

use schema::Format;
use serde_json::{Value, json};

use super::{Application, describe_topic};
use crate::convert::draft::{DeclaredSubject, Draft, Text};
use crate::convert::node::Node;
use crate::source::Location;

enum Payload {
    /// A primitive type of the manifest.
    Plain(&'static str),
    /// A schema: its format, its text and its record name.
    Schema(Format, String, Option<String>),
    Unknown(&'static str),
}

impl Application<'_> {
    /// Sets the key and value types of a topic from its messages.
    pub(super) fn payloads(&self, topic: &str, place: Location, messages: Vec<Node>, draft: &mut Draft) {
        let messages: Vec<Node> = messages.into_iter().map(|message| self.follow(message)).collect();
        let is_single = messages.len() == 1;
        for message in messages {
            let of = format!("the message of {}", describe_topic(topic));
            let binding = message.get("bindings").and_then(|bindings| bindings.get("kafka"));
            let is_framed =
                self.has_registry || binding.is_some_and(|binding| binding.get("schemaIdLocation").is_some());
            let content = message.get("contentType").or(self.root.get("defaultContentType")).and_then(Node::as_text);
            let sides = [
                ("key", binding.and_then(|binding| binding.get("key")), None, None),
                ("value", message.get("payload"), message.get("schemaFormat").and_then(Node::as_text), content),
            ];
            for (side, payload, format, content) in sides {
                let Some(payload) = payload else { continue };
                match self.payload(payload, format, content, is_framed) {
                    Payload::Plain(word) => {
                        if let Some(found) = draft.found.topics.get_mut(topic) {
                            let plain = if side == "key" { &mut found.key } else { &mut found.value };
                            // If the topic's messages have different types, fall back to `bytes`.
                            let differs = plain.as_deref().is_some_and(|known| known != word);
                            *plain = Some(if differs { "bytes" } else { word }.to_owned());
                        }
                    }
                    Payload::Schema(format, text, name) => {
                        let by_record = name.filter(|_| !is_single && side == "value");
                        let subject =
                            by_record.map_or_else(|| format!("{topic}-{side}"), |name| format!("{topic}-{name}"));
                        draft.schemas.push(DeclaredSubject {
                            place,
                            name: subject,
                            format: Ok(format),
                            text: Text::Written(text),
                            references: Vec::new(),
                            settings: Vec::new(),
                        });
                    }
                    Payload::Unknown(why) => draft.skip(payload.place, &format!("the schema of the {side}"), &of, why),
                }
            }
        }
    }

    /// Converts the schema of a key or value. `format` is the message's `schemaFormat` (version 2); a `schemaFormat`
    /// beside the schema (version 3) takes precedence.
    fn payload(&self, node: &Node, format: Option<&str>, content: Option<&str>, is_framed: bool) -> Payload {
        let node = self.follow(node.clone());
        let (format, schema) = match (node.get("schemaFormat"), node.get("schema")) {
            (Some(format), Some(schema)) => {
                (format.as_text().unwrap_or_default().to_owned(), self.follow(schema.clone()))
            }
            _ => (format.unwrap_or_default().to_owned(), node),
        };
        if schema.get("$ref").is_some() {
            return Payload::Unknown("it is in another file, which is not read");
        }
        let value = Value::from(&schema);
        if format.contains("avro") {
            let name = [value.get("namespace"), value.get("name")].into_iter().flatten().filter_map(Value::as_str);
            let name = name.collect::<Vec<_>>().join(".");
            return Payload::Schema(Format::Avro, value.to_string(), Some(name));
        }
        if format.contains("protobuf") {
            return Payload::Schema(Format::Protobuf, schema.as_text().unwrap_or_default().to_owned(), None);
        }
        let kind = value.get("type").and_then(Value::as_str).unwrap_or_default();
        match (kind, value.get("format").and_then(Value::as_str), content) {
            ("string", None, None | Some("text/plain")) => Payload::Plain("string"),
            ("integer", Some("int32"), None | Some("application/octet-stream")) => Payload::Plain("int"),
            ("integer", Some("int64"), None | Some("application/octet-stream")) => Payload::Plain("long"),
            ("string", Some("binary"), _) => Payload::Plain("bytes"),
            ("null", ..) => Payload::Plain("none"),
            _ if is_framed && kind == "object" => {
                let title = value.get("title").and_then(Value::as_str).map(str::to_owned);
                Payload::Schema(Format::Json, self.self_contained(value).to_string(), title)
            }
            _ => Payload::Unknown(
                "the document specifies no registry, and a manifest declares schemas only for records that carry a \
                 schema id",
            ),
        }
    }

    /// Makes a JSON Schema self-contained by adding the schemas of the document that it references.
    fn self_contained(&self, mut schema: Value) -> Value {
        let mut wanted = BTreeSet::new();
        localize_references(&mut schema, &mut wanted);
        let mut definitions = serde_json::Map::new();
        while let Some(name) = wanted.pop_first() {
            let Some(node) = self.find(&format!("#/components/schemas/{name}")) else { continue };
            let mut found = Value::from(node);
            let mut more = BTreeSet::new();
            localize_references(&mut found, &mut more);
            definitions.insert(name, found);
            wanted.extend(more.into_iter().filter(|name| !definitions.contains_key(name)));
        }
        if let Value::Object(members) = &mut schema {
            if !definitions.is_empty() {
                members.insert("definitions".to_owned(), definitions.into());
            }
            members.entry("$schema").or_insert_with(|| json!("http://json-schema.org/draft-07/schema#"));
        }
        schema
    }
}

/// Rewrites each reference to `#/components/schemas/NAME` as `#/definitions/NAME`, and adds the name to `names`.
fn localize_references(schema: &mut Value, names: &mut BTreeSet<String>) {
    match schema {
        Value::Object(members) => {
            for (key, value) in members {
                let name = value
                    .as_str()
                    .filter(|_| key == "$ref")
                    .and_then(|path| path.strip_prefix("#/components/schemas/"));
                if let Some(name) = name.map(str::to_owned) {
                    *value = format!("#/definitions/{name}").into();
                    names.insert(name);
                } else {
                    localize_references(value, names);
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| localize_references(item, names)),
        _ => {}
    }
}
