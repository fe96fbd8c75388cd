//! Reads credentials from `TOPOLOGY_*` variables. It opens no file and no connection.

use std::collections::BTreeMap;
use std::sync::Arc;

use ureq::http::{HeaderName, Uri};

use crate::Credentials;
use crate::certificate::CertificateFiles;
use crate::token::{OidcClient, Program, Source, TokenCache};

/// The variables that each select a token source.
const SOURCES: [&str; 4] = ["OAUTH_TOKEN", "OAUTH_TOKEN_FILE", "OAUTH_TOKEN_COMMAND", "OAUTH_TOKEN_ENDPOINT"];
/// The other variables that exist for both kinds of server.
const DETAILS: [&str; 9] = [
    "SSL_CA_FILE",
    "SSL_CERT_FILE",
    "SSL_KEY_FILE",
    "SSL_KEY_PASSWORD",
    "OAUTH_COMMAND_DIR",
    "OAUTH_CLIENT_ID",
    "OAUTH_CLIENT_SECRET",
    "OAUTH_SCOPE",
    "OAUTH_AUDIENCE",
];

/// The kinds of server, whose variables have different prefixes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Server {
    /// Kafka brokers: `TOPOLOGY_`.
    Brokers,
    /// A schema registry: `TOPOLOGY_SCHEMA_REGISTRY_`.
    Registry,
}

/// A variable that is missing, malformed or in conflict with another.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{variable}: {problem}")]
pub struct VariableError {
    /// The variable's name.
    pub variable: String,
    /// What is wrong with the variable, as a phrase.
    pub problem: String,
}

impl Server {
    /// The full name of a variable for this server.
    pub fn variable(self, name: &str) -> String {
        match self {
            Self::Brokers => format!("TOPOLOGY_{name}"),
            Self::Registry => format!("TOPOLOGY_SCHEMA_REGISTRY_{name}"),
        }
    }
}

impl Credentials {
    /// Reads the credentials for a server. Calls `lookup` for every known variable; an empty value counts as unset.
    pub fn read(server: Server, mut lookup: impl FnMut(&str) -> Option<String>) -> Result<Self, VariableError> {
        let specific: &[&str] = match server {
            Server::Brokers => &["SASL_MECHANISM", "SASL_EXTENSIONS", "AWS_REGION"],
            Server::Registry => &["HEADERS"],
        };
        let mut lookup = |name: &str| lookup(name).filter(|value| !value.is_empty());
        let names = SOURCES.iter().chain(&DETAILS).chain(specific).map(|name| server.variable(name));
        let values = names.filter_map(|name| lookup(&name).map(|value| (name, value))).collect();
        let variables = Variables { server, values };
        let ca_file = variables.get("SSL_CA_FILE").or_else(|| lookup("TOPOLOGY_SSL_CA_FILE"));
        Ok(Self {
            certificate: variables.certificate()?.map(Arc::new),
            tokens: variables.source(ca_file.as_deref())?.map(TokenCache::new),
            extensions: variables.extensions()?,
            ca_file,
            variables: variables.values,
        })
    }
}

struct Variables {
    server: Server,
    values: BTreeMap<String, String>,
}

impl Variables {
    fn certificate(&self) -> Result<Option<CertificateFiles>, VariableError> {
        if self.get("SSL_CERT_FILE").is_none() && self.get("SSL_KEY_FILE").is_none() {
            return Ok(None);
        }
        let cert_file = self.require("SSL_CERT_FILE", "SSL_KEY_FILE")?;
        let key_file = self.require("SSL_KEY_FILE", "SSL_CERT_FILE")?;
        Ok(Some(CertificateFiles::new(cert_file, key_file, self.get("SSL_KEY_PASSWORD"))))
    }

    fn source(&self, ca_file: Option<&str>) -> Result<Option<Source>, VariableError> {
        let mechanism = self.get("SASL_MECHANISM").unwrap_or_default().to_ascii_uppercase().replace('-', "_");
        let mut sources = SOURCES.into_iter().filter_map(|name| Some((name, self.get(name)?)));
        let Some((name, value)) = sources.next() else {
            return (mechanism == "AWS_MSK_IAM").then(|| self.msk()).transpose();
        };
        if let Some((other, _)) = sources.next() {
            return Err(self.error(other, format!("{} is set too; set one token source", self.server.variable(name))));
        }
        if self.server == Server::Brokers && mechanism != "OAUTHBEARER" {
            return Err(self.error(name, "tokens are sent only with TOPOLOGY_SASL_MECHANISM=OAUTHBEARER"));
        }
        Ok(Some(match name {
            "OAUTH_TOKEN" => Source::Static(value),
            "OAUTH_TOKEN_FILE" => Source::File(value),
            "OAUTH_TOKEN_COMMAND" => Source::Command(self.program(&value)?),
            _ => Source::Oidc(self.oidc(value, ca_file)?),
        }))
    }

