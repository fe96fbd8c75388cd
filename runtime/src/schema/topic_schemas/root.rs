//! The two Avro roots for which Confluent's wire format differs from Avro's encoding.
//!
//! A root of `bytes` has no length, and the null of a nullable root is a null key or value. Generated types and state
//! stores know only Avro's encoding. So do the nulls in internal topics, where a null value is a deletion and a null key
//! has no partition.

use topology_codec::internal::bytes_root;
use topology_codec::{Contract, Event, ReadError};

use super::{SideSchemas, Undecodable};
use crate::schema::format::Presence;

/// Whether the root is `bytes`. Such a schema is never one of several, and the generator writes `type` first.
const fn is_bytes(contracts: &[Contract]) -> bool {
    let [only] = contracts else { return false };
    let text = match only.definition.as_bytes() {
        [b'{', b'"', b't', b'y', b'p', b'e', b'"', b':', rest @ ..] => rest,
        text => text,
    };
    matches!(text, [b'"', b'b', b'y', b't', b'e', b's', b'"', ..])
}

impl SideSchemas {
    /// Sets the Avro encoding that a null payload stands for.
    pub(super) fn with_null(self, null: Option<&'static [u8]>) -> Self {
        Self { null, ..self }
    }

    /// Appends a value with its framing.
    #[inline]
    pub(crate) fn write_event<T: Event>(&self, value: &T, out: &mut Vec<u8>) -> Presence {
        let start = out.len();
        self.write_frame(value.contract(), out);
        let body = out.len();
        value.write(out);
        if const { is_bytes(T::CONTRACTS) } {
            bytes_root::remove_length(out, body);
        } else if self.null.is_some_and(|null| out.get(body..) == Some(null)) {
            out.truncate(start);
            return Presence::Null;
        }
        Presence::Bytes
    }

    /// Calls `read` with the arguments of [`Event::read`] for a payload of the type `T`.
    #[inline]
    pub(crate) fn read_event<T: Event, R>(
        &self,
        payload: Option<&[u8]>,
        read: impl FnOnce(usize, &[u8]) -> Result<R, ReadError>,
    ) -> Result<R, Undecodable> {
        let Some(bytes) = payload else { return Ok(read(0, self.null.ok_or(Undecodable::Null)?)?) };
        self.read_frame(bytes, |contract, body| {
            if const { is_bytes(T::CONTRACTS) } {
                return Ok(read(contract, &bytes_root::with_length(body))?);
            }
            Ok(read(contract, body)?)
        })
    }

    /// Frames a value that has the encoding of [`Event::write`].
    #[allow(dead_code, reason = "only processors use it, and this layer does not know the feature `streams`")]
    pub(crate) fn framed(&self, number: usize, encoded: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        self.write_frame(number, &mut out);
        let body = out.len();
        out.extend_from_slice(encoded);
        if self.registered.get(number).is_some_and(|registered| is_bytes(&[*registered.contract])) {
            bytes_root::remove_length(&mut out, body);
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::super::SchemaMapping;
    use super::*;
    use crate::schema::registry::WriterSchema;

    const ROOTS: [&str; 4] = [
        r#""bytes""#,
        r#"{"type":"bytes","logicalType":"decimal","precision":4}"#,
        r#""string""#,
        r#"["long","null","string"]"#,
    ];

    /// A value of one of the roots, in Avro's encoding.
    struct Encoded<const ROOT: usize>(Vec<u8>);

    impl<const ROOT: usize> Event for Encoded<ROOT> {
        const CONTRACTS: &'static [Contract] = &[Contract::avro("", ROOTS[ROOT])];

        fn write(&self, out: &mut Vec<u8>) {
            out.extend_from_slice(&self.0);
        }

        fn read(_: usize, bytes: &[u8]) -> Result<Self, ReadError> {
            Ok(Self(bytes.to_vec()))
        }
    }

    fn side<const ROOT: usize>() -> SideSchemas {
        let side = SideSchemas::new("t-value".to_owned(), Encoded::<ROOT>::CONTRACTS, &[]);
        side.set_id(0, 7);
        side
    }

    fn assert_payload<const ROOT: usize>(side: &SideSchemas, encoded: &[u8], payload: Option<&[u8]>) {
        let mut out = Vec::new();
        let presence = side.write_event(&Encoded::<ROOT>(encoded.to_vec()), &mut out);
        assert_eq!((presence == Presence::Bytes, &out[..]), (payload.is_some(), payload.unwrap_or_default()));
        assert_eq!(side.read_event::<Encoded<ROOT>, _>(payload, Encoded::<ROOT>::read).unwrap().0, encoded);
    }

    fn resolved<const ROOT: usize>(writer: &str, body: &[u8]) -> Vec<u8> {
        let side = side::<ROOT>();
        let writer = WriterSchema { references: Vec::new(), text: writer.to_owned(), kind: "AVRO".to_owned() };
        side.cache_mapping(9, SchemaMapping::of(&side, &writer));
        let payload = [&[0, 0, 0, 0, 9], body].concat();
        side.read_event::<Encoded<ROOT>, _>(Some(&payload), Encoded::<ROOT>::read).unwrap().0
    }

    #[test]
    fn only_a_root_of_bytes_has_no_length() {
        assert_payload::<0>(&side::<0>(), b"\0", Some(b"\0\0\0\0\x07"));
        assert_payload::<1>(&side::<1>(), b"\x04ab", Some(b"\0\0\0\0\x07ab"));
        assert_payload::<2>(&side::<2>(), b"\x04ab", Some(b"\0\0\0\0\x07\x04ab"));
        assert_eq!(side::<0>().framed(0, &bytes_root::with_length(&[1; 200]))[5..], [1; 200]);
    }

    #[test]
    fn null_is_a_null_payload_only_in_a_declared_topic() {
        let declared = side::<3>().with_null(Some(b"\x02"));
        assert_payload::<3>(&declared, b"\x02", None);
        assert_payload::<3>(&declared, b"\0\x02", Some(b"\0\0\0\0\x07\0\x02"));
        assert_payload::<3>(&side::<3>(), b"\x02", Some(b"\0\0\0\0\x07\x02"));
    }

    #[test]
    fn the_root_of_a_writer_is_resolved() {
        assert_eq!(resolved::<0>(ROOTS[2], b"\x04ab"), b"\x04ab");
        assert_eq!(resolved::<2>(ROOTS[0], b"ab"), b"\x04ab");
        assert_eq!(resolved::<3>(r#"["string","int"]"#, b"\0\x04ab"), b"\x04\x04ab");
    }
}
