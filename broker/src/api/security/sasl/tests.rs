//! Tests complete SASL exchanges with a state machine, in simulated time.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{
    ApiVersionsRequest, MetadataRequest, RequestKind, ResponseKind, SaslAuthenticateRequest, SaslAuthenticateResponse,
    SaslHandshakeRequest, SaslHandshakeResponse,
};
use kafka_protocol::protocol::StrBytes;

use crate::api::machine::dispatch::Request;
use crate::api::machine::{Connection, ConnectionId, Machine, Outcome, RequestId};
use crate::storage::config::Settings;
use crate::storage::config::secret::Secret;

/// The delay of a response after which the connection is closed.
type Delay = Option<Duration>;

const LISTENER: &str = "SASL_PLAINTEXT";
const START: i64 = 1_000_000;

struct Client {
    machine: Machine,
    connection: Connection,
    now: i64,
}

impl Client {
    fn new(configs: &[(&str, &str)]) -> Self {
        let settings = Settings {
            configs: configs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect(),
            sasl_listeners: vec![LISTENER.to_owned()],
            users: BTreeMap::from([("alice".to_owned(), Secret("secret".to_owned()))]),
            ..Settings::default()
        };
        let mut machine = Machine::in_memory(settings, 0, START);
        let connection = machine.connected(ConnectionId(1), 1, LISTENER, IpAddr::V4(Ipv4Addr::LOCALHOST));
        Self { machine, connection, now: START }
    }

    fn send(&mut self, version: i16, body: impl Into<RequestKind>) -> Outcome {
        let request = Request { id: RequestId(1), version, client_id: "test".to_owned(), body: body.into() };
        self.machine.handle(self.now, &mut self.connection, request)
    }

    fn handshake(&mut self, version: i16, mechanism: &'static str) -> (SaslHandshakeResponse, Delay) {
        let request = SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str(mechanism));
        match unwrap_reply(self.send(version, request)) {
            (ResponseKind::SaslHandshake(response), after) => (response, after),
            other => panic!("{other:?}"),
        }
    }

    fn token(&mut self, token: impl AsRef<[u8]>) -> SaslAuthenticateResponse {
        let request = SaslAuthenticateRequest::default().with_auth_bytes(Bytes::copy_from_slice(token.as_ref()));
        match unwrap_reply(self.send(2, request)) {
            (ResponseKind::SaslAuthenticate(response), after) => {
                assert_eq!(after.is_some(), response.error_code == ResponseError::SaslAuthenticationFailed.code());
                response
            }
            other => panic!("{other:?}"),
        }
    }
}

fn unwrap_reply(outcome: Outcome) -> (ResponseKind, Delay) {
    match outcome {
        Outcome::Reply(response) => (*response, None),
        Outcome::ReplyThenClose { response, after } => (*response, Some(after)),
        other => panic!("expected a response: {other:?}"),
    }
}

fn message(response: &SaslAuthenticateResponse) -> &str {
    response.error_message.as_deref().unwrap_or("")
}

#[test]
fn other_requests_are_rejected_before_authentication() {
    let mut client = Client::new(&[]);
    assert!(matches!(client.send(12, MetadataRequest::default()), Outcome::Close));
    let mut client = Client::new(&[]);
    assert!(matches!(client.send(0, ApiVersionsRequest::default()), Outcome::Reply(_)));
    assert_eq!(client.handshake(1, "PLAIN").0.error_code, 0);
    let (response, after) = unwrap_reply(client.send(0, ApiVersionsRequest::default()));
    assert!(after.is_some());
    assert!(matches!(response, ResponseKind::ApiVersions(response) if response.error_code == 34));
}

#[test]
fn unknown_mechanism_is_rejected_with_the_enabled_mechanisms() {
    let mut client = Client::new(&[("sasl.enabled.mechanisms", "SCRAM-SHA-256,PLAIN")]);
    let (response, after) = client.handshake(1, "GSSAPI");
    assert_eq!(response.error_code, ResponseError::UnsupportedSaslMechanism.code());
    let names: Vec<&str> = response.mechanisms.iter().map(StrBytes::as_str).collect();
    assert_eq!(names, ["PLAIN", "SCRAM-SHA-256"]);
    assert_eq!(after, Some(Duration::from_millis(100)));
}

#[test]
fn plain_accepts_the_correct_password() {
    let mut client = Client::new(&[]);
    client.handshake(1, "PLAIN");
    let response = client.token("\0alice\0secret");
    assert_eq!((response.error_code, response.session_lifetime_ms), (0, 0));
    assert_eq!(client.connection.principal.to_string(), "User:alice");
    let again = client.handshake(1, "PLAIN").0;
    assert_eq!(again.error_code, ResponseError::IllegalSaslState.code());
    let late = client.token("\0alice\0secret");
    assert_eq!(message(&late), "SaslAuthenticate request received after successful authentication");
}

