//! Reports options that are invalid for the element that they are set on.

use std::collections::BTreeSet;

use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, UninterpretedOption};

use super::Check;
use crate::Finding;

impl Check<'_> {
    pub(super) fn field_options(&mut self, path: &[i32], field: &FieldDescriptorProto) {
        let options = field.options.as_ref().map_or(&[][..], |options| &options.uninterpreted_option);
        let has_length = field.type_name.is_none() && matches!(field.r#type(), Type::String | Type::Bytes);
        if value(options, "packed") == Some("true") && (field.label() != Label::Repeated || has_length) {
            self.reject(path, format!("field `{}` cannot be packed", field.name()), |finding| {
                finding.label("packed here").note("Only repeated numeric fields can be packed.").help("remove `packed`")
            });
        }
        let is_long =
            matches!(field.r#type(), Type::Int64 | Type::Uint64 | Type::Sint64 | Type::Fixed64 | Type::Sfixed64);
        if value(options, "jstype").is_some_and(|kind| kind != "JS_NORMAL") && !(field.type_name.is_none() && is_long) {
            self.reject(path, format!("field `{}` cannot have a `jstype`", field.name()), |finding| {
                finding
                    .label("`jstype` is set here")
                    .note(
                        "`jstype` selects the JavaScript representation of 64-bit integers, and does not apply to \
                        other types.",
                    )
                    .help("remove `jstype`")
            });
        }
        let name = field.json_name();
        if name.starts_with('[') && name.ends_with(']') {
            self.reject(path, format!("the JSON name `{name}` is in brackets"), |finding| {
                finding
                    .label("named here")
                    .note("In JSON, names in brackets are reserved for extensions.")
                    .help("leave the brackets out")
            });
        }
    }

    pub(super) fn map_entry(&mut self, path: &[i32], message: &DescriptorProto) {
        let options = message.options.as_ref().map_or(&[][..], |options| &options.uninterpreted_option);
        if value(options, "map_entry").is_some() {
            self.reject(path, format!("message `{}` cannot be declared as a map entry", message.name()), |finding| {
                finding
                    .label("declared here")
                    .note("The compiler generates map entry messages itself.")
                    .help("write `map<KEY, VALUE>` where the map is used, and remove the option")
            });
        }
    }

    pub(super) fn aliases(&mut self, path: &[i32], enum_type: &EnumDescriptorProto) {
        let options = enum_type.options.as_ref().map_or(&[][..], |options| &options.uninterpreted_option);
        let numbers: BTreeSet<_> = enum_type.value.iter().map(prost_types::EnumValueDescriptorProto::number).collect();
        let has_no_effect = match value(options, "allow_alias") {
            Some("true") => numbers.len() == enum_type.value.len(),
            given => given.is_some(),
        };
        if has_no_effect {
            self.reject(path, format!("`allow_alias` has no effect on enum `{}`", enum_type.name()), |finding| {
                finding
                    .label("declared here")
                    .note(
                        "Aliases are forbidden by default; allowing them hides a number that is duplicated by \
                        mistake.",
                    )
                    .help("remove `allow_alias`")
            });
        }
    }

    fn reject(&mut self, path: &[i32], message: String, describe: impl FnOnce(Finding) -> Finding) {
        let finding = Finding::error("schema::protobuf", self.place(path), message);
        self.findings.push(describe(finding));
    }
}

/// The value of an option, if it is set. The value is empty unless it is an identifier.
fn value<'o>(options: &'o [UninterpretedOption], name: &str) -> Option<&'o str> {
    let is_named = |option: &&UninterpretedOption| matches!(option.name.as_slice(), [part] if part.name_part == name && !part.is_extension);
    options.iter().find(is_named).map(UninterpretedOption::identifier_value)
}
