//! Signs tokens for IAM access control of Amazon MSK.
//!
//! A token is a URL for the action `kafka-cluster:Connect`, presigned with Signature Version 4 and encoded as base64url.

mod keys;

use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use openssl::error::ErrorStack;
use openssl::hash::MessageDigest;
use openssl::pkey::PKey;
use openssl::sha::sha256;
use openssl::sign::Signer;

use super::Token;
use super::oidc::encode;
use keys::AccessKey;

const ALGORITHM: &str = "AWS4-HMAC-SHA256";
const LIFETIME: Duration = Duration::from_secs(900);

pub(super) fn token(region: &str) -> Result<Token, String> {
    let key = AccessKey::find(region)?;
    let now = SystemTime::now();
    let url = presign(&key, region, now).map_err(|error| error.to_string())?;
    Token::new(&BASE64_URL_SAFE_NO_PAD.encode(url), key.expires.into_iter().chain([now + LIFETIME]).min())
}

fn presign(key: &AccessKey, region: &str, now: SystemTime) -> Result<String, ErrorStack> {
    let host = format!("kafka.{region}.amazonaws.com");
    let time = humantime::format_rfc3339_seconds(now).to_string().replace(['-', ':'], "");
    let scope = format!("{}/{region}/kafka-cluster/aws4_request", &time[..8]);
    // The signature requires this order.
    let parameters = [
        ("Action", Some("kafka-cluster:Connect".to_owned())),
        ("X-Amz-Algorithm", Some(ALGORITHM.to_owned())),
        ("X-Amz-Credential", Some(format!("{}/{scope}", key.id))),
        ("X-Amz-Date", Some(time.clone())),
        ("X-Amz-Expires", Some(LIFETIME.as_secs().to_string())),
        ("X-Amz-Security-Token", key.session_token.clone()),
        ("X-Amz-SignedHeaders", Some("host".to_owned())),
    ];
    let parameters = parameters.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", encode(&value?))));
    let query = parameters.collect::<Vec<_>>().join("&");
    let request = format!("GET\n/\n{query}\nhost:{host}\n\nhost\n{}", hex(&sha256(b"")));
    let signed = format!("{ALGORITHM}\n{time}\n{scope}\n{}", hex(&sha256(request.as_bytes())));
    let signing_key =
        scope.split('/').try_fold(format!("AWS4{}", key.secret).into_bytes(), |key, part| hmac(&key, part))?;
    Ok(format!("https://{host}/?{query}&X-Amz-Signature={}&User-Agent=topology", hex(&hmac(&signing_key, &signed)?)))
}

fn hmac(key: &[u8], text: &str) -> Result<Vec<u8>, ErrorStack> {
    let key = PKey::hmac(key)?;
    Signer::new(MessageDigest::sha256(), &key)?.sign_oneshot_to_vec(text.as_bytes())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
