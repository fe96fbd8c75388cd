//! Tests the frame reader with malicious and corrupted frames.

mod storm;

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey, RequestHeader, RequestKind};
use kafka_protocol::protocol::{Encodable, StrBytes};

use super::{FrameError, read, take};
use crate::protocol::shape::tests::generate::Rng;
use crate::protocol::supported_apis::SUPPORTED_APIS;
use crate::protocol::version_shims;

fn header(api: ApiKey, version: i16) -> BytesMut {
    let mut out = BytesMut::new();
    let header = RequestHeader::default()
        .with_request_api_key(api as i16)
        .with_request_api_version(version)
        .with_client_id(Some(StrBytes::from_static_str("fuzz")));
    let codec_version = version_shims::request_version(api as i16, version);
    header.encode(&mut out, api.request_header_version(codec_version)).unwrap();
    out
}

/// Generates a body of mostly zeros and small numbers, which most APIs decode as short arrays and strings.
fn body(rng: &mut Rng) -> Vec<u8> {
    const LIKELY: [u8; 8] = [0, 0, 0, 1, 2, 3, 0x7f, 0xff];
    (0..rng.below(200)).map(|_| LIKELY[rng.below(LIKELY.len())]).collect()
}

#[test]
fn no_frame_of_a_supported_api_panics_the_decoder() {
    let mut rng = Rng::new(1);
    let mut decoded = 0;
    for &(key, min, max) in SUPPORTED_APIS {
        let api = ApiKey::try_from(key).unwrap();
        for version in min..=max {
            for _ in 0..150 {
                let mut frame = header(api, version);
                frame.extend_from_slice(&body(&mut rng));
                for _ in 0..rng.below(4) {
                    let at = rng.below(frame.len());
                    frame[at] = u8::try_from(rng.below(256)).unwrap();
                }
                decoded += usize::from(read(frame.freeze()).is_ok());
            }
        }
    }
    assert!(decoded > 100, "only {decoded} frames decoded: too few for a useful test");
}

#[test]
fn truncated_requests_do_not_panic() {
    for &(key, min, max) in SUPPORTED_APIS {
        let api = ApiKey::try_from(key).unwrap();
        for version in min.max(if key == 0 { 3 } else { 0 })..=max {
            // Zeros are a valid body for most APIs: they decode as empty strings and empty arrays.
            let mut frame = header(api, version);
            frame.resize(frame.len() + 64, 0);
            for length in 0..frame.len() {
                drop(read(Bytes::copy_from_slice(&frame[..length])));
            }
        }
    }
}

#[test]
fn rejects_unsupported_apis_and_versions() {
    let frame = |key: i16, version: i16| {
        let mut frame = BytesMut::new();
        frame.extend_from_slice(&key.to_be_bytes());
        frame.extend_from_slice(&version.to_be_bytes());
        frame.extend_from_slice(&[0, 0, 0, 1, 0xff, 0xff, 0, 0, 0, 0]);
        frame.freeze()
    };
    assert!(matches!(read(frame(999, 0)), Err(FrameError::UnknownApi(999))));
    assert!(matches!(read(frame(-1, 0)), Err(FrameError::UnknownApi(-1))));
    assert!(matches!(read(frame(3, 99)), Err(FrameError::UnsupportedVersion { key: 3, version: 99 })));
    assert!(matches!(read(frame(0, 2)), Err(FrameError::UnsupportedVersion { key: 0, version: 2 })));
    assert!(
        read(frame(18, 99)).is_ok_and(|request| request.body.is_none()),
        "`ApiVersions` handles unsupported versions itself"
    );
    assert!(matches!(read(Bytes::from_static(&[0, 3])), Err(FrameError::Malformed(_))));
}

#[test]
fn trailing_bytes_are_ignored_as_in_kafka() {
    let mut frame = header(ApiKey::Metadata, 1);
    frame.extend_from_slice(&[0, 0, 0, 0, 9, 9]);
    assert!(matches!(read(frame.freeze()).unwrap().body, Some(RequestKind::Metadata(_))));
}

#[test]
fn splits_only_complete_frames_and_rejects_invalid_lengths() {
    let mut buffer = BytesMut::from(&[0, 0, 0, 2, 7][..]);
    assert!(take(&mut buffer, 100).unwrap().is_none());
    buffer.extend_from_slice(&[8, 0]);
    assert_eq!(take(&mut buffer, 100).unwrap().as_deref(), Some(&[7, 8][..]));
    assert_eq!(buffer.len(), 1);
    assert!(take(&mut BytesMut::from(&[0xff; 4][..]), 100).is_err());
    assert!(take(&mut BytesMut::from(&[0, 0, 0, 101][..]), 100).is_err());
}
