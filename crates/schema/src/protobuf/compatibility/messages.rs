//! Compares messages, matching them by name within their enclosing scope.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::{EnumDescriptor, FieldDescriptor, MessageDescriptor};

use super::comparison::{Comparison, Locator, Path, Sides};
use super::oneofs::Oneofs;
use super::rules::Kind;
use crate::collect::CollectMap as _;
use crate::compatibility::Direction;

impl Comparison<'_> {
    /// Compares the messages and enums of one scope: the writer's in source order, then those that the reader adds.
    pub(super) fn compare_types(
        &mut self,
        path: Path,
        messages: &Sides<Vec<MessageDescriptor>>,
        enums: &Sides<Vec<EnumDescriptor>>,
    ) {
        let reader = by_name(&messages.reader);
        for (position, writer) in messages.writer.iter().filter(|message| !message.is_map_entry()).enumerate() {
            let path = self.enter(path, writer.name());
            let Some((moved_to, reader)) = reader.get(writer.name()) else {
                self.removed(path, writer);
                continue;
            };
            if *moved_to != position {
                let [new, old] = self.new_and_old(Sides { reader: *moved_to, writer: position });
                let what = format!("message `{}` is at position {new} and was at {old}", writer.name());
                let places = Sides { reader: *reader, writer }.map(|message| Locator::message(message));
                self.report(Kind::MessageMoved, path, what).at(&places);
            }
            let pair = Sides { reader: (*reader).clone(), writer: writer.clone() };
            self.mark_seen(&pair);
            self.compare_messages(path, &pair);
        }
        let writer = by_name(&messages.writer);
        for added in
            messages.reader.iter().filter(|message| !message.is_map_entry() && !writer.contains_key(message.name()))
        {
            let path = self.enter(path, added.name());
            let what = format!("message `{}` {}", added.full_name(), self.reader_only_change());
            self.report(Kind::MessageAdded, path, what).reader(&Locator::message(added));
        }
        self.compare_enums(path, enums);
    }

    fn removed(&mut self, path: Path, message: &MessageDescriptor) {
        let (what, name) = (format!("message `{}` {}", message.full_name(), self.writer_only_change()), message.name());
        let help = match self.direction {
            Direction::Backward => format!("keep `message {name}`, with `option deprecated = true;` if necessary"),
            Direction::Forward => {
                format!("leave out `message {name}` until every reader has it, or give it a subject of its own")
            }
        };
        self.report(Kind::MessageRemoved, path, what).help(help).writer(&Locator::message(message));
    }

    /// Compares two messages and their nested types. Recursion is safe, because the compiler limits the nesting depth.
    pub(super) fn compare_messages(&mut self, path: Path, messages: &Sides<MessageDescriptor>) {
        let fields = messages.map(by_number);
        let oneofs = messages.map(Oneofs::of);
        self.compare_oneofs(path, &oneofs, &fields);
        let surviving = Oneofs::surviving(&oneofs, &fields);
        let has_same_syntax = !messages.map(|message| message.parent_file().syntax()).differ();
        let is_read = |number: &&u32| fields.reader.contains_key(*number);
        let mut numbers: Vec<u32> = fields.writer.keys().filter(|number| !is_read(number)).copied().collect();
        numbers.extend(fields.reader.keys());
        numbers.sort_unstable();
        for number in numbers {
            match (fields.reader.get(&number), fields.writer.get(&number)) {
                (Some(reader), Some(writer)) if has_same_syntax && are_trivially_equal(reader, writer) => {}
                (Some(reader), Some(writer)) => {
                    let path = self.enter_field(path, reader);
                    self.compare_fields(path, &Sides { reader: reader.clone(), writer: writer.clone() });
                }
                (Some(added), None) => self.field_added(path, added, &oneofs.writer),
                (None, Some(removed)) => self.field_removed(path, removed, &surviving),
                (None, None) => {}
            }
        }
        self.compare_field_numbers(path, messages);
        self.compare_history(path, messages, &fields);
        let nested = messages.map(|message| message.child_messages().collect());
        let enums = messages.map(|message| message.child_enums().collect());
        self.compare_types(path, &nested, &enums);
    }

    /// The path of a field: its number, under its oneof if it has one.
    pub(super) fn enter_field(&mut self, path: Path, field: &FieldDescriptor) -> Path {
        let path = match real_oneof(field) {
            Some(oneof) => self.enter(path, &oneof),
            None => path,
        };
        self.enter(path, &field.number())
    }

    fn field_added(&mut self, path: Path, field: &FieldDescriptor, writer: &Oneofs) {
        let path = self.enter_field(path, field);
        let oneof = real_oneof(field).filter(|oneof| writer.has(oneof));
        let (display, change) = (display(field), self.reader_only_change());
        let (kind, what) = match oneof {
            Some(oneof) => (Kind::OneofFieldAdded, format!("member {display} of oneof `{oneof}` {change}")),
            None if field.is_required() => (Kind::RequiredFieldAdded, format!("required field {display} {change}")),
            None => (Kind::FieldAdded, format!("field {display} {change}")),
        };
        let help = match self.direction {
            Direction::Backward => format!("make `{}` `optional`", field.name()),
            Direction::Forward => format!("keep `{}`, which the old schema requires", field.name()),
        };
        let difference = self.report(kind, path, what).reader(&Locator::number(field));
        if kind == Kind::RequiredFieldAdded {
            difference.help(help);
        }
    }

    fn field_removed(&mut self, path: Path, field: &FieldDescriptor, surviving: &BTreeSet<String>) {
        let path = self.enter_field(path, field);
        let written = Locator::number(field);
        let (name, display, change) = (field.name(), display(field), self.writer_only_change());
        let oneof = real_oneof(field).filter(|oneof| surviving.contains(oneof));
        if let Some(oneof) = oneof {
            let what = format!("member {display} of oneof `{oneof}` {change}");
            let help = match self.direction {
                Direction::Backward => {
                    format!("keep `{name}` in `{oneof}`, with `[deprecated = true]` if necessary")
                }
                Direction::Forward => {
                    format!("leave out `{name}` until every reader has it, or add it outside of `{oneof}`")
                }
            };
            self.report(Kind::OneofFieldRemoved, path, what).help(help).writer(&written);
        } else if field.is_required() {
            let what = format!("required field {display} {change}");
            let help = match self.direction {
                Direction::Backward => format!("keep `{name}` and make it `optional` first"),
                Direction::Forward => format!("make `{name}` `optional`"),
            };
            self.report(Kind::RequiredFieldRemoved, path, what).help(help).writer(&written);
        } else {
            self.report(Kind::FieldRemoved, path, format!("field {display} {change}")).writer(&written);
        }
    }
}

