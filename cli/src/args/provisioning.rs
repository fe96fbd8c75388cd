//! Arguments of `plan`, `apply` and the other provisioning commands.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use provision::internal::Selector;

use super::{Endpoints, Format, size};

/// Options that allow deletions.
#[derive(Clone, Debug, Args)]
pub(crate) struct Deletion {
    /// Delete the topics, subjects, ACLs, users, quotas and connectors that this manifest owns and no longer declares.
    #[arg(long, group = "deletes")]
    pub(crate) delete: bool,
    /// Allow deleting these topics, including their records and committed offsets.
    #[arg(long, value_name = "TOPIC,...", value_delimiter = ',', requires = "deletes")]
    pub(crate) accept_loss: Vec<String>,
    /// Delete subjects permanently: all that are deleted, or only these, which may have been soft-deleted before.
    #[arg(long, value_name = "SUBJECT,...", value_delimiter = ',', num_args = 0..=1, require_equals = true)]
    #[arg(requires = "deletes")]
    pub(crate) purge: Option<Vec<String>>,
}

/// The replication throttle.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct ThrottleArgs {
    /// Throttle replication during reassignment to this many bytes per second per broker, such as 50MB.
    #[arg(long, value_name = "SIZE", value_parser = size)]
    throttle: Option<usize>,
}

