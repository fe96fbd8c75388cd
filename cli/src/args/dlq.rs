//! Arguments of `dlq`.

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
    /// List dead-lettered records with their errors
    List(DlqListArgs),
    /// Show the key, value and headers of dead-lettered records
    Show(DlqShowArgs),
    /// Send dead-lettered records back to the service; other consumers do not see them
    Replay(DlqReplayArgs),
    /// Permanently delete the dead-lettered records of a service
    Purge(DlqPurgeArgs),
}

/// Selects DLQ records.
#[derive(Debug, Args)]
pub(crate) struct DlqSelection {
    /// Only the DLQ entries for these source records, such as `orders:3:1234`.
    #[arg(value_name = "TOPIC:PARTITION:OFFSET")]
    pub(crate) records: Vec<Place>,
    /// Only this kind of failure: `poison`, `rejected`, `failed`, `panicked`, `refused` or `oversized`. Can be
    /// repeated.
    #[arg(long)]
    pub(crate) kind: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct DlqListArgs {
    /// Service or consumer group. Default: all services with a dead-letter queue.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: Option<String>,
    #[command(flatten)]
    pub(crate) selection: DlqSelection,
    /// Output format. `json` prints one object per line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct DlqShowArgs {
    /// Service or consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    #[command(flatten)]
    pub(crate) selection: DlqSelection,
    /// Output format. `json` prints one object per line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct DlqReplayArgs {
    /// Service or consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    #[command(flatten)]
    pub(crate) selection: DlqSelection,
    /// Include records that were already replayed.
    #[arg(long)]
    pub(crate) again: bool,
    /// Count the matching records without replaying them.
    #[arg(long)]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct DlqPurgeArgs {
    /// Service or consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    /// Do not prompt for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Count the records without deleting them.
    #[arg(long)]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
