//! Compares enums, matching their values by number. Confluent's registry accepts every change to an enum.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::{EnumDescriptor, EnumValueDescriptor};

use super::comparison::{Comparison, Locator, Path, Sides};
use super::rules::Kind;
use crate::collect::CollectMap as _;

impl Comparison<'_> {
    pub(super) fn compare_enums(&mut self, path: Path, enums: &Sides<Vec<EnumDescriptor>>) {
        let by_name = enums.map(|enums| -> BTreeMap<_, _> {
            enums.iter().map(|enum_type| (enum_type.name(), enum_type)).collect_map()
        });
        for writer in &enums.writer {
            let path = self.enter(path, writer.name());
            if let Some(reader) = by_name.reader.get(writer.name()) {
                self.compare_enum(path, &Sides { reader, writer });
            } else {
                let what = format!("enum `{}` {}", writer.full_name(), self.writer_only_change());
                self.report(Kind::EnumRemoved, path, what).writer(&Locator::enumeration(writer));
            }
        }
        for added in enums.reader.iter().filter(|enum_type| !by_name.writer.contains_key(enum_type.name())) {
            let path = self.enter(path, added.name());
            let what = format!("enum `{}` {}", added.full_name(), self.reader_only_change());
            self.report(Kind::EnumAdded, path, what).reader(&Locator::enumeration(added));
        }
    }

    fn compare_enum(&mut self, path: Path, enums: &Sides<&EnumDescriptor>) {
        let values = enums.map(|enum_type| by_number(enum_type));
        let numbers: BTreeSet<i32> = values.writer.keys().chain(values.reader.keys()).copied().collect();
        for number in numbers {
            let path = self.enter(path, &number);
            match (values.reader.get(&number), values.writer.get(&number)) {
                (Some(reader), Some(writer)) => self.compare_value(path, &Sides { reader, writer }),
                (Some(added), None) => {
                    let what = format!("value {} {}", display(added), self.reader_only_change());
                    self.report(Kind::EnumConstAdded, path, what).reader(&value_name(added));
                }
                (None, Some(removed)) => {
                    let what = format!("value {} {}", display(removed), self.writer_only_change());
                    self.report(Kind::EnumConstRemoved, path, what).writer(&value_name(removed));
                }
                (None, None) => {}
            }
        }
        self.compare_value_numbers(path, enums);
        self.compare_first_values(path, enums);
        self.compare_enum_history(path, enums);
    }

    fn compare_value(&mut self, path: Path, values: &Sides<&EnumValueDescriptor>) {
        if !values.map(|value| value.name().to_owned()).differ() {
            return;
        }
        let places = values.map(|value| value_name(value));
        let [new, old] = self.new_and_old(*values);
        let what = format!("value {} was written as {}", display(new), display(old));
        self.report(Kind::EnumConstChanged, path, what.clone()).at(&places);
        // If the old name remains as an alias, both names are still accepted.
        if values.reader.parent_enum().get_value_by_name(values.writer.name()).is_none() {
            let help = format!("keep the name `{}`, or give the new meaning a new number", old.name());
            self.report(Kind::EnumValueRenamed, path, what).help(help).at(&places);
        }
    }

    fn compare_first_values(&mut self, path: Path, enums: &Sides<&EnumDescriptor>) {
        // The descriptor lists values in source order, whereas the reflection API sorts them by number.
        let first =
            enums.map(|enum_type| enum_type.get_value_by_name(enum_type.enum_descriptor_proto().value.first()?.name()));
        let (Some(reader), Some(writer)) = (&first.reader, &first.writer) else { return };
        if reader.number() != writer.number() {
            let [new, old] = self.new_and_old(Sides { reader: display(reader), writer: display(writer) });
            let what = format!("the first value is {new} and was {old}");
            let help = format!("keep {old} first");
            let places = Sides { reader, writer }.map(|value| value_name(value));
            self.report(Kind::EnumDefaultChanged, path, what).help(help).at(&places);
        }
    }
}

/// Indexes the values by number. Of several aliases the first wins, because text formats write that name.
fn by_number(enum_type: &EnumDescriptor) -> BTreeMap<i32, EnumValueDescriptor> {
    let mut values = BTreeMap::new();
    for value in
        enum_type.enum_descriptor_proto().value.iter().filter_map(|value| enum_type.get_value_by_name(value.name()))
    {
        values.entry(value.number()).or_insert(value);
    }
    values
}

pub(super) fn display(value: &EnumValueDescriptor) -> String {
    format!("`{}` ({})", value.name(), value.number())
}

pub(super) fn value_name(value: &EnumValueDescriptor) -> Locator {
    Locator::element(&value.parent_enum().parent_file(), value.path(), &[1])
}
