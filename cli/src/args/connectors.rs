//! Arguments of `connectors`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::{Endpoints, Format};

#[derive(Debug, Args)]
pub(crate) struct ConnectorsArgs {
    #[command(subcommand)]
    pub(crate) command: ConnectorsCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ConnectorsCommand {
    /// Show the status of connectors and their tasks, the lag of sinks, and the progress of sources
    Status(ConnectorsStatusArgs),
    /// Write the JSON Schemas of the tables that sources list, from their databases
    Schemas(ConnectorsSchemasArgs),
    /// Pause a connector and its tasks
    Pause(ConnectorChangeArgs),
    /// Stop a connector and remove its tasks, which closes their connections
    Stop(ConnectorChangeArgs),
    /// Resume a paused or stopped connector, and wait until its tasks run
    Resume(ConnectorChangeArgs),
    /// Restart the failed tasks of a connector, and wait until they run
    Restart(ConnectorsRestartArgs),
    /// Show the committed offsets of a connector
    Offsets(ConnectorArgs),
    /// Copy the tables of a source again, and delete the rows that only their topics have
    Snapshot(ConnectorsSnapshotArgs),
    /// Set the offsets of a source from a JSON file
    SetOffsets(ConnectorsSetOffsetsArgs),
    /// Delete the offsets of a connector, so that it reads everything again
    Reset(ConnectorsResetArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ConnectorsStatusArgs {
    /// Show only this connector, with its tasks and their stack traces. Default: all connectors.
    #[arg(value_name = "CONNECTOR")]
    pub(crate) connector: Option<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct ConnectorsSchemasArgs {
    /// Read only the tables of this source. Default: all sources that have `tables`.
    #[arg(value_name = "CONNECTOR")]
    pub(crate) connector: Option<String>,
    /// Write nothing, and exit with 1 if a file is missing or outdated.
    #[arg(long)]
    pub(crate) check: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

#[derive(Debug, Args)]
pub(crate) struct ConnectorsSnapshotArgs {
    #[command(flatten)]
    pub(crate) connector: ConnectorArgs,
    /// Tables, as `tables` lists them. Default: all of them.
    #[arg(value_name = "TABLE")]
    pub(crate) tables: Vec<String>,
}

/// Options of the commands that work on one connector.
#[derive(Debug, Args)]
pub(crate) struct ConnectorArgs {
    /// Name of the connector.
    #[arg(value_name = "CONNECTOR")]
    pub(crate) name: String,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct ConnectorChangeArgs {
    /// Show the result without changing anything.
    #[arg(long)]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) connector: ConnectorArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ConnectorsRestartArgs {
    /// Also restart the connector and the tasks that are running, so that they read their secrets again.
    #[arg(long)]
    pub(crate) all: bool,
    #[command(flatten)]
    pub(crate) change: ConnectorChangeArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ConnectorsSetOffsetsArgs {
    /// Do not prompt for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) change: ConnectorChangeArgs,
    /// The new offsets, as `connectors offsets --format json` prints them. Default: stdin.
    #[arg(value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
}

#[derive(Debug, Args)]
#[command(
    after_help = "Stops the connector, deletes its offsets, and restores its previous state. What it has already written is not \
                  deleted. To move a sink to another position, use `topology offsets reset`."
)]
pub(crate) struct ConnectorsResetArgs {
    /// Do not prompt for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) change: ConnectorChangeArgs,
}
