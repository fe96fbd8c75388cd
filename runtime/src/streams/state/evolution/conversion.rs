//! Rewrites a changelog value from the schemas of its writer to those of the reader.
//!
//! Avro rows are resolved, and everything around them is copied. Protobuf and JSON rows name their fields, so they are copied too.

use topology_codec::state_schema::{Layout, RowType, StateSchema, reader_of};
use topology_codec::{Cursor, SchemaFormat, encode};

use crate::schema::resolution::Plan;

/// How the values of one writer are read.
#[derive(Debug)]
pub(super) struct Conversion {
    /// The reader's.
    fingerprint: u32,
    layout: Layout,
    rows: Vec<RowConversion>,
}

#[derive(Debug)]
struct RowConversion {
    was_wrapped: bool,
    is_wrapped: bool,
    /// For each schema of the writer: the index of the reader's, with a plan if both are Avro. `None` if it was removed.
    schemas: Vec<Option<(u8, Option<Plan>)>>,
}

/// A value that is partly converted.
struct Rewriter<'v> {
    rest: &'v [u8],
    out: Vec<u8>,
}

impl Conversion {
    /// The error says why the writer's values cannot be read.
    pub(super) fn new(writer: &StateSchema, reader: &StateSchema) -> Result<Self, String> {
        if writer.layout != reader.layout {
            return Err("they belong to another kind of stage".to_owned());
        }
        let rows = writer.rows.iter().zip(&reader.rows).map(|(writer, reader)| RowConversion::new(writer, reader));
        Ok(Self { fingerprint: reader.fingerprint, layout: reader.layout, rows: rows.collect::<Result<_, _>>()? })
    }

    pub(super) fn drops_fields(&self) -> bool {
        let schemas = self.rows.iter().flat_map(|row| row.schemas.iter().flatten());
        schemas.filter_map(|(_, plan)| plan.as_ref()).any(Plan::drops_fields)
    }

    /// Converts what follows the fingerprint of a value; `None` if the reader has no equivalent. This mirrors the encodings of the
    /// operators, whose values start with their age if they are time-indexed.
    pub(super) fn apply(&self, key: &[u8], body: &[u8]) -> Option<Vec<u8>> {
        let (mut value, row) =
            (Rewriter { rest: body, out: self.fingerprint.to_be_bytes().to_vec() }, self.rows.first()?);
        match self.layout {
            Layout::Table => value.row(row)?,
            Layout::VersionedTable | Layout::Aggregate => {
                // The age, or the version.
                value.number()?;
                value.optional_row(row)?;
            }
            Layout::Suppress | Layout::WindowedSuppress => {
                value.number().and(value.number())?;
                value.optional_row(row)?;
                // A format number precedes the row that it retracts.
                if value.number().is_some() {
                    value.row(row)?;
                }
            }
            // The stream time has an empty key, and no state.
            Layout::Process if key.is_empty() => {}
            Layout::Process => {
                let has_timer = value.number()? != 0;
                if has_timer {
                    value.number()?;
                }
                value.optional_row(row)?;
            }
            Layout::StreamJoin => {
                // The age, and whether it has been matched. The highest bit of the key's sequence number is the side.
                value.number().and(value.number())?;
                let [sequence, ..] = key.last_chunk::<4>()?;
                value.row(self.rows.get(usize::from(sequence >> 7))?)?;
            }
        }
        value.out.extend_from_slice(value.rest);
        Some(value.out)
    }
}

impl RowConversion {
    fn new(writer: &RowType, reader: &RowType) -> Result<Self, String> {
        let mut schemas = Vec::new();
        for written in &writer.schemas {
            let names = reader.schemas.iter().map(|schema| schema.name.as_str());
            let index = reader_of(&written.name, writer.schemas.len(), names);
            let Some(index) = index.filter(|index| reader.schemas[*index].format == written.format) else {
                schemas.push(None);
                continue;
            };
            let is_avro = written.format == SchemaFormat::Avro.as_str();
            let plan = is_avro.then(|| Plan::between(&written.text, &reader.schemas[index].text)).transpose();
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
