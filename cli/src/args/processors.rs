//! The words of `processors`: what stream processors keep.

use clap::{Args, Subcommand, ValueEnum};
use records::Point;

use super::{Endpoints, MoveArgs};

#[derive(Debug, Args)]
pub(crate) struct ProcessorsArgs {
    #[command(subcommand)]
    pub(crate) command: ProcessorsCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ProcessorsCommand {
    /// Show the internal topics of a processor, and the watermarks of its stages while it runs
    Describe(ProcessorsDescribeArgs),
    /// Let a processor forget everything that it keeps, and begin anew
    Reset(ProcessorsResetArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ProcessorsDescribeArgs {
    /// The processor.
    #[arg(value_name = "PROCESSOR")]
    pub(crate) processor: String,
    #[arg(long, value_enum, default_value_t = FlowFormat::Human)]
    pub(crate) format: FlowFormat,
    /// Ask the instance with this HTTP port for its watermarks; repeat it for each instance. Default: those that `up` runs.
    #[arg(long, value_name = "HOST:PORT")]
    pub(crate) at: Vec<String>,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FlowFormat {
    /// Text for people.
    Human,
    /// One JSON document on stdout.
    Json,
    /// The whole flow as a Mermaid flowchart, which Markdown viewers draw.
    Mermaid,
}

#[derive(Debug, Args)]
#[command(
    after_help = "The topics that the processor has for itself are deleted and made again, and it reads its sources from \
                        --to on. What it has written to other topics stays: whoever reads those sees the new results \
                        after the old ones."
)]
pub(crate) struct ProcessorsResetArgs {
    /// The processor.
    #[arg(value_name = "PROCESSOR")]
    pub(crate) processor: String,
    /// Where it begins in its sources: `earliest`, `latest`, a duration such as `2h` (so long ago), or a time such as
    /// `2026-03-01T09:30:00Z`.
    #[arg(long, value_name = "POINT", default_value = "earliest", allow_hyphen_values = true)]
    pub(crate) to: Point,
    /// Do not ask.
    #[arg(short, long)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) moving: MoveArgs,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
