//! The items of Protobuf messages and enums. Field numbers concern only the wire format.

use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto};

use super::surface::{Ecosystem, PACKAGE, Surface};
use crate::internal::languages::description::ProtoFile;

struct FileItems<'s> {
    surface: &'s mut Surface,
    ecosystem: Ecosystem,
    is_proto3: bool,
}

pub(super) fn add(surface: &mut Surface, files: &[ProtoFile], ecosystem: Ecosystem) {
    for file in files.iter().filter(|file| file.text.is_some()).map(|file| &file.descriptor) {
        let mut items = FileItems { surface: &mut *surface, ecosystem, is_proto3: file.syntax() == "proto3" };
        items.types(PACKAGE, file.package(), &file.message_type, &file.enum_type);
    }
}

impl FileItems<'_> {
    fn types(&mut self, parent: &str, scope: &str, messages: &[DescriptorProto], enums: &[EnumDescriptorProto]) {
        let qualified = |name: &str| if scope.is_empty() { name.to_owned() } else { format!("{scope}.{name}") };
        for definition in enums {
            let name = qualified(definition.name());
            let item = format!("enum `{name}`");
            for value in &definition.value {
                let value = format!("value `{}` of {item}", value.name());
                self.surface.add(&item, value, "").obligation = self.ecosystem.case_obligation();
            }
            self.surface.add(parent, item, "");
        }
        for message in messages {
            let name = qualified(message.name());
            let item = format!("message `{name}`");
            for field in &message.field {
                self.field(&item, message, field);
            }
            self.types(&item, &name, &message.nested_type, &message.enum_type);
            self.surface.add(parent, item, "");
        }
    }

    fn field(&mut self, parent: &str, message: &DescriptorProto, field: &FieldDescriptorProto) {
        let item = format!("field `{}` of {parent}", field.name());
        let index = field.oneof_index.filter(|_| !field.proto3_optional());
        let oneof = index.and_then(|index| message.oneof_decl.get(usize::try_from(index).ok()?));
        let has_presence = !self.is_proto3 || field.oneof_index.is_some() || field.r#type() == Type::Message;
        let label = match (field.label(), self.ecosystem) {
            (Label::Repeated, _) => "repeated ",
            (_, Ecosystem::Rust) if oneof.is_some() => "oneof ",
            (Label::Optional, Ecosystem::Rust) if has_presence => "optional ",
            _ => "",
        };
        if has_presence {
            self.surface.add(&item, format!("the presence check of {item}"), "");
        }
        if let Some(oneof) = oneof {
            let group = format!("oneof `{}` of {parent}", oneof.name());
            let case = format!("case `{}` of {group}", field.name());
            self.surface.add(&group, case, "").obligation = self.ecosystem.case_obligation();
            self.surface.add(parent, group, "");
        }
        let shape = format!("{label}{}", shape(field, self.ecosystem));
        self.surface.add(parent, item, &shape).obligation = (field.label() == Label::Required).then_some("must be set");
    }
}

fn shape(field: &FieldDescriptorProto, ecosystem: Ecosystem) -> &str {
    match (field.r#type(), ecosystem) {
        (Type::Message | Type::Group | Type::Enum, _) => field.type_name().trim_start_matches('.'),
        (Type::Bool, _) => "bool",
        (Type::String, _) => "string",
        (Type::Bytes, _) => "bytes",
        (Type::Float, _) | (Type::Double, Ecosystem::Python) => "float",
        (Type::Double, _) => "double",
        (_, Ecosystem::Python) => "int",
        (Type::Uint32 | Type::Fixed32, Ecosystem::Rust) => "uint32",
        (Type::Uint64 | Type::Fixed64, Ecosystem::Rust) => "uint64",
        (Type::Int32 | Type::Sint32 | Type::Sfixed32 | Type::Uint32 | Type::Fixed32, _) => "int32",
        _ => "int64",
    }
}
