//! The words of `console`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::Args;

use super::Endpoints;

#[derive(Debug, Args)]
#[command(
    after_help = "Without a token, only this machine is answered. From another one: ssh -L 8090:127.0.0.1:8090 HOST"
)]
pub(crate) struct ConsoleArgs {
    /// The port. Without it, 8090, or a free one where that is taken.
    #[arg(long, value_name = "PORT")]
    pub(crate) port: Option<u16>,
    /// The address to listen on. Any but this machine's own needs a token in the variable `TOPOLOGY_CONSOLE_TOKEN`.
    #[arg(long, value_name = "IP", default_value = "127.0.0.1")]
    pub(crate) listen: IpAddr,
    /// Encrypt with this certificate, and the ones that lead to its authority: PEM. Read again when it changes.
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// The certificate's private key: PEM.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub(crate) tls_key: Option<PathBuf>,
    /// Let whoever sees the pages move consumer groups and partitions, restart services, replay dead letters and elect leaders. Without it, they only show.
    #[arg(long)]
    pub(crate) allow_writes: bool,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
