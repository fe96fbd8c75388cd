//! Arguments of `access`.

use clap::{Args, Subcommand, ValueEnum};

use super::{Endpoints, Format};

#[derive(Debug, Args)]
#[command(after_help = "The answer is based on the manifest. If the cluster is reachable, its ACLs are checked too.")]
pub(crate) struct AccessArgs {
    #[command(subcommand)]
    pub(crate) command: AccessCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AccessCommand {
    /// List the principals that can read or write a topic
    WhoCan(WhoCanArgs),
    /// List the ACLs of a principal or service, with the reason for each
    Why(WhyArgs),
}

#[derive(Debug, Args)]
pub(crate) struct WhoCanArgs {
    /// Operation on the topic.
    #[arg(value_enum, value_name = "OPERATION")]
    pub(crate) operation: TopicOperation,
    /// Name of the topic.
    pub(crate) topic: String,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

/// An operation on a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum TopicOperation {
    Read,
    Write,
}

#[derive(Debug, Args)]
pub(crate) struct WhyArgs {
    /// Principal, such as `User:analytics`, or the name of a service.
    #[arg(value_name = "PRINCIPAL")]
    pub(crate) who: String,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}
