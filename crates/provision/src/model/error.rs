//! The errors of cluster and registry operations, each with advice.
//!
//! An error means that a server cannot be reached or refuses the connection. A rejected step is not an error of the
//! call, but an entry of the [`Report`](crate::apply::Report).

use std::fmt;
use std::time::Duration;

use thiserror::Error;
use topology::template::MissingVariable;

use super::run::{Invocation, RunId};

/// Why a cluster or registry could not be read or changed.
///
/// The message names the failed operation, [`Error::help`] gives advice, and the source has the response.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum Error {
    /// A setting refers to an environment variable that is not set.
    #[error("the credentials of `{setting}` are incomplete")]
    Credentials {
        /// The setting of the environment in the manifest.
        setting: &'static str,
        /// The missing variable.
        #[source]
        source: MissingVariable,
    },
    /// An address refers to an environment variable that is not set.
    #[error("`{setting}` needs the environment variable `{variable}`, which is not set")]
    AddressVariable {
        /// The setting of the environment in the manifest.
        setting: &'static str,
        /// The missing variable.
        variable: String,
    },
    /// An address is malformed once its variables are substituted.
    #[error("`{setting}` is `{written}`, which does not expand to {expected}")]
    Address {
        /// The setting of the environment in the manifest.
        setting: &'static str,
        /// The value as written, because a variable may hold a secret.
        written: String,
        /// The required form, for the message.
        expected: &'static str,
    },
    /// A variable with security settings is missing or malformed.
    #[error("the security settings are not valid")]
    Settings(#[from] auth::VariableError),
    /// The client has no usable certificate or token.
    #[error(transparent)]
    Login(auth::Error),
    /// No broker could be reached.
    #[error("cannot connect to any Kafka broker: {}", join(attempts))]
    Unreachable {
        /// The failure at each address.
        attempts: Vec<Attempt>,
    },
    /// The cluster returned an error, or stopped responding.
    #[error("the cluster did not {action}: {reason}")]
    Cluster {
        /// The failed operation; completes the phrase "did not ...".
        action: &'static str,
        /// The kind of failure.
        reason: Reason,
        /// The client library's error.
        #[source]
        source: Cause,
    },
    /// The registry could not be reached, or returned an error.
    #[error("the schema registry at {url} did not {action}: {reason}")]
    Registry {
        /// Its base URL, without credentials.
        url: String,
        /// The failed operation; completes the phrase "did not ...".
        action: String,
        /// The kind of failure.
        reason: Reason,
    },
    /// Another server could not be reached, or returned an error.
    #[error("{server} at {url} did not {action}: {reason}")]
    Server {
        /// The name of its product.
        server: &'static str,
        /// Its base URL, without credentials.
        url: String,
        /// The failed operation; completes the phrase "did not ...".
        action: String,
        /// The kind of failure.
        reason: Reason,
        /// What to do about it.
        help: &'static str,
    },
    /// A file of CA certificates cannot be used.
    #[error("cannot read the CA certificates in `{file}`")]
    Certificates {
        /// The file.
        file: String,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// The plan was created for another cluster.
    #[error("the plan was created for cluster `{planned}`, but this is cluster `{actual}`")]
    OtherCluster {
        /// The cluster of the plan.
        planned: String,
        /// The id of the connected cluster.
        actual: String,
    },
    /// The plan was created for another registry.
    #[error("the plan was created for the schema registry at {planned}, but the configured registry is {actual}")]
    OtherRegistry {
        /// The registry of the plan.
        planned: String,
        /// The configured registry, or `none`.
        actual: String,
    },
    /// A plan has problems that must be solved first.
    #[error("the plan has problems that must be solved first ({count})")]
    Blocked {
        /// The number of problems.
        count: usize,
    },
    /// Passwords that the plan needs are missing.
    #[error("passwords are missing: {}", missing.iter().map(MissingPassword::to_string).collect::<Vec<_>>().join("; "))]
    Passwords {
        /// The missing passwords.
        missing: Vec<MissingPassword>,
    },
    /// The ownership records cannot be read, or were written by a newer release.
    #[error("cannot read the ownership records of this cluster: {why}")]
    ClaimsNotKnown {
        /// The reason.
        why: String,
    },
    /// Another run is changing the cluster.
    #[error("another run is changing this cluster: {run}, {errand}")]
    UnderWay {
        /// The run id.
        run: RunId,
        /// The manifest, user and purpose of the run.
        errand: Invocation,
        /// How long its lease lasts without renewal.
        lasts: Duration,
    },
    /// Another run has changed the cluster since the plan was created.
    #[error("run {run} has changed this cluster since the plan was created")]
    Overtaken {
        /// The run id.
        run: RunId,
    },
    /// The manifest is not known to contain the last applied commit.
    #[error("this revision was not applied, and nothing was changed. {risk}")]
    #[non_exhaustive]
    Revision {
        /// How the two commits relate.
        risk: String,
        /// What to do.
        help: String,
        /// Whether a strict run refuses it. Otherwise the run has overlapped with another one.
        is_strict: bool,
    },
    /// A run id prefix matches no run, or several.
    #[error("{}", no_such_run(name, *count))]
    NoSuchRun {
        /// The prefix.
        name: String,
        /// The number of matching runs.
        count: usize,
    },
    /// The record of a run cannot be read.
    #[error("run {run} cannot be read: {why}")]
    UnreadableRun {
        /// The run id.
        run: RunId,
        /// The reason.
        why: String,
        /// What to do, as an imperative sentence.
        help: String,
    },
    /// A saved plan cannot be read.
    #[error("the saved plan cannot be read: {detail}")]
    SavedPlan {
        /// What is wrong with it.
        detail: String,
    },
}

/// A password that could not be obtained.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingPassword {
    /// The user.
    pub user: String,
    /// The variable or file that should contain it.
    pub source: String,
    /// Why it cannot be used.
    pub why: String,
}

