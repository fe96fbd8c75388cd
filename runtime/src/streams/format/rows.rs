//! The formats of internal topics that carry rows: updates with retractions, and responses of foreign-key joins.
//!
//! Each row is serialized with its schema id, as in any other topic, so instances with different schema versions can
//! exchange rows. Format 1 used the encoding of state stores, which requires the same schema on both sides.

use std::borrow::Borrow;
use std::marker::PhantomData;

use topology_codec::{Contract, Cursor, Decode, DecodeError, Encode, ReadError, encode};

use super::Plain;
use crate::schema::format::{Format, Nullable, Presence, private};
use crate::schema::topic_schemas::{SideSchemas, Undecodable};
use crate::streams::operator::change::Change;
use crate::streams::operator::foreign_key_join::{Addressee, SubscriptionResponse};

/// The prefix of a change: `0xff`, a tag and the format version. Readers of plain values reject a change, because it is
/// longer than any number, and neither a string nor a record with a schema id starts with `0xff`.
const CHANGE: &[u8] = b"\xffchange\x02";
const CHANGE_FORMAT_1: &[u8] = b"\xffchange\x01";
/// The prefix of a response. A response in format 1 starts with a 64-bit hash instead.
const RESPONSE: &[u8] = b"\xffanswer\x02";

/// The updates of an aggregate in a repartition topic, each with the row `V` that it retracts. A plain value in the format `F`,
/// as earlier releases wrote it, is read as an insertion whose `time` is `i64::MIN`.
#[derive(Clone, Copy, Debug)]
pub struct Changes<F, V>(PhantomData<fn() -> (F, V)>);

/// The changes of a table in a repartition topic. Also decodes the [`Plain`] changes of earlier releases.
#[derive(Clone, Copy, Debug)]
pub struct TableChanges<F, V>(PhantomData<fn() -> (F, V)>);

/// The responses of a foreign-key join, whose rows `V` have the format `F`. Also decodes the [`Plain`] responses of
/// earlier releases.
#[derive(Clone, Copy, Debug)]
pub struct Responses<F, V>(PhantomData<fn() -> (F, V)>);

/// A value of the format `F`, as a state store holds it.
pub trait Row<F: Format>: From<F::Value> + Borrow<F::Value> + Encode + Decode + Send + Sync + 'static {}

impl<F: Format, V: From<F::Value> + Borrow<F::Value> + Encode + Decode + Send + Sync + 'static> Row<F> for V {}

impl<F, V> private::Sealed for Changes<F, V> {}

impl<F: Format, V: Row<F>> Format for Changes<F, V> {
    type Value = Change<V>;
    type Borrowed = Change<V>;

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;

    fn encode(change: &Change<V>, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        TableChanges::<F, V>::encode(change, schemas, out)
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<Change<V>, Undecodable> {
        if let Some(body) = payload.and_then(|bytes| bytes.strip_prefix(CHANGE)) {
            return read_change::<F, V>(body, schemas);
        }
        if let Some(body) = payload.and_then(|bytes| bytes.strip_prefix(CHANGE_FORMAT_1)) {
            return Plain::decode(Some(body), schemas);
        }
        Ok(Change { old: None, new: Nullable::<F>::decode(payload, schemas)?.map(V::from), time: i64::MIN })
    }
}

impl<F, V> private::Sealed for TableChanges<F, V> {}

impl<F: Format, V: Row<F>> Format for TableChanges<F, V> {
    type Value = Change<V>;
    type Borrowed = Change<V>;

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;

    fn encode(change: &Change<V>, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        out.extend_from_slice(CHANGE);
        change.time.encode(out);
        [&change.old, &change.new].into_iter().for_each(|row| write_row::<F, V>(row.as_ref(), schemas, out));
        Presence::Bytes
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<Change<V>, Undecodable> {
        match payload.and_then(|bytes| bytes.strip_prefix(CHANGE)) {
            Some(body) => read_change::<F, V>(body, schemas),
            None => Plain::decode(payload, schemas),
        }
    }
}

impl<F, V> private::Sealed for Responses<F, V> {}

impl<F: Format, V: Row<F>> Format for Responses<F, V> {
    type Value = SubscriptionResponse<V>;
    type Borrowed = SubscriptionResponse<V>;

    const CONTRACTS: &'static [Contract] = F::CONTRACTS;

    fn encode(response: &SubscriptionResponse<V>, schemas: &SideSchemas, out: &mut Vec<u8>) -> Presence {
        let Some(right_key) = &response.addressee.right_key else { return Plain::encode(response, schemas, out) };
        out.extend_from_slice(RESPONSE);
        response.addressee.version.encode(out);
        encode::bytes(right_key, out);
        write_row::<F, V>(response.row.as_ref(), schemas, out);
        Presence::Bytes
    }

