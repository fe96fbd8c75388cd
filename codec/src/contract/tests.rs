//! Tests handwritten implementations of `Record`.

use crate::{Cursor, Decode, DecodeError, Encode, Event, Record, encode, from_bytes, to_bytes};

#[derive(Debug, PartialEq)]
struct Ping {
    from: String,
    hops: Vec<i64>,
}

impl Encode for Ping {
    fn encode(&self, out: &mut Vec<u8>) {
        encode::string(&self.from, out);
        encode::array(&self.hops, out, |hop, out| encode::long(*hop, out));
    }
}

impl Decode for Ping {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { from: cursor.string()?, hops: cursor.array(Cursor::long)? })
    }
}

impl Record for Ping {
    const NAME: &'static str = "Ping";
    const SCHEMA: &'static str = "{}";
    const FINGERPRINT: u64 = 0;
}

#[test]
fn a_handwritten_record_implements_event() {
    let ping = Ping { from: "a".to_owned(), hops: vec![1, 300] };
    let bytes = to_bytes(&ping);
    assert_eq!(from_bytes(&bytes), Ok(Ping { from: "a".to_owned(), hops: vec![1, 300] }));
    assert_eq!((Ping::CONTRACTS[0].name, ping.contract()), ("Ping", 0));
    assert_eq!(Ping::read(0, &bytes).unwrap(), ping);
}