impl fmt::Display for MissingPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "user `{}`, from {}: {}", self.user, self.source, self.why)
    }
}

fn no_such_run(name: &str, count: usize) -> String {
    match count {
        0 => format!("the cluster has no record of run `{name}`"),
        count => format!("{count} run ids begin with `{name}`"),
    }
}

/// A failed connection attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// `host:port`.
    pub server: String,
    /// The kind of failure.
    pub reason: Reason,
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.server, self.reason)
    }
}

fn join(attempts: &[Attempt]) -> String {
    attempts.iter().map(Attempt::to_string).collect::<Vec<_>>().join("; ")
}

/// The two kinds of servers, whose settings have different names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Server {
    Broker,
    Registry,
}

/// An error of the client library, retained as the source of an error.
pub type Cause = Box<dyn std::error::Error + Send + Sync>;

/// Why a request failed. Its message is meant to follow a colon in another message.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Reason {
    /// The connection was refused.
    #[error("connection refused")]
    Refused,
    /// The host name does not resolve.
    #[error("unknown host")]
    UnknownHost,
    /// The request timed out.
    #[error("timed out")]
    Timeout,
    /// The server closed the connection.
    #[error("the connection was closed")]
    Closed,
    /// TLS could not be set up.
    #[error("TLS failed: {0}")]
    Tls(String),
    /// The credentials or the mechanism were refused.
    #[error("authentication failed: {0}")]
    Authentication(String),
    /// The principal is not authorized.
    #[error("not authorized: {0}")]
    Authorization(String),
    /// The listener expects TLS.
    #[error("the listener expects TLS")]
    ExpectsTls,
    /// The server speaks another protocol.
    #[error("the server does not speak {0}")]
    OtherProtocol(&'static str),
    /// The server redirects to another address.
    #[error("redirected to {0}")]
    Elsewhere(String),
    /// The server is starting or temporarily unavailable.
    #[error("not ready: {0}")]
    NotReady(String),
    /// A request got no response, and the environment names a proxy.
    #[error("{explained}")]
    Proxy {
        /// The cause, with the proxy and its variable.
        explained: String,
        /// The kind of failure.
        cause: Box<Reason>,
        /// Whether the request bypassed the proxy that the variable names.
        is_direct: bool,
    },
    /// Any other failure, with the server's message.
    #[error("{0}")]
    Other(String),
}

impl From<auth::Error> for Error {
    fn from(error: auth::Error) -> Self {
        match error {
            auth::Error::Authorities { file, reason } => {
                Self::Certificates { file, source: std::io::Error::other(reason) }
            }
            other => Self::Login(other),
        }
    }
}

