//! Passes each new token to a librdkafka client.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

use std::ffi::{CString, c_char};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rdkafka::bindings::{rd_kafka_oauthbearer_set_token, rd_kafka_oauthbearer_set_token_failure, rd_kafka_t};
use rdkafka::client::NativeClient;
use rdkafka::types::RDKafkaRespErr;

use super::c_string;
use crate::token::Subscription;
use crate::{Credentials, Error, Token};

/// The lifetime that is reported to librdkafka if the token has no known expiry.
const UNKNOWN_LIFETIME: Duration = Duration::from_secs(10 * 365 * 86_400);

pub(super) fn subscribe(client: &NativeClient, credentials: &Credentials) -> Option<Subscription> {
    credentials.tokens.as_ref().map(|tokens| {
        let extensions =
            credentials.extensions.iter().flat_map(|(name, value)| [c_string(name), c_string(value)]).collect();
        let handle = Handle { client: client.ptr(), extensions };
        tokens.subscribe(Box::new(move |outcome| handle.set(outcome)))
    })
}

/// A pointer to a live client. The subscription that owns the handle is dropped before
/// [`Authenticated`](super::Authenticated) drops the client.
struct Handle {
    client: *mut rd_kafka_t,
    /// Alternating names and values.
    extensions: Vec<CString>,
}

// SAFETY: librdkafka locks the token of a client.
unsafe impl Send for Handle {}

impl Handle {
    fn set(&self, outcome: Result<&Token, &Error>) {
        match outcome {
            Ok(token) => self.set_token(token),
            // SAFETY: the client is alive, and copies the message, which it reports as an error event.
            Err(error) => unsafe {
                rd_kafka_oauthbearer_set_token_failure(self.client, c_string(&error.to_string()).as_ptr());
            },
        }
    }

    fn set_token(&self, token: &Token) {
        let expires = token.expires().unwrap_or_else(|| SystemTime::now() + UNKNOWN_LIFETIME);
        let expires_ms: i64 =
            expires.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis().try_into().unwrap_or(0);
        let (value, principal) = (c_string(token.reveal()), c_string(&token.subject().unwrap_or_default()));
        let mut extensions: Vec<*const c_char> = self.extensions.iter().map(|text| text.as_ptr()).collect();
        let mut reason: [c_char; 256] = [0; 256];
        // SAFETY: the client is alive and copies all strings. It terminates `reason` within the given length.
        unsafe {
            let code = rd_kafka_oauthbearer_set_token(
                self.client,
                value.as_ptr(),
                expires_ms,
                principal.as_ptr(),
                extensions.as_mut_ptr(),
                extensions.len(),
                reason.as_mut_ptr(),
                reason.len(),
            );
            if code != RDKafkaRespErr::RD_KAFKA_RESP_ERR_NO_ERROR {
                rd_kafka_oauthbearer_set_token_failure(self.client, reason.as_ptr());
            }
        }
    }
}
