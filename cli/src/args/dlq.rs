//! The words of `dlq`: dead letters.

use clap::{Args, Subcommand};
use records::Place;

use super::{Endpoints, Format};

#[derive(Debug, Args)]
pub(crate) struct DlqArgs {
    #[command(subcommand)]
    pub(crate) command: DlqCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DlqCommand {
    /// List the records that services have given up, and why
    List(DlqListArgs),
    /// Show them whole: key, value, headers
    Show(DlqShowArgs),
    /// Let the service handle them again; nobody else sees them
    Replay(DlqReplayArgs),
    /// Delete them for good
    Purge(DlqPurgeArgs),
}

/// Which dead letters are meant.
#[derive(Debug, Args)]
pub(crate) struct Chosen {
    /// Only those of these records, such as `orders:3:1234`.
    #[arg(value_name = "TOPIC:PARTITION:OFFSET")]
    pub(crate) records: Vec<Place>,
    /// Only those that failed so: `poison`, `rejected`, `failed`, `panicked`, `refused` or `oversized`. Several are allowed.
    #[arg(long)]
    pub(crate) kind: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct DlqListArgs {
    /// The service, or any consumer group. Default: all services that keep dead letters.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: Option<String>,
    #[command(flatten)]
    pub(crate) chosen: Chosen,
    /// `json` gives one object a line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct DlqShowArgs {
    /// The service, or any consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    #[command(flatten)]
    pub(crate) chosen: Chosen,
    /// `json` gives one object a line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct DlqReplayArgs {
    /// The service, or any consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    #[command(flatten)]
    pub(crate) chosen: Chosen,
    /// Also those that were replayed before.
    #[arg(long)]
    pub(crate) again: bool,
    /// Say how many it would be, and change nothing.
    #[arg(long)]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct DlqPurgeArgs {
    /// The service, or any consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    /// Do not ask.
    #[arg(short, long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
