//! The client credentials grant of OAuth 2.0 (RFC 6749, section 4.4), and the HTTP requests of token sources.

use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use ureq::http::Response;
use ureq::{Agent, Body};

use super::{excerpt, read_limited};
use crate::{Route, TrustFile, http};

const TIMEOUT: Duration = Duration::from_secs(5);
/// Everything but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

pub(crate) struct OidcClient {
    pub(crate) endpoint: String,
    pub(crate) id: String,
    pub(crate) secret: String,
    pub(crate) scope: Option<String>,
    pub(crate) audience: Option<String>,
    pub(crate) ca_file: Option<String>,
}

impl OidcClient {
    /// Requests a token, and returns the JSON of the response.
    pub(super) fn request(&self) -> Result<String, String> {
        let fields = [
            ("grant_type", Some("client_credentials")),
            ("scope", self.scope.as_deref()),
            ("audience", self.audience.as_deref()),
        ];
        let encoded = encode(&self.secret);
        let basic = BASE64_STANDARD.encode(format!("{}:{encoded}", encode(&self.id)));
        let route = Route::to(&self.endpoint);
        let response = agent(&self.endpoint, &route, self.ca_file.as_deref())?
            .post(&self.endpoint)
            .header("Authorization", format!("Basic {basic}"))
            .send_form(fields.into_iter().filter_map(|(name, value)| Some((name, value?))));
        json(response, &route, &[&self.secret, &encoded, &basic]).map(|body| body.to_string())
    }
}

/// A client for one request. It follows no redirect, which would send credentials elsewhere.
pub(super) fn agent(url: &str, route: &Route, ca_file: Option<&str>) -> Result<Agent, String> {
    let config = Agent::config_builder().timeout_global(Some(TIMEOUT)).http_status_as_error(false).max_redirects(0);
    let trusted = http::trust_file(url, route, ca_file).as_ref().map(TrustFile::current).transpose();
    let trusted = trusted.map_err(|error| error.to_string())?;
    Ok(http::agent(config.accept("application/json"), (url, route), trusted.as_deref(), None))
}

/// The JSON object of a successful response, or the server's reason. A server may echo `secrets`, so they are removed.
pub(super) fn json(
    response: Result<Response<Body>, ureq::Error>,
    route: &Route,
    secrets: &[&str],
) -> Result<Value, String> {
    let failed = |error: ureq::Error| match error {
        ureq::Error::Timeout(_) => format!("no response within {} s", TIMEOUT.as_secs()),
        ureq::Error::Io(error) => error.to_string(),
        other => other.to_string(),
    };
    let (head, body) = response.map_err(|error| route.explain(failed(error)))?.into_parts();
    let body = read_limited(body.into_reader()).map_err(|error| failed(error.into()))?;
    let body: Value = serde_json::from_str(&body).unwrap_or_default();
    if head.status.is_success() {
        return if body.is_object() { Ok(body) } else { Err("the response is not a JSON object".to_owned()) };
    }
    let details = ["/error", "/error_description", "/Error/Code", "/Error/Message", "/message"];
    let details = details.iter().filter_map(|path| body.pointer(path)?.as_str());
    let reason = details.fold(format!("HTTP {}", head.status), |reason, detail| format!("{reason}: {detail}"));
    Err(excerpt(&secrets.iter().fold(reason, |reason, secret| reason.replace(secret, "***"))))
}

pub(super) fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}
