//! The words that the command line understands; those of the larger commands are in modules of their own.

mod access;
mod aggregates;
mod cluster;
mod console;
mod cost;
mod dlq;
mod export;
mod offsets;
mod processors;
mod provisioning;
mod query;
mod registry;
mod replay;
mod schema;
mod sources;
mod test;
mod topic;
mod transfer;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;

pub(crate) use self::access::{AccessArgs, AccessCommand, Deed, WhoCanArgs, WhyArgs};
pub(crate) use self::aggregates::{
    AggregatesArgs, AggregatesCommand, AggregatesRebuildArgs, AggregatesSendArgs, AggregatesVerifyArgs, HistoryArgs,
    Moment,
};
pub(crate) use self::cluster::{
    ClusterArgs, ClusterCommand, ClusterDownArgs, ClusterFaultArgs, ClusterFolder, ClusterServeArgs, ClusterShape,
    ClusterStatusArgs, ClusterUpArgs, CoordinatorKind, FaultCommand, RequestArgs,
};
pub(crate) use self::console::ConsoleArgs;
pub(crate) use self::cost::CostArgs;
pub(crate) use self::dlq::{Chosen, DlqArgs, DlqCommand, DlqListArgs, DlqPurgeArgs, DlqReplayArgs, DlqShowArgs};
pub(crate) use self::export::{AsyncapiFormat, ExportCommand, ExportOutput};
pub(crate) use self::offsets::{
    MoveArgs, OffsetsArgs, OffsetsCommand, OffsetsExportArgs, OffsetsImportArgs, OffsetsResetArgs, OffsetsShowArgs,
    OffsetsSkipArgs,
};
pub(crate) use self::processors::{
    FlowFormat, ProcessorsArgs, ProcessorsCommand, ProcessorsDescribeArgs, ProcessorsResetArgs,
};
pub(crate) use self::provisioning::{
    AdoptArgs, ApplyArgs, DestroyArgs, DriftArgs, Execution, Pace, PlanArgs, ReleaseArgs, RunsArgs, RunsCommand,
    RunsListing, UndoArgs,
};
pub(crate) use self::query::QueryArgs;
pub(crate) use self::registry::{HttpArgs, RegistryArgs, RegistryCommand, ServeArgs, UserArgs, UserRole};
pub(crate) use self::replay::ReplayArgs;
pub(crate) use self::schema::{
    CanonicalForm, CheckAgainst, SchemaArgs, SchemaCanonicalArgs, SchemaCheckArgs, SchemaCommand, SchemaDiffArgs,
    SchemaExplainArgs, SchemaFingerprintArgs, SchemaFmtArgs, SchemaTextArgs,
};
pub(crate) use self::sources::ImportProjectArgs;
pub(crate) use self::test::TestArgs;
pub(crate) use self::topic::{
    ElectArgs, ProduceArgs, ReassignArgs, ReassignmentsArgs, TailArgs, TopicArgs, TopicCommand,
};
pub(crate) use self::transfer::{ExportArgs, ImportArgs, RegistryAddress};

/// Declarative event-driven systems on Apache Kafka.
#[derive(Debug, Parser)]
#[command(name = "topology", version, max_term_width = 100, propagate_version = true)]
#[command(after_help = "Exit codes: 0 done · 1 the project has errors · 2 usage (or changes, with plan \
                        --detailed-exitcode) · 3 the world failed (network, disk, a missing program)")]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// What every command takes.
