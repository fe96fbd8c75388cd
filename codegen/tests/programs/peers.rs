//! Exchanges random values of edge-case schemas between the generated types and reference implementations:
//! `prost-reflect` for the `.proto` files, and the `jsonschema` crate for the JSON Schemas.
//!
//! The environment variable `SCHEMAS` is the directory of the schemas.

use std::collections::HashMap;

use formats_events as events;
use prost_reflect::prost::Message;
use prost_reflect::{
    Cardinality, DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MapKey, MessageDescriptor, Value,
};
use serde_json::{Map, Value as Json, json};
use topology_codec::Event;

const ROUNDS: usize = 300;

fn main() {
    let folder = std::env::var("SCHEMAS").expect("SCHEMAS is a folder");
    let mut rng = Rng(fastrand::Rng::with_seed(0));
    protobuf::<events::Awkward>(&folder, "awkward.proto", &mut rng);
    protobuf::<events::Legacy>(&folder, "legacy.proto", &mut rng);
    protobuf::<events::Customer>(&folder, "customer.proto", &mut rng);
    protobuf::<events::Wide>(&folder, "wide.proto", &mut rng);
    json_schema::<events::Hard>(&folder, "hard.json", &mut rng);
    json_schema::<events::Place>(&folder, "place.json", &mut rng);
    json_schema::<events::Choices>(&folder, "choices.json", &mut rng);
    branches(&folder, "choices.json", &mut rng);
    doubles(&mut rng);
}

fn protobuf<T>(folder: &str, file: &str, rng: &mut Rng)
where
    T: Event + serde::Serialize + serde::de::DeserializeOwned,
{
    let files = protox::compile([file], [folder]).expect("protox reads it");
    let pool = DescriptorPool::from_file_descriptor_set(files).expect("it is whole");
    let contract = T::CONTRACTS[0];
    let descriptor = pool.get_message_by_name(contract.name).expect("the contract names a message of the file");
    let mut with_json = 0;
    for _ in 0..ROUNDS {
        let bytes = rng.message(&descriptor, 0).encode_to_vec();
        let value = DynamicMessage::decode(descriptor.clone(), &bytes[..]).expect("the value was just encoded");
        let ours = T::read(0, &bytes).unwrap_or_else(|error| panic!("{file}: {error:?}\n{bytes:02x?}"));
        let mut written = Vec::new();
        ours.write(&mut written);
        let back = DynamicMessage::decode(descriptor.clone(), &written[..]).expect("it is the message");
        // `assert_eq` cannot be used, because `Debug` never ends for a recursive descriptor.
        assert!(back == value, "{file}\n{bytes:02x?}\n{written:02x?}");
        // Not every value has a JSON form: a time may be out of range, or a type may be unknown.
        if let Ok(expected) = serde_json::to_value(&value) {
            with_json += 1;
            assert_eq!(serde_json::to_value(&ours).expect("it has JSON"), expected, "{file}");
            let read: T =
                serde_json::from_str(&expected.to_string()).unwrap_or_else(|error| panic!("{error}: {expected}"));
            assert_eq!(serde_json::to_value(&read).expect("it has JSON"), expected, "{file}");
        }
    }
    assert!(with_json > ROUNDS / 4, "{file}: only {with_json} values have JSON");
}

fn json_schema<T: Event>(folder: &str, file: &str, rng: &mut Rng) {
    let text = std::fs::read_to_string(format!("{folder}/{file}")).expect("the file is there");
    let schema: Json = serde_json::from_str(&text).expect("it is JSON");
    let validator = jsonschema::validator_for(&schema).expect("it is a schema");
    let mut valid = 0;
    for _ in 0..ROUNDS {
        let Some(value) = rng.instance(&schema, &schema, 0).filter(|value| validator.is_valid(value)) else {
            continue;
        };
        valid += 1;
        let ours =
            T::read(0, value.to_string().as_bytes()).unwrap_or_else(|error| panic!("{file}: {error:?}\n{value:#}"));
        let mut written = Vec::new();
        ours.write(&mut written);
        let back: Json = serde_json::from_slice(&written).expect("it is JSON");
        assert!(validator.is_valid(&back), "{file}: {:?}\n{value:#}\n{back:#}", validator.iter_errors(&back).next());
        assert_eq!(normalized(&back), normalized(&value), "{file}");
    }
    assert!(valid > ROUNDS / 2, "{file}: only {valid} values are valid");
}

