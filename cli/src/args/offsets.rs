//! Arguments of `offsets`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use records::{Place, Point};

use super::{Endpoints, Format};

#[derive(Debug, Args)]
pub(crate) struct OffsetsArgs {
    #[command(subcommand)]
    pub(crate) command: OffsetsCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum OffsetsCommand {
    /// Show the committed offset, end offset and lag of each partition
    Show(OffsetsShowArgs),
    /// Reset the committed offsets of a service or consumer group
    Reset(OffsetsResetArgs),
    /// Skip the record that a service is stuck on
    Skip(OffsetsSkipArgs),
    /// Export committed offsets to a file
    Export(OffsetsExportArgs),
    /// Import committed offsets from a file
    Import(OffsetsImportArgs),
}

/// Options of the commands that change committed offsets.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct OffsetChangeArgs {
    /// Show the result without changing anything.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Stop a sink connector, or a service that `up` runs, and start it again afterwards. Offsets can change only while
    /// the group is inactive.
    #[arg(long)]
    pub(crate) restart: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

#[derive(Debug, Args)]
pub(crate) struct OffsetsShowArgs {
    /// Service or consumer group. Default: all services that consume.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: Option<String>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct OffsetsResetArgs {
    /// Service or consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    /// Target: `earliest`, `latest`, `-N` or `+N` relative to the committed offset, a duration such as `10m` (that long
    /// ago), a timestamp such as `2026-03-01T09:30:00Z`, or an offset (for a single partition).
    #[arg(long, value_name = "POINT", allow_hyphen_values = true)]
    pub(crate) to: Point,
    /// Only this topic.
    #[arg(long)]
    pub(crate) topic: Option<String>,
    /// Only this partition. Can be repeated.
    #[arg(long, value_name = "NUMBER", requires = "topic")]
    pub(crate) partition: Vec<i32>,
    #[command(flatten)]
    pub(crate) change: OffsetChangeArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct OffsetsSkipArgs {
    /// Service or consumer group.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: String,
    /// Record to skip, as shown in the service's log, such as `orders:3:1234`.
    #[arg(value_name = "TOPIC:PARTITION:OFFSET", required_unless_present = "topic")]
    pub(crate) record: Option<Place>,
    /// Topic of the record; an alternative to TOPIC:PARTITION:OFFSET.
    #[arg(long, conflicts_with = "record", requires_all = ["partition", "offset"])]
    pub(crate) topic: Option<String>,
    /// Partition of the record.
    #[arg(long, value_name = "NUMBER", requires = "topic")]
    pub(crate) partition: Option<i32>,
    /// Offset of the record.
    #[arg(long, value_name = "NUMBER", requires = "topic")]
    pub(crate) offset: Option<i64>,
    /// Position of the record in its pack, from 0, as shown in the processor's error. The processor skips only this
    /// record, and only if it fails again.
    #[arg(long, value_name = "NUMBER")]
    pub(crate) index: Option<usize>,
    #[command(flatten)]
    pub(crate) change: OffsetChangeArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct OffsetsExportArgs {
    /// Service or consumer group. Default: all services that consume.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: Option<String>,
    /// File to write. Default: stdout.
    #[arg(short = 'o', long = "output", alias = "file", value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct OffsetsImportArgs {
    /// Service or consumer group. Default: all groups in the file.
    #[arg(value_name = "SERVICE")]
    pub(crate) service: Option<String>,
    /// File written by `offsets export`. Default: stdin.
    #[arg(long, value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) change: OffsetChangeArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