#[derive(Clone, Debug, Args)]
pub(crate) struct Global {
    /// The manifest. Without it, topology.yaml is looked for in this folder and upwards.
    #[arg(long, global = true, value_name = "FILE", env = "TOPOLOGY_MANIFEST", help_heading = "Global options")]
    pub(crate) manifest: Option<PathBuf>,
    /// The environment. Without it, the first of the manifest.
    #[arg(long, global = true, value_name = "NAME", env = "TOPOLOGY_ENV", help_heading = "Global options")]
    pub(crate) env: Option<String>,
    /// When to colour. `auto` colours terminals unless `NO_COLOR` is set.
    #[arg(long, global = true, value_enum, default_value_t = Color::Auto, help_heading = "Global options")]
    pub(crate) color: Color,
    /// Say less: only findings, failures and results.
    #[arg(short, long, global = true, conflicts_with = "verbose", help_heading = "Global options")]
    pub(crate) quiet: bool,
    /// Say more.
    #[arg(short, long, global = true, help_heading = "Global options")]
    pub(crate) verbose: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Color {
    Auto,
    Always,
    Never,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Make a new project that `up` runs as it is
    New(NewArgs),
    /// Make a project of the topics and schemas that a cluster has
    Import(ImportProjectArgs),
    /// Check the manifest and its schemas
    #[command(visible_alias = "check")]
    Lint(LintArgs),
    /// Say what a finding's code means, why it matters and how to mend it
    Explain(ExplainArgs),
    /// Write the crates that follow from the manifest
    Generate(GenerateArgs),
    /// Build the services; rustc's errors in expressions are shown in the manifest
    Build(BuildArgs),
    /// Run the tests that processors have in the manifest, without a cluster
    Test(TestArgs),
    /// Show the difference between the manifest and a cluster with its registry
    Plan(PlanArgs),
    /// Make a cluster and its registry match the manifest
    Apply(ApplyArgs),
    /// Show what has changed on a cluster since the manifest was applied
    Drift(DriftArgs),
    /// Delete what the manifest has made on a cluster
    Destroy(DestroyArgs),
    /// Make what the manifest declares, and the cluster had before, the manifest's own
    Adopt(AdoptArgs),
    /// Let the cluster forget that the manifest has made something; it stays
    Release(ReleaseArgs),
    /// Show what has been applied to a cluster: when, by whom, and what came of it
    Runs(RunsArgs),
    /// Return what such a run has changed
    Undo(UndoArgs),
    /// Check, generate, start the cluster, build, apply, and run every service
    Up(UpArgs),
    /// Stop what `up` started, in reverse order; the data stays
    Down(DownArgs),
    /// Start services that are down, as `up` built them last
    Start(ServicesArgs),
    /// Stop services; they stay down until `start` or another `up`
    Stop(ServicesArgs),
    /// Stop services and start them again
    Restart(ServicesArgs),
    /// Change how many instances of a service run, until the next `up`
    Scale(ScaleArgs),
    /// Show every process and the lag of every consumer group
    Status(StatusArgs),
    /// Show the running system in a browser
    Console(ConsoleArgs),
    /// Show what processes wrote
    Logs(LogsArgs),
    /// Topics by hand: records are read and written as their schemas say, leaders elected
    Topic(TopicArgs),
    /// Where services are in their topics: shown, moved, saved; a failing record is skipped here
    Offsets(OffsetsArgs),
    /// Let a service handle records again
    Replay(ReplayArgs),
    /// What stream processors keep: shown, and forgotten to begin anew
    Processors(ProcessorsArgs),
    /// Ask a stream processor what it keeps, while it runs
    Query(QueryArgs),
    /// Show what has happened to an aggregate, and what it was after each event
    History(HistoryArgs),
    /// Aggregates: asked to do something, and checked against their history
    Aggregates(AggregatesArgs),
    /// Dead letters: the records that services have given up
    Dlq(DlqArgs),
    /// Who may do what on the cluster, and why
    Access(AccessArgs),
    /// A Kafka cluster of this program's own, without Java or Docker; never for production
    Cluster(ClusterArgs),
    /// Draw the system
    Graph(GraphArgs),
    /// Estimate what the system costs a month, by provider
    Cost(CostArgs),
    /// Write what other programs need to run the system, to watch it, and to speak to it
    Export {
        #[command(subcommand)]
        command: ExportCommand,
    },
    /// Compare, print and lay out schemas: files, git revisions, standard input
    Schema(SchemaArgs),
    /// The schema registry
    Registry(RegistryArgs),
    /// Print the completions of a shell
    Completions {
        /// The shell.
        shell: Shell,
    },
    /// Print the manual page, or write the pages of all commands
    Man {
        /// The folder for the pages. Without it, the page of `topology` goes to stdout.
        folder: Option<PathBuf>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct NewArgs {
    /// The folder to make; its last part names the topology (a-z, 0-9 and -).
    pub(crate) folder: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct LintArgs {
    /// `human` goes to stderr, the others to stdout.
    #[arg(long, value_enum, default_value_t = LintFormat::Human)]
    pub(crate) format: LintFormat,
    /// Compare every subject's schema with that of a git revision, and say in which order services must roll out.
    #[arg(long, value_name = "REVISION")]
    pub(crate) against: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LintFormat {
    /// Source excerpts for people.
    Human,
    /// One JSON document.
    Json,
    /// SARIF 2.1.0, for code scanning.
    Sarif,
    /// Workflow commands that annotate a pull request on GitHub.
    Github,
}

#[derive(Debug, Args)]
pub(crate) struct ExplainArgs {
    /// The code, such as `topic::too-many-replicas`. Without it, all codes are listed.
    pub(crate) code: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct GenerateArgs {
    /// Write nothing; fail with a diff where a generated file is missing, stale or left over.
    #[arg(long)]
    pub(crate) check: bool,
}

#[derive(Debug, Args)]
pub(crate) struct BuildArgs {
    /// Optimise.
    #[arg(long)]
    pub(crate) release: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Text for people.
    Human,
    /// One JSON document on stdout.
    Json,
}

/// How to reach a cluster other than the environment's.
#[derive(Clone, Debug, Args)]
pub(crate) struct Endpoints {
    /// Use this cluster instead of the environment's.
    #[arg(long, value_name = "HOST:PORT,...", env = "TOPOLOGY_BOOTSTRAP_SERVERS", value_parser = servers)]
    pub(crate) bootstrap_servers: Option<String>,
    /// Use this schema registry instead of the environment's.
    #[arg(long, value_name = "URL", env = "TOPOLOGY_SCHEMA_REGISTRY_URL")]
    pub(crate) registry_url: Option<String>,
}

#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of its own, and any may be with any other")]
pub(crate) struct UpArgs {
    /// Build the services with optimisation.
    #[arg(long)]
    pub(crate) release: bool,
    /// Choose free ports where the remembered ones are taken.
    #[arg(long, env = "TOPOLOGY_ANY_PORT", value_parser = clap::builder::FalseyValueParser::new())]
    pub(crate) any_port: bool,
    /// Leave out the console, which shows the running system in a browser.
    #[arg(long, env = "TOPOLOGY_NO_CONSOLE", value_parser = clap::builder::FalseyValueParser::new())]
    pub(crate) no_console: bool,
    /// Let the console move consumer groups and partitions, restart services, replay dead letters and elect leaders. Without it, it only shows.
    #[arg(long)]
    pub(crate) allow_writes: bool,
}

#[derive(Debug, Args)]
pub(crate) struct DownArgs {
    /// Remove the environment's data too: brokers' logs, registry, ports.
    #[arg(long)]
    pub(crate) purge: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ServicesArgs {
    /// The services, each with all its instances; or single processes, such as `billing-2`.
    #[arg(required = true, value_name = "NAME")]
    pub(crate) names: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct ScaleArgs {
    /// The services, each with the number of its instances, such as `billing=3`.
    #[arg(required = true, value_name = "NAME=COUNT", value_parser = scale)]
    pub(crate) services: Vec<(String, u32)>,
}

fn scale(text: &str) -> Result<(String, u32), &'static str> {
    let (name, count) = text.split_once('=').ok_or("write NAME=COUNT, such as `billing=3`")?;
    let count = count.parse().ok().filter(|count| (1..=1000).contains(count));
    count.map(|count| (name.to_owned(), count)).ok_or("the count is a number from 1 to 1000; `topology stop` ends all")
}

#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

#[derive(Debug, Args)]
pub(crate) struct LogsArgs {
    /// The services, each with all its instances, or single processes; all that run without a name.
    pub(crate) names: Vec<String>,
    /// Keep showing new lines.
    #[arg(short, long)]
    pub(crate) follow: bool,
    /// How many lines back to begin, for each process.
    #[arg(short = 'n', long, default_value_t = 100, value_name = "LINES")]
    pub(crate) tail: usize,
}

#[derive(Debug, Args)]
pub(crate) struct GraphArgs {
    #[arg(long, value_enum, default_value_t = GraphFormat::Mermaid)]
    pub(crate) format: GraphFormat,
    /// What to draw. Without it: brokers, registry, topics and services in one picture.
    #[arg(long, value_enum)]
    pub(crate) view: Option<GraphView>,
    /// The topic of `lineage`; the topic, schema or service of `impact`.
    #[arg(required_if_eq_any([("view", "lineage"), ("view", "impact")]))]
    pub(crate) name: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum GraphFormat {
    /// A Mermaid flowchart, which Markdown viewers draw.
    Mermaid,
    /// Graphviz.
    Dot,
    /// A picture for browsers.
    Svg,
    /// A page of one file, with a search, lineage by a click, and a table.
    Html,
    /// One JSON document.
    Json,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum GraphView {
    /// What runs in the environment: brokers, registry, monitoring, services.
    System,
    /// Who writes and reads what.
    DataFlow,
    /// All that a topic comes from, and all that comes from it.
    Lineage,
    /// What is touched if a topic, a schema or a service changes.
    Impact,
}

/// Addresses of brokers, as they were written.
fn servers(text: &str) -> Result<String, String> {
    let is_address = |server: &str| {
        server
            .rsplit_once(':')
            .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0))
    };
    // To the console, an empty variable means none.
    match text.split(',').map(str::trim).find(|server| !text.is_empty() && !is_address(server)) {
        Some(other) => Err(format!("`{other}` is no address of a broker: write its host and port, such as kafka:9092")),
        None => Ok(text.to_owned()),
    }
}

/// A number of bytes.
fn size(text: &str) -> Result<usize, String> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let factor = match text[digits.len()..].to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "k" | "kib" => 1 << 10,
        "kb" => 1_000,
        "m" | "mib" => 1 << 20,
        "mb" => 1_000_000,
        "g" | "gib" => 1 << 30,
        "gb" => 1_000_000_000,
        unit => return Err(format!("`{unit}` is not a unit of size: B, kB, KiB, MB, MiB, GB and GiB are")),
    };
    let number: usize = digits.trim().parse().map_err(|_| "a size is a whole number with a unit: 4MiB".to_owned())?;
    number
        .checked_mul(factor)
        .filter(|size| *size > 0)
        .ok_or_else(|| "a size is at least 1 and fits in memory".to_owned())
}

/// A duration whose milliseconds fit a Kafka `long`.
fn duration(text: &str) -> Result<Duration, String> {
    let parsed = codec::duration::parse(text).and_then(codec::duration::fit_long);
    parsed.map_err(|error| format!("the value {error}; use ms, s, m, h, d or w, such as `30s` or `1h30m`"))
}
