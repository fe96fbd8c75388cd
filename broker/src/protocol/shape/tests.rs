//! Tests which frames the layout check rejects, and that it covers every supported version.

pub(crate) mod generate;

use super::{MAX_ELEMENTS, SHAPES, ShapeError, check};
use crate::protocol::supported_apis::SUPPORTED_APIS;

#[test]
fn every_supported_version_has_a_shape() {
    for &(key, min, max) in SUPPORTED_APIS {
        for version in min.max(if key == 0 { 3 } else { 0 })..=max {
            let known = SHAPES[&key].iter().any(|(from, to, _)| (*from..=*to).contains(&version));
            assert!(known, "API {key} version {version}");
        }
    }
}

#[test]
fn rejects_an_array_longer_than_the_frame() {
    // Metadata v1 is a single array, here with a declared length of two billion.
    assert_eq!(check(3, 1, &[0x7f, 0xff, 0xff, 0xff]), Err(ShapeError::Truncated { beyond: 0x7fff_ffff }));
    // Metadata v12 has the same array with a compact length.
    let body = [0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0, 0];
    assert!(matches!(check(3, 12, &body), Err(ShapeError::Truncated { .. })));
}

#[test]
fn rejects_null_in_a_non_nullable_field() {
    // In CreateTopics v2, the array of topics is not nullable.
    assert_eq!(check(19, 2, &[0xff; 9]), Err(ShapeError::Null));
    // In Metadata v1, a null array requests all topics.
    assert_eq!(check(3, 1, &[0xff; 4]), Ok(()));
    assert_eq!(check(3, 1, &[0xff, 0xff, 0xff, 0xfe]), Err(ShapeError::Length(-2)));
}

#[test]
fn rejects_requests_over_the_element_limit() {
    // DeleteTopics v1 with empty topic names, which take two bytes each.
    let count = u32::try_from(MAX_ELEMENTS).unwrap() + 1;
    let mut body = count.to_be_bytes().to_vec();
    body.resize(4 + 2 * (MAX_ELEMENTS + 1) + 4, 0);
    assert_eq!(check(20, 1, &body), Err(ShapeError::TooMany));
}

#[test]
fn checks_known_tagged_fields() {
    // Fetch v12 with tag 0, the cluster id. The string's declared length exceeds the size of the tagged field.
    let mut body = vec![0; 25];
    body.extend_from_slice(&[1, 1, 1, 1, 0, 2, 9, b'x']);
    assert_eq!(check(1, 12, &body), Err(ShapeError::Truncated { beyond: 7 }));
}
