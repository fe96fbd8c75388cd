//! Defines the command line. The arguments of larger commands have their own modules; [`groups`] orders `--help`.

mod access;
mod aggregates;
mod cluster;
mod connectors;
mod console;
mod cost;
mod dlq;
mod env;
mod export;
mod groups;
mod migrate;
mod offsets;
mod package;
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

use clap::{Args, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use operate::internal::connect::Overrides;
use provision::connection::Url;
use topology::{Diagnostic, Severity};

pub(crate) use self::access::{AccessArgs, AccessCommand, TopicOperation, WhoCanArgs, WhyArgs};
pub(crate) use self::aggregates::{
    AggregatesArgs, AggregatesCommand, AggregatesRebuildArgs, AggregatesSendArgs, AggregatesVerifyArgs, HistoryArgs,
};
pub(crate) use self::cluster::{
    BrokerOptions, ClusterArgs, ClusterCommand, ClusterDownArgs, ClusterFaultArgs, ClusterServeArgs, ClusterStatusArgs,
    ClusterUpArgs, CoordinatorKind, DataDirArgs, FaultCommand, RequestArgs,
};
pub(crate) use self::connectors::{
    ConnectorChangeArgs, ConnectorsArgs, ConnectorsCommand, ConnectorsSchemasArgs, ConnectorsSnapshotArgs,
    ConnectorsStatusArgs,
};
pub(crate) use self::console::ConsoleArgs;
pub(crate) use self::cost::CostArgs;
pub(crate) use self::dlq::{DlqArgs, DlqCommand, DlqListArgs, DlqPurgeArgs, DlqReplayArgs, DlqSelection, DlqShowArgs};
pub(crate) use self::env::{ClientKind, EnvArgs, EnvFormat};
pub(crate) use self::export::{AsyncapiFormat, ExportCommand, ExportOutput, ExportPrevious};
pub(crate) use self::migrate::MigrateArgs;
pub(crate) use self::offsets::{OffsetChangeArgs, OffsetsArgs, OffsetsCommand};
pub(crate) use self::package::{PackageArgs, PackageLanguage};
pub(crate) use self::processors::{
    FlowFormat, ProcessorsAdoptArgs, ProcessorsArgs, ProcessorsCommand, ProcessorsDescribeArgs,
    ProcessorsRepartitionArgs, ProcessorsResetArgs,
};
pub(crate) use self::provisioning::{
    AdoptArgs, ApplyArgs, DestroyArgs, DoctorArgs, DriftArgs, ExecutionArgs, PlanArgs, PlanFormat, ReleaseArgs,
    RunsArgs, RunsCommand, RunsListing, ThrottleArgs, UndoArgs,
};
pub(crate) use self::query::QueryArgs;
pub(crate) use self::registry::{HttpArgs, RegistryArgs, RegistryCommand, ServeArgs, UserArgs, UserRole};
pub(crate) use self::replay::ReplayArgs;
pub(crate) use self::schema::{
    CanonicalForm, CheckAgainst, SchemaArgs, SchemaCanonicalArgs, SchemaCheckArgs, SchemaCommand, SchemaDiffArgs,
    SchemaExplainArgs, SchemaFingerprintArgs, SchemaFmtArgs, SchemaPullArgs, SchemaTextArgs,
};
pub(crate) use self::sources::ImportProjectArgs;
pub(crate) use self::test::TestArgs;
pub(crate) use self::topic::{
    ElectArgs, IsolationLevel, ProduceArgs, ReassignArgs, ReassignmentsArgs, TailArgs, TopicArgs, TopicCommand,
    TopicDescribeArgs, TopicListArgs,
};
pub(crate) use self::transfer::{ExportArgs, ImportArgs, RegistryAddress};

/// Declarative event-driven systems on Apache Kafka.
#[derive(Debug, Parser)]
#[command(name = "topology", version, max_term_width = 100, propagate_version = true)]
#[command(after_help = "Exit codes: 0 success · 1 the project has errors · 2 usage error (or changes, with plan \
                        --detailed-exitcode) · 3 environment error (network, disk, a missing program)")]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Whether the command has `--format json`.
    #[arg(skip)]
    pub(crate) prints_json: bool,
}

