//! A command on its way to the instance that has its aggregate, over HTTP, as the bytes of its record.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ureq::Agent;

use super::gateway::Command;

/// How long the instance may take to answer. It gives up a little earlier.
const PATIENCE: Duration = Duration::from_secs(12);

/// What the body is.
pub(crate) const RECORD: &str = "application/octet-stream";

/// Hands a command on. Gives the status and the body of the answer; or, as a phrase, why there is none. Blocks.
pub(crate) fn post(address: &str, demand: &Command) -> Result<(u16, String), String> {
    let gone = |error: ureq::Error| format!("the instance at {address}, which has it, does not answer ({error})");
    let config = Agent::config_builder().timeout_global(Some(PATIENCE)).http_status_as_error(false).proxy(None);
    let mut request = Agent::from(config.build()).post(format!("http://{address}/commands")).content_type(RECORD);
    request = request.query("here", BASE64.encode(&demand.key));
    request = request.query("id", &demand.id);
    request = request.query_pairs(demand.version.map(|version| ("version", version.to_string())));
    let mut answer = request.send(&demand.value[..]).map_err(gone)?;
    let text = answer.body_mut().read_to_string().map_err(gone)?;
    Ok((answer.status().as_u16(), text.trim_end().to_owned()))
}

/// The key in the parameter `here`.
pub(crate) fn key(here: &str) -> Option<Vec<u8>> {
    BASE64.decode(here).ok()
}
