//! Arguments of `import`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use topology::convert::Tool;
use topology::import::internal::Pattern;

use super::{Endpoints, Format};

#[derive(Debug, Args)]
#[command(
    override_usage = "topology import [OPTIONS] [DIR]\n       topology import [OPTIONS] --from <TOOL> <FILE>...",
    after_help = "The cluster is not modified. If it requires authentication, use a manifest that defines its \
                  environment:\n  \
                  topology import shop --manifest clusters.yaml --env prod\n\
                  Inside a project, omit DIR to add the topics that it lacks, or the overrides of an environment:\n  \
                  topology import --include 'billing.*'\n  \
                  topology import --env staging --bootstrap-servers staging:9092\n\
                  Files of another tool need no cluster. Skipped items are listed with their line and the reason:\n  \
                  topology import --from strimzi topics.yaml users.yaml"
)]
pub(crate) struct ImportProjectArgs {
    /// Directory to create; its last component is the name of the topology (a-z, 0-9 and -). With `--from`, the files
    /// to read. Default: add to the current project.
    #[arg(value_name = "DIR|FILE")]
    pub(crate) paths: Vec<PathBuf>,
    /// Import the files of another tool instead of a cluster.
    #[arg(long, value_enum, value_name = "TOOL", requires = "paths")]
    pub(crate) from: Option<SourceTool>,
    /// Directory to create for `--from`. Default: write the manifest to the current directory.
    #[arg(short, long, alias = "to", value_name = "DIR", requires = "from")]
    pub(crate) output: Option<PathBuf>,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    /// Import only the topics and subjects that match, with their ACLs, such as 'sales.*'. Can be repeated. An exact name also imports
    /// a topic of another tool.
    #[arg(long, value_name = "PATTERN", value_delimiter = ',', conflicts_with = "from")]
    pub(crate) include: Vec<Pattern>,
    /// Skip the topics and subjects that match. Can be repeated, and overrides `--include`.
    #[arg(long, value_name = "PATTERN", value_delimiter = ',', conflicts_with = "from")]
    pub(crate) exclude: Vec<Pattern>,
    /// Kafka Connect cluster whose connectors to import, instead of the environment's.
    #[arg(long, value_name = "URL", conflicts_with = "from", requires = "paths")]
    pub(crate) connect_url: Option<provision::connection::Url>,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum SourceTool {
    /// JulieOps (formerly Kafka Topology Builder): descriptors and plans.
    Julie,
    /// kafka-gitops: state files.
    KafkaGitops,
    /// Jikkou: resources.
    Jikkou,
    /// Terraform: .tf files or the output of "terraform show -json", for the providers Mongey/kafka and confluentinc/confluent.
    Terraform,
    /// Strimzi: topics, users and connectors.
    Strimzi,
    /// AsyncAPI 2 and 3 with Kafka bindings.
    Asyncapi,
    /// Kafka Connect: connectors as the JSON of its REST API, or as .properties files.
    Connect,
}

impl SourceTool {
    /// The tool that declares topics; `None` for Kafka Connect, which has only connectors.
    pub(crate) fn tool(self) -> Option<Tool> {
        Some(match self {
            Self::Julie => Tool::Julie,
            Self::KafkaGitops => Tool::KafkaGitops,
            Self::Jikkou => Tool::Jikkou,
            Self::Terraform => Tool::Terraform,
            Self::Strimzi => Tool::Strimzi,
            Self::Asyncapi => Tool::Asyncapi,
            Self::Connect => return None,
        })
    }
}