/// A value that matches exactly one branch is read as that branch, and written back as the same JSON.
fn branches(folder: &str, file: &str, rng: &mut Rng) {
    let text = std::fs::read_to_string(format!("{folder}/{file}")).expect("the file is there");
    let root: Json = serde_json::from_str(&text).expect("it is JSON");
    for (name, property) in root["properties"].as_object().expect("it has properties") {
        let branches = ["anyOf", "oneOf"].map(|keyword| resolved(&root, property)[keyword].as_array());
        let Some(branches) = branches.into_iter().flatten().next() else { continue };
        let validators = branches.iter().map(|branch| {
            let mut whole = resolved(&root, branch).clone();
            whole["$defs"] = root["$defs"].clone();
            // A schema with only `properties` also accepts every non-object, but its author means an object.
            if whole.get("properties").is_some() {
                whole["type"] = json!("object");
            }
            jsonschema::validator_for(&whole).expect("it is a schema")
        });
        let validators: Vec<_> = validators.collect();
        let mut seen = vec![0; branches.len()];
        for round in 0..ROUNDS {
            let number = round % branches.len();
            let Some(value) = rng.instance(&root, &branches[number], 0) else { continue };
            let fitting = validators.iter().filter(|validator| validator.is_valid(&value)).count();
            if fitting != 1 || !validators[number].is_valid(&value) {
                continue;
            }
            seen[number] += 1;
            let record = json!({ name: value });
            let ours = events::Choices::read(0, record.to_string().as_bytes())
                .unwrap_or_else(|error| panic!("{record}: {:?}", std::error::Error::source(&error)));
            let variant = resolved(&root, &branches[number])["$comment"].as_str().expect("the branch has a name");
            let shown = format!("{ours:?}");
            assert!(shown.contains(&format!(" {name}: Some({variant}(")), "{record} as {variant}: {shown}");
            let mut written = Vec::new();
            ours.write(&mut written);
            let back: Json = serde_json::from_slice(&written).expect("it is JSON");
            assert_eq!(normalized(&back), normalized(&record));
        }
        assert!(seen.iter().all(|count| *count > 5), "{name}: {seen:?} values of the branches");
    }
}

fn resolved<'a>(root: &'a Json, schema: &'a Json) -> &'a Json {
    schema["$ref"].as_str().map_or(schema, |reference| {
        root.pointer(reference.trim_start_matches('#')).expect("references are in the file")
    })
}

/// Every double round-trips bit for bit.
fn doubles(rng: &mut Rng) {
    for round in 0..100_000 {
        let bits = if round % 2 == 0 { rng.0.u64(..) } else { (rng.0.u64(..) >> 12) | 0x3FE0_0000_0000_0000 };
        let number = f64::from_bits(bits);
        if !number.is_finite() {
            continue;
        }
        let text = format!(
            r#"{{"id":"","at":0,"button":"left","target":{{"name":"","children":[]}},"position":[{number:e}],"weights":{{"x":{number:?}}}}}"#
        );
        let click = events::Click::read(0, text.as_bytes()).expect("it is a click");
        let weight = click.weights.as_ref().and_then(|weights| weights.get("x")).expect("it is there");
        assert_eq!(weight.to_bits(), bits, "{text}");
        let mut written = Vec::new();
        click.write(&mut written);
        assert_eq!(events::Click::read(0, &written).expect("the value was just encoded"), click, "{text}");
    }
}

/// Normalizes a value: removes null fields, and converts whole numbers to integers.
fn normalized(value: &Json) -> Json {
    match value {
        Json::Object(members) => {
            let present = members.iter().filter(|(_, value)| !value.is_null());
            Json::Object(present.map(|(key, value)| (key.clone(), normalized(value))).collect())
        }
        Json::Array(items) => items.iter().map(normalized).collect(),
        Json::Number(number) if number.is_f64() => match number.as_f64() {
            Some(whole) if whole.fract() == 0.0 && whole.abs() < 1e15 => json!(whole as i64),
            _ => value.clone(),
        },
        other => other.clone(),
    }
}

/// A seeded generator of values.
struct Rng(fastrand::Rng);

impl Rng {
    fn below(&mut self, end: usize) -> usize {
        self.0.usize(..end)
    }

    fn text(&mut self) -> String {
        ["", "a", "ä\u{0}\"\\", "a longer text", "日本"][self.below(5)].to_owned()
    }

    fn message(&mut self, descriptor: &MessageDescriptor, depth: usize) -> DynamicMessage {
        let mut message = DynamicMessage::new(descriptor.clone());
        for field in descriptor.fields() {
            let is_required = field.cardinality() == Cardinality::Required;
            let is_deep = depth > 3 && matches!(field.kind(), Kind::Message(_));
            if is_required || (!is_deep && self.below(3) == 0) {
                let value = self.field(&field, depth);
                message.set_field(&field, value);
            }
        }
        message
    }

    fn field(&mut self, field: &FieldDescriptor, depth: usize) -> Value {
        if field.is_map() {
            let Kind::Message(entry) = field.kind() else { panic!("a map has entries") };
            let (key, value) = (entry.map_entry_key_field(), entry.map_entry_value_field());
            let count = self.below(3);
            let entries = (0..count).map(|_| {
                let key = self.value(&key, depth + 1);
                (key.into_map_key().expect("it is a key"), self.value(&value, depth + 1))
            });
            return Value::Map(entries.collect::<HashMap<MapKey, Value>>());
        }
        if field.is_list() {
            let count = self.below(3);
            return Value::List((0..count).map(|_| self.value(field, depth + 1)).collect());
        }
        self.value(field, depth + 1)
    }

