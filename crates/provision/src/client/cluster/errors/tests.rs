//! Tests the classification of errors.

use std::io;
use std::sync::Arc;

use krafka::error::{ErrorCode, KrafkaError, ProtocolErrorKind};

use super::{ItemResponse, reason};
use crate::model::error::Reason;

#[test]
fn finds_the_cause_inside_wrapped_errors() {
    let refused = KrafkaError::network(io::Error::from(io::ErrorKind::ConnectionRefused));
    let wrapped = KrafkaError::Network(Arc::new(io::Error::new(io::ErrorKind::NotConnected, refused)));
    assert_eq!(reason(&wrapped), Reason::Refused);
    assert_eq!(reason(&KrafkaError::timeout("Metadata")), Reason::Timeout);
}

#[test]
fn distinguishes_tls_from_other_protocols() {
    let length = |length: u32| {
        let message = format!("message size {length} exceeds maximum 104857600");
        reason(&KrafkaError::protocol_kind(ProtocolErrorKind::InvalidLength, message))
    };
    assert_eq!(length(u32::from_be_bytes([0x15, 3, 3, 0])), Reason::ExpectsTls);
    assert_eq!(length(u32::from_be_bytes(*b"HTTP")), Reason::OtherProtocol("Kafka's protocol"));
}

#[test]
fn distinguishes_a_failed_handshake_from_a_failed_login() {
    assert!(matches!(reason(&KrafkaError::auth("TLS handshake failed: x")), Reason::Tls(_)));
    assert!(matches!(reason(&KrafkaError::auth("SASL authentication failed: x")), Reason::Authentication(_)));
}

#[test]
fn a_timeout_is_not_a_rejection() {
    assert!(matches!(ItemResponse::of(Err(KrafkaError::timeout("CreateTopics"))), ItemResponse::Unknown { .. }));
    let refused = KrafkaError::broker(ErrorCode::PolicyViolation, "no");
    assert!(matches!(ItemResponse::of(Err(refused)), ItemResponse::Rejected { .. }));
    assert_eq!(
        ItemResponse::of(Err(KrafkaError::broker(ErrorCode::TopicAlreadyExists, "x"))),
        ItemResponse::AlreadyExists
    );
}
