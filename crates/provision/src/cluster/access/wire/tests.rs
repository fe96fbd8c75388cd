//! Tests the ACL encoding against bytes derived from Kafka's message definitions.

use super::*;

fn right(pattern: Pattern, is_denial: bool) -> ObservedRight {
    let right = Right { pattern, ..Right::of(Resource::Topic, "ab", Operation::Read) };
    ObservedRight { is_denial, ..ObservedRight::granted("User:x", right) }
}

/// The encoded fields of a prefixed ALLOW ACL and of a literal DENY ACL.
const PREFIXED: &[u8] = b"\x02\0\x02ab\x04\0\x06User:x\0\x01*\x03\x03";
const DENIED: &[u8] = b"\x02\0\x02ab\x03\0\x06User:x\0\x01*\x03\x02";

#[test]
fn a_prefix_is_4_and_a_denial_is_2() {
    assert_eq!(about(&right(Pattern::Prefixed, false)).unwrap(), PREFIXED);
    let both = about_each(&[&right(Pattern::Prefixed, false), &right(Pattern::Literal, true)]).unwrap();
    assert_eq!(both, [b"\0\0\0\x02", PREFIXED, DENIED].concat());
}

#[test]
fn what_is_told_is_what_was_granted_and_numbers_of_a_later_kafka_are_passed_over() {
    let resource = b"\x02\0\x02ab\x04\0\0\0\x02\0\x06User:x\0\x01*\x03\x03\0\x06User:x\0\x01*\x63\x03";
    let answer = [b"\0\0\0\0\0\0\xff\xff\0\0\0\x01", &resource[..]].concat();
    assert_eq!(told(&mut answer.into()).unwrap(), [right(Pattern::Prefixed, false)]);
}

#[test]
fn an_answer_that_is_cut_or_lies_is_an_error() {
    assert!(told(&mut Bytes::from_static(b"\0\0\0\0\0\0\xff\xff\x7f\xff\xff\xff\x02")).is_err());
    assert!(granted(&mut Bytes::from_static(b"\0\0\0\0")).is_err());
}

#[test]
fn each_change_has_its_own_outcome() {
    let outcomes = granted(&mut Bytes::from_static(b"\0\0\0\0\0\0\0\x02\0\0\xff\xff\0\x1f\0\x02no")).unwrap();
    assert!(outcomes[0].is_ok());
    assert!(matches!(&outcomes[1], Err(KrafkaError::Broker { message, .. }) if message == "no"));
    // The filter is valid, but the matching ACL could not be deleted.
    let answer = [b"\0\0\0\0\0\0\0\x01\0\0\xff\xff\0\0\0\x01\0\x1f\xff\xff", PREFIXED].concat();
    assert!(revoked(&mut answer.into()).unwrap()[0].is_err());
}
