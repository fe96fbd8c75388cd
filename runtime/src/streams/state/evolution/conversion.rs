//! Rewrites a changelog value from the writer's schemas to the reader's.
//!
//! Avro rows go through schema resolution. All other bytes are copied, including Protobuf and JSON rows, which identify
//! their own fields.

use topology_codec::state_schema::{Accumulator, Chunk, Layout, RowType, StateSchema, are_equivalent};
use topology_codec::{Cursor, SchemaFormat, encode};

use super::StoreSchema;
use super::function::{Encoding, StoredFunction, measure};
use crate::schema::resolution::{Plan, UnknownSymbols};
use crate::streams::operator::aggregate::spilled_list_length;

/// Converts the values of one writer.
#[derive(Debug)]
pub(super) struct Conversion {
    fingerprint: u32,
    layout: Layout,
    rows: Vec<RowConversion>,
}

#[derive(Debug)]
struct RowConversion {
    was_wrapped: bool,
    is_wrapped: bool,
    /// For each schema of the writer: the index of the matching reader schema, with a resolution plan if both are Avro.
    /// `None` if the schema was removed.
    schemas: Vec<Option<(u8, Option<Plan>)>>,
}

/// The remaining input and the output of a conversion in progress.
struct Rewriter<'v> {
    rest: &'v [u8],
    out: Vec<u8>,
}

impl Conversion {
    /// Compiles the conversion, or explains why the writer's values cannot be read.
    pub(super) fn new(writer: &StateSchema, own: &StoreSchema) -> Result<Self, String> {
        let reader = own.describe();
        if writer.layout != reader.layout {
            return Err("they belong to another kind of stage".to_owned());
        }
        let is_unconverted = are_equivalent(writer.fingerprint, reader.fingerprint);
        let accepts = if is_unconverted { Accumulator::compares_like } else { Accumulator::converts };
        let mut accumulators = reader.accumulator.iter().zip(&writer.accumulator);
        accumulators.try_for_each(|(own, other)| accepts(own, other)).map_err(|mismatch| mismatch.to_string())?;
        let rows = writer
            .rows
            .iter()
            .zip(&reader.rows)
            .map(|(writer, reader)| RowConversion::new(writer, reader, own.unknown_symbols));
        Ok(Self { fingerprint: reader.fingerprint, layout: reader.layout, rows: rows.collect::<Result<_, _>>()? })
    }

    pub(super) fn dropped_fields(&self) -> usize {
        let schemas = self.rows.iter().flat_map(|row| row.schemas.iter().flatten());
        schemas.filter_map(|(_, plan)| plan.as_ref()).map(Plan::dropped_fields).sum()
    }

    /// Converts `body`, the part of a value after its fingerprint; `None` if the reader's schemas cannot represent it.
    /// This mirrors the encodings of the operators. The values of a time-indexed store start with their age.
    pub(super) fn apply(&self, key: &[u8], body: &[u8], functions: &[StoredFunction]) -> Option<Vec<u8>> {
        let (mut value, row) =
            (Rewriter { rest: body, out: self.fingerprint.to_be_bytes().to_vec() }, self.rows.first()?);
        match self.layout {
            Layout::Table => value.row(row)?,
            Layout::VersionedTable | Layout::Aggregate => {
                // Copies the age of a table row, or the version of an aggregate.
                value.number()?;
                value.optional_row(row)?;
            }
            Layout::Suppress | Layout::WindowedSuppress => {
                value.number().and(value.number())?;
                value.optional_row(row)?;
                // If the update retracts a row, a format number and that row follow.
                if value.number().is_some() {
                    value.row(row)?;
                }
            }
            // The record with the empty key holds only the stream time.
            Layout::Process if key.is_empty() => {}
            Layout::Process => {
                let has_timer = value.number()? != 0;
                if has_timer {
                    value.number()?;
                }
                value.optional_row(row)?;
            }
            Layout::StreamJoin => {
                // Copies the age and the matched flag. The top bit of the key's sequence number selects the join side.
                value.number().and(value.number())?;
                let [sequence, ..] = key.last_chunk::<4>()?;
                value.row(self.rows.get(usize::from(sequence >> 7))?)?;
            }
            Layout::Aggregation | Layout::DatedAggregation => {
                if self.layout == Layout::DatedAggregation {
                    value.number()?;
                }
                functions.iter().zip(&self.rows).try_for_each(|(function, row)| value.function(function, row))?;
            }
        }
        value.out.extend_from_slice(value.rest);
        Some(value.out)
    }