    fn decode(payload: Option<&[u8]>, schemas: &SideSchemas) -> Result<SubscriptionResponse<V>, Undecodable> {
        let Some(body) = payload.and_then(|bytes| bytes.strip_prefix(RESPONSE)) else {
            return Plain::decode(payload, schemas);
        };
        let mut cursor = Cursor::new(body);
        let version = u64::decode(&mut cursor).map_err(malformed)?;
        let addressee = Addressee { version, right_key: Some(cursor.bytes().map_err(malformed)?) };
        let row = read_row::<F, V>(&mut cursor, schemas)?;
        cursor.finish().map(|()| SubscriptionResponse { addressee, row }).map_err(malformed)
    }
}

fn read_change<F: Format, V: Row<F>>(body: &[u8], schemas: &SideSchemas) -> Result<Change<V>, Undecodable> {
    let mut cursor = Cursor::new(body);
    let time = cursor.long().map_err(malformed)?;
    let (old, new) = (read_row::<F, V>(&mut cursor, schemas)?, read_row::<F, V>(&mut cursor, schemas)?);
    cursor.finish().map(|()| Change { old, new, time }).map_err(malformed)
}

/// Writes a row as optional Avro `bytes`.
fn write_row<F: Format, V: Row<F>>(row: Option<&V>, schemas: &SideSchemas, out: &mut Vec<u8>) {
    encode::option(row, out, |row, out| {
        let start = out.len();
        F::encode(<V as Borrow<F::Value>>::borrow(row).borrow(), schemas, out);
        let length = out.len() - start;
        // The length is known only now, and belongs before the row.
        i64::try_from(length).unwrap_or(i64::MAX).encode(out);
        out[start..].rotate_left(length);
    });
}

fn read_row<F: Format, V: Row<F>>(cursor: &mut Cursor<'_>, schemas: &SideSchemas) -> Result<Option<V>, Undecodable> {
    let bytes = cursor.option("row", Cursor::byte_slice).map_err(malformed)?;
    bytes.map(|bytes| F::decode(Some(bytes), schemas).map(V::from)).transpose()
}

fn malformed(error: DecodeError) -> Undecodable {
    Undecodable::Body(ReadError::Avro(error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::{Int, Long, Utf8};

    fn schemas() -> SideSchemas {
        SideSchemas::new("t-value".to_owned(), &[], &[])
    }

    fn rows<F: Format<Value = Change<i64>>>(bytes: Option<&[u8]>) -> (Option<i64>, Option<i64>) {
        let change = F::decode(bytes, &schemas()).expect("it is a value or a change");
        (change.old, change.new)
    }

    #[test]
    fn the_changes_and_plain_values_of_earlier_releases_are_read() {
        assert_eq!(rows::<Changes<Long, i64>>(Some(&7_i64.to_be_bytes())), (None, Some(7)));
        assert_eq!(rows::<Changes<Long, i64>>(None), (None, None));
        assert_eq!(rows::<Changes<Long, i64>>(Some(b"\xffchange\x01\x02\x06\x02\x08\x0a")), (Some(3), Some(4)));
        assert_eq!(rows::<TableChanges<Long, i64>>(Some(b"\x02\x06\x02\x08\x0a")), (Some(3), Some(4)));
    }

    #[test]
    fn a_change_has_format_2_which_a_reader_of_plain_values_rejects() {
        let (change, mut bytes) = (Change { old: None, new: Some(4), time: 5 }, Vec::new());
        Changes::<Int, i32>::encode(&change, &schemas(), &mut bytes);
        assert_eq!(bytes, b"\xffchange\x02\x0a\0\x02\x08\0\0\0\x04");
        assert_eq!(TableChanges::<Int, i32>::decode(Some(&bytes), &schemas()).ok(), Some(change));
        assert!(Int::decode(Some(&bytes), &schemas()).is_err() && Utf8::decode(Some(&bytes), &schemas()).is_err());
    }

    #[test]
    fn a_response_is_read_in_both_formats() {
        let formats: [(&[u8], _); 2] = [
            (b"\x07\0\0\0\0\0\0\0\x02\x02r", None),
            (b"\xffanswer\x02\x07\0\0\0\0\0\0\0\x02k\x02\x02r", Some(b"k".to_vec())),
        ];
        for (bytes, right_key) in formats {
            let response =
                SubscriptionResponse { addressee: Addressee { version: 7, right_key }, row: Some("r".to_owned()) };
            assert_eq!(Responses::<Utf8, String>::decode(Some(bytes), &schemas()).ok().as_ref(), Some(&response));
            let mut written = Vec::new();
            Responses::<Utf8, String>::encode(&response, &schemas(), &mut written);
            assert_eq!(written, bytes);
        }
    }
}
