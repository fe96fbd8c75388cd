//! Arguments of `cluster`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand, ValueEnum};

use super::{Format, duration};

#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    #[command(subcommand)]
    pub(crate) command: ClusterCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Start a cluster for development and tests; no manifest is needed
    Up(ClusterUpArgs),
    /// Show the status of the running cluster
    Status(ClusterStatusArgs),
    /// Stop the cluster and keep its data
    Down(ClusterDownArgs),
    /// Inject faults into the running cluster to test clients
    Fault(ClusterFaultArgs),
    /// Run the cluster process that `up` and `cluster up --detach` start
    #[command(hide = true)]
    Serve(ClusterServeArgs),
}

/// Selects a cluster by its data directory.
#[derive(Clone, Debug, Args)]
pub(crate) struct DataDirArgs {
    /// Data directory of the cluster. Default: the cluster of this project's running `up`, otherwise topology/cluster
    /// in `$XDG_STATE_HOME` or ~/.local/state.
    #[arg(long, value_name = "DIR", env = "TOPOLOGY_CLUSTER_DATA")]
    pub(crate) data: Option<PathBuf>,
}

/// Options shared by `cluster up` and `cluster serve`.
#[derive(Clone, Debug, Args)]
pub(crate) struct BrokerOptions {
    /// Store data in memory only; it is lost when the cluster stops.
    #[arg(long)]
    pub(crate) ephemeral: bool,
    /// Broker config as in server.properties, such as num.partitions=6. Can be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = setting)]
    pub(crate) config: Vec<(String, String)>,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterUpArgs {
    /// Number of brokers, each in its own rack. Default: the number in the existing data, or 3.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u16).range(1..=100))]
    pub(crate) brokers: Option<u16>,
    /// Port of the first broker; the others use consecutive ports. 0 picks free ports.
    #[arg(long, default_value_t = operate::internal::local::embedded::FIRST_PORT)]
    pub(crate) port: u16,
    /// Data directory. Default: topology/cluster in `$XDG_STATE_HOME` or ~/.local/state.
    #[arg(long, value_name = "DIR", env = "TOPOLOGY_CLUSTER_DATA")]
    pub(crate) data: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) options: BrokerOptions,
    /// Run in the background, and return when all brokers are ready. Stop it with `cluster down`.
    #[arg(long)]
    pub(crate) detach: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterStatusArgs {
    #[command(flatten)]
    pub(crate) folder: DataDirArgs,
    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterDownArgs {
    #[command(flatten)]
    pub(crate) folder: DataDirArgs,
    /// Also delete the cluster's data.
    #[arg(long)]
    pub(crate) purge: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterFaultArgs {
    #[command(flatten)]
    pub(crate) folder: DataDirArgs,
    #[command(subcommand)]
    pub(crate) command: FaultCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum FaultCommand {
    /// Stop a broker: it refuses connections and its partitions get new leaders
    Stop(BrokerArg),
    /// Restart a stopped broker on its previous port
    Start(BrokerArg),
    /// Freeze a broker: it accepts requests but never responds
    Freeze(BrokerArg),
    /// Resume a frozen broker
    Thaw(BrokerArg),
    /// Disconnect a broker from the other brokers, but not from clients
    Isolate(BrokerArg),
    /// Reconnect an isolated broker to the other brokers
    Rejoin(BrokerArg),
    /// Delay requests
    Delay {
        /// Delay, such as 500ms or 2s.
        #[arg(value_parser = duration)]
        by: Duration,
        #[command(flatten)]
        requests: RequestArgs,
    },
    /// Fail requests with an error code
    Fail {
        /// Kafka error name, such as `NOT_LEADER_OR_FOLLOWER`, or its numeric code.
        #[arg(value_name = "ERROR", allow_hyphen_values = true)]
        error: String,
        #[command(flatten)]
        requests: RequestArgs,
    },
    /// Close the connection when a request arrives
    Disconnect {
        #[command(flatten)]
        requests: RequestArgs,
    },
    /// Process requests, then close the connection without responding
    LoseAnswer {
        #[command(flatten)]
        requests: RequestArgs,
    },
    /// Fail appends as if the disk were full
    FillDisk {
        /// Broker id. Default: all brokers.
        broker: Option<i32>,
    },
    /// Undo `fill-disk`
    FreeDisk {
        /// Broker id, if one was given to `fill-disk`.
        broker: Option<i32>,
    },
    /// Move the leadership of a partition to another in-sync replica
    MoveLeader {
        /// Name of the topic.
        topic: String,
        /// Partition number.
        partition: i32,
        /// New leader. Default: the next in-sync replica.
        #[arg(long, value_name = "BROKER")]
        to: Option<i32>,
    },
    /// Make a coordinator drop its in-memory state and reload it from its log
    ForgetCoordinator {
        /// Type of coordinator.
        kind: CoordinatorKind,
        /// Group id or transactional id.
        key: String,
    },
    /// Move the cluster's clock forward or back, which affects timeouts, retention and expiry
    JumpClock {
        /// Amount, such as 7d, 1h or -10m.
        #[arg(value_parser = signed_duration, allow_hyphen_values = true)]
        by: i64,
    },
    /// Run retention and compaction now
    Clean,
    /// List the active faults
    List {
        /// Output format.
        #[arg(long, value_enum, default_value_t = Format::Human)]
        format: Format,
    },
    /// Clear one fault or all faults; the clock is not reset
    Clear {
        /// Fault id, as shown by `list`. Default: all faults.
        id: Option<u32>,
    },
}

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct BrokerArg {
    /// Broker id, starting at 1.
    pub(crate) broker: i32,
}

/// Selects requests; an omitted option matches all.
#[derive(Clone, Debug, Args)]
pub(crate) struct RequestArgs {
    /// Only requests of this Kafka API: Produce, Fetch, FindCoordinator, ...
    #[arg(long, value_name = "NAME")]
    pub(crate) api: Option<String>,
    /// Only requests to this broker.
    #[arg(long, value_name = "ID")]
    pub(crate) broker: Option<i32>,
    /// Only requests with this client.id.
    #[arg(long, value_name = "CLIENT_ID")]
    pub(crate) client: Option<String>,
    /// Clear the fault after this many requests.
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) times: Option<u32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum CoordinatorKind {
    /// Group coordinator.
    Group,
    /// Transaction coordinator.
    Transaction,
    /// Share coordinator.
    Share,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterServeArgs {
    /// Port of each broker; 0 picks a free port.
    #[arg(long, value_delimiter = ',', required = true)]
    pub(crate) ports: Vec<u16>,
    /// Data directory of the cluster.
    #[arg(long, value_name = "DIR")]
    pub(crate) data: PathBuf,
    #[command(flatten)]
    pub(crate) options: BrokerOptions,
}

/// Parses a duration with an optional sign into milliseconds.
fn signed_duration(text: &str) -> Result<i64, String> {
    let (sign, rest) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let millis = duration(rest.trim_start_matches('+'))?.as_millis();
    Ok(sign * i64::try_from(millis).unwrap_or(i64::MAX))
}

fn setting(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    if key.is_empty() { Err("the key is empty".to_owned()) } else { Ok((key.to_owned(), value.to_owned())) }
}
