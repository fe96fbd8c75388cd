//! Arguments of `console`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::Args;

use super::Endpoints;

#[derive(Debug, Args)]
#[command(
    after_help = "Without a token, the console accepts only local connections. To reach it from another machine, use \
                  an SSH tunnel: ssh -L 8090:127.0.0.1:8090 HOST"
)]
pub(crate) struct ConsoleArgs {
    /// Port to listen on. Default: 8090, or a free port if 8090 is taken.
    #[arg(long, value_name = "PORT")]
    pub(crate) port: Option<u16>,
    /// Address to listen on. A non-loopback address requires a token in `TOPOLOGY_CONSOLE_TOKEN`.
    #[arg(long, value_name = "IP", default_value = "127.0.0.1")]
    pub(crate) listen: IpAddr,
    /// The URL at which browsers reach the console through a reverse proxy, such as `https://ops.example.com/kafka`,
    /// or only its path prefix. The proxy may strip the prefix or pass it on.
    #[arg(long, value_name = "URL", env = "TOPOLOGY_CONSOLE_EXTERNAL_URL", hide_env_values = true)]
    pub(crate) external_url: Option<String>,
    /// Serve TLS with this certificate chain (PEM). The file is reloaded when it changes.
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// Private key of the certificate (PEM).
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub(crate) tls_key: Option<PathBuf>,
    /// Allow console users to reset offsets, reassign partitions, restart services, operate connectors, produce
    /// records, replay DLQ records and elect leaders. By default the console is read-only.
    #[arg(long)]
    pub(crate) allow_writes: bool,
    /// Connect with the `TOPOLOGY_*` variables of a service instead of the environment's addresses and credentials.
    /// Kafka Connect is at `TOPOLOGY_CONNECT_URL`.
    #[arg(long)]
    pub(crate) login_from_env: bool,
    /// Read the metrics and the state of a service at this address, such as `billing=http://billing.internal:8080`.
    /// Repeat it for each service or instance. A host name with several addresses means several instances. The token
    /// for state queries is read from `TOPOLOGY_HTTP_TOKEN`. Default: the processes of `topology up`.
    #[arg(
        long = "service",
        value_name = "NAME=URL",
        env = "TOPOLOGY_CONSOLE_SERVICES",
        hide_env_values = true,
        value_delimiter = ','
    )]
    pub(crate) services: Vec<String>,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
