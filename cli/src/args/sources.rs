//! The words of `import`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use topology::convert::Tool;

use super::{Endpoints, Format};

#[derive(Debug, Args)]
#[command(
    override_usage = "topology import [OPTIONS] <FOLDER>\n       topology import [OPTIONS] --from <TOOL> <FILE>...",
    after_help = "Nothing on the cluster is changed. Where it asks for a password, import with a manifest that has its environment:\n  \
                        topology import shop --manifest clusters.yaml --env prod\n\
                  With the files of another tool no cluster is needed. What cannot be carried over is listed with its line and the reason:\n  \
                        topology import --from strimzi topics.yaml users.yaml"
)]
pub(crate) struct ImportProjectArgs {
    /// The folder to make; its last part names the topology (a-z, 0-9 and -). With `--from`, the files to read.
    #[arg(required = true, value_name = "FOLDER|FILE")]
    pub(crate) paths: Vec<PathBuf>,
    /// Read the files of another tool, and no cluster.
    #[arg(long, value_enum, value_name = "TOOL")]
    pub(crate) from: Option<SourceTool>,
    /// The folder to make of these files. Without it, the manifest comes into this one.
    #[arg(long, value_name = "FOLDER", requires = "from")]
    pub(crate) to: Option<PathBuf>,
    /// How to tell what is left out of these files.
    #[arg(long, value_enum, default_value_t = Format::Human, requires = "from")]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum SourceTool {
    /// JulieOps, once the Kafka Topology Builder: descriptors and plans.
    Julie,
    /// kafka-gitops: state files.
    KafkaGitops,
    /// Jikkou: resources.
    Jikkou,
    /// Terraform: .tf files or the output of "terraform show -json", for the providers Mongey/kafka and confluentinc/confluent.
    Terraform,
    /// Strimzi: topics and users.
    Strimzi,
    /// AsyncAPI 2 and 3, with bindings for Kafka.
    Asyncapi,
}

impl From<SourceTool> for Tool {
    fn from(tool: SourceTool) -> Self {
        match tool {
            SourceTool::Julie => Self::Julie,
            SourceTool::KafkaGitops => Self::KafkaGitops,
            SourceTool::Jikkou => Self::Jikkou,
            SourceTool::Terraform => Self::Terraform,
            SourceTool::Strimzi => Self::Strimzi,
            SourceTool::Asyncapi => Self::Asyncapi,
        }
    }
}