impl ThrottleArgs {
    /// Bytes per second; `None` means unlimited.
    pub(crate) fn rate(self) -> Option<u64> {
        self.throttle.map(|bytes| bytes as u64)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum PlanFormat {
    /// Human-readable text.
    Human,
    /// One JSON document on stdout.
    Json,
    /// A comment for a pull request.
    Markdown,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
                        topology plan --env prod\n  \
                        topology plan --format markdown --against origin/main   for a pull request\n  \
                        topology plan --delete --output plan.json               to apply after a review")]
pub(crate) struct PlanArgs {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    /// Output format.
    #[arg(long, value_enum, default_value_t = PlanFormat::Human)]
    pub(crate) format: PlanFormat,
    /// Also report the findings of `lint --against` for a git revision, and exit with 1 if one is an error.
    #[arg(long, value_name = "REVISION")]
    pub(crate) against: Option<String>,
    /// Save the plan to a file for `apply FILE`.
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    /// Exit with 2 if there are changes, or with 3 if there are none but some resources could not be read.
    #[arg(long)]
    pub(crate) detailed_exitcode: bool,
    #[command(flatten)]
    pub(crate) deletion: Deletion,
    #[command(flatten)]
    pub(crate) throttle: ThrottleArgs,
    /// Preview the changes that `destroy` would make.
    #[arg(long, group = "deletes")]
    pub(crate) destroy: bool,
    /// Limit the plan to these resources and their dependencies, such as `topic:orders*`. Can be repeated. The kinds are
    /// topic, subject, acl (by principal), user, quota and connector.
    #[arg(long, value_name = "[KIND:]PATTERN", conflicts_with = "destroy")]
    pub(crate) target: Vec<Selector>,
    /// Compare everything except connectors, without contacting Kafka Connect.
    #[arg(long, conflicts_with_all = ["output", "delete"])]
    pub(crate) skip_connectors: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
                        topology apply --env prod\n  \
                        topology apply --strict --yes               in a pipeline\n  \
                        topology apply --target 'topic:orders*'     only these topics\n  \
                        topology apply plan.json                    a reviewed plan")]
pub(crate) struct ApplyArgs {
    /// Plan saved by `plan --output`. Default: compute and show a new plan.
    pub(crate) plan: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
    #[command(flatten)]
    pub(crate) deletion: Deletion,
    #[command(flatten)]
    pub(crate) throttle: ThrottleArgs,
    /// Limit the plan to these resources and their dependencies, such as `topic:orders*`. Can be repeated. The kinds are
    /// topic, subject, acl (by principal), user, quota and connector.
    #[arg(long, value_name = "[KIND:]PATTERN", conflicts_with = "plan")]
    pub(crate) target: Vec<Selector>,
    /// Refuse a checkout that does not contain the last applied commit, and a loss of records that no saved plan has shown.
    #[arg(long)]
    pub(crate) strict: bool,
    /// Replace this commit, which was applied last, although the checkout does not contain it, as in a rollback.
    #[arg(long, value_name = "COMMIT", value_parser = commit_digits)]
    pub(crate) supersede: Option<String>,
    /// Let the next rollout delete these stored values when it migrates, such as `report.totals.average`.
    #[arg(long, value_name = "PROCESSOR.STAGE.FIELD,...", value_delimiter = ',')]
    pub(crate) delete_values: Vec<String>,
    /// Apply everything except connectors, without contacting Kafka Connect.
    #[arg(long, conflicts_with_all = ["plan", "delete"])]
    pub(crate) skip_connectors: bool,
}

/// Options of the commands that apply a plan.
#[derive(Debug, Args)]
pub(crate) struct ExecutionArgs {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    /// Do not prompt for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Show the plan without applying it.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Maximum number of requests in flight.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub(crate) parallelism: u16,
}

#[derive(Debug, Args)]
#[command(after_help = "Resources that existed before the first apply, or that others created, are not deleted.\n\
                        Use `plan --destroy --output FILE` to save the plan for review.")]
pub(crate) struct DestroyArgs {
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
    /// Allow deleting these topics, including their records and committed offsets.
    #[arg(long, value_name = "TOPIC,...", value_delimiter = ',')]
    pub(crate) accept_loss: Vec<String>,
    /// Delete subjects permanently: all that are deleted, or only these, which may have been soft-deleted before.
    #[arg(long, value_name = "SUBJECT,...", value_delimiter = ',', num_args = 0..=1, require_equals = true)]
    pub(crate) purge: Option<Vec<String>>,
    /// Delete everything except connectors, without contacting Kafka Connect.
    #[arg(long)]
    pub(crate) skip_connectors: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
                        topology adopt                     everything that is declared and exists\n  \
                        topology adopt orders User:etl     a topic, and the ACLs of a principal")]
pub(crate) struct AdoptArgs {
    /// Topics, subjects, or principals whose ACLs to adopt. Default: all declared resources that exist, including ACLs.
    #[arg(value_name = "NAME")]
    pub(crate) names: Vec<String>,
    /// Also take over the resources that the named manifest owns, such as an earlier name or another version of the
    /// current manifest.
    #[arg(long, value_name = "MANIFEST")]
    pub(crate) from: Option<String>,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ReleaseArgs {
    /// Topics, subjects, or principals whose ACLs to release.
    #[arg(value_name = "NAME", required_unless_present = "all")]
    pub(crate) names: Vec<String>,
    /// Release all resources that the manifest owns, including ACLs.
    #[arg(long, conflicts_with = "names")]
    pub(crate) all: bool,
    /// Do not release ownership. Instead, remove the record that the named manifest uses the topics as external topics,
    /// so that they can be deleted.
    #[arg(long, value_name = "MANIFEST")]
    pub(crate) declared_by: Option<String>,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
                        topology drift --env prod --detailed-exitcode   in a scheduled job\n  \
                        topology drift --accept orders                  keep the ACLs that others added")]
pub(crate) struct DriftArgs {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    /// Exit with 2 if there is drift.
    #[arg(long)]
    pub(crate) detailed_exitcode: bool,
    /// Accept the current ACLs of these topics, and the versions and settings of these subjects; without a name, of all.
    /// For a connector, reset its list of active topics.
    #[arg(long, value_name = "NAME", num_args = 0..)]
    pub(crate) accept: Option<Vec<String>>,
    /// Also exit with 3 if the ACLs on a topic cannot be listed, or a resource has no baseline.
    #[arg(long)]
    pub(crate) strict: bool,
}

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(after_help = "The cluster stores the last 50 runs across all manifests.")]
pub(crate) struct RunsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<RunsCommand>,
    #[command(flatten)]
    pub(crate) listing: RunsListing,
}

/// Options shared by `runs` and `runs show`.
#[derive(Debug, Args)]
pub(crate) struct RunsListing {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RunsCommand {
    /// Show the steps of a run and the result of each
    Show {
        /// Run id, or a prefix of it.
        run: String,
        #[command(flatten)]
        listing: RunsListing,
    },
}

#[derive(Debug, Args)]
#[command(
    after_help = "Only resources that have not changed since the run are reverted. `topology runs` lists the runs."
)]
pub(crate) struct UndoArgs {
    /// Run id, or a prefix of it.
    pub(crate) run: String,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
    #[command(flatten)]
    pub(crate) throttle: ThrottleArgs,
    /// Allow deleting these topics that the run created, including their records and committed offsets.
    #[arg(long, value_name = "TOPIC,...", value_delimiter = ',')]
    pub(crate) accept_loss: Vec<String>,
}

#[derive(Debug, Args)]
#[command(after_help = "Changes nothing. Exits with 3 if a check has the status `error`.")]
pub(crate) struct DoctorArgs {
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

/// Accepts only a hash: a branch name in a pipeline would supersede every later commit too.
fn commit_digits(text: &str) -> Result<String, &'static str> {
    let is_hash = text.len() >= 7 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_hash { Ok(text.to_ascii_lowercase()) } else { Err("give at least 7 digits of the commit's hash") }
}
