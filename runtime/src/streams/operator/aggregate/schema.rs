//! Records the schema of an accumulator that holds a whole Avro record, such as that of `last(event)`.
//!
//! The fingerprint of such a store has only the name of the record, and must not change. So each value starts with a marker and the
//! fingerprint of its schema. A value of an earlier release starts with the index of an `Option`, which is never that marker.

use topology_codec::{Cursor, DecodeError};

const MARKER: u8 = 4;

/// Writes the fingerprint of a schema.
#[doc(hidden)]
pub fn write_schema(fingerprint: u64, out: &mut Vec<u8>) {
    out.push(MARKER);
    out.extend_from_slice(&fingerprint.to_be_bytes());
}

/// Reads what [`write_schema`] has written, if anything.
///
/// # Errors
///
/// If that is another schema.
#[doc(hidden)]
pub fn check_schema(fingerprint: u64, cursor: &mut Cursor<'_>) -> Result<(), DecodeError> {
    let offset = cursor.offset();
    if cursor.rest().first() == Some(&MARKER) && cursor.fixed::<9>()?[1..] != fingerprint.to_be_bytes() {
        return Err(DecodeError::UnknownBranch { offset, name: "the schema of an accumulator", index: 2 });
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use topology_codec::{Decode as _, Encode as _};

    use super::super::Last;
    use super::*;

    #[test]
    fn state_is_read_with_its_own_schema_or_without_any() {
        let mut last = Last::<i64>::default();
        last.add(1, 7);
        let (mut released, mut current) = (Vec::new(), Vec::new());
        last.encode(&mut released);
        write_schema(1, &mut current);
        last.encode(&mut current);
        let read = |bytes, schema| {
            let mut cursor = Cursor::new(bytes);
            check_schema(schema, &mut cursor)
                .and_then(|()| Last::<i64>::decode(&mut cursor))
                .ok()
                .map(|last| last.value())
        };
        assert_eq!([read(&released, 1), read(&current, 1), read(&current, 2)], [Some(7), Some(7), None]);
    }
}
