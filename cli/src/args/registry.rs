//! Arguments of `registry`; those of `export` and `import` are in `transfer`.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};

use super::{ExportArgs, ImportArgs, duration, size};

#[derive(Debug, Args)]
pub(crate) struct RegistryArgs {
    #[command(subcommand)]
    pub(crate) command: RegistryCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RegistryCommand {
    /// Run a Confluent-compatible schema registry that stores schemas in a Kafka topic
    ///
    /// Schemas are stored in a compacted topic, _schemas by default. Several instances can share the topic: one is the
    /// leader, and the others forward writes to it.
    Serve(ServeArgs),
    /// Print an entry for the user file of `serve --auth`; the password is read from stdin
    User(UserArgs),
    /// Back up a registry to a directory: schemas, ids, references and settings
    Export(ExportArgs),
    /// Restore an export with the same ids and versions, skipping versions that already exist
    Import(ImportArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ServeArgs {
    /// Bootstrap servers of the Kafka cluster.
    #[arg(long, value_name = "HOST:PORT,...")]
    pub(crate) bootstrap_servers: String,
    /// Address to listen on. Any address other than 127.0.0.1 exposes the registry to other machines, so also set
    /// --auth and --tls-cert.
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8081")]
    pub(crate) listen: std::net::SocketAddr,
    /// Topic that stores the schemas.
    #[arg(long, default_value = "_schemas")]
    pub(crate) topic: String,
    /// Kafka client properties file, as for Kafka's command-line tools: security.protocol, sasl.mechanism,
    /// sasl.jaas.config, PEM files. librdkafka property names work too.
    #[arg(long, value_name = "FILE")]
    pub(crate) command_config: Option<PathBuf>,
    /// Authenticate to the brokers with the environment variables that services use, including rotating certificates and tokens
    #[arg(long)]
    pub(crate) login_from_env: bool,
    /// URL that other instances use to reach this one. Default: derived from --listen.
    #[arg(long, value_name = "URL")]
    pub(crate) advertise: Option<String>,
    /// CA certificates (PEM) to trust for connections to other instances, in addition to the system's.
    #[arg(long, value_name = "FILE")]
    pub(crate) tls_ca: Option<PathBuf>,
    /// Never become the leader; forward all writes to the leader.
    #[arg(long)]
    pub(crate) follow: bool,
    #[command(flatten)]
    pub(crate) http: HttpArgs,
}

#[derive(Debug, Args)]
#[command(next_help_heading = "HTTP")]
pub(crate) struct HttpArgs {
    /// Require HTTP basic authentication. Each line of the file is `NAME:BCRYPT-HASH:ROLE`, where ROLE is read, write
    /// or admin.
    #[arg(long, value_name = "FILE", env = "TOPOLOGY_REGISTRY_AUTH")]
    pub(crate) auth: Option<PathBuf>,
    /// Serve TLS with this certificate chain (PEM). The file is reloaded when it changes.
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// Private key of the certificate (PEM).
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub(crate) tls_key: Option<PathBuf>,
    /// Reject all writes with error code 42205.
    #[arg(long)]
    pub(crate) read_only: bool,
    /// Confluent major version whose error codes to use: an incompatible schema is 409 in version 7 and 40901 in
    /// version 8.
    #[arg(long, value_name = "RELEASE", default_value_t = 8, value_parser = clap::value_parser!(u8).range(7..=8))]
    pub(crate) api_level: u8,
    /// Maximum size of a request body: 500kB, 4MiB, or a number of bytes.
    #[arg(long, value_name = "SIZE", default_value = "4MiB", value_parser = size)]
    pub(crate) max_body: usize,
    /// Maximum number of open connections. At the limit, a new connection replaces an idle one.
    #[arg(long, value_name = "NUMBER", default_value = "4096")]
    pub(crate) max_connections: NonZeroU32,
    /// Maximum requests per second from one address; further requests get 429. Default: unlimited.
    #[arg(long, value_name = "NUMBER")]
    pub(crate) rate_limit: Option<NonZeroU32>,
    /// Maximum number of schema checks waiting for a CPU; further requests get 503.
    #[arg(long, value_name = "NUMBER", default_value_t = 256)]
    pub(crate) max_waiting_checks: u16,
    /// Close connections that are idle for this long.
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = duration)]
    pub(crate) idle_timeout: Duration,
}

#[derive(Debug, Args)]
pub(crate) struct UserArgs {
    /// User name.
    pub(crate) name: String,
    /// Role of the user.
    #[arg(long, value_enum, default_value_t = UserRole::Read)]
    pub(crate) role: UserRole,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum UserRole {
    /// Read schemas and check compatibility.
    Read,
    /// Also register and soft-delete schemas.
    Write,
    /// Also change configs and modes, and delete permanently.
    Admin,
}
