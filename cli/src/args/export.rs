//! Arguments of `export`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use export::internal::kubernetes::Namespace;
use export::{Credentials, ImagePattern};

#[derive(Debug, Subcommand)]
pub(crate) enum ExportCommand {
    /// Write a Grafana dashboard and Prometheus alert rules for the console and service metrics
    Grafana {
        /// Directory for `dashboard.json` and `alerts.yaml`. Existing files are overwritten.
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        /// Where you publish the directory `docs` of the manual. Each alert links to its remedy there.
        #[arg(long, value_name = "URL", default_value = "docs", value_parser = manual_url)]
        manual_url: String,
    },
    /// Write Kubernetes resources: workloads, KEDA autoscaling, and Strimzi clusters, topics and users
    #[command(after_help = "Examples:\n  topology export kubernetes --namespace shop | kubectl apply -f -\n  \
                            topology export kubernetes --env prod --image registry.example.com/shop/{service}:1.4.0 -o deploy")]
    Kubernetes {
        /// Namespace of the resources. Autoscaling needs it if the brokers have a short Service name.
        #[arg(short, long, value_name = "NAME")]
        namespace: Option<Namespace>,
        /// Write network policies that admit traffic only from the services and from this namespace, such as that of
        /// Prometheus. Can be repeated.
        #[arg(long, value_name = "NAMESPACE")]
        allow_from: Vec<Namespace>,
        /// Include the read-only console. It requires a token, and is not exposed outside the cluster.
        #[arg(long)]
        console: bool,
        #[command(flatten)]
        credentials: ExportCredentials,
        #[command(flatten)]
        image: ExportImage,
        #[command(flatten)]
        output: ExportOutput,
        #[command(flatten)]
        previous: ExportPrevious,
    },
    /// Write a Dockerfile for each language, which builds the image of each service
    Dockerfile {
        /// Write `console.Dockerfile` instead, which builds the image of the console.
        #[arg(long)]
        console: bool,
        /// Write `connect.Dockerfile` instead, which builds the image of the Kafka Connect workers with their plugins.
        #[arg(long, conflicts_with = "console")]
        connect: bool,
        #[command(flatten)]
        image: ExportImage,
        #[command(flatten)]
        output: ExportOutput,
    },
    /// Write a Docker Compose file for the services, plus Kafka and a registry unless they are external
    Compose {
        /// Include the read-only console. It requires a token, and is published only on the loopback interface.
        #[arg(long)]
        console: bool,
        #[command(flatten)]
        credentials: ExportCredentials,
        #[command(flatten)]
        image: ExportImage,
        #[command(flatten)]
        output: ExportOutput,
        #[command(flatten)]
        previous: ExportPrevious,
    },
    /// Write a systemd unit for each service instance
    Systemd {
        /// Include the read-only console. It requires a token, and is reachable only on the loopback interface.
        #[arg(long)]
        console: bool,
        #[command(flatten)]
        output: ExportOutput,
        #[command(flatten)]
        previous: ExportPrevious,
    },
    /// Write an AsyncAPI 3 document with the topics, their schemas, producers and consumers
    Asyncapi {
        /// API version to put in the document.
        #[arg(long, value_name = "VERSION", default_value = "1.0.0")]
        api_version: String,
        /// Output format.
        #[arg(long, value_enum, default_value_t = AsyncapiFormat::Yaml)]
        format: AsyncapiFormat,
        #[command(flatten)]
        output: ExportOutput,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum AsyncapiFormat {
    /// `asyncapi.yaml`
    Yaml,
    /// `asyncapi.json`
    Json,
}

#[derive(Debug, Args)]
pub(crate) struct ExportImage {
    /// Image name pattern, in which `{service}` is replaced by the service name. Default: TOPOLOGY-{service}:latest.
    #[arg(long = "image", value_name = "NAME")]
    pub(crate) name: Option<ImagePattern>,
}

#[derive(Debug, Args)]
pub(crate) struct ExportOutput {
    /// Directory to write the files to; existing files are overwritten. Default: print to stdout.
    #[arg(short = 'o', long = "output", value_name = "DIR")]
    pub(crate) folder: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct ExportPrevious {
    /// Directory or file with the currently deployed export, from which the upgrade steps are derived. Default: the
    /// files that `--output` overwrites.
    #[arg(long = "previous", value_name = "PATH")]
    pub(crate) path: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct ExportCredentials {
    /// Give all services the same Kafka login, even if `access` grants ACLs to a separate principal for each service.
    #[arg(long)]
    shared_login: bool,
    /// Do not require a token for `/state` and `/commands`.
    #[arg(long)]
    no_http_token: bool,
}

impl ExportCredentials {
    pub(crate) fn get(&self) -> Credentials {
        Credentials { shared_login: self.shared_login, no_http_token: self.no_http_token }
    }
}

fn manual_url(text: &str) -> Result<String, String> {
    match text.chars().find(|character| !character.is_ascii_graphic() || "\"\\{}".contains(*character)) {
        Some(other) => Err(format!("a URL cannot contain {other:?}")),
        None => Ok(text.trim_end_matches('/').to_owned()),
    }
}
