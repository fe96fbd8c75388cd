//! Arguments of `registry export` and `registry import`.

use std::path::PathBuf;

use clap::Args;
use provision::connection::Url;

use super::Format;

/// Options for connecting to a registry.
#[derive(Clone, Debug, Args)]
pub(crate) struct RegistryAddress {
    /// URL of the registry: `topology registry serve`, Confluent, Karapace, Apicurio (…/apis/ccompat/v7) or Redpanda.
    /// Credentials are read from `TOPOLOGY_SCHEMA_REGISTRY_USERNAME` and `TOPOLOGY_SCHEMA_REGISTRY_PASSWORD`.
    #[arg(long, value_name = "URL", env = "TOPOLOGY_SCHEMA_REGISTRY_URL", hide_env_values = true)]
    pub(crate) registry_url: Url,
    /// CA certificates (PEM) to trust in addition to the system's.
    #[arg(long, value_name = "FILE")]
    pub(crate) ca_file: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    #[command(flatten)]
    pub(crate) registry: RegistryAddress,
    /// Directory to write. It must be new, empty or an earlier export, which is replaced entirely.
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
    /// Only subjects with this prefix; `:.staging:` selects a context. Default: all subjects of all contexts.
    #[arg(long, value_name = "PREFIX", default_value = ":*:", hide_default_value = true)]
    pub(crate) subject_prefix: String,
}

#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    #[command(flatten)]
    pub(crate) registry: RegistryAddress,
    /// Directory written by `registry export`.
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
    /// Show the changes without applying them.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not import configs and modes.
    #[arg(long)]
    pub(crate) no_settings: bool,
    /// Do not prompt for confirmation.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}
