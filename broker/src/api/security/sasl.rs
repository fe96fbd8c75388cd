//! SASL authentication with PLAIN, SCRAM and OAUTHBEARER.
//!
//! A SASL listener serves no other requests until the client has authenticated. A client must re-authenticate on the
//! same connection before its session expires (KIP-368), which happens after `connections.max.reauth.ms` or when its
//! token expires. A failure is reported after a delay and closes the connection, which slows down password guessing.

mod oauth;
mod plain;
mod settings;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{
    ApiVersionsResponse, RequestKind, ResponseKind, SaslAuthenticateRequest, SaslAuthenticateResponse,
    SaslHandshakeRequest, SaslHandshakeResponse,
};
use kafka_protocol::protocol::StrBytes;

pub(crate) use settings::SaslSettings;

use super::Principal;
use super::scram::exchange::ScramServer;
use crate::api::fault::error_response;
use crate::api::machine::{Connection, Context, Machine, Outcome};
use crate::protocol::Timestamp;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mechanism {
    Plain,
    Scram256,
    Scram512,
    OauthBearer,
}

impl Mechanism {
    /// All mechanisms, in the order in which Kafka lists them.
    pub(crate) const ALL: [Self; 4] = [Self::Plain, Self::Scram512, Self::Scram256, Self::OauthBearer];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram256 => "SCRAM-SHA-256",
            Self::Scram512 => "SCRAM-SHA-512",
            Self::OauthBearer => "OAUTHBEARER",
        }
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum AuthFailure {
    /// A failure whose message is sent to the client.
    Reported(String),
    /// A failure that is reported only as invalid credentials, because details could help an attacker.
    InvalidCredentials,
}

/// The result of evaluating a client's token.
#[derive(Debug)]
pub(crate) enum Step {
    Challenge(Vec<u8>),
    Done { last: Vec<u8>, name: String, credential_ends: Option<Timestamp> },
}

/// The server state of one mechanism during an exchange.
#[derive(Debug)]
enum Server {
    Plain,
    Scram(ScramServer),
    OauthBearer(oauth::OauthServer),
}

#[derive(Debug, Default)]
enum Stage {
    /// The listener has no SASL, or the client has authenticated.
    #[default]
    Open,
    /// Expects `SaslHandshake`, or a single `ApiVersions` before it.
    Initial,
    /// Expects `SaslHandshake`.
    Handshake,
    Exchanging {
        mechanism: Mechanism,
        server: Server,
        /// After `SaslHandshake` v0, tokens have no Kafka request header.
        raw: bool,
    },
    /// The client tried to re-authenticate with a different mechanism, so its next request closes the connection.
    OtherMechanism,
}

#[derive(Debug, Default)]
pub(crate) struct Exchange {
    stage: Stage,
    session: Option<Session>,
}

/// The session of an authenticated client.
#[derive(Debug)]
struct Session {
    mechanism: Mechanism,
    ends: Option<Timestamp>,
    /// The time at which the last re-authentication started.
    reauthenticated_at: Option<Timestamp>,
}

/// The minimum time between two re-authentications, in milliseconds.
const MIN_REAUTHENTICATION_INTERVAL: Timestamp = 1000;
/// The maximum request size during authentication, which is Kafka's default `sasl.server.max.receive.size`.
const FRAME_LIMIT: usize = 512 * 1024;

impl Exchange {
    /// Returns the initial state for a listener that requires SASL.
    pub(crate) fn required() -> Self {
        Self { stage: Stage::Initial, session: None }
    }

    /// Whether the next frame is a token without a Kafka request header.
    pub(crate) fn takes_raw_tokens(&self) -> bool {
        matches!(self.stage, Stage::Exchanging { raw: true, .. })
    }

    /// Returns the reduced request size limit that applies during authentication.
    pub(crate) fn frame_limit(&self) -> Option<usize> {
        (!matches!(self.stage, Stage::Open)).then_some(FRAME_LIMIT)
    }
}

