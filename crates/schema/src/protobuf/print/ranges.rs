//! Prints reserved numbers and names, and extension ranges.

use std::collections::BTreeMap;

use prost_types::{DescriptorProto, EnumDescriptorProto};

use super::{Printer, literal, options, path, under};

/// One more than the maximum field number.
const END: i32 = 536_870_912;

/// A line and a column.
type Position = (i32, i32);

impl Printer<'_> {
    pub(super) fn reserved_of_message(&self, at: &[i32], message: &DescriptorProto) -> String {
        let ranges = message.reserved_range.iter().map(|range| (range.start(), range.end().saturating_sub(1)));
        self.reserved([&under(at, 9), &under(at, 10)], ranges.collect(), &message.reserved_name, END - 1)
    }

    pub(super) fn reserved_of_enum(&self, at: &[i32], enum_type: &EnumDescriptorProto) -> String {
        let ranges = enum_type.reserved_range.iter().map(|range| (range.start(), range.end()));
        self.reserved([&under(at, 4), &under(at, 5)], ranges.collect(), &enum_type.reserved_name, i32::MAX)
    }

    /// Prints `reserved` statements as they were grouped in the source or, if normalized, sorted and one value each.
    fn reserved(&self, at: [&[i32]; 2], mut ranges: Vec<(i32, i32)>, names: &[String], max: i32) -> String {
        let mut names: Vec<_> = names.iter().map(|name| literal::text(name.as_bytes())).collect();
        if self.normalized {
            ranges.sort_unstable();
            names.sort_unstable();
        }
        let ranges: Vec<_> = ranges.into_iter().map(|range| range_text(range, max)).collect();
        let mut statements = self.statements(at[0], &ranges);
        statements.extend(self.statements(at[1], &names));
        statements.sort_by_key(|(position, _)| *position);
        statements.into_iter().map(|(_, values)| format!("reserved {values};\n")).collect()
    }

    /// Groups values into their source statements, each with its position. A value without a position gets its own.
    fn statements(&self, at: &[i32], values: &[String]) -> Vec<(Position, String)> {
        let positions = self.info.filter(|_| !self.normalized).map_or_default(|info| StatementPositions::new(info, at));
        let mut statements: Vec<(Position, String)> = Vec::new();
        for (index, value) in values.iter().enumerate() {
            let position = positions.statement_of(index).unwrap_or_default();
            match statements.last_mut() {
                Some((last, text)) if position != Position::default() && *last == position => {
                    text.push_str(", ");
                    text.push_str(value);
                }
                _ => statements.push((position, value.clone())),
            }
        }
        statements
    }

    pub(super) fn extension_ranges(&self, at: &[i32], message: &DescriptorProto) -> String {
        let mut ranges: Vec<_> = message.extension_range.iter().enumerate().collect();
        if self.normalized {
            ranges.sort_by_key(|(_, range)| (range.start(), range.end()));
        }
        let print = |(index, range): (usize, &prost_types::descriptor_proto::ExtensionRange)| {
            let uninterpreted = range.options.as_ref().map(|options| options.uninterpreted_option.as_slice());
            let options = self.options(&under(&path(&under(at, 5), index), 3), uninterpreted);
            let range = range_text((range.start(), range.end().saturating_sub(1)), END - 1);
            format!("extensions {range}{};\n", options::list(&options))
        };
        ranges.into_iter().map(print).collect()
    }
}

fn range_text((first, last): (i32, i32), max: i32) -> String {
    if first == last {
        first.to_string()
    } else if last == max {
        format!("{first} to max")
    } else {
        format!("{first} to {last}")
    }
}

/// The start positions of the statements and of the elements of one list.
#[derive(Default)]
struct StatementPositions {
    statements: Vec<Position>,
    elements: BTreeMap<usize, Position>,
}

impl StatementPositions {
    fn new(info: &prost_types::SourceCodeInfo, at: &[i32]) -> Self {
        let mut positions = Self::default();
        // Locations are sorted by path, so those of one list are contiguous.
        let first = info.location.partition_point(|location| location.path.as_slice() < at);
        for location in info.location[first..].iter().take_while(|location| location.path.starts_with(at)) {
            let [line, column, ..] = location.span[..] else { continue };
            match location.path[at.len()..] {
                [] => positions.statements.push((line, column)),
                [index] => {
                    positions.elements.insert(usize::try_from(index).unwrap_or(usize::MAX), (line, column));
                }
                _ => {}
            }
        }
        positions.statements.sort_unstable();
        positions
    }

    /// The start of the statement that contains an element.
    fn statement_of(&self, index: usize) -> Option<Position> {
        let element = self.elements.get(&index)?;
        let after = self.statements.partition_point(|statement| statement <= element);
        Some(self.statements[after.checked_sub(1)?])
    }
}
