//! SASL authentication: handshakes, credentials, and requests in the wrong order.

use bytes::Bytes;
use kafka_protocol::messages::{ApiVersionsRequest, MetadataRequest, SaslAuthenticateRequest, SaslHandshakeRequest};

use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("sasl: an unknown mechanism", an_unknown_mechanism),
    ("sasl: a wrong password", a_wrong_password),
    ("sasl: tokens that are none", tokens_that_are_none),
    ("sasl: requests before authentication", requests_before_authentication),
    ("sasl: handshake and versions", handshake_and_versions),
    ("sasl: a handshake where nobody asks who one is", handshake_without_sasl),
];

fn handshake(mechanism: &str) -> SaslHandshakeRequest {
    SaslHandshakeRequest::default().with_mechanism(text(mechanism))
}

fn token(bytes: &'static [u8]) -> SaslAuthenticateRequest {
    SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from_static(bytes))
}

fn an_unknown_mechanism(client: &mut RecordingClient) {
    for mechanism in ["GSSAPI", "", "plain", "SCRAM-SHA-1", "OAUTHBEARER"] {
        for version in [0, 1] {
            let mut connection = client.stranger(1);
            let mut answer = connection.request(version, &handshake(mechanism));
            if let Some(answer) = &mut answer {
                answer.mechanisms.sort();
            }
            let again = connection.request(1, &handshake("PLAIN")).is_some();
            client.note(&format!("{mechanism:?} v{version}"), &(answer, again));
        }
    }
}

fn a_wrong_password(client: &mut RecordingClient) {
    for (user, password) in
        [("alice", "wrong"), ("nobody", "alice-secret"), ("alice", ""), ("", "x"), ("ALICE", "alice-secret")]
    {
        let mut connection = client.stranger(1);
        let answer = connection.authenticate(user, password);
        let closed = connection.request(12, &MetadataRequest::default()).is_none();
        client.note(&format!("{user:?} {password:?}"), &(answer, closed));
    }
    let mut connection = client.stranger(2);
    let answer = connection.authenticate("alice", "alice-secret");
    client.note("alice", &answer);
}

fn tokens_that_are_none(client: &mut RecordingClient) {
    let tokens: [&'static [u8]; 6] =
        [b"", b"alice", b"\0alice", b"bob\0alice\0alice-secret", b"alice\0alice\0alice-secret", b"\0a\0b\0c"];
    for bytes in tokens {
        for version in [0, 1, 2] {
            let mut connection = client.stranger(1);
            connection.request(1, &handshake("PLAIN"));
            let answer = connection.request(version, &token(bytes));
            client.note(&format!("{bytes:?} v{version}"), &answer);
        }
    }
    let mut connection = client.stranger(1);
    connection.request(1, &handshake("SCRAM-SHA-256"));
    let answer = connection.request(2, &token(b"n,,n=nobody,r=nonce"));
    client.note("scram of nobody", &answer);
}

fn requests_before_authentication(client: &mut RecordingClient) {
    let mut connection = client.stranger(1);
    let answer = connection.request(12, &MetadataRequest::default());
    client.note("metadata first", &answer);
    let mut connection = client.stranger(1);
    let answer = connection.request(2, &token(b"\0alice\0alice-secret"));
    client.note("authenticate first", &answer);
    let mut connection = client.stranger(1);
    connection.request(1, &handshake("PLAIN"));
    let answer = connection.request(12, &MetadataRequest::default());
    client.note("metadata after the handshake", &answer);
    let mut connection = client.stranger(1);
    connection.request(1, &handshake("PLAIN"));
    let answer = connection.request(1, &handshake("PLAIN"));
    client.note("two handshakes", &answer);
}

fn handshake_and_versions(client: &mut RecordingClient) {
    let versions =
        ApiVersionsRequest::default().with_client_software_name(text("a")).with_client_software_version(text("1"));
    let mut connection = client.stranger(1);
    let before = connection.request(3, &versions).map(|answer| answer.error_code);
    let mechanisms = connection.request(1, &handshake("PLAIN"));
    let answer = connection.request(2, &token(b"\0alice\0alice-secret"));
    let after = connection.request(3, &versions).map(|answer| answer.error_code);
    client.note("in order", &(before, answer, after));
    let mut offered = mechanisms.map(|answer| answer.mechanisms).unwrap_or_default();
    offered.sort();
    client.note("offered", &offered);
    let mut connection = client.stranger(1);
    let before = connection.request(4, &versions).map(|answer| answer.error_code);
    let twice = connection.request(3, &versions).map(|answer| answer.error_code);
    client.note("versions twice", &(before, twice));
    let mut connection = client.stranger(1);
    connection.authenticate("alice", "alice-secret");
    let again = connection.request(1, &handshake("PLAIN"));
    client.note("a handshake after all", &again.map(|answer| answer.error_code));
}

fn handshake_without_sasl(client: &mut RecordingClient) {
    for version in [0, 1] {
        let mut connection = client.connect(1);
        let answer = connection.request(version, &handshake("PLAIN"));
        let answered = connection.request(12, &MetadataRequest::default().with_topics(Some(Vec::new()))).is_some();
        client.note(&format!("v{version}"), &(answer, answered));
    }
    let mut connection = client.connect(1);
    let answer = connection.request(2, &token(b"\0alice\0alice-secret"));
    client.note("authenticate", &answer);
}