    /// Converts the values in one chunk of a `collect` list. `index` is the index of `function` in the accumulator.
    pub(super) fn apply_to_chunk(&self, values: &[u8], index: usize, function: &StoredFunction) -> Option<Vec<u8>> {
        let mut chunk = Rewriter { rest: values, out: Chunk::header(self.fingerprint) };
        if let Encoding::List = function.encoding {
            let row = self.rows.get(index)?;
            chunk.array(|chunk| chunk.row(row))?;
        }
        chunk.out.extend_from_slice(chunk.rest);
        Some(chunk.out)
    }
}

impl RowConversion {
    fn new(writer: &RowType, reader: &RowType, symbols: UnknownSymbols) -> Result<Self, String> {
        let mut schemas = Vec::new();
        for written in &writer.schemas {
            let index = reader.reader_of(written, writer);
            let Some(index) = index.filter(|index| reader.schemas[*index].format == written.format) else {
                schemas.push(None);
                continue;
            };
            let is_avro = written.format == SchemaFormat::Avro.as_str();
            let plan = is_avro.then(|| Plan::between(&written.text, &reader.schemas[index].text, symbols)).transpose();
            let plan = plan.map_err(|error| format!("`{}` has changed incompatibly: {error}", written.name))?;
            schemas.push(u8::try_from(index).ok().map(|index| (index, plan)));
        }
        match writer.schemas.first() {
            Some(written) if schemas.iter().all(Option::is_none) => {
                Err(format!("they have the type `{}`", written.name))
            }
            _ => Ok(Self { was_wrapped: writer.is_wrapped, is_wrapped: reader.is_wrapped, schemas }),
        }
    }
}

impl<'v> Rewriter<'v> {
    /// Copies a number, a boolean or the branch of an `Option`.
    fn number(&mut self) -> Option<i64> {
        let mut cursor = Cursor::new(self.rest);
        let number = cursor.long().ok()?;
        self.out.extend_from_slice(&self.rest[..cursor.offset()]);
        self.rest = cursor.rest();
        Some(number)
    }

    fn copy(&mut self, length: usize) -> Option<()> {
        let (copied, rest) = self.rest.split_at_checked(length)?;
        self.out.extend_from_slice(copied);
        self.rest = rest;
        Some(())
    }

    fn array(&mut self, mut item: impl FnMut(&mut Self) -> Option<()>) -> Option<()> {
        while let count @ 1.. = self.number()? {
            (0..count).try_for_each(|_| item(self))?;
        }
        Some(())
    }

    fn function(&mut self, function: &StoredFunction, row: &RowConversion) -> Option<()> {
        match function.encoding {
            Encoding::Fixed { measure, .. } => self.copy(measure(self.rest)?),
            Encoding::Optional => self.optional_row(row),
            Encoding::Timed if self.number()? == 0 => Some(()),
            Encoding::Timed => self.number().and_then(|_| self.row(row)),
            Encoding::List => {
                self.copy(spilled_list_length(self.rest)?).and_then(|()| self.array(|list| list.row(row)))
            }
            Encoding::Ranked => self.array(|top| top.copy(measure::<Vec<u8>>(top.rest)?).and_then(|()| top.row(row))),
        }
    }

    fn optional_row(&mut self, conversion: &RowConversion) -> Option<()> {
        if self.number()? == 0 { Some(()) } else { self.row(conversion) }
    }

    fn row(&mut self, conversion: &RowConversion) -> Option<()> {
        let (index, bytes) = if conversion.was_wrapped { self.unwrap_row()? } else { (0, self.rest) };
        let (index, plan) = conversion.schemas.get(usize::from(index))?.as_ref()?;
        let (row, length) = match plan {
            Some(plan) => plan.transcode_first(bytes).ok()?,
            None => (bytes.to_vec(), bytes.len()),
        };
        if !conversion.was_wrapped {
            self.rest = &self.rest[length..];
        }
        if conversion.is_wrapped {
            encode::bytes(&[&[*index], &row[..]].concat(), &mut self.out);
        } else {
            self.out.extend_from_slice(&row);
        }
        Some(())
    }

    /// Reads a wrapped row: the index of its schema, and its bytes.
    fn unwrap_row(&mut self) -> Option<(u8, &'v [u8])> {
        let mut cursor = Cursor::new(self.rest);
        let (index, bytes) = cursor.byte_slice().ok()?.split_first()?;
        self.rest = cursor.rest();
        Some((*index, bytes))
    }
}
