//! Reads the records of a batch.

use bytes::Bytes;

use super::compression::{self, MAX_DECOMPRESSED_BYTES};
use super::header::{BatchError, Compression, HEADER_LENGTH, Header};
use super::walk::{self, RecordView};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) offset: i64,
    pub(crate) timestamp: i64,
    pub(crate) key: Option<Bytes>,
    pub(crate) value: Option<Bytes>,
    pub(crate) headers: Vec<(Bytes, Option<Bytes>)>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("cannot read the batch header")]
    Batch(#[source] BatchError),
    #[error("record {0} is truncated or malformed")]
    Malformed(i32),
    #[error("the batch has the unknown compression codec {0}")]
    Codec(i16),
    #[error("cannot decompress the records")]
    Compressed(#[source] compression::DecompressError),
}

/// Decompresses and decodes all records of a complete, verified batch.
pub(crate) fn records(batch: &Bytes) -> Result<Vec<Record>, ReadError> {
    let header = Header::parse(batch).map_err(ReadError::Batch)?;
    let section = section(batch, &header)?;
    let mut out = Vec::new();
    each(&section, &header, |view| out.push(to_record(&section, &view, &header)))?;
    Ok(out)
}

/// Returns the decompressed records section of a batch. An uncompressed section is not copied.
pub(crate) fn section(batch: &Bytes, header: &Header) -> Result<Bytes, ReadError> {
    if batch.len() < header.size {
        let error = BatchError::Truncated { declared: header.size, actual: batch.len() };
        return Err(ReadError::Batch(error));
    }
    let compressed = batch.slice(HEADER_LENGTH..header.size);
    match header.compression() {
        None => Err(ReadError::Codec(header.attributes & 0b111)),
        Some(Compression::None) => Ok(compressed),
        Some(codec) => {
            let mut out = Vec::new();
            compression::decompress(codec, &compressed, &mut out, MAX_DECOMPRESSED_BYTES)
                .map_err(ReadError::Compressed)?;
            Ok(Bytes::from(out))
        }
    }
}

/// Calls `visit` for each record of a decompressed section, in order, and stops at the first malformed record.
pub(crate) fn each<'a>(
    section: &'a [u8],
    header: &Header,
    mut visit: impl FnMut(RecordView<'a>),
) -> Result<(), ReadError> {
    let mut rest = section;
    for index in 0..header.count {
        visit(walk::next(&mut rest).map_err(|_| ReadError::Malformed(index))?);
    }
    Ok(())
}

fn to_record(section: &Bytes, view: &RecordView<'_>, header: &Header) -> Record {
    let mut headers = Vec::new();
    let mut rest = view.headers;
    while let Ok((name, value)) = walk::header(&mut rest) {
        headers.push((section.slice_ref(name), value.map(|value| section.slice_ref(value))));
    }
    Record {
        offset: view.offset(header),
        timestamp: view.timestamp(header),
        key: view.key.map(|key| section.slice_ref(key)),
        value: view.value.map(|value| section.slice_ref(value)),
        headers,
    }
}
