//! Writes a type as the text of an Avro, Protobuf or JSON schema.
//!
//! A named type is referred to and never copied, so that its values keep their Rust type.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use schema::avro::Logical;
use schema::json::{Json, JsonKind};
use schema::{Document, Format, Span};
use serde_json::{Value, json};

use super::catalog::{Member, Types};
use super::model::{Named, Type};
use crate::source::FileId;

/// A schema to write.
pub(crate) struct SchemaText<'w> {
    pub(crate) types: &'w Types<'w>,
    /// The path of its file, relative to the manifest.
    pub(crate) path: &'w str,
    /// The Avro namespace or the Protobuf package.
    pub(crate) namespace: &'w str,
    pub(crate) name: &'w str,
}

/// A field whose type the format does not have.
pub(crate) struct Unrepresentable<'m>(pub(crate) &'m Member);

impl SchemaText<'_> {
    /// The schema of a record.
    pub(crate) fn record<'m>(&self, format: Format, members: &'m [Member]) -> Result<String, Unrepresentable<'m>> {
        let mut imports = BTreeSet::new();
        let mut field = |(member, number): (&'m Member, u32)| {
            let name = Value::from(member.name.as_str());
            let written = match format {
                Format::Avro => self.avro(&member.value).map(|written| {
                    let default = if member.value.is_nullable() { r#", "default": null"# } else { "" };
                    format!(r#"    {{ "name": {name}, "type": {written}{default} }}"#)
                }),
                Format::Json => self.json(&member.value).map(|written| format!("    {name}: {written}")),
                Format::Protobuf => self
                    .protobuf(&member.value, &mut imports)
                    .map(|written| format!("  {written} {} = {number};", member.name)),
            };
            written.ok_or(Unrepresentable(member))
        };
        let fields = members.iter().zip(self.field_numbers(members)).map(&mut field).collect::<Result<Vec<_>, _>>()?;
        let Self { namespace, name, .. } = self;
        Ok(match format {
            Format::Avro => format!(
                "{{\n  \"type\": \"record\",\n  \"name\": \"{name}\",\n  \"namespace\": \"{namespace}\",\n  \
                 \"fields\": [\n{}\n  ]\n}}\n",
                fields.join(",\n")
            ),
            Format::Json => {
                let required = members.iter().filter(|member| !member.value.is_nullable());
                format!(
                    "{{\n  \"title\": \"{name}\",\n  \"type\": \"object\",\n  \"properties\": {{\n{}\n  }},\n  \
                     \"required\": {},\n  \"additionalProperties\": false\n}}\n",
                    fields.join(",\n"),
                    required.map(|member| member.name.as_str()).collect::<Value>()
                )
            }
            Format::Protobuf => {
                let mut text = format!("syntax = \"proto3\";\n\npackage {namespace};\n\n");
                for import in &imports {
                    writeln!(text, "import \"{import}\";").expect("a string takes everything");
                }
                let gap = if imports.is_empty() { "" } else { "\n" };
                format!("{text}{gap}message {name} {{\n{}\n}}\n", fields.join("\n"))
            }
        })
    }

    /// The Protobuf numbers of the fields. In a schema without a file they derive from the names, because stored records
    /// must keep their meaning when fields are added or reordered.
    fn field_numbers(&self, members: &[Member]) -> Vec<u32> {
        /// The numbers from here on are reserved.
        const LIMIT: u32 = 19_000;
        let mut taken = BTreeSet::new();
        let number = |(member, position): (&Member, u32)| {
            let hash = member.name.bytes().fold(0, |hash, byte| (hash * 257 + u32::from(byte)) % (LIMIT - 1));
            let first = if self.path.starts_with('/') { hash + 1 } else { position };
            (first..LIMIT).chain(1..first).find(|number| taken.insert(*number)).unwrap_or(first)
        };
        members.iter().zip(1..).map(number).collect()
    }

    /// The Avro schema of a value; `None` if Avro has no such type.
    pub(crate) fn avro(&self, value: &Type) -> Option<String> {
        let name = match value {
            Type::Bool => "boolean",
            Type::I32 => "int",
            Type::I64 => "long",
            Type::F32 => "float",
            Type::F64 => "double",
            Type::Bytes => "bytes",
            Type::String => "string",
            Type::Named(Named::Avro(id)) => return Some(format!("\"{}\"", self.types.topology.avro.get(*id).name)),
            Type::Named(Named::Record(record)) if value.format().is_none_or(|format| format == Format::Avro) => {
                return Some(format!("\"{}\"", record.full_name.as_ref()?));
            }
            Type::Option(inner) => return Some(format!(r#"["null", {}]"#, self.avro(inner)?)),
            Type::Vec(item) => return Some(format!(r#"{{ "type": "array", "items": {} }}"#, self.avro(item)?)),
            Type::Map(value) => return Some(format!(r#"{{ "type": "map", "values": {} }}"#, self.avro(value)?)),
            Type::Logical(logical) => {
                let (name, base) = logical_names(*logical);
                let digits = match logical {
                    Logical::Decimal { precision, scale } => format!(r#", "precision": {precision}, "scale": {scale}"#),
                    _ => String::new(),
                };
                return Some(format!(r#"{{ "type": "{base}", "logicalType": "{name}"{digits} }}"#));
            }
            _ => return None,
        };
        Some(format!("\"{name}\""))
    }

    fn json(&self, value: &Type) -> Option<Value> {
        Some(match value {
            Type::Bool => json!({ "type": "boolean" }),
            Type::I32 | Type::I64 => json!({ "type": "integer" }),
            Type::F32 | Type::F64 => json!({ "type": "number" }),
            Type::String => json!({ "type": "string" }),
            Type::Bytes => json!({ "type": "string", "x-topology-type": "bytes" }),
            Type::Logical(Logical::TimestampNanos | Logical::LocalTimestampNanos) => return None,
            Type::Logical(Logical::Decimal { scale, .. }) => {
                json!({ "type": "string", "x-topology-type": "decimal", "x-topology-scale": scale })
            }
            Type::Logical(logical) => json!({ "type": "string", "x-topology-type": logical_names(*logical).0 }),
            Type::Vec(item) => json!({ "type": "array", "items": self.json(item)? }),
            Type::Map(value) => json!({ "type": "object", "additionalProperties": self.json(value)? }),
            Type::Option(inner) => {
                let mut inner = self.json(inner)?;
                let Some(name) = inner.get_mut("type") else {
                    return Some(json!({ "anyOf": [inner, { "type": "null" }] }));
                };
                *name = json!([name, "null"]);
                inner
            }
            Type::Named(Named::Json(id)) => {
                let location = self.types.json().definitions()[*id].location?;
                let document = schema::json::read(&self.types.topology.files.get(&location.file)?.text).ok()?;
                let pointer = pointer(&document, location.span)?;
                let fragment = if pointer.is_empty() { "" } else { "#" };
                json!({ "$ref": format!("{}{fragment}{pointer}", self.reference(location.file)?) })
            }
            _ => return None,
        })
    }

    fn protobuf(&self, value: &Type, imports: &mut BTreeSet<String>) -> Option<String> {
        let is_plain = |inner: &Type| !matches!(inner, Type::Option(_) | Type::Vec(_) | Type::Map(_));
        let name = match value {
            Type::Bool => "bool",
            Type::I32 => "int32",
            Type::I64 => "int64",
            Type::F32 => "float",
            Type::F64 => "double",
            Type::Bytes => "bytes",
            Type::String => "string",
            Type::Option(inner) if is_plain(inner) => {
                return Some(format!("optional {}", self.protobuf(inner, imports)?));
            }
            Type::Vec(item) if is_plain(item) => return Some(format!("repeated {}", self.protobuf(item, imports)?)),
            Type::Map(value) if is_plain(value) => {
                return Some(format!("map<string, {}>", self.protobuf(value, imports)?));
            }
            Type::Named(Named::Message(message)) => {
                let file = message.parent_file();
                // The file of a schema has no name in its own descriptors.
                let own = self.types.topology.schemas.iter().find(
                    |schema| matches!(&*schema.document, Document::Protobuf(document) if *document.file() == file),
                );
                imports.insert(own.map_or(Some(file.name().to_owned()), |schema| self.reference(schema.source))?);
                return Some(format!(".{}", message.full_name()));
            }
            _ => return None,
        };
        Some(name.to_owned())
    }

    /// The name by which this schema refers to another file.
    fn reference(&self, file: FileId) -> Option<String> {
        let path = &self.types.topology.files.get(&file)?.path;
        let directory = &self.path[..self.path.rfind('/').map_or(0, |slash| slash + 1)];
        Some(path.strip_prefix(directory).unwrap_or(path).to_owned())
    }
}

/// The JSON Pointer of the value with this span.
fn pointer(json: &Json, span: Span) -> Option<String> {
    if json.span == span {
        return Some(String::new());
    }
    match &json.kind {
        JsonKind::Object(members) => members.iter().find_map(|member| {
            let key = member.key.replace('~', "~0").replace('/', "~1").replace('%', "%25").replace(' ', "%20");
            Some(format!("/{key}{}", pointer(&member.value, span)?))
        }),
        JsonKind::Array(items) => {
            items.iter().enumerate().find_map(|(index, item)| Some(format!("/{index}{}", pointer(item, span)?)))
        }
        _ => None,
    }
}

/// The name of a logical type, and of the Avro type that encodes it.
fn logical_names(logical: Logical) -> (&'static str, &'static str) {
    match logical {
        Logical::Date => ("date", "int"),
        Logical::TimeMillis => ("time-millis", "int"),
        Logical::TimeMicros => ("time-micros", "long"),
        Logical::TimestampMillis => ("timestamp-millis", "long"),
        Logical::TimestampMicros => ("timestamp-micros", "long"),
        Logical::TimestampNanos => ("timestamp-nanos", "long"),
        Logical::LocalTimestampMillis => ("local-timestamp-millis", "long"),
        Logical::LocalTimestampMicros => ("local-timestamp-micros", "long"),
        Logical::LocalTimestampNanos => ("local-timestamp-nanos", "long"),
        Logical::Uuid => ("uuid", "string"),
        Logical::Decimal { .. } => ("decimal", "bytes"),
    }
}
