//! Arguments of `processors`.

use clap::{Args, Subcommand, ValueEnum};
use codec::internal::adoption::StatedOffset;
use records::Point;

use super::{Endpoints, OffsetChangeArgs, QueryArgs};

#[derive(Debug, Args)]
pub(crate) struct ProcessorsArgs {
    #[command(subcommand)]
    pub(crate) command: ProcessorsCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ProcessorsCommand {
    /// Show the internal topics of a processor and, if it is running, the watermark of each stage
    Describe(ProcessorsDescribeArgs),
    /// Query the state stores of a running processor (interactive queries)
    Query(QueryArgs),
    /// Delete the state of a processor and reset its offsets
    Reset(ProcessorsResetArgs),
    /// Move the state of a processor into partitions that were added to its source topics
    Repartition(ProcessorsRepartitionArgs),
    /// Adopt the state of a processor or an aggregate that was copied from another cluster
    Adopt(ProcessorsAdoptArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ProcessorsDescribeArgs {
    /// Name of the processor.
    #[arg(value_name = "PROCESSOR")]
    pub(crate) processor: String,
    /// Output format.
    #[arg(long, value_enum, default_value_t = FlowFormat::Human)]
    pub(crate) format: FlowFormat,
    /// HTTP address of an instance to read watermarks from; repeat for each instance. Default: the instances that `up`
    /// runs.
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) at: Vec<String>,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FlowFormat {
    /// Human-readable text.
    Human,
    /// One JSON document on stdout.
    Json,
    /// The flow as a Mermaid flowchart.
    Mermaid,
}

#[derive(Debug, Args)]
#[command(
    after_help = "Deletes and recreates the processor's internal topics, and resets its source offsets to --to. \
                  Records that it already wrote to other topics are not deleted, so downstream consumers see the new \
                  results after the old ones."
)]
pub(crate) struct ProcessorsResetArgs {
    /// Name of the processor.
    #[arg(value_name = "PROCESSOR")]
    pub(crate) processor: String,
    /// Where to start in the source topics: `earliest`, `latest`, a duration such as `2h` (that long ago), or a
    /// timestamp such as `2026-03-01T09:30:00Z`.
    #[arg(long, value_name = "POINT", default_value = "earliest", allow_hyphen_values = true)]
    pub(crate) to: Point,
    /// Do not prompt for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) change: OffsetChangeArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
#[command(
    after_help = "Run it after `topology apply` has raised the partition count to a multiple of the old one. It builds the \
                  processor, checks that no unread record needs the state in its old partition, and moves each partition in one \
                  transaction. If it is interrupted, run it again."
)]
pub(crate) struct ProcessorsRepartitionArgs {
    /// Name of the processor.
    #[arg(value_name = "PROCESSOR")]
    pub(crate) processor: String,
    /// Accept the new partition count without moving any state. Keys that producers now send to another partition
    /// restart with empty state.
    #[arg(long)]
    pub(crate) no_move: bool,
    #[command(flatten)]
    pub(crate) change: OffsetChangeArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
#[command(
    after_help = "Run it on the new cluster, after the service has stopped without lag on the old one and the mirror has \
                  copied every record. It builds the service, and sets its offsets in one transaction. Records before \
                  those offsets, and all records in internal topics, count as processed."
)]
pub(crate) struct ProcessorsAdoptArgs {
    /// Name of the processor or the aggregate.
    #[arg(value_name = "PROCESSOR")]
    pub(crate) processor: String,
    /// Where to continue in the source partitions that have no --offset.
    #[arg(long, value_name = "POINT", value_parser = ["latest"], required_unless_present = "offset")]
    pub(crate) to: Option<String>,
    /// The first record of a source partition that the state does not include; repeat for each partition.
    #[arg(long, value_name = "TOPIC:PARTITION:OFFSET")]
    pub(crate) offset: Vec<StatedOffset>,
    /// Adopt the state even if it seems to lack records before these offsets.
    #[arg(long)]
    pub(crate) force: bool,
    #[command(flatten)]
    pub(crate) change: OffsetChangeArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
