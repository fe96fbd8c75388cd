//! Tests the exact bytes of the API versions that need a shim.

use bytes::{Buf, BytesMut};
use kafka_protocol::messages::describe_log_dirs_response::DescribeLogDirsResult;
use kafka_protocol::messages::{ApiKey, DescribeLogDirsResponse, ShareAcknowledgeResponse};

use super::*;
use crate::protocol::frame;

/// Builds a frame with a request header of version 2 and a null client id.
fn frame(key: i16, version: i16, body: &[&[u8]]) -> Bytes {
    let mut out = BytesMut::new();
    out.extend_from_slice(&key.to_be_bytes());
    out.extend_from_slice(&version.to_be_bytes());
    out.extend_from_slice(&[0, 0, 0, 1, 0xff, 0xff, 0]);
    for part in body {
        out.extend_from_slice(part);
    }
    out.freeze()
}

#[test]
fn offset_commit_identifies_topics_by_id() {
    let id = Uuid::from_u128(7);
    let group = [2, b'g', 0, 0, 0, 5, 2, b'm', 0];
    let partition = [2, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 1, 0, 0];
    let read =
        frame::read(frame(8, 10, &[&group, &[2], id.as_bytes(), &partition, &[0, 0]])).expect("the frame is valid");
    let Some(RequestKind::OffsetCommit(body)) = read.body else { panic!("{read:?}") };
    let topic = &body.topics[0];
    assert_eq!((topic.topic_id, topic.name.as_str(), topic.unknown_tagged_fields.len()), (id, "", 0));
    assert_eq!((topic.partitions[0].partition_index, topic.partitions[0].committed_offset), (3, 9));
}

#[test]
fn share_fetch_decodes_its_flags_and_keeps_tagged_fields() {
    let numbers = [0; 24];
    let read = frame::read(frame(78, 2, &[&[2, b'g', 2, b'm'], &numbers, &[1, 1], &[1, 1], &[1, 9, 1, 5]]));
    let Some(RequestKind::ShareFetch(body)) = read.expect("the frame is valid").body else {
        panic!("wrong request type")
    };
    let tagged: Vec<(i32, &[u8])> = body.unknown_tagged_fields.iter().map(|(tag, value)| (*tag, &**value)).collect();
    assert_eq!(tagged, [(9, &[5][..]), (ACQUIRE_MODE, &[1]), (IS_RENEWAL, &[1])]);
}

#[test]
fn newer_response_fields_are_encoded_at_the_right_position() {
    let mut response = ShareAcknowledgeResponse::default();
    response.unknown_tagged_fields.insert(LOCK_TIMEOUT, Bytes::from_static(&[0, 0, 0, 30]));
    let mut out = BytesMut::new();
    frame::write(&mut out, ApiKey::ShareAcknowledge, 2, 1, &response.into()).expect("the response encodes");
    // After the length, correlation id and header tags: the throttle time, the error code, a null message, the lock
    // timeout, no topics, no nodes and no tags.
    assert_eq!(out[9..], [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 30, 1, 1, 0]);
    assert_eq!(out.get_i32(), 19);

    let folders = vec![DescribeLogDirsResult::default(), DescribeLogDirsResult::default()];
    let response = DescribeLogDirsResponse::default().with_results(folders);
    let mut out = BytesMut::new();
    frame::write(&mut out, ApiKey::DescribeLogDirs, 5, 1, &response.into()).expect("the response encodes");
    let folder = [&[0, 0, 1, 1][..], &[0xff; 16], &[0, 0]].concat();
    assert_eq!(out[9..], [&[0, 0, 0, 0, 0, 0, 3][..], &folder, &folder, &[0]].concat());
}