/// Rejects a request that the connection's authentication state does not allow. Returns `None` if it may proceed.
pub(crate) fn gate(
    machine: &Machine,
    connection: &mut Connection,
    cx: &Context,
    body: &RequestKind,
) -> Option<Outcome> {
    let exchange = &mut connection.sasl;
    match (&exchange.stage, body) {
        (Stage::Open, body) if !matches!(body, RequestKind::SaslHandshake(_)) => {
            let ends = exchange.session.as_ref().and_then(|session| session.ends);
            ends.is_some_and(|ends| ends < cx.now).then_some(Outcome::Close)
        }
        (Stage::Initial, RequestKind::ApiVersions(_)) => {
            exchange.stage = Stage::Handshake;
            None
        }
        (Stage::Open | Stage::Initial | Stage::Handshake, RequestKind::SaslHandshake(_))
        | (Stage::Exchanging { .. }, RequestKind::SaslAuthenticate(_)) => None,
        (Stage::Exchanging { .. }, RequestKind::SaslHandshake(_)) => {
            let response = SaslHandshakeResponse::default();
            Some(fail_and_close(machine, response.with_error_code(ResponseError::IllegalSaslState.code())))
        }
        (Stage::Exchanging { .. }, RequestKind::ApiVersions(_)) => {
            let response = ApiVersionsResponse::default();
            Some(fail_and_close(machine, response.with_error_code(ResponseError::IllegalSaslState.code())))
        }
        (Stage::Exchanging { .. }, body) => Some(
            error_response::build(body, cx.version, ResponseError::IllegalSaslState)
                .map_or(Outcome::Close, |response| fail_and_close(machine, response)),
        ),
        _ => Some(Outcome::Close),
    }
}

/// Handles `SaslHandshake`, which selects the mechanism.
pub(crate) fn handshake(
    machine: &mut Machine,
    connection: &mut Connection,
    cx: &Context,
    request: &SaslHandshakeRequest,
) -> Outcome {
    let exchange = &mut connection.sasl;
    if matches!(exchange.stage, Stage::Open) && !may_reauthenticate(exchange, cx.now) {
        let response = SaslHandshakeResponse::default();
        return response.with_error_code(ResponseError::IllegalSaslState.code()).into();
    }
    let Some(settings) = machine.security.sasl(&cx.listener) else { return Outcome::Close };
    let response = SaslHandshakeResponse::default().with_mechanisms(
        settings.mechanisms.iter().map(|mechanism| StrBytes::from_static_str(mechanism.name())).collect(),
    );
    let Some(mechanism) = settings.mechanisms.iter().copied().find(|known| *known.name() == *request.mechanism) else {
        return fail_and_close(machine, response.with_error_code(ResponseError::UnsupportedSaslMechanism.code()));
    };
    exchange.stage = if exchange.session.as_ref().is_some_and(|session| session.mechanism != mechanism) {
        Stage::OtherMechanism
    } else {
        let server = match mechanism {
            Mechanism::Plain => Server::Plain,
            Mechanism::Scram256 | Mechanism::Scram512 => Server::Scram(ScramServer::new(mechanism)),
            Mechanism::OauthBearer => Server::OauthBearer(oauth::OauthServer::default()),
        };
        Stage::Exchanging { mechanism, server, raw: cx.version == 0 }
    };
    response.into()
}

/// Whether an authenticated client may start a re-authentication now. If so, records the start time.
fn may_reauthenticate(exchange: &mut Exchange, now: Timestamp) -> bool {
    let Some(session) = exchange.session.as_mut().filter(|session| session.ends.is_some()) else { return false };
    let due = session.reauthenticated_at.is_none_or(|at| now - at >= MIN_REAUTHENTICATION_INTERVAL);
    if due {
        session.reauthenticated_at = Some(now);
    }
    due
}

