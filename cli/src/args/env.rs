//! Arguments of `env`.

use clap::{Args, ValueEnum};

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  topology env fraud > client.properties\n  \
                        topology env fraud --env prod --format java --client consumer")]
pub(crate) struct EnvArgs {
    /// Name of the service.
    pub(crate) service: String,
    /// Output format.
    #[arg(long, value_enum, default_value_t = EnvFormat::Librdkafka)]
    pub(crate) format: EnvFormat,
    /// Print only the properties of this kind of client. Default: those of all clients that the service needs.
    #[arg(long, value_enum, value_name = "KIND")]
    pub(crate) client: Option<ClientKind>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum EnvFormat {
    /// Properties for librdkafka, and the Python, Go, .NET and JavaScript clients that are built on it.
    Librdkafka,
    /// Properties for the Java clients and Confluent's serializers.
    Java,
    /// The environment variables of the service.
    Dotenv,
    /// One JSON document.
    Json,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ClientKind {
    Producer,
    Consumer,
}
