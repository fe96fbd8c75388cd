//! Arguments of `topic`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use records::Point;
use records::filter::Filter;
use records::internal::Deserializer;
use topology::import::internal::Pattern;

use super::{Endpoints, ExecutionArgs, Format, ThrottleArgs};

#[derive(Debug, Args)]
pub(crate) struct TopicArgs {
    #[command(subcommand)]
    pub(crate) command: TopicCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TopicCommand {
    /// List the topics of the cluster
    List(TopicListArgs),
    /// Show the settings, partitions, offsets and declaration of a topic
    Describe(TopicDescribeArgs),
    /// Consume records and print them, decoded with their schemas
    Tail(TailArgs),
    /// Produce records from JSON that is validated against the topic's schemas, or generate samples
    Produce(ProduceArgs),
    /// Run a preferred leader election, for example after a broker restart
    Elect(ElectArgs),
    /// Reassign partitions to drain a broker, fill a new one or balance the cluster
    Reassign(ReassignArgs),
    /// List or cancel partition reassignments in progress
    Reassignments(ReassignmentsArgs),
}

#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  topology topic list 'orders*'\n  topology topic list --bootstrap-servers kafka:9092 --all"
)]
pub(crate) struct TopicListArgs {
    /// Only the topics that match, such as 'orders*'.
    #[arg(value_name = "PATTERN")]
    pub(crate) patterns: Vec<Pattern>,
    /// Include the internal topics of the brokers, of the schema registry and of Kafka Connect.
    #[arg(long)]
    pub(crate) all: bool,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct TopicDescribeArgs {
    /// Name of the topic.
    pub(crate) topic: String,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Debug, Args)]
