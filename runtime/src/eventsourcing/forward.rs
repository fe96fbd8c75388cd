//! Forwards a command over HTTP, as the bytes of its record, to the instance that owns its aggregate.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ureq::Agent;
use ureq::http::HeaderMap;

use super::gateway::Command;
use crate::engine::reply::AttemptOutcome;
use crate::service::token::HttpTokens;
use crate::streams::query::routes::parameters::sender_prefix;

/// The request timeout. It is slightly longer than the owner's `REPLY_TIMEOUT`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(12);

/// The content type of a forwarded command.
pub(crate) const RECORD_CONTENT_TYPE: &str = "application/octet-stream";

/// The HTTP header with the fencing token of a forwarded command, and of the response to a fenced one. It is not a
/// parameter, because earlier releases reject unknown parameters.
pub(crate) const FENCING_TOKEN: &str = "topology-fencing-token";

/// Forwards a command, and returns the status and body of the response. Blocks.
pub(crate) fn post(
    address: &str,
    command: &Command,
    tokens: &HttpTokens,
) -> Result<AttemptOutcome<(u16, String)>, String> {
    let unreachable = |error: ureq::Error| format!("the owning instance at {address} does not respond ({error})");
    let config = auth::internal::direct_client(Some(REQUEST_TIMEOUT));
    let mut request =
        Agent::from(config.build()).post(format!("http://{address}/commands")).content_type(RECORD_CONTENT_TYPE);
    request = request.query("here", BASE64.encode(&command.key));
    request = request.query("id", &command.id).query_pairs(sender_prefix());
    request = request.query_pairs(command.version.map(|version| ("version", version.to_string())));
    request = request.header(FENCING_TOKEN, command.fencing_token.to_string());
    #[cfg(feature = "opentelemetry")]
    for (name, value) in crate::service::telemetry::propagation::TraceHeaders::of(&command.trace).iter() {
        // A `tracestate` from a record can contain bytes that HTTP does not allow.
        if let Ok(value) = ureq::http::HeaderValue::from_str(value) {
            request = request.header(name, value);
        }
    }
    let mut response = tokens.authorize(request).send(&command.value[..]).map_err(unreachable)?;
    if let Some(token) = fencing_token(response.headers()) {
        return Ok(AttemptOutcome::Fenced(token));
    }
    let text = response.body_mut().read_to_string().map_err(unreachable)?;
    Ok(AttemptOutcome::Answered((response.status().as_u16(), text.trim_end().to_owned())))
}

pub(crate) fn fencing_token(headers: &HeaderMap) -> Option<u64> {
    headers.get(FENCING_TOKEN)?.to_str().ok()?.parse().ok()
}

/// Decodes the key in the parameter `here`.
pub(crate) fn key(here: &str) -> Option<Vec<u8>> {
    BASE64.decode(here).ok()
}
