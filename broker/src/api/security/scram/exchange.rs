//! The server side of a SCRAM exchange (RFC 5802, RFC 7677). As in Kafka, there is no channel binding. Extensions are
//! parsed but ignored, and delegation tokens are always rejected.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::MIN_ITERATIONS;
use super::hash::Hash;
use crate::api::security::sasl::{AuthFailure, Mechanism, Step};
use crate::storage::metadata::scram::ScramCredential;

#[derive(Debug)]
pub(crate) struct ScramServer {
    hash: Hash,
    /// The server's part of the nonce.
    nonce: String,
    state: Option<Challenge>,
}

/// The state after the server-first message.
#[derive(Debug)]
struct Challenge {
    user: String,
    credential: ScramCredential,
    /// The combined nonce of the client and the server.
    nonce: String,
    /// The client-first and server-first messages, which start the signed `AuthMessage`.
    messages: String,
}

impl ScramServer {
    pub(crate) fn new(mechanism: Mechanism) -> Self {
        let hash = if mechanism == Mechanism::Scram512 { Hash::Sha512 } else { Hash::Sha256 };
        Self { hash, nonce: uuid::Uuid::new_v4().simple().to_string(), state: None }
    }

    pub(crate) fn evaluate(
        &mut self,
        users: &BTreeMap<(String, i8), ScramCredential>,
        message: &[u8],
    ) -> Result<Step, AuthFailure> {
        let message = std::str::from_utf8(message).map_err(|_| AuthFailure::InvalidCredentials)?;
        match self.state.take() {
            None => self.first(users, message),
            Some(state) => self.last(&state, message),
        }
    }

    fn first(&mut self, users: &BTreeMap<(String, i8), ScramCredential>, message: &str) -> Result<Step, AuthFailure> {
        let first = ClientFirst::parse(message).ok_or(AuthFailure::InvalidCredentials)?;
        if first.extensions.iter().any(|(key, value)| *key == "tokenauth" && value.eq_ignore_ascii_case("true")) {
            return Err(AuthFailure::InvalidCredentials);
        }
        let known = users.get(&(first.user.clone(), self.hash as i8));
        let credential = known.ok_or(AuthFailure::InvalidCredentials)?;
        if !first.authorization_id.is_empty() && first.authorization_id != first.user {
            let why = "Authentication failed: Client requested an authorization id that is different from username";
            return Err(AuthFailure::Reported(why.to_owned()));
        }
        if credential.iterations < MIN_ITERATIONS {
            return Err(AuthFailure::InvalidCredentials);
        }
        let nonce = format!("{}{}", first.nonce, self.nonce);
        let response = format!("r={nonce},s={},i={}", BASE64.encode(&credential.salt), credential.iterations);
        let messages = format!("{},{response}", first.bare);
        self.state = Some(Challenge { user: first.user, credential: credential.clone(), nonce, messages });
        Ok(Step::Challenge(response.into_bytes()))
    }

    fn last(&self, state: &Challenge, message: &str) -> Result<Step, AuthFailure> {
        let (without_proof, proof) = message.rsplit_once(",p=").ok_or(AuthFailure::InvalidCredentials)?;
        let mut parts = without_proof.split(',');
        let binding = parts.next().and_then(|part| part.strip_prefix("c="));
        let nonce = parts.next().and_then(|part| part.strip_prefix("r="));
        if binding.is_none() || nonce != Some(&state.nonce) {
            return Err(AuthFailure::InvalidCredentials);
        }
        let proof = BASE64.decode(proof).map_err(|_| AuthFailure::InvalidCredentials)?;
        let signed = format!("{},{without_proof}", state.messages);
        let signature = self.hash.hmac(&state.credential.stored_key, signed.as_bytes());
        if proof.len() != signature.len() {
            return Err(AuthFailure::InvalidCredentials);
        }
        let client_key: Vec<u8> = proof.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        if self.hash.digest(&client_key) != state.credential.stored_key {
            return Err(AuthFailure::InvalidCredentials);
        }
        let verifier = self.hash.hmac(&state.credential.server_key, signed.as_bytes());
        let last = format!("v={}", BASE64.encode(verifier)).into_bytes();
        Ok(Step::Done { last, name: state.user.clone(), credential_ends: None })
    }
}

/// The client-first message: `n,[a=id],n=name,r=nonce[,key=value…]`.
struct ClientFirst<'a> {
    authorization_id: String,
    user: String,
    nonce: &'a str,
    extensions: Vec<(&'a str, &'a str)>,
    /// The message without its GS2 header, which has the channel binding flag and the authorization id.
    bare: &'a str,
}

impl<'a> ClientFirst<'a> {
    fn parse(message: &'a str) -> Option<Self> {
        let (authorization_id, bare) = message.strip_prefix("n,")?.split_once(',')?;
        let authorization_id = match authorization_id {
            "" => String::new(),
            id => sasl_name(id.strip_prefix("a=")?)?,
        };
        let mut parts = bare.split(',');
        let mut part = parts.next()?;
        if part.starts_with("m=") {
            part = parts.next()?;
        }
        let user = sasl_name(part.strip_prefix("n=")?)?;
        let nonce = parts.next()?.strip_prefix("r=")?;
        let extensions = parts.map(|part| part.split_once('=')).collect::<Option<Vec<_>>>()?;
        let printable = nonce.bytes().all(|byte| (0x21..=0x7e).contains(&byte));
        let named = extensions.iter().all(|(key, _)| key.bytes().all(|byte| byte.is_ascii_alphabetic()));
        (!nonce.is_empty() && printable && named).then_some(Self { authorization_id, user, nonce, extensions, bare })
    }
}

/// Unescapes `,` and `=` in a `saslname`. Returns `None` if the name is invalid.
fn sasl_name(text: &str) -> Option<String> {
    let plain = text.replace("=2C", "").replace("=3D", "");
    let is_name = !text.is_empty() && plain.bytes().all(|byte| (0x01..=0x7f).contains(&byte) && byte != b'=');
    is_name.then(|| text.replace("=2C", ",").replace("=3D", "="))
}