    #[cfg(feature = "tls")]
    fn msk(&self) -> Result<Source, VariableError> {
        let region = self.require("AWS_REGION", "SASL_MECHANISM=AWS_MSK_IAM")?;
        if !region.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-')) {
            return Err(self.error("AWS_REGION", format!("expected a region such as eu-west-1, found `{region}`")));
        }
        Ok(Source::MskIam { region })
    }

    #[cfg(not(feature = "tls"))]
    fn msk(&self) -> Result<Source, VariableError> {
        Err(self.error("SASL_MECHANISM", "`AWS_MSK_IAM` needs the cargo feature `tls`"))
    }

    fn program(&self, json: &str) -> Result<Program, VariableError> {
        let mut words = serde_json::from_str::<Vec<String>>(json).unwrap_or_default().into_iter();
        let expected = r#"expected a JSON array of a program and its arguments, such as ["print-token", "kafka"]"#;
        let name = words.next().ok_or_else(|| self.error("OAUTH_TOKEN_COMMAND", expected))?;
        Ok(Program { name, arguments: words.collect(), directory: self.get("OAUTH_COMMAND_DIR") })
    }

    fn oidc(&self, endpoint: String, ca_file: Option<&str>) -> Result<OidcClient, VariableError> {
        const ENDPOINT: &str = "OAUTH_TOKEN_ENDPOINT";
        let url: Uri = endpoint.parse().unwrap_or_default();
        let has_password = url.authority().is_some_and(|authority| authority.as_str().contains('@'));
        if !matches!(url.scheme_str(), Some("http" | "https")) || has_password {
            return Err(self.error(ENDPOINT, "expected an https:// URL without a user name"));
        }
        if url.scheme_str() == Some("https") && !cfg!(feature = "https") {
            return Err(self.error(ENDPOINT, "https needs the cargo feature `tls`"));
        }
        Ok(OidcClient {
            endpoint,
            id: self.require("OAUTH_CLIENT_ID", ENDPOINT)?,
            secret: self.require("OAUTH_CLIENT_SECRET", ENDPOINT)?,
            scope: self.get("OAUTH_SCOPE"),
            audience: self.get("OAUTH_AUDIENCE"),
            ca_file: ca_file.map(str::to_owned),
        })
    }

    fn extensions(&self) -> Result<Vec<(String, String)>, VariableError> {
        let (variable, is_name): (&str, fn(&str) -> bool) = match self.server {
            Server::Brokers => {
                ("SASL_EXTENSIONS", |name| name != "auth" && name.chars().all(|c| c.is_ascii_alphabetic()))
            }
            Server::Registry => {
                ("HEADERS", |name| name.parse::<HeaderName>().is_ok_and(|name| name != "authorization"))
            }
        };
        let Some(list) = self.get(variable) else { return Ok(Vec::new()) };
        let pairs = list.split(',').map(|pair| {
            let (name, value) = pair.trim().split_once('=')?;
            let is_value = !value.is_empty() && value.chars().all(|c| (' '..='~').contains(&c));
            (!name.is_empty() && is_name(name) && is_value).then(|| (name.to_owned(), value.to_owned()))
        });
        pairs.collect::<Option<_>>().ok_or_else(|| self.error(variable, "expected name=value,... in printable ASCII"))
    }

    fn get(&self, name: &str) -> Option<String> {
        self.values.get(&self.server.variable(name)).cloned()
    }

    fn require(&self, name: &str, because: &str) -> Result<String, VariableError> {
        self.get(name)
            .ok_or_else(|| self.error(name, format!("not set, but {} needs it", self.server.variable(because))))
    }

    fn error(&self, name: &str, problem: impl Into<String>) -> VariableError {
        VariableError { variable: self.server.variable(name), problem: problem.into() }
    }
}
