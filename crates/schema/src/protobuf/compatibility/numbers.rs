//! Reports names that have changed their number.
//!
//! All other rules match fields and enum values by number, as the encoding does. They would take two swapped fields of
//! one type for two harmless renames.

use prost_reflect::{EnumDescriptor, MessageDescriptor};

use super::comparison::{Comparison, Locator, Path, Sides};
use super::enums::value_name;
use super::rules::Kind;

impl Comparison<'_> {
    pub(super) fn compare_field_numbers(&mut self, path: Path, messages: &Sides<MessageDescriptor>) {
        for writer in messages.writer.fields() {
            let Some(reader) = messages.reader.get_field_by_name(writer.name()) else { continue };
            let fields = Sides { reader: &reader, writer: &writer };
            let numbers = fields.map(|field| i64::from(field.number()));
            if numbers.differ() {
                let places = fields.map(|field| Locator::number(field));
                self.renumbered(Kind::FieldNumberChanged, path, ("field", writer.name()), numbers, &places);
            }
        }
    }

    pub(super) fn compare_value_numbers(&mut self, path: Path, enums: &Sides<&EnumDescriptor>) {
        for writer in enums.writer.values() {
            let Some(reader) = enums.reader.get_value_by_name(writer.name()) else { continue };
            let values = Sides { reader: &reader, writer: &writer };
            let numbers = values.map(|value| i64::from(value.number()));
            if numbers.differ() {
                let places = values.map(|value| value_name(value));
                self.renumbered(Kind::EnumValueNumberChanged, path, ("value", writer.name()), numbers, &places);
            }
        }
    }

    fn renumbered(
        &mut self,
        kind: Kind,
        path: Path,
        (noun, name): (&str, &str),
        numbers: Sides<i64>,
        places: &Sides<Locator>,
    ) {
        let [new, old] = self.new_and_old(numbers);
        let path = self.enter(path, &old);
        let what = format!("{noun} `{name}` changes its number from {old} to {new}");
        let help = format!("keep `{name} = {old}`, and give a new {noun} a name and a number that were never used");
        self.report(kind, path, what).help(help).at(places);
    }
}
