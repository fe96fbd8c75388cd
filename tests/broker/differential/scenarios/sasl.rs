//! SASL authentication: handshakes, credentials, and requests in the wrong order.

use bytes::Bytes;
use kafka_protocol::messages::{ApiVersionsRequest, MetadataRequest, SaslAuthenticateRequest, SaslHandshakeRequest};

use crate::Scenario;
use crate::recording_client::{RecordingClient, text};

pub(crate) const SCENARIOS: &[Scenario] = &[
    ("sasl: an unknown mechanism", an_unknown_mechanism),
    ("sasl: a wrong password", a_wrong_password),
    ("sasl: malformed tokens", malformed_tokens),
    ("sasl: requests before authentication", requests_before_authentication),
    ("sasl: handshake and versions", handshake_and_versions),
    ("sasl: a handshake on a plaintext listener", handshake_without_sasl),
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
            let mut connection = client.connect_sasl(1);
            let mut response = connection.request(version, &handshake(mechanism));
            if let Some(response) = &mut response {
                response.mechanisms.sort();
            }
            let again = connection.request(1, &handshake("PLAIN")).is_some();
            client.record(&format!("{mechanism:?} v{version}"), &(response, again));
        }
    }
}

fn a_wrong_password(client: &mut RecordingClient) {
    for (user, password) in
        [("alice", "wrong"), ("nobody", "alice-secret"), ("alice", ""), ("", "x"), ("ALICE", "alice-secret")]
    {
        let mut connection = client.connect_sasl(1);
        let response = connection.authenticate(user, password);
        let closed = connection.request(12, &MetadataRequest::default()).is_none();
        client.record(&format!("{user:?} {password:?}"), &(response, closed));
    }
    let mut connection = client.connect_sasl(2);
    let response = connection.authenticate("alice", "alice-secret");
    client.record("alice", &response);
}

fn malformed_tokens(client: &mut RecordingClient) {
    let tokens: [&'static [u8]; 6] =
        [b"", b"alice", b"\0alice", b"bob\0alice\0alice-secret", b"alice\0alice\0alice-secret", b"\0a\0b\0c"];
    for bytes in tokens {
        for version in [0, 1, 2] {
            let mut connection = client.connect_sasl(1);
            connection.request(1, &handshake("PLAIN"));
            let response = connection.request(version, &token(bytes));
            client.record(&format!("{bytes:?} v{version}"), &response);
        }
    }
    let mut connection = client.connect_sasl(1);
    connection.request(1, &handshake("SCRAM-SHA-256"));
    let response = connection.request(2, &token(b"n,,n=nobody,r=nonce"));
    client.record("scram with an unknown user", &response);
}

fn requests_before_authentication(client: &mut RecordingClient) {
    let mut connection = client.connect_sasl(1);
    let response = connection.request(12, &MetadataRequest::default());
    client.record("metadata first", &response);
    let mut connection = client.connect_sasl(1);
    let response = connection.request(2, &token(b"\0alice\0alice-secret"));
    client.record("authenticate first", &response);
    let mut connection = client.connect_sasl(1);
    connection.request(1, &handshake("PLAIN"));
    let response = connection.request(12, &MetadataRequest::default());
    client.record("metadata after the handshake", &response);
    let mut connection = client.connect_sasl(1);
    connection.request(1, &handshake("PLAIN"));
    let response = connection.request(1, &handshake("PLAIN"));
    client.record("two handshakes", &response);
}

fn handshake_and_versions(client: &mut RecordingClient) {
    let versions =
        ApiVersionsRequest::default().with_client_software_name(text("a")).with_client_software_version(text("1"));
    let mut connection = client.connect_sasl(1);
    let before = connection.request(3, &versions).map(|response| response.error_code);
    let mechanisms = connection.request(1, &handshake("PLAIN"));
    let response = connection.request(2, &token(b"\0alice\0alice-secret"));
    let after = connection.request(3, &versions).map(|response| response.error_code);
    client.record("in order", &(before, response, after));
    let mut offered = mechanisms.map_or_default(|response| response.mechanisms);
    offered.sort();
    client.record("offered", &offered);
    let mut connection = client.connect_sasl(1);
    let before = connection.request(4, &versions).map(|response| response.error_code);
    let twice = connection.request(3, &versions).map(|response| response.error_code);
    client.record("versions twice", &(before, twice));
    let mut connection = client.connect_sasl(1);
    connection.authenticate("alice", "alice-secret");
    let again = connection.request(1, &handshake("PLAIN"));
    client.record("a handshake after authentication", &again.map(|response| response.error_code));
}

fn handshake_without_sasl(client: &mut RecordingClient) {
    for version in [0, 1] {
        let mut connection = client.connect(1);
        let response = connection.request(version, &handshake("PLAIN"));
        let is_open = connection.request(12, &MetadataRequest::default().with_topics(Some(Vec::new()))).is_some();
        client.record(&format!("v{version}"), &(response, is_open));
    }
    let mut connection = client.connect(1);
    let response = connection.request(2, &token(b"\0alice\0alice-secret"));
    client.record("authenticate", &response);
}