/// Indexes messages by name, with their positions. Generated map entry messages are not counted.
fn by_name(messages: &[MessageDescriptor]) -> BTreeMap<String, (usize, &MessageDescriptor)> {
    let written = messages.iter().filter(|message| !message.is_map_entry());
    written.enumerate().map(|(position, message)| (message.name().to_owned(), (position, message))).collect_map()
}

/// Whether two fields have identical descriptors, a scalar type and no oneof. Such fields cannot differ, provided that
/// their files have the same syntax.
///
/// This fast path covers most fields of two versions of a schema.
fn are_trivially_equal(reader: &FieldDescriptor, writer: &FieldDescriptor) -> bool {
    let (reader, writer) = (reader.field_descriptor_proto(), writer.field_descriptor_proto());
    reader.type_name.is_none() && reader.oneof_index.is_none() && reader == writer
}

fn by_number(message: &MessageDescriptor) -> BTreeMap<u32, FieldDescriptor> {
    message.fields().map(|field| (field.number(), field)).collect_map()
}

/// The name of the field's oneof, ignoring the synthetic oneof of a proto3 `optional` field.
pub(super) fn real_oneof(field: &FieldDescriptor) -> Option<String> {
    field.containing_oneof().filter(|oneof| !oneof.is_synthetic()).map(|oneof| oneof.name().to_owned())
}

/// The display name of a field in messages.
pub(super) fn display(field: &FieldDescriptor) -> String {
    format!("`{}` ({})", field.name(), field.number())
}
