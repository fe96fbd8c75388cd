//! Prints a descriptor as Confluent's registry stores it.
//!
//! The layout is that of Square's Wire, whose parser and printer Confluent's registry uses. Comments are dropped, the
//! parts of a message are separated by blank lines, and custom options are expanded over several lines. Messages
//! precede enums regardless of their source order, which is safe because message indexes count only messages.
//!
//! The output can be parsed, and printing it again yields the same text.

mod fields;
mod layout;
mod literal;
pub(super) mod options;
mod ranges;
mod text_format;

use prost_reflect::DynamicMessage;
use prost_types::{DescriptorProto, EnumDescriptorProto, FileDescriptorProto, ServiceDescriptorProto, SourceCodeInfo};

use layout::{block, sections};
use options::OptionLine;

#[derive(Clone, Copy, Debug)]
pub(super) struct Printer<'a> {
    /// The linked descriptor to read options from. Without it, options are printed as they were written.
    pub(super) linked: Option<&'a DynamicMessage>,
    /// The source locations, which recover the boundaries of statements that the descriptor merges.
    pub(super) info: Option<&'a SourceCodeInfo>,
    /// Whether to sort everything whose order is irrelevant.
    pub(super) normalized: bool,
    /// Whether every field outside a oneof needs a label.
    pub(super) is_proto2: bool,
    /// Whether to omit custom options.
    pub(super) without_extensions: bool,
}