#[test]
fn plain_fails_with_kafkas_messages() {
    let other = "Authentication failed: Client requested an authorization id that is different from username";
    for (token, why) in [
        ("\0alice\0wrong", "Authentication failed: Invalid username or password"),
        ("\0bob\0secret", "Authentication failed: Invalid username or password"),
        ("\0\0secret", "Authentication failed: username not specified"),
        ("\0alice\0", "Authentication failed: password not specified"),
        ("bob\0alice\0secret", other),
        ("alice\0secret", "Invalid SASL/PLAIN response: expected 3 tokens, got 2"),
    ] {
        let mut client = Client::new(&[]);
        client.handshake(1, "PLAIN");
        assert_eq!(message(&client.token(token)), why);
    }
}

#[test]
fn raw_tokens_follow_a_version_0_handshake() {
    let mut client = Client::new(&[]);
    client.handshake(0, "PLAIN");
    assert!(client.connection.sasl.takes_raw_tokens());
    let response = super::raw_token(&client.machine, &mut client.connection, START, b"\0alice\0secret");
    assert_eq!(response, Some(Vec::new()));
    assert!(!client.connection.sasl.takes_raw_tokens());
    assert!(matches!(client.send(0, ApiVersionsRequest::default()), Outcome::Reply(_)));
}

#[test]
fn expired_session_needs_reauthentication_by_the_same_user() {
    let mut client = Client::new(&[("connections.max.reauth.ms", "5000")]);
    client.handshake(1, "PLAIN");
    assert_eq!(client.token("\0alice\0secret").session_lifetime_ms, 5000);
    client.now += 5000;
    assert!(matches!(client.send(0, ApiVersionsRequest::default()), Outcome::Reply(_)));
    assert_eq!(client.handshake(1, "PLAIN").0.error_code, 0);
    assert_eq!(client.token("\0alice\0secret").session_lifetime_ms, 5000);
    assert_eq!(client.handshake(1, "PLAIN").0.error_code, ResponseError::IllegalSaslState.code());
    client.now += 5001;
    assert!(matches!(client.send(0, ApiVersionsRequest::default()), Outcome::Close));
}

#[test]
fn reauthentication_cannot_change_the_mechanism() {
    let mut client = Client::new(&[("connections.max.reauth.ms", "5000")]);
    client.handshake(1, "PLAIN");
    client.token("\0alice\0secret");
    assert_eq!(client.handshake(1, "OAUTHBEARER").0.error_code, 0);
    let request = SaslAuthenticateRequest::default();
    assert!(matches!(client.send(2, request), Outcome::Close));
}

fn bearer(claims: &str) -> String {
    let part = |text: &str| URL_SAFE_NO_PAD.encode(text);
    format!("n,,\x01auth=Bearer {}.{}.\x01traceId=1\x01\x01", part(r#"{"alg":"none"}"#), part(claims))
}

#[test]
fn unsecured_token_is_accepted_until_it_expires() {
    let mut client = Client::new(&[]);
    client.handshake(1, "OAUTHBEARER");
    let response = client.token(bearer(r#"{"sub":"alice","iat":999.5,"exp":1003}"#));
    assert_eq!((response.error_code, response.session_lifetime_ms), (0, 3000));
    assert_eq!(client.connection.principal.to_string(), "User:alice");
}

#[test]
fn invalid_token_fails_after_the_client_acknowledges_the_error() {
    let expired = r#"{"sub":"alice","exp":1000}"#;
    let from_later = r#"{"sub":"alice","iat":1001,"exp":2000}"#;
    for claims in [expired, from_later, r#"{"sub":"alice"}"#, r#"{"exp":2000}"#, r#"{"sub":1,"exp":2000}"#, "{"] {
        let mut client = Client::new(&[]);
        client.handshake(1, "OAUTHBEARER");
        let challenge = client.token(bearer(claims));
        assert_eq!(challenge.error_code, 0);
        assert_eq!(*challenge.auth_bytes, *br#"{"status":"invalid_token"}"#, "{claims}");
        assert_eq!(message(&client.token("\x01")), r#"{"status":"invalid_token"}"#);
    }
}

#[test]
fn required_scope_and_principal_claim_are_configurable() {
    let jaas = "x required unsecuredValidatorPrincipalClaimName=\"name\" unsecuredValidatorRequiredScope=\"a b\";";
    let configs = [("listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config", jaas)];
    let mut client = Client::new(&configs);
    client.handshake(1, "OAUTHBEARER");
    let challenge = client.token(bearer(r#"{"name":"bob","exp":2000,"scope":["a"]}"#));
    assert_eq!(*challenge.auth_bytes, *br#"{"status":"insufficient_scope", "scope":"a b"}"#);
    let mut client = Client::new(&configs);
    client.handshake(1, "OAUTHBEARER");
    assert_eq!(client.token(bearer(r#"{"name":"bob","exp":2000,"scope":"c b a"}"#)).error_code, 0);
    assert_eq!(client.connection.principal.to_string(), "User:bob");
}

#[test]
fn passwords_are_not_shown() {
    let jaas = "PlainLoginModule required user_bob=\"hunter2\";";
    let client = Client::new(&[("listener.name.sasl_plaintext.plain.sasl.jaas.config", jaas)]);
    let shown = format!("{:?}", client.machine);
    assert!(!shown.contains("hunter2") && !shown.contains("secret\""), "{shown}");
}