/// Handles `SaslAuthenticate`, which carries the client's next token.
pub(crate) fn authenticate(
    machine: &mut Machine,
    connection: &mut Connection,
    cx: &Context,
    request: &SaslAuthenticateRequest,
) -> Outcome {
    if matches!(connection.sasl.stage, Stage::Open) {
        let message = "SaslAuthenticate request received after successful authentication";
        return SaslAuthenticateResponse::default()
            .with_error_code(ResponseError::IllegalSaslState.code())
            .with_error_message(Some(StrBytes::from_static_str(message)))
            .into();
    }
    match take(machine, connection, cx.now, &request.auth_bytes) {
        Ok((result, lifetime)) => SaslAuthenticateResponse::default()
            .with_auth_bytes(Bytes::from(result))
            .with_session_lifetime_ms(lifetime)
            .into(),
        Err(message) => {
            tracing::debug!(peer = %cx.peer, "{message}");
            let response = SaslAuthenticateResponse::default()
                .with_error_code(ResponseError::SaslAuthenticationFailed.code())
                .with_error_message(Some(StrBytes::from_string(message)));
            fail_and_close(machine, response)
        }
    }
}

/// Evaluates a token without a Kafka request header. Returns the raw response token, or `None` to close the connection.
pub(crate) fn raw_token(
    machine: &Machine,
    connection: &mut Connection,
    now: Timestamp,
    token: &[u8],
) -> Option<Vec<u8>> {
    take(machine, connection, now, token).ok().map(|(response, _)| response)
}

/// Evaluates a token. Returns the response token and the session lifetime, which is 0 if unlimited, or else the error
/// message for the client.
fn take(
    machine: &Machine,
    connection: &mut Connection,
    now: Timestamp,
    token: &[u8],
) -> Result<(Vec<u8>, i64), String> {
    let (Stage::Exchanging { mechanism, server, .. }, Some(settings)) =
        (&mut connection.sasl.stage, machine.security.sasl(&connection.listener))
    else {
        return Err("No SASL exchange is in progress".to_owned());
    };
    let mechanism = *mechanism;
    let step = match server {
        Server::Plain => plain::evaluate(&settings.users, token),
        Server::Scram(server) => server.evaluate(&machine.metadata.scram, token),
        Server::OauthBearer(server) => server.evaluate(&settings.validator, now, token),
    };
    let is_reauthentication = connection.sasl.session.is_some();
    let during = if is_reauthentication { "re-authentication" } else { "authentication" };
    let step = step.map_err(|error| match error {
        AuthFailure::Reported(message) => message,
        AuthFailure::InvalidCredentials => format!(
            "Authentication failed during {during} due to invalid credentials with SASL mechanism {}",
            mechanism.name()
        ),
    })?;
    let (last, name, credential_ends) = match step {
        Step::Challenge(challenge) => return Ok((challenge, 0)),
        Step::Done { last, name, credential_ends } => (last, name, credential_ends),
    };
    let principal = Principal::user(&name);
    if is_reauthentication && connection.principal != principal {
        let (was, is) = (&connection.principal, &principal);
        let (was_kind, was_name, kind, name) = (&was.kind, &was.name, &is.kind, &is.name);
        return Err(format!(
            "Cannot change principals during re-authentication from {was_kind}.{was_name}: {kind}.{name}"
        ));
    }
    let max_lifetime_of = settings.max_lifetime(mechanism);
    let lifetime = match (credential_ends.map(|ends| ends - now), max_lifetime_of) {
        (Some(left), Some(max_lifetime_of)) => Some(left.min(max_lifetime_of).max(0)),
        (left, max_lifetime_of) => left.or(max_lifetime_of).map(|lifetime| lifetime.max(0)),
    };
    let reauthenticated_at = connection.sasl.session.as_ref().and_then(|session| session.reauthenticated_at);
    let session = Session { mechanism, ends: lifetime.map(|lifetime| now + lifetime), reauthenticated_at };
    connection.sasl = Exchange { stage: Stage::Open, session: Some(session) };
    connection.principal = principal;
    Ok((last, lifetime.unwrap_or(0)))
}

/// Sends a response after the delay for failed authentication, and then closes the connection.
fn fail_and_close(machine: &Machine, response: impl Into<ResponseKind>) -> Outcome {
    Outcome::ReplyThenClose { response: Box::new(response.into()), after: machine.security.failure_delay }
}