impl Printer<'_> {
    /// Prints a file. `syntax` is the value of its `syntax` statement, if it has one.
    ///
    /// Recursion is safe, because messages nest no deeper than [`limits::MAX_MESSAGE_DEPTH`](super::limits).
    pub(super) fn file(&self, file: &FileDescriptorProto, syntax: Option<&str>) -> String {
        let mut text = String::new();
        if let Some(syntax) = syntax {
            text.push_str(&format!("syntax = \"{syntax}\";\n"));
        }
        if let Some(package) = &file.package {
            text.push_str(&format!("package {package};\n"));
        }
        let uninterpreted = file.options.as_ref().map(|options| options.uninterpreted_option.as_slice());
        let options = self.options(&[8], uninterpreted);
        for part in [self.imports(file), options::declarations(&options)] {
            if !part.is_empty() {
                text.push('\n');
                text.push_str(&part);
            }
        }
        for part in self.definitions(file) {
            text.push('\n');
            text.push_str(&part);
        }
        text
    }

    fn imports(&self, file: &FileDescriptorProto) -> String {
        let kind = |index: usize| {
            let listed = |positions: &[i32]| positions.iter().any(|&element| usize::try_from(element) == Ok(index));
            if listed(&file.public_dependency) {
                "public "
            } else if listed(&file.weak_dependency) {
                "weak "
            } else {
                ""
            }
        };
        let mut imports: Vec<_> = file
            .dependency
            .iter()
            .enumerate()
            .map(|(index, name)| (kind(index), literal::text(name.as_bytes())))
            .collect();
        if self.normalized {
            imports.sort_by(|a, b| a.1.cmp(&b.1));
        }
        imports.sort_by_key(|(kind, _)| *kind);
        imports.iter().map(|(kind, name)| format!("import {kind}{name};\n")).collect()
    }

    fn definitions(&self, file: &FileDescriptorProto) -> Vec<String> {
        let groups = fields::groups(&[], &file.extension);
        let messages = file.message_type.iter().enumerate().filter(|(_, message)| !groups.contains(message.name()));
        let mut parts: Vec<_> = messages.map(|(index, message)| self.message(&path(&[4], index), message)).collect();
        parts.extend(
            file.enum_type.iter().enumerate().map(|(index, element)| self.enumeration(&path(&[5], index), element)),
        );
        parts.extend(self.extensions(&[7], &file.extension, &file.message_type, &[4]));
        parts.extend(file.service.iter().enumerate().map(|(index, element)| self.service(&path(&[6], index), element)));
        parts
    }

    fn message(&self, at: &[i32], message: &DescriptorProto) -> String {
        block(&format!("message {}", message.name()), &self.message_body(at, message), "\n")
    }

    /// Prints the text between a message's braces.
    pub(super) fn message_body(&self, at: &[i32], message: &DescriptorProto) -> String {
        let uninterpreted = message.options.as_ref().map(|options| options.uninterpreted_option.as_slice());
        let options = self.options(&under(at, 7), uninterpreted);
        let fields = self.fields_of(at, message);
        let hidden = fields::groups(&message.field, &message.extension);
        let is_declared = |nested: &DescriptorProto| !is_map_entry(nested) && !hidden.contains(nested.name());
        let nested = message.nested_type.iter().enumerate().filter(|(_, nested)| is_declared(nested));
        let mut types: String =
            nested.map(|(index, element)| self.message(&path(&under(at, 3), index), element)).collect();
        let enums = message.enum_type.iter().enumerate();
        types.extend(enums.map(|(index, element)| self.enumeration(&path(&under(at, 4), index), element)));
        let extends = self.extensions(&under(at, 6), &message.extension, &message.nested_type, &under(at, 3));
        sections(&[
            self.reserved_of_message(at, message),
            options::declarations(&options),
            fields.plain,
            fields.oneofs,
            fields.groups,
            self.extension_ranges(at, message),
            types,
            extends.concat(),
        ])
    }

    fn enumeration(&self, at: &[i32], element: &EnumDescriptorProto) -> String {
        let uninterpreted = element.options.as_ref().map(|options| options.uninterpreted_option.as_slice());
        let options = options::declarations(&self.options(&under(at, 3), uninterpreted));
        let mut values: Vec<_> = element.value.iter().enumerate().collect();
        if self.normalized && !values.is_empty() {
            // The first value is the default, which sorting must not change.
            values[1..].sort_by_key(|(_, value)| value.number());
        }
        let constants: String = values
            .into_iter()
            .map(|(index, value)| {
                let uninterpreted = value.options.as_ref().map(|options| options.uninterpreted_option.as_slice());
                let options = self.options(&under(&path(&under(at, 2), index), 3), uninterpreted);
                format!("{} = {}{};\n", value.name(), value.number(), options::list(&options))
            })
            .collect();
        // The sections of an enum, unlike those of a message, are not separated by blank lines.
        let body = [self.reserved_of_enum(at, element), options, constants].concat();
        block(&format!("enum {}", element.name()), &body, "\n")
    }

    fn service(&self, at: &[i32], service: &ServiceDescriptorProto) -> String {
        let uninterpreted = service.options.as_ref().map(|options| options.uninterpreted_option.as_slice());
        let options = self.options(&under(at, 3), uninterpreted);
        let methods = service.method.iter().enumerate().map(|(index, method)| {
            let uninterpreted = method.options.as_ref().map(|options| options.uninterpreted_option.as_slice());
            let options = self.options(&under(&path(&under(at, 2), index), 4), uninterpreted);
            let stream = |streams: bool| if streams { "stream " } else { "" };
            let head = format!(
                "rpc {} ({}{}) returns ({}{})",
                method.name(),
                stream(method.client_streaming()),
                method.input_type(),
                stream(method.server_streaming()),
                method.output_type()
            );
            match options::declarations(&options) {
                none if none.is_empty() => format!("{head};\n"),
                options => block(&head, &options, ";\n"),
            }
        });
        let methods: String = methods.collect();
        block(&format!("service {}", service.name()), &sections(&[options::declarations(&options), methods]), "\n")
    }

    /// The options at a path: the linked ones if available, or else the uninterpreted ones.
    fn options(&self, at: &[i32], uninterpreted: Option<&[prost_types::UninterpretedOption]>) -> Vec<OptionLine> {
        let mut lines = match self.linked {
            Some(file) => options::linked(file, at),
            None => uninterpreted.unwrap_or_default().iter().map(options::uninterpreted).collect(),
        };
        if self.without_extensions {
            lines.retain(|line| !line.name.starts_with('('));
        }
        if self.normalized {
            lines.sort_by(|a, b| a.name.cmp(&b.name));
        }
        lines
    }
}

/// The path of the element at `index` of the list at `list`.
fn path(list: &[i32], index: usize) -> Vec<i32> {
    under(list, i32::try_from(index).unwrap_or(i32::MAX))
}

fn under(path: &[i32], part: i32) -> Vec<i32> {
    [path, &[part]].concat()
}

fn is_map_entry(message: &DescriptorProto) -> bool {
    message.options.as_ref().is_some_and(prost_types::MessageOptions::map_entry)
}
