//! The bearer tokens that protect `/state` and `/commands`.

use std::hint::black_box;

use ureq::RequestBuilder;

use super::settings::Secret;

const MIN_LENGTH: usize = 16;

/// The tokens in `TOPOLOGY_HTTP_TOKEN`. All are accepted and the first is sent, so a rolling restart can rotate them.
#[derive(Clone, Debug, Default)]
pub(crate) struct HttpTokens(Vec<Secret>);

impl HttpTokens {
    /// Parses a comma-separated list. The error says what is expected, and does not repeat a token.
    pub(crate) fn parse(list: &str) -> Result<Self, String> {
        let tokens = list.split(',').map(str::trim);
        if tokens.clone().all(|token| token.len() >= MIN_LENGTH && token.bytes().all(|byte| byte.is_ascii_graphic())) {
            return Ok(Self(tokens.map(Secret::from).collect()));
        }
        Err(format!(
            "expected at least {MIN_LENGTH} printable ASCII characters; create a token with `openssl rand -hex 32`"
        ))
    }

    /// Whether a request with this `Authorization` header is allowed. Without tokens, all requests are allowed.
    pub(crate) fn accept(&self, authorization: &str) -> bool {
        let offered = authorization.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        let is_known = |offered: &str| self.0.iter().any(|token| is_equal(token.reveal(), offered));
        self.0.is_empty() || offered.is_some_and(|(_, offered)| is_known(offered.trim()))
    }

    /// Adds the token to a request for another instance.
    pub(crate) fn authorize<B>(&self, request: RequestBuilder<B>) -> RequestBuilder<B> {
        match self.0.first() {
            Some(token) => request.header("Authorization", format!("Bearer {}", token.reveal())),
            None => request,
        }
    }
}

/// Compares two strings in constant time, to prevent timing attacks.
fn is_equal(one: &str, other: &str) -> bool {
    let difference = one.bytes().zip(other.bytes()).fold(0, |all, (one, other)| black_box(all | (one ^ other)));
    one.len() == other.len() && difference == 0
}
