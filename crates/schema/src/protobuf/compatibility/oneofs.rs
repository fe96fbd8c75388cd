//! Compares oneofs, and fields that move into and out of them.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::{FieldDescriptor, MessageDescriptor, OneofDescriptor};

use super::comparison::{Comparison, Locator, Path, Sides};
use super::messages::{display, real_oneof};
use super::rules::Kind;
use crate::compatibility::Direction;

pub(super) type Fields = BTreeMap<u32, FieldDescriptor>;

/// The declared oneofs of a message, without the synthetic oneofs of proto3 `optional` fields.
pub(super) struct Oneofs {
    written: Vec<OneofDescriptor>,
    /// An index by name, because a message can have as many oneofs as fields.
    names: BTreeSet<String>,
}

impl Oneofs {
    pub(super) fn of(message: &MessageDescriptor) -> Self {
        let written: Vec<_> = message.oneofs().filter(|oneof| !oneof.is_synthetic()).collect();
        let names = written.iter().map(|oneof| oneof.name().to_owned()).collect();
        Self { written, names }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.names.contains(name)
    }

    /// The oneofs that survive in the reader's schema, by name or through one of their members. If a whole oneof is
    /// removed, its members count as ordinary removed fields.
    pub(super) fn surviving(oneofs: &Sides<Self>, fields: &Sides<Fields>) -> BTreeSet<String> {
        let kept = fields.writer.iter().filter(|(number, _)| fields.reader.contains_key(*number));
        let kept = kept.filter_map(|(_, field)| real_oneof(field));
        oneofs.reader.names.iter().cloned().chain(kept).collect()
    }
}

impl Comparison<'_> {
    pub(super) fn compare_oneofs(&mut self, path: Path, oneofs: &Sides<Oneofs>, fields: &Sides<Fields>) {
        for removed in oneofs.writer.written.iter().filter(|oneof| !oneofs.reader.has(oneof.name())) {
            let path = self.enter(path, removed.name());
            let what = format!("oneof `{}` {}", removed.name(), self.writer_only_change());
            self.report(Kind::OneofRemoved, path, what).writer(&written(removed));
        }
        for oneof in &oneofs.reader.written {
            let path = self.enter(path, oneof.name());
            let known: Vec<_> =
                oneof.fields().filter_map(|field| fields.writer.get(&field.number()).cloned()).collect();
            let is_independent = self.report_newly_exclusive(path, oneof, &known);
            if !oneofs.writer.has(oneof.name()) {
                let what = format!("oneof `{}` {}", oneof.name(), self.reader_only_change());
                self.report(Kind::OneofAdded, path, what).reader(&written(oneof));
            }
            if !is_independent {
                self.moved_between(path, oneof, &known);
            }
        }
        if oneofs.writer.written.is_empty() {
            return;
        }
        for (number, reader) in &fields.reader {
            let Some(writer) = fields.writer.get(number) else { continue };
            if let (None, Some(oneof)) = (real_oneof(reader), real_oneof(writer)) {
                let path = self.enter_field(path, writer);
                let what = match self.direction {
                    Direction::Backward => {
                        format!("member {} of oneof `{oneof}` is an ordinary field", display(writer))
                    }
                    Direction::Forward => format!("field {} is a member of oneof `{oneof}`", display(writer)),
                };
                let places = Sides { reader, writer }.map(|field| Locator::name(field));
                self.report(Kind::OneofFieldMovedToTopLevel, path, what).at(&places);
            }
        }
    }

    /// Reports fields that the writer could set together, but that share a oneof in the reader's schema. Returns
    /// whether there are any.
    ///
    /// Members of one of the writer's oneofs were already mutually exclusive, and new fields do not occur in the data.
    fn report_newly_exclusive(&mut self, path: Path, oneof: &OneofDescriptor, known: &[FieldDescriptor]) -> bool {
        let source = |field: &FieldDescriptor| real_oneof(field).ok_or(field.number());
        let sources: BTreeSet<_> = known.iter().map(source).collect();
        if sources.len() <= 1 {
            return false;
        }
        if known.iter().filter(|field| real_oneof(field).is_none()).count() > 1 {
            self.several_moved(path, oneof, known);
            return true;
        }
        let own = Ok(oneof.name().to_owned());
        let own = if sources.contains(&own) { own } else { source(&known[0]) };
        if let Some(field) = known.iter().find(|field| source(field) != own) {
            self.moved_to_existing(path, oneof, field);
        }
        true
    }

    fn several_moved(&mut self, path: Path, oneof: &OneofDescriptor, known: &[FieldDescriptor]) {
        let names: Vec<_> = known.iter().map(display).collect();
        let (names, oneof_name) = (names.join(", "), oneof.name());
        let (what, help) = match self.direction {
            Direction::Backward => (
                format!("fields {names} are members of oneof `{oneof_name}`"),
                format!("leave all of them but one out of `{oneof_name}`"),
            ),
            Direction::Forward => (
                format!("fields {names} are not members of oneof `{oneof_name}` any more"),
                format!("keep them in oneof `{oneof_name}`, or leave at most one of them outside"),
            ),
        };
        let difference = self.report(Kind::MultipleFieldsMovedToOneof, path, what).help(help);
        difference.reader(&written(oneof)).writer(&Locator::name(&known[0]));
    }

    fn moved_between(&mut self, path: Path, oneof: &OneofDescriptor, moved: &[FieldDescriptor]) {
        for writer in moved {
            let Some(from) = real_oneof(writer).filter(|from| from != oneof.name()) else { continue };
            let path = self.enter(path, &writer.number());
            let [new, old] = self.new_and_old(Sides { reader: oneof.name(), writer: from.as_str() });
            let what = format!("member {} is in oneof `{new}` and was in `{old}`", display(writer));
            let help = format!("keep the name `{old}`");
            let difference = self.report(Kind::OneofFieldMoved, path, what);
            difference.help(help).reader(&written(oneof)).writer(&Locator::name(writer));
        }
    }

    fn moved_to_existing(&mut self, path: Path, oneof: &OneofDescriptor, field: &FieldDescriptor) {
        let (name, oneof_name, display) = (field.name(), oneof.name(), display(field));
        let (what, help) = match self.direction {
            Direction::Backward => (
                format!("field {display} is a member of oneof `{oneof_name}`"),
                format!("keep `{name}` outside of `{oneof_name}`"),
            ),
            Direction::Forward => (
                format!("field {display} is not a member of oneof `{oneof_name}` any more"),
                format!("keep `{name}` in `{oneof_name}`"),
            ),
        };
        let difference = self.report(Kind::FieldMovedToExistingOneof, path, what).help(help);
        difference.reader(&written(oneof)).writer(&Locator::name(field));
    }
}

fn written(oneof: &OneofDescriptor) -> Locator {
    Locator::element(&oneof.parent_file(), oneof.path(), &[1])
}