pub(crate) struct ElectArgs {
    /// Topics. Default: all topics of the cluster.
    #[arg(value_name = "TOPIC")]
    pub(crate) topics: Vec<String>,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
                        topology topic reassign --throttle 50MB             after a broker was added\n  \
                        topology topic reassign --brokers 1,2,3 --dry-run   before broker 4 is removed")]
pub(crate) struct ReassignArgs {
    /// Topics. Default: all topics of the cluster.
    #[arg(value_name = "TOPIC")]
    pub(crate) topics: Vec<String>,
    /// Place replicas only on these brokers. Default: balance across all brokers; an offline broker keeps its replicas.
    #[arg(long, value_name = "ID,...", value_delimiter = ',')]
    pub(crate) brokers: Vec<i32>,
    #[command(flatten)]
    pub(crate) throttle: ThrottleArgs,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ReassignmentsArgs {
    /// Topics. Default: all topics of the cluster.
    #[arg(value_name = "TOPIC")]
    pub(crate) topics: Vec<String>,
    /// Cancel the reassignments and keep the original replicas.
    #[arg(long)]
    pub(crate) cancel: bool,
    #[command(flatten)]
    pub(crate) execution: ExecutionArgs,
}

#[derive(Debug, Args)]
pub(crate) struct TailArgs {
    /// Name of the topic. It does not have to be in the manifest.
    pub(crate) topic: String,
    /// Where to start: `earliest`, `latest`, an offset, `-N` for the last N offsets of each partition, a duration such
    /// as `10m` (that long ago), or a timestamp such as `2026-03-01T09:30:00Z`. Default: `latest`, or `earliest` with
    /// --until-end.
    #[arg(long, value_name = "POINT", allow_hyphen_values = true)]
    pub(crate) from: Option<Point>,
    /// Only this partition. Can be repeated.
    #[arg(long, value_name = "NUMBER")]
    pub(crate) partition: Vec<i32>,
    /// Only records that match a condition, such as `value.amount > 10 && key == "a"`, or that contain a string.
    #[arg(long, value_name = "CONDITION")]
    pub(crate) filter: Option<Filter>,
    /// How to deserialize keys: `auto`, `registry`, `json`, `text`, `integer`, `uuid` or `binary`. `auto` uses the
    /// manifest, or else detects the format.
    #[arg(long, value_name = "NAME", default_value = "auto")]
    pub(crate) key_deserializer: Deserializer,
    /// How to deserialize values, as for --key-deserializer.
    #[arg(long, value_name = "NAME", default_value = "auto")]
    pub(crate) value_deserializer: Deserializer,
    /// How to deserialize the values of headers, as for --key-deserializer.
    #[arg(long, value_name = "NAME", default_value = "auto")]
    pub(crate) header_deserializer: Deserializer,
    /// Exit after this many records.
    #[arg(long, value_name = "N")]
    pub(crate) limit: Option<u64>,
    /// Exit at the current end offsets instead of waiting for new records.
    #[arg(long)]
    pub(crate) until_end: bool,
    /// Which records of transactions to read.
    #[arg(long, value_enum, value_name = "LEVEL", default_value_t = IsolationLevel::ReadCommitted)]
    pub(crate) isolation_level: IsolationLevel,
    /// Output format. `json` prints one object per line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[value(rename_all = "snake_case")]
pub(crate) enum IsolationLevel {
    /// Skip aborted records, and stop at the first open transaction.
    ReadCommitted,
    /// Read all records, and label those that are aborted or not known to be committed.
    ReadUncommitted,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  topology topic produce orders --key o1 '{\"id\": \"o1\", \"amount\": 12.5}'\n  \
                        topology topic produce orders --sample 100\n  \
                        topology topic tail orders --until-end --format json | topology topic produce copy --records")]
#[expect(clippy::struct_excessive_bools, reason = "each is a command-line flag")]
pub(crate) struct ProduceArgs {
    /// Name of the topic.
    pub(crate) topic: String,
    /// Record values as JSON, or as plain text for a string topic. Default: one value per line of stdin, or a JSON
    /// array. All values are validated before the first is produced. In a topic with several types, `{"Deposit": {...}}`
    /// names one.
    #[arg(value_name = "VALUE", allow_negative_numbers = true)]
    pub(crate) values: Vec<String>,
    /// Read the values from a file: one per line, or a JSON array.
    #[arg(long, value_name = "FILE", conflicts_with = "values")]
    pub(crate) file: Option<PathBuf>,
    /// Read each value as a complete record in the format of `topic tail --format json`: `key`, `value`, `headers`,
    /// `timestamp`.
    #[arg(long, conflicts_with_all = ["key", "tombstone", "sample"])]
    pub(crate) records: bool,
    /// Generate this many random records from the schemas.
    #[arg(long, value_name = "N", conflicts_with_all = ["values", "file"])]
    pub(crate) sample: Option<u32>,
    /// Random seed for --sample; the same seed generates the same records.
    #[arg(long, value_name = "NUMBER", default_value_t = 0, requires = "sample")]
    pub(crate) seed: u64,
    /// Record key: a string, or JSON if keys have a schema.
    #[arg(long, allow_hyphen_values = true)]
    pub(crate) key: Option<String>,
    /// Write records without their declared key, even if a service would treat them as poison records.
    #[arg(long, conflicts_with_all = ["key", "sample"])]
    pub(crate) allow_null_key: bool,
    /// Record header. Can be repeated.
    #[arg(long, value_name = "NAME=VALUE", value_parser = header)]
    pub(crate) header: Vec<(String, String)>,
    /// Partition to produce to. Default: chosen by the key.
    #[arg(long, value_name = "NUMBER")]
    pub(crate) partition: Option<i32>,
    /// Record timestamp, such as `2026-03-01T09:30:00Z`. Default: now.
    #[arg(long, value_name = "TIME", value_parser = moment)]
    pub(crate) timestamp: Option<i64>,
    /// Produce a null value, which deletes the key from a compacted topic.
    #[arg(long, conflicts_with_all = ["values", "file", "sample"], requires = "key")]
    pub(crate) tombstone: bool,
    /// Validate and print the records without producing them.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Output format. `json` prints one object per line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) endpoints: Endpoints,
}

fn moment(text: &str) -> Result<i64, &'static str> {
    records::timestamp::parse(text).ok_or("expected a timestamp such as `2026-03-01T09:30:00Z`")
}

fn header(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}