    fn value(&mut self, field: &FieldDescriptor, depth: usize) -> Value {
        match field.kind() {
            Kind::Double => Value::F64([0.0, 1.5, -1e300, f64::INFINITY][self.below(4)]),
            Kind::Float => Value::F32([0.0, 1.5, -1e30][self.below(3)]),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => Value::I32([0, 1, i32::MIN, i32::MAX][self.below(4)]),
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => Value::I64([0, -1, i64::MIN, i64::MAX][self.below(4)]),
            Kind::Uint32 | Kind::Fixed32 => Value::U32([0, u32::MAX][self.below(2)]),
            Kind::Uint64 | Kind::Fixed64 => Value::U64([0, u64::MAX][self.below(2)]),
            Kind::Bool => Value::Bool(self.below(2) == 0),
            Kind::String => Value::String(self.text()),
            Kind::Bytes => Value::Bytes(vec![0, 255, 7][..self.below(4)].to_vec().into()),
            Kind::Enum(choice) => {
                let numbers: Vec<i32> = choice.values().map(|value| value.number()).collect();
                Value::EnumNumber(numbers[self.below(numbers.len())])
            }
            Kind::Message(inner) => Value::Message(self.message(&inner, depth)),
        }
    }

    /// A value that the schema probably accepts; `None` if it accepts nothing.
    fn instance(&mut self, root: &Json, schema: &Json, depth: usize) -> Option<Json> {
        let Json::Object(keywords) = schema else {
            return (*schema == Json::Bool(true)).then(|| self.anything());
        };
        if let Some(reference) = keywords.get("$ref").and_then(Json::as_str) {
            let target = root.pointer(reference.trim_start_matches('#')).expect("references are in the file");
            return self.instance(root, target, depth + 1);
        }
        if let Some(value) = keywords.get("const") {
            return Some(value.clone());
        }
        for keyword in ["enum", "oneOf", "anyOf"] {
            let Some(choices) = keywords.get(keyword).and_then(Json::as_array) else { continue };
            let choice = &choices[self.below(choices.len())];
            return if keyword == "enum" { Some(choice.clone()) } else { self.instance(root, choice, depth + 1) };
        }
        let kinds: Vec<&str> = match keywords.get("type") {
            Some(Json::String(kind)) => vec![kind],
            Some(Json::Array(kinds)) => kinds.iter().filter_map(Json::as_str).collect(),
            _ if keywords.contains_key("properties") => vec!["object"],
            _ => return Some(self.anything()),
        };
        Some(match kinds[self.below(kinds.len())] {
            "null" => Json::Null,
            "boolean" => Json::Bool(self.below(2) == 0),
            "integer" => match keywords.get("minimum") {
                Some(_) => [json!(0), json!(5), json!(u64::MAX), json!(6.0)][self.below(4)].clone(),
                None => [json!(0), json!(-5.0), json!(i64::MAX), json!(i64::MIN)][self.below(4)].clone(),
            },
            "number" => json!([0.25, -3.5, 2.0, 1e20][self.below(4)]),
            "string" => match keywords.get("format").and_then(Json::as_str) {
                Some("date-time") => "2026-01-02T03:04:05.6+07:00".into(),
                Some("uuid") => "123e4567-e89b-12d3-a456-426614174000".into(),
                _ => self.text().into(),
            },
            "array" => {
                let count = if depth > 5 { 0 } else { self.below(3) };
                let item = keywords.get("items").cloned().unwrap_or(Json::Bool(true));
                let mut items: Vec<Json> = Vec::new();
                for part in keywords.get("prefixItems").and_then(Json::as_array).into_iter().flatten() {
                    items.push(self.instance(root, part, depth + 1)?);
                }
                for _ in 0..count {
                    items.push(self.instance(root, &item, depth + 1)?);
                }
                Json::Array(items)
            }
            _ => Json::Object(self.object(root, keywords, depth)?),
        })
    }

    fn object(&mut self, root: &Json, keywords: &Map<String, Json>, depth: usize) -> Option<Map<String, Json>> {
        let required: Vec<&str> =
            keywords.get("required").and_then(Json::as_array).into_iter().flatten().filter_map(Json::as_str).collect();
        let mut members = Map::new();
        for (key, schema) in keywords.get("properties").and_then(Json::as_object).into_iter().flatten() {
            let is_required = required.contains(&key.as_str());
            if is_required || (depth < 6 && self.below(3) == 0) {
                match self.instance(root, schema, depth + 1) {
                    Some(value) => _ = members.insert(key.clone(), value),
                    None if is_required => return None,
                    None => {}
                }
            }
        }
        if let Some(values) = keywords.get("additionalProperties").filter(|values| values.is_object()) {
            for name in ["x", "a b"].into_iter().take(self.below(3)) {
                members.insert(name.to_owned(), self.instance(root, values, depth + 1)?);
            }
        }
        if keywords.contains_key("patternProperties") && self.below(2) == 0 {
            members.insert("x-a".to_owned(), json!(5));
        }
        if !keywords.contains_key("properties") && !keywords.contains_key("additionalProperties") {
            members.insert("free".to_owned(), self.anything());
        }
        Some(members)
    }

    fn anything(&mut self) -> Json {
        [json!("x"), json!(1), json!(true), json!({ "a": [1, null] }), json!([])][self.below(5)].clone()
    }
}
