//! The words of `plan`, `apply` and what is like them.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::{Endpoints, Format, size};

/// What may go.
#[derive(Clone, Debug, Args)]
pub(crate) struct Deletion {
    /// Delete the topics, subjects, ACLs, users and quotas that this manifest owns and no longer declares.
    #[arg(long, group = "deletes")]
    pub(crate) delete: bool,
    /// Let these topics go with their records, and with the positions that groups have in them.
    #[arg(long, value_name = "TOPIC,...", value_delimiter = ',', requires = "deletes")]
    pub(crate) accept_loss: Vec<String>,
}

/// How fast replicas are copied.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct Pace {
    /// Copy replicas to other brokers with at most so many bytes a second for each broker, such as 50MB.
    #[arg(long, value_name = "SIZE", value_parser = size)]
    throttle: Option<usize>,
}

impl Pace {
    /// Bytes a second; as many as there can be if absent.
    pub(crate) fn rate(self) -> Option<u64> {
        self.throttle.map(|bytes| bytes as u64)
    }
}

#[derive(Debug, Args)]
pub(crate) struct PlanArgs {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    /// Write the plan to a file that `apply FILE` executes.
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    /// Exit with 2 if there are changes, and with 3 if there are none but something could not be read.
    #[arg(long)]
    pub(crate) detailed_exitcode: bool,
    #[command(flatten)]
    pub(crate) deletion: Deletion,
    #[command(flatten)]
    pub(crate) pace: Pace,
    /// Plan what `destroy` does.
    #[arg(long, group = "deletes")]
    pub(crate) destroy: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ApplyArgs {
    /// A plan written by `plan --output`; without it, a new plan is made and shown.
    pub(crate) plan: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) execution: Execution,
    #[command(flatten)]
    pub(crate) deletion: Deletion,
    #[command(flatten)]
    pub(crate) pace: Pace,
}

/// Where and how a plan is carried out.
#[derive(Debug, Args)]
pub(crate) struct Execution {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    /// Do not ask.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// How many requests may be under way at once.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub(crate) parallelism: u16,
}

#[derive(Debug, Args)]
#[command(after_help = "What was there before the manifest was applied, and what others have made, stays.\n\
                        `plan --destroy --output FILE` saves the plan for a review.")]
pub(crate) struct DestroyArgs {
    #[command(flatten)]
    pub(crate) execution: Execution,
    /// Let these topics go with their records, and with the positions that groups have in them.
    #[arg(long, value_name = "TOPIC,...", value_delimiter = ',')]
    pub(crate) accept_loss: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct AdoptArgs {
    /// The topics and subjects. Without any, all that is declared and there, with its rights.
    #[arg(value_name = "NAME")]
    pub(crate) names: Vec<String>,
    /// Take it from this manifest too, which has another name or another version of this one.
    #[arg(long, value_name = "MANIFEST")]
    pub(crate) from: Option<String>,
    #[command(flatten)]
    pub(crate) execution: Execution,
}

#[derive(Debug, Args)]
pub(crate) struct ReleaseArgs {
    /// The topics and subjects.
    #[arg(value_name = "NAME", required_unless_present = "all")]
    pub(crate) names: Vec<String>,
    /// Everything that the manifest has made, with its rights.
    #[arg(long, conflicts_with = "names")]
    pub(crate) all: bool,
    #[command(flatten)]
    pub(crate) execution: Execution,
}

#[derive(Debug, Args)]
pub(crate) struct DriftArgs {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    /// Exit with 2 where something has changed.
    #[arg(long)]
    pub(crate) detailed_exitcode: bool,
}

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(after_help = "The cluster remembers the last 50 runs of all manifests.")]
pub(crate) struct RunsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<RunsCommand>,
    #[command(flatten)]
    pub(crate) listing: RunsListing,
}

/// Where runs are asked for, and how they are shown.
#[derive(Debug, Args)]
pub(crate) struct RunsListing {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RunsCommand {
    /// Show the steps of a run, and what came of each
    Show {
        /// The run: its name, or how that begins.
        run: String,
        #[command(flatten)]
        listing: RunsListing,
    },
}

#[derive(Debug, Args)]
#[command(after_help = "Only what still is as the run has left it goes back. `topology runs` lists the runs.")]
pub(crate) struct UndoArgs {
    /// The run: its name, or how that begins.
    pub(crate) run: String,
    #[command(flatten)]
    pub(crate) execution: Execution,
    #[command(flatten)]
    pub(crate) pace: Pace,
    /// Let these topics, which the run has made, go with their records and with the positions that groups have in them.
    #[arg(long, value_name = "TOPIC,...", value_delimiter = ',')]
    pub(crate) accept_loss: Vec<String>,
}