impl Cli {
    /// Parses the arguments of this process, and exits after printing help or a usage error.
    pub(crate) fn from_process() -> Self {
        let mut matches = groups::with_grouped_help(Self::command()).get_matches();
        let nested = std::iter::successors(Some(&matches), |matches| Some(matches.subcommand()?.1));
        let mut formats = nested.filter_map(|matches| matches.try_get_raw("format").ok()?).flatten();
        let prints_json = formats.any(|format| format == "json");
        Self { prints_json, ..Self::from_arg_matches_mut(&mut matches).unwrap_or_else(|error| error.exit()) }
    }
}

/// Options that every command accepts.
#[derive(Clone, Debug, Args)]
pub(crate) struct Global {
    /// Path to the manifest. Default: topology.yaml in the current directory or a parent directory.
    #[arg(long, global = true, value_name = "FILE", env = "TOPOLOGY_MANIFEST", help_heading = "Global options")]
    pub(crate) manifest: Option<PathBuf>,
    /// Environment to use. Default: the first one in the manifest.
    #[arg(long, global = true, value_name = "NAME", env = "TOPOLOGY_ENV", help_heading = "Global options")]
    pub(crate) env: Option<String>,
    /// When to use colour. `auto` colours terminal output unless `NO_COLOR` is set.
    #[arg(long, global = true, value_enum, default_value_t = Color::Auto, help_heading = "Global options")]
    pub(crate) color: Color,
    /// Print only findings, errors and results.
    #[arg(short, long, global = true, conflicts_with = "verbose", help_heading = "Global options")]
    pub(crate) quiet: bool,
    /// Print every finding and step in full, and the logs of brokers.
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
    /// Create a project that is ready to run
    New(NewArgs),
    /// Create or extend a project from an existing cluster, or from another tool's files
    Import(ImportProjectArgs),
    /// Check the manifest and its schemas for errors
    #[command(visible_alias = "check")]
    Lint(LintArgs),
    /// Explain a lint code and how to fix the problem
    Explain(ExplainArgs),
    /// Move the manifest to the newest version, and keep its behaviour
    Upgrade,
    /// Generate Rust, Python and Java code from the manifest
    Generate(GenerateArgs),
    /// Build the services, and report expression errors at their manifest lines
    Build(BuildArgs),
    /// Run the processor tests in the manifest, without a cluster
    Test(TestArgs),
    /// Build crates, wheels and JARs of the generated code, ready to publish
    Package(PackageArgs),
    /// Check the login, brokers, ACLs, registry and toolchain of an environment
    Doctor(DoctorArgs),
    /// Preview the changes that apply would make
    Plan(PlanArgs),
    /// Create and update topics, schemas, ACLs, users and quotas to match the manifest
    Apply(ApplyArgs),
    /// Show changes to the cluster since the last apply
    Drift(DriftArgs),
    /// Delete all resources that the manifest owns
    Destroy(DestroyArgs),
    /// Take ownership of existing resources that the manifest declares
    Adopt(AdoptArgs),
    /// Give up ownership of resources without deleting them
    Release(ReleaseArgs),
    /// List earlier applies with their time, author and result
    Runs(RunsArgs),
    /// Revert the changes of an earlier apply
    Undo(UndoArgs),
    /// Build and run the whole system: cluster, schema registry and services
    Up(UpArgs),
    /// Stop everything that `up` started, and keep the data
    Down(DownArgs),
    /// Start stopped services without rebuilding them
    Start(ServicesArgs),
    /// Stop services until the next `start` or `up`
    Stop(ServicesArgs),
    /// Restart services
    Restart(ServicesArgs),
    /// Change the number of instances of a service, until the next `up`
    Scale(ScaleArgs),
    /// Show the state of each process and the lag of each consumer group
    Status(StatusArgs),
    /// Print the Kafka client settings for a service in any language
    Env(EnvArgs),
    /// Serve the web console
    Console(ConsoleArgs),
    /// Show the logs of services and other processes
    Logs(LogsArgs),
    /// List and describe topics, consume and produce records, and manage replicas
    Topic(TopicArgs),
    /// Show, reset, skip, export or import consumer group offsets
    Offsets(OffsetsArgs),
    /// Inspect, pause, stop, restart or reset Kafka Connect connectors
    Connectors(ConnectorsArgs),
    /// Reprocess records, or rebuild the state of a processor (backfill)
    Replay(ReplayArgs),
    /// Inspect, query or reset the state of a stream processor
    Processors(ProcessorsArgs),
    /// Move a processor to its edited flow, and keep its state
    Migrate(MigrateArgs),
    /// Query the state stores of a running processor (interactive queries)
    #[command(hide = true)]
    Query(QueryArgs),
    /// Show the events of an aggregate and its state after each one
    #[command(hide = true)]
    History(HistoryArgs),
    /// Send commands to event-sourced aggregates; show, verify or rebuild their state
    Aggregates(AggregatesArgs),
    /// List, replay or purge the records in dead-letter queues
    Dlq(DlqArgs),
    /// Show which principals have access through ACLs, and why
    Access(AccessArgs),
    /// Run an embedded Kafka cluster without Java or Docker (not for production)
    Cluster(ClusterArgs),
    /// Draw a diagram of the system
    Graph(GraphArgs),
    /// Estimate the monthly cost of the system for each provider
    Cost(CostArgs),
    /// Export files for Kubernetes, Docker, systemd, Grafana or AsyncAPI
    Export {
        #[command(subcommand)]
        command: ExportCommand,
    },
    /// Check compatibility of schemas; compare, format or fingerprint them
    Schema(SchemaArgs),
    /// Run, export or import a schema registry
    Registry(RegistryArgs),
    /// Print a shell completion script
    Completions {
        /// Shell to generate completions for.
        shell: Shell,
    },
    /// Run the language server for editors, on stdin and stdout
    #[command(hide = true)]
    Lsp {
        /// Has no effect. Some editors always pass it.
        #[arg(long, hide = true)]
        stdio: bool,
    },
    /// Print the JSON Schema of the manifest, for editors
    #[command(hide = true)]
    ManifestSchema,
    /// Print the man page, or write man pages for all commands
    #[command(hide = true)]
    Man {
        /// Directory to write the pages to. Default: print the page of `topology` to stdout.
        #[arg(value_name = "DIR")]
        folder: Option<PathBuf>,
    },
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
                        topology new shop\n  \
                        topology new shop --language python")]
pub(crate) struct NewArgs {
    /// Directory to create. Its last component is the name of the topology (a-z, 0-9 and -).
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
    /// Language of the services. With `none`, the project has topics and schemas for services in other repositories.
    #[arg(long, value_enum, default_value_t = NewLanguage::Rust)]
    pub(crate) language: NewLanguage,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum NewLanguage {
    Rust,
    Python,
    Java,
    None,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
                        topology lint\n  \
                        topology lint --against origin/main     also check compatibility with a branch\n  \
                        topology lint --format github           annotate a pull request")]
pub(crate) struct LintArgs {
    /// Output format. `human` goes to stderr, the others to stdout.
    #[arg(long, value_enum, default_value_t = LintFormat::Human)]
    pub(crate) format: LintFormat,
    /// Compare with a git revision: check schemas for compatibility, find changes that lose records, state or offsets,
    /// and report the deployment order of the services.
    #[arg(long, value_name = "REVISION")]
    pub(crate) against: Option<String>,
    /// If there are no errors, also print this information to stdout: as YAML, or as JSON with `--format json`.
    #[arg(long, value_enum, value_name = "WHAT")]
    pub(crate) emit: Option<Emit>,
    /// Apply the safe fixes to the manifest and its included files, then report the remaining findings.
    #[arg(long)]
    pub(crate) fix: bool,
    #[command(flatten)]
    pub(crate) warnings: WarningArgs,
}

#[derive(Debug, Args)]
pub(crate) struct WarningArgs {
    /// Report every warning as an error. Advice stays advice.
    #[arg(long)]
    deny_warnings: bool,
}

impl WarningArgs {
    pub(crate) fn apply(&self, findings: &mut [Diagnostic]) {
        for finding in findings.iter_mut().filter(|it| self.deny_warnings && it.severity == Severity::Warning) {
            finding.severity = Severity::Error;
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Emit {
    /// Each effective value of the environment, and where it comes from.
    Resolved,
    /// The stages that compute each SQL query.
    Stages,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LintFormat {
    /// Text with source excerpts.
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
    /// Lint code, such as `topic::too-many-replicas`. Default: list all codes.
    pub(crate) code: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct GenerateArgs {
    /// Do not write files; fail with a diff if a generated file is missing, outdated or obsolete.
    #[arg(long)]
    pub(crate) check: bool,
}

#[derive(Debug, Args)]
pub(crate) struct BuildArgs {
    /// Build with optimisations.
    #[arg(long)]
    pub(crate) release: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable text.
    Human,
    /// One JSON document on stdout.
    Json,
}

/// Options that override the addresses of the environment.
#[derive(Clone, Debug, Args)]
pub(crate) struct Endpoints {
    /// Bootstrap servers to use instead of the environment's.
    #[arg(long, value_name = "HOST:PORT,...", env = "TOPOLOGY_BOOTSTRAP_SERVERS", value_parser = servers)]
    pub(crate) bootstrap_servers: Option<String>,
    /// Schema registry to use instead of the environment's.
    #[arg(long, value_name = "URL", env = "TOPOLOGY_SCHEMA_REGISTRY_URL", hide_env_values = true)]
    pub(crate) registry_url: Option<Url>,
}

impl Endpoints {
    pub(crate) fn overrides(&self) -> Overrides<'_> {
        Overrides { bootstrap_servers: self.bootstrap_servers.as_deref(), registry_url: self.registry_url.as_ref() }
    }
}

#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent command-line flag")]
#[command(after_help = "Examples:\n  \
                        topology up\n  \
                        topology up --detach --wait     in a script; `topology down` stops it")]
pub(crate) struct UpArgs {
    /// Build the services with optimisations.
    #[arg(long)]
    pub(crate) release: bool,
    /// Use free ports if the previously used ones are taken.
    #[arg(long, env = "TOPOLOGY_ANY_PORT", value_parser = clap::builder::FalseyValueParser::new())]
    pub(crate) any_port: bool,
    /// Do not start the web console.
    #[arg(long, env = "TOPOLOGY_NO_CONSOLE", value_parser = clap::builder::FalseyValueParser::new())]
    pub(crate) no_console: bool,
    /// Allow the console to reset offsets, reassign partitions, restart services, operate connectors, produce records,
    /// replay DLQ records and elect leaders. By default it is read-only.
    #[arg(long)]
    pub(crate) allow_writes: bool,
    /// Apply edits after which these connectors may read their data again, such as a rename.
    #[arg(long, value_name = "CONNECTOR,...", value_delimiter = ',')]
    pub(crate) accept_reread: Vec<String>,
    /// Do not prompt before a migration deletes stored values that cannot be recomputed.
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// Run in the background until `topology down`.
    #[arg(short, long)]
    pub(crate) detach: bool,
    /// With `--detach`: return when every service is ready, or fail with the reason.
    #[arg(long, requires = "detach")]
    pub(crate) wait: bool,
    /// With `--wait`: how long to wait, including the build. Default: 15m.
    #[arg(long, value_name = "DURATION", requires = "wait", value_parser = duration)]
    pub(crate) timeout: Option<Duration>,
    /// Run as the background process of `--detach`, with this timeout for the services to become ready.
    #[arg(long, hide = true, value_name = "DURATION", conflicts_with = "detach", value_parser = duration)]
    pub(crate) supervise: Option<Duration>,
}

#[derive(Debug, Args)]
pub(crate) struct DownArgs {
    /// Also delete the environment's data: broker logs, registered schemas and port assignments.
    #[arg(long)]
    pub(crate) purge: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ServicesArgs {
    /// Services (all of their instances) or single processes, such as `billing-2`.
    #[arg(required = true, value_name = "NAME")]
    pub(crate) names: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct ScaleArgs {
    /// Services and their instance counts, such as `billing=3`.
    #[arg(required = true, value_name = "NAME=COUNT", value_parser = scale)]
    pub(crate) services: Vec<(String, u32)>,
}

fn scale(text: &str) -> Result<(String, u32), &'static str> {
    let (name, count) = text.split_once('=').ok_or("expected NAME=COUNT, such as `billing=3`")?;
    let count = count.parse().ok().filter(|count| (1..=1000).contains(count));
    count
        .map(|count| (name.to_owned(), count))
        .ok_or("the count must be from 1 to 1000; use `topology stop` to stop all instances")
}

#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

#[derive(Debug, Args)]
pub(crate) struct LogsArgs {
    /// Services (all of their instances) or single processes. Default: all running processes.
    pub(crate) names: Vec<String>,
    /// Wait for new lines and print them.
    #[arg(short, long)]
    pub(crate) follow: bool,
    /// Number of most recent lines to show for each process.
    #[arg(short = 'n', long, default_value_t = 100, value_name = "LINES")]
    pub(crate) tail: usize,
}

#[derive(Debug, Args)]
pub(crate) struct GraphArgs {
    /// Output format.
    #[arg(long, value_enum, default_value_t = GraphFormat::Mermaid)]
    pub(crate) format: GraphFormat,
    /// View to draw. Default: brokers, registry, topics and services in one diagram.
    #[arg(long, value_enum)]
    pub(crate) view: Option<GraphView>,
    /// Topic for `--view lineage`; topic, schema or service for `--view impact`.
    #[arg(required_if_eq_any([("view", "lineage"), ("view", "impact")]))]
    pub(crate) name: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum GraphFormat {
    /// A Mermaid flowchart, which Markdown viewers draw.
    Mermaid,
    /// Graphviz.
    Dot,
    /// An SVG image.
    Svg,
    /// A self-contained HTML page with search, clickable lineage and a table.
    Html,
    /// One JSON document.
    Json,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum GraphView {
    /// The processes of the environment: brokers, registry, monitoring and services.
    System,
    /// The services that produce to and consume from each topic.
    DataFlow,
    /// Everything upstream and downstream of a topic.
    Lineage,
    /// Everything that a change to a topic, schema or service affects.
    Impact,
}

/// Validates a list of broker addresses and returns it unchanged.
fn servers(text: &str) -> Result<String, String> {
    let is_address = |server: &str| {
        server
            .rsplit_once(':')
            .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0))
    };
    // The console treats an empty variable as unset.
    match text.split(',').map(str::trim).find(|server| !text.is_empty() && !is_address(server)) {
        Some(other) => Err(format!("`{other}` is not a broker address; expected HOST:PORT, such as kafka:9092")),
        None => Ok(text.to_owned()),
    }
}

/// Parses a size, such as `4MiB`, into bytes.
pub(crate) fn size(text: &str) -> Result<usize, String> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let factor = match text[digits.len()..].to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "k" | "kib" => 1 << 10,
        "kb" => 1_000,
        "m" | "mib" => 1 << 20,
        "mb" => 1_000_000,
        "g" | "gib" => 1 << 30,
        "gb" => 1_000_000_000,
        unit => return Err(format!("`{unit}` is not a size unit; use B, kB, KiB, MB, MiB, GB or GiB")),
    };
    let number: usize =
        digits.trim().parse().map_err(|_| "expected a whole number with a unit, such as 4MiB".to_owned())?;
    number
        .checked_mul(factor)
        .filter(|size| *size > 0)
        .ok_or_else(|| "the size must be at least 1 byte and fit in memory".to_owned())
}

/// Parses a duration whose milliseconds fit in a Kafka `long`.
fn duration(text: &str) -> Result<Duration, String> {
    let parsed = codec::duration::parse(text).and_then(codec::duration::fit_long);
    parsed.map_err(|error| format!("the value {error}; use ms, s, m, h, d or w, such as `30s` or `1h30m`"))
}
