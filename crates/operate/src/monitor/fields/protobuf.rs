//! Lists the fields of the messages of a Protobuf file.
//!
//! A field's documentation is taken from its comments, although most registries strip comments.

use monitoring::SchemaFields;
use schema::protobuf::{Cardinality, Document, FieldDescriptor, Kind, MessageDescriptor};

use super::{RECURSIVE, field, note, push};

/// The package prefix of the well-known types, such as `Timestamp`, which are not expanded.
const WELL_KNOWN: &str = "google.protobuf.";

pub(super) fn list(document: &Document, schema: &mut SchemaFields) {
    let messages: Vec<MessageDescriptor> = document.file().messages().collect();
    let mut walk = Walk { document, schema, ancestors: Vec::new() };
    if let [message] = &messages[..] {
        message.full_name().clone_into(&mut walk.schema.name);
        walk.schema.doc = comment(document, message.parent_file().name(), message.path()).unwrap_or_default();
        return walk.expand(message, "", None);
    }
    // A record can contain any message of the file, so each message gets a top-level row.
    walk.schema.name = format!("{} messages", messages.len());
    for message in &messages {
        let mut row = field("", message.name(), "message".to_owned());
        row.doc = comment(document, message.parent_file().name(), message.path()).unwrap_or_default();
        let Some(index) = push(walk.schema, row, 0) else { break };
        walk.expand(message, message.name(), Some(index));
    }
}

struct Walk<'a> {
    document: &'a Document,
    schema: &'a mut SchemaFields,
    ancestors: Vec<MessageDescriptor>,
}

impl Walk<'_> {
    /// Adds the fields of a message. `owner` is the index of the field that has this type.
    fn expand(&mut self, message: &MessageDescriptor, path: &str, owner: Option<usize>) {
        if self.ancestors.contains(message) {
            return note(self.schema, owner, RECURSIVE);
        }
        self.ancestors.push(message.clone());
        for member in message.fields() {
            if self.add(&member, path).is_none() {
                break;
            }
        }
        self.ancestors.pop();
    }

    fn add(&mut self, member: &FieldDescriptor, parent: &str) -> Option<()> {
        let proto = member.field_descriptor_proto();
        let oneof = member.containing_oneof().filter(|_| !proto.proto3_optional());
        let (kind, type_name, suffix) = match member.kind() {
            Kind::Message(entry) if member.is_map() => {
                let (key, value) = (entry.map_entry_key_field().kind(), entry.map_entry_value_field().kind());
                let name = format!("map<{}, {}>", kind_name(&key), kind_name(&value));
                (value, name, ".*")
            }
            kind => {
                let (label, suffix) = match member.cardinality() {
                    Cardinality::Repeated => ("repeated ", "[]"),
                    Cardinality::Required => ("required ", ""),
                    Cardinality::Optional => (if proto.proto3_optional() { "optional " } else { "" }, ""),
                };
                let name = format!("{label}{}", kind_name(&kind));
                (kind, name, suffix)
            }
        };
        let mut row = field(parent, member.name(), type_name);
        row.default.clone_from(&proto.default_value);
        row.doc = comment(self.document, member.parent_file().name(), member.path()).unwrap_or_default();
        row.notes.push(format!("field {}", member.number()));
        row.notes.extend(oneof.map(|oneof| format!("oneof {}", oneof.name())));
        if let Kind::Enum(symbols) = &kind {
            row.symbols = symbols.values().map(|value| value.name().to_owned()).collect();
        }
        let path = format!("{}{suffix}", row.path);
        let index = push(self.schema, row, self.ancestors.len())?;
        if let Some(message) = kind.as_message().filter(|message| !message.full_name().starts_with(WELL_KNOWN)) {
            self.expand(message, &path, Some(index));
        }
        Some(())
    }
}

fn kind_name(kind: &Kind) -> String {
    let name = match kind {
        Kind::Message(message) if message.full_name().starts_with(WELL_KNOWN) => message.full_name(),
        Kind::Message(message) => message.name(),
        Kind::Enum(symbols) => return format!("enum {}", symbols.name()),
        Kind::Double => "double",
        Kind::Float => "float",
        Kind::Int32 => "int32",
        Kind::Int64 => "int64",
        Kind::Uint32 => "uint32",
        Kind::Uint64 => "uint64",
        Kind::Sint32 => "sint32",
        Kind::Sint64 => "sint64",
        Kind::Fixed32 => "fixed32",
        Kind::Fixed64 => "fixed64",
        Kind::Sfixed32 => "sfixed32",
        Kind::Sfixed64 => "sfixed64",
        Kind::Bool => "bool",
        Kind::String => "string",
        Kind::Bytes => "bytes",
    };
    name.to_owned()
}

/// The `//` lines above a declaration, or else its trailing comment.
fn comment(document: &Document, file: &str, path: &[i32]) -> Option<String> {
    let (place, source) = (document.place(file, path)?, document.source());
    let text = match place.file.checked_sub(1) {
        None => &source.text,
        Some(reference) => &source.references.get(reference)?.text,
    };
    let span = place.span.range();
    let (before, after) = (text.get(..span.start)?, text.get(span.end..)?);
    let mut lines = before.rsplit('\n').map(str::trim);
    let starts_its_line = lines.next()?.is_empty();
    let mut above: Vec<&str> = lines.map_while(|line| line.strip_prefix("//").filter(|_| starts_its_line)).collect();
    above.reverse();
    if above.is_empty() {
        above.push(after.lines().next()?.trim_start().strip_prefix("//")?);
    }
    Some(above.iter().map(|line| line.trim_start_matches('/').trim()).collect::<Vec<_>>().join(" "))
}
