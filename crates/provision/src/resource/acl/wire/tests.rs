//! Tests the ACL encoding against bytes derived from Kafka's message definitions.

use bytes::Bytes;
use krafka::error::KrafkaError;
use topology::internal::access::{Acl, Operation, Pattern, Resource, Right};

use super::{decode_created, decode_deleted, decode_described, describe_one, encode_acls};

fn acl(pattern: Pattern, is_denial: bool) -> Acl {
    let acl = Right { pattern, ..Right::of(Resource::Topic, "ab", Operation::Read) };
    Acl { is_denial, ..Acl::granted("User:x", acl) }
}

/// The encoded fields of a prefixed ALLOW ACL and of a literal DENY ACL.
const PREFIXED: &[u8] = b"\x02\0\x02ab\x04\0\x06User:x\0\x01*\x03\x03";
const DENIED: &[u8] = b"\x02\0\x02ab\x03\0\x06User:x\0\x01*\x03\x02";

#[test]
fn pattern_and_permission_types_use_kafkas_codes() {
    assert_eq!(describe_one(&acl(Pattern::Prefixed, false)).unwrap(), PREFIXED);
    let both = encode_acls(&[&acl(Pattern::Prefixed, false), &acl(Pattern::Literal, true)]).unwrap();
    assert_eq!(both, [b"\0\0\0\x02", PREFIXED, DENIED].concat());
}

#[test]
fn described_acls_round_trip_and_unknown_codes_are_skipped() {
    let resource = b"\x02\0\x02ab\x04\0\0\0\x02\0\x06User:x\0\x01*\x03\x03\0\x06User:x\0\x01*\x63\x03";
    let response = [b"\0\0\0\0\0\0\xff\xff\0\0\0\x01", &resource[..]].concat();
    assert_eq!(decode_described(&mut response.into()).unwrap(), [acl(Pattern::Prefixed, false)]);
}

#[test]
fn a_truncated_or_malformed_response_is_an_error() {
    assert!(decode_described(&mut Bytes::from_static(b"\0\0\0\0\0\0\xff\xff\x7f\xff\xff\xff\x02")).is_err());
    assert!(decode_created(&mut Bytes::from_static(b"\0\0\0\0")).is_err());
}

#[test]
fn each_change_has_its_own_outcome() {
    let outcomes = decode_created(&mut Bytes::from_static(b"\0\0\0\0\0\0\0\x02\0\0\xff\xff\0\x1f\0\x02no")).unwrap();
    assert!(outcomes[0].is_ok());
    assert!(matches!(&outcomes[1], Err(KrafkaError::Broker { message, .. }) if message == "no"));
    // The filter is valid, but the matching ACL could not be deleted.
    let response = [b"\0\0\0\0\0\0\0\x01\0\0\xff\xff\0\0\0\x01\0\x1f\xff\xff", PREFIXED].concat();
    assert!(decode_deleted(&mut response.into()).unwrap()[0].is_err());
}
