//! Handles schemas that are submitted as a Base64 `FileDescriptorProto`, by clients that have no source text.
//!
//! The descriptor is printed and then parsed like any other file, so later stages never see an untrusted descriptor.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, FileDescriptor, ReflectMessage as _, Value};
use prost_types::FileDescriptorProto;

use super::limits;
use super::print::{Printer, options};

/// A descriptor with its encoded bytes. Custom options are preserved only in the bytes.
#[derive(Debug)]
pub(super) struct Serialized {
    descriptor: FileDescriptorProto,
    bytes: Vec<u8>,
}

impl Serialized {
    /// Decodes `text` if it is a serialized descriptor. No `.proto` source is valid Base64, except an empty file.
    pub(super) fn decode(text: &str) -> Option<Self> {
        let text = text.trim();
        if text.is_empty() || text.len() > limits::MAX_BYTES {
            return None;
        }
        let bytes = STANDARD.decode(text).ok()?;
        let descriptor = FileDescriptorProto::decode(bytes.as_slice()).ok()?;
        limits::check_file(&descriptor, 0).is_ok().then_some(Self { descriptor, bytes })
    }

    /// Prints the file, including the custom options that the files in `pool` define.
    pub(super) fn text(&self, pool: &DescriptorPool) -> String {
        let linked = DynamicMessage::decode(options::descriptor_type(pool), self.bytes.as_slice()).ok();
        print(&self.descriptor, linked.as_ref(), false)
    }
}

/// Prints a linked file in normalized form.
pub(super) fn normalized(file: &FileDescriptor) -> String {
    print(file.file_descriptor_proto(), Some(&reflect(file)), true)
}

/// Prints a linked file as a registry prints the descriptor that a compiler has generated from it.
pub(super) fn compiled(file: &FileDescriptor) -> String {
    print(file.file_descriptor_proto(), Some(&reflect(file)), false)
}

fn print(descriptor: &FileDescriptorProto, linked: Option<&DynamicMessage>, normalized: bool) -> String {
    let syntax = descriptor.syntax.as_deref().unwrap_or("proto2");
    let is_proto2 = syntax == "proto2";
    let printer = Printer { linked, info: None, normalized, is_proto2, without_extensions: false };
    printer.file(descriptor, Some(syntax))
}

/// The name that Confluent's registry gives to a schema's file.
const NAME: &str = "default";

/// The descriptor of a file in Base64, as the registry returns it.
pub(super) fn encode(file: &FileDescriptor) -> String {
    let mut descriptor = reflect(file);
    descriptor.set_field_by_name("name", Value::String(NAME.to_owned()));
    STANDARD.encode(descriptor.encode_to_vec())
}

/// The descriptor of a file, including its custom options.
fn reflect(file: &FileDescriptor) -> DynamicMessage {
    let kind = options::descriptor_type(file.parent_pool());
    DynamicMessage::decode(kind, file.encode_to_vec().as_slice())
        .unwrap_or_else(|_| file.file_descriptor_proto().transcode_to_dynamic())
}