impl Error {
    /// What to do about it, as an imperative sentence.
    pub fn help(&self) -> String {
        match self {
            Self::Credentials { source, .. } => format!("set the environment variable `{}` and try again", source.name),
            Self::AddressVariable { variable, .. } => {
                format!("set `{variable}`, or select another environment with `--env`")
            }
            Self::Address { .. } => "correct the value of the environment variable and try again".into(),
            Self::Settings(_) => "correct that variable, or the key of the environment that sets it".into(),
            Self::Login(auth::Error::Token { .. }) => {
                "check the token source (`token`, or the AWS credentials), and that its provider is available".into()
            }
            Self::Login(_) => "check `cert_file`, `key_file` and `key_password`, or renew the certificate".into(),
            Self::Unreachable { attempts } => attempts
                .first()
                .map_or("add a broker to `bootstrap_servers`", |attempt| attempt.reason.help(Server::Broker))
                .into(),
            Self::Cluster { reason, .. } => reason.help(Server::Broker).to_owned(),
            Self::Registry { reason, .. } => reason.help(Server::Registry).to_owned(),
            Self::Server { help, .. } => (*help).to_owned(),
            Self::Certificates { .. } => "check `ca_file`: it must be a PEM file with at least one certificate".into(),
            Self::OtherCluster { .. } | Self::OtherRegistry { .. } => {
                "select the environment that the plan was created for, or plan again".into()
            }
            Self::Blocked { .. } => "solve the problems that the plan lists and plan again".into(),
            Self::Passwords { .. } => "provide the passwords and try again; nothing was changed".into(),
            Self::ClaimsNotKnown { .. } => {
                "grant this principal Read on topic `__topology_claims`, or upgrade topology".into()
            }
            Self::UnderWay { lasts, .. } => format!(
                "try again when that run has finished; if it crashes, its lease expires within {} s",
                lasts.as_secs().max(1)
            ),
            Self::Overtaken { .. } => "plan again and review the remaining changes".into(),
            Self::NoSuchRun { .. } => "`topology runs` lists the recorded runs".into(),
            Self::UnreadableRun { help, .. } | Self::Revision { help, .. } => help.clone(),
            Self::SavedPlan { .. } => "plan again with this version of topology".into(),
        }
    }
}

impl Reason {
    /// What to do about it, as an imperative sentence for this kind of server.
    pub(crate) fn help(&self, server: Server) -> &'static str {
        let broker = server == Server::Broker;
        match self {
            Self::Refused if broker => "start the cluster, or check `bootstrap_servers` (host and port)",
            Self::Refused => "start the registry, or check its `url` (host and port)",
            Self::UnknownHost => "check the spelling of the host, and your network or VPN",
            Self::Timeout if broker => {
                "check that the host is up, that the port is a Kafka listener, and that no firewall blocks it; if \
                 the broker is busy, try again"
            }
            Self::Timeout => {
                "check that the host is up and that no firewall blocks it; if the server is busy, try again"
            }
            Self::Closed if broker => {
                "check `security.protocol`: a listener that expects TLS or SASL closes a connection without it"
            }
            Self::Closed => "check whether the `url` must start with `https://`",
            Self::Tls(cause) if cause.contains("received fatal alert") => {
                "set `cert_file` and `key_file` to a client certificate whose CA the server trusts"
            }
            Self::Authentication(cause) if cause.contains("token") => {
                "check `token`: the server must trust its issuer and expect its audience"
            }
            Self::Tls(cause)
                if ["UnsupportedCertVersion", "CaUsedAsEndEntity", "not valid for any names"]
                    .iter()
                    .any(|it| cause.contains(it)) =>
            {
                "issue the server's certificate again: as X.509 version 3, with its host in `subjectAltName`, and without `CA:TRUE`"
            }
            Self::Proxy { cause, is_direct, .. } if *is_direct || matches!(**cause, Self::Tls(_)) => cause.help(server),
            Self::Proxy { .. } => "check that proxy and its login, or add the host to NO_PROXY to connect directly",
            Self::Tls(_) if !broker => {
                "check whether the `url` must start with `http://`, and whether the server's certificate is trusted \
                 (`ca_file`, `--ca-file`)"
            }
            Self::Tls(_) => {
                "check `security.protocol` and `ca_file`: the listener may not speak TLS, or its certificate is not trusted"
            }
            Self::Authentication(_) if broker => "check `mechanism`, `username` and `password` under `security`",
            Self::Authentication(_) => {
                "check `username` and `password`, or `token`, under `registry` of the environment; with `--registry-url` they are \
                 `TOPOLOGY_SCHEMA_REGISTRY_USERNAME` and `TOPOLOGY_SCHEMA_REGISTRY_PASSWORD`"
            }
            Self::Authorization(_) => "grant this principal access to the resource, or use another principal",
            Self::ExpectsTls => "set `security.protocol` to `ssl`, or to `sasl_ssl` if the listener also requires SASL",
            Self::OtherProtocol(_) if broker => {
                "check host and port in `bootstrap_servers`, and `security.protocol`: the listener may expect TLS"
            }
            Self::OtherProtocol(_) => "check host, port and scheme of the registry's `url`",
            Self::Elsewhere(_) => {
                "use that address, without the request path: credentials are not sent after a redirect"
            }
            Self::NotReady(_) => "wait until it has started, and try again",
            Self::Other(_) => "see the cause above; the server's log may have details",
        }
    }
}
