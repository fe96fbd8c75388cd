//! Finds AWS credentials through the standard `AWS_*` variables.
//!
//! The first source that is configured is the only one that is tried: falling through to the next would silently change the
//! principal. Profiles, single sign-on and instance profiles are left to the AWS CLI, because the SDK would add minutes to
//! the build of every service.

use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::Value;

use crate::Route;
use crate::token::oidc::{agent, json};
use crate::token::{Program, seconds};

pub(super) struct AccessKey {
    pub(super) id: String,
    pub(super) secret: String,
    pub(super) session_token: Option<String>,
    pub(super) expires: Option<SystemTime>,
}

impl AccessKey {
    pub(super) fn find(region: &str) -> Result<Self, String> {
        if let Some(id) = variable("AWS_ACCESS_KEY_ID") {
            let secret =
                variable("AWS_SECRET_ACCESS_KEY").ok_or("AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY")?;
            return Ok(Self { id, secret, session_token: variable("AWS_SESSION_TOKEN"), expires: None });
        }
        let of_task =
            variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").map(|path| format!("http://169.254.170.2{path}"));
        let container = of_task.or_else(|| variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"));
        let (source, found) = match (variable("AWS_PROFILE"), variable("AWS_WEB_IDENTITY_TOKEN_FILE"), container) {
            (None, Some(file), _) => ("AssumeRoleWithWebIdentity", of_web_identity(&file, region)),
            (None, None, Some(url)) => ("the container's credential endpoint", of_container(&url)),
            _ => ("AWS_ACCESS_KEY_ID is not set, so `aws configure export-credentials` was tried", of_cli()),
        };
        let key =
            found.and_then(|found| Self::parse(&found).ok_or_else(|| "the response has no access key".to_owned()));
        key.map_err(|reason| format!("{source}: {reason}"))
    }

    fn parse(credentials: &Value) -> Option<Self> {
        let text = |name: &str| credentials[name].as_str().map(str::to_owned);
        let expires = text("Expiration").and_then(|time| humantime::parse_rfc3339_weak(&time).ok());
        Some(Self {
            id: text("AccessKeyId")?,
            secret: text("SecretAccessKey")?,
            session_token: text("SessionToken").or_else(|| text("Token")),
            expires: expires.or_else(|| Some(UNIX_EPOCH + seconds(&credentials["Expiration"])?)),
        })
    }
}

/// IAM roles for service accounts on EKS.
fn of_web_identity(file: &str, region: &str) -> Result<Value, String> {
    let token = read(file)?;
    let role = variable("AWS_ROLE_ARN").ok_or("AWS_ROLE_ARN is not set")?;
    // The session name is part of the principal, which must not change when a connection authenticates again.
    let session = variable("AWS_ROLE_SESSION_NAME").unwrap_or_else(|| "topology".to_owned());
    let domain = if region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
    let url = variable("AWS_ENDPOINT_URL_STS").or_else(|| variable("AWS_ENDPOINT_URL"));
    let url = url.unwrap_or_else(|| format!("https://sts.{region}.{domain}/"));
    let route = Route::to(&url);
    let response = agent(&url, &route, variable("AWS_CA_BUNDLE").as_deref())?.post(&url).send_form([
        ("Action", "AssumeRoleWithWebIdentity"),
        ("Version", "2011-06-15"),
        ("RoleArn", &role),
        ("RoleSessionName", &session),
        ("WebIdentityToken", &token),
    ]);
    Ok(json(response, &route, &[&token])?["AssumeRoleWithWebIdentityResponse"]["AssumeRoleWithWebIdentityResult"]["Credentials"].clone())
}

/// Task roles on ECS, and EKS Pod Identity.
fn of_container(url: &str) -> Result<Value, String> {
    let token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE").map(|file| read(&file)).transpose()?;
    let token = token.or_else(|| variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
    // The endpoint is on this host, where a proxy cannot reach it.
    let direct = Route::default();
    let mut request = agent(url, &direct, None)?.get(url);
    if let Some(token) = &token {
        request = request.header("Authorization", token);
    }
    json(request.call(), &direct, token.as_deref().as_slice())
}

fn of_cli() -> Result<Value, String> {
    let arguments = ["configure", "export-credentials", "--format", "process"].map(str::to_owned).into();
    Ok(serde_json::from_str(&Program { name: "aws".to_owned(), arguments, directory: None }.output()?)
        .unwrap_or_default())
}

fn read(file: &str) -> Result<String, String> {
    let text = fs::read_to_string(file).map_err(|error| format!("cannot read `{file}`: {error}"))?;
    if text.trim().is_empty() { Err(format!("`{file}` is empty")) } else { Ok(text.trim().to_owned()) }
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
