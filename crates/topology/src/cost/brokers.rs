//! Sizes a cluster: the number and type of brokers that a load needs, and its bottleneck.
//!
//! The limits and factors are those of the sizing calculator that AWS publishes (`msk_sizing.py` in
//! `github.com/aws/agent-toolkit-for-aws`, at `d6e363b`). They assume a cluster in three zones, one of which is down.

use super::load::Load;

/// The number of availability zones. Each zone has the same number of brokers.
pub(super) const ZONES: f64 = 3.0;
/// The ratio of provisioned to used disk space. A broker stops when its disk is full.
pub(super) const DISK_HEADROOM: f64 = 2.0;
/// The default AWS quota for the brokers of a cluster.
const BROKER_QUOTA: u32 = 60;

/// The brokers that a load needs.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Brokers {
    /// The number of brokers; a multiple of the three zones.
    pub count: u32,
    /// The instance type, such as `m7g.large`.
    pub machine: &'static str,
    /// The limit that determines the number of brokers.
    pub bottleneck: Bottleneck,
}

/// The limit that determines the number of brokers.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Bottleneck {
    /// The limited resource.
    pub limit: Limit,
    /// The amount that the load needs.
    pub demand: f64,
    /// The capacity of one broker.
    pub capacity: f64,
}

/// A limited resource of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// No resource is a limit: the load needs less than the minimum of one broker per zone.
    Zones,
    /// Peak write throughput, in MiB/s.
    Written,
    /// Peak read throughput, in MiB/s.
    Read,
    /// Partitions, including replicas.
    Partitions,
    /// Disk, in GiB.
    Disk,
}

/// A broker instance type, with its price item.
#[derive(Clone, Copy, Debug)]
pub(super) struct Machine {
    pub(super) name: &'static str,
    pub(super) item: &'static str,
    /// The disk throughput in MiB/s; for Express brokers, the write throughput.
    pub(super) disk: f64,
    /// The network throughput in MiB/s; unused for Express brokers.
    pub(super) network: f64,
    /// The maximum number of partitions that AWS recommends.
    pub(super) partitions: f64,
}

const fn machine(name: &'static str, item: &'static str, [disk, network, partitions]: [f64; 3]) -> Machine {
    Machine { name, item, disk, network, partitions }
}

pub(super) const STANDARD: &[Machine] = &[
    machine("m7g.large", "aws.msk.m7g.large", [78.75, 117.0, 1000.0]),
    machine("m7g.xlarge", "aws.msk.m7g.xlarge", [156.25, 234.0, 1000.0]),
    machine("m7g.2xlarge", "aws.msk.m7g.2xlarge", [312.5, 469.0, 2000.0]),
    machine("m7g.4xlarge", "aws.msk.m7g.4xlarge", [625.0, 937.0, 4000.0]),
    machine("m7g.8xlarge", "aws.msk.m7g.8xlarge", [1000.0, 1875.0, 4000.0]),
    machine("m7g.12xlarge", "aws.msk.m7g.12xlarge", [1000.0, 2812.0, 4000.0]),
    machine("m7g.16xlarge", "aws.msk.m7g.16xlarge", [1000.0, 3750.0, 4000.0]),
];

pub(super) const EXPRESS: &[Machine] = &[
    machine("m7g.large", "aws.msk-express.m7g.large", [15.625, 0.0, 1000.0]),
    machine("m7g.xlarge", "aws.msk-express.m7g.xlarge", [31.25, 0.0, 1000.0]),
    machine("m7g.2xlarge", "aws.msk-express.m7g.2xlarge", [62.5, 0.0, 2500.0]),
    machine("m7g.4xlarge", "aws.msk-express.m7g.4xlarge", [125.0, 0.0, 6000.0]),
    machine("m7g.8xlarge", "aws.msk-express.m7g.8xlarge", [250.0, 0.0, 12000.0]),
    machine("m7g.12xlarge", "aws.msk-express.m7g.12xlarge", [375.0, 0.0, 16000.0]),
    machine("m7g.16xlarge", "aws.msk-express.m7g.16xlarge", [500.0, 0.0, 20000.0]),
];

pub(super) const SELF_MANAGED: &[Machine] = &[
    machine("m5.large", "aws.ec2.m5.large", [81.0, 96.0, 1000.0]),
    machine("m5.xlarge", "aws.ec2.m5.xlarge", [144.0, 160.0, 1000.0]),
];

/// The disk throughput that a broker needs for each MiB/s that is produced: 1.5 for writes while a zone is down, 1.5
/// for replication, 0.5 for lagging consumers, and 3 for partition reassignment.
const DISK_FACTOR: f64 = 6.5;
/// The network throughput that a broker needs for each MiB/s that is produced. Each consumer group adds 1.5.
const NETWORK_FACTOR: f64 = 5.7;
const NETWORK_FACTOR_PER_GROUP: f64 = 1.5;
/// The target utilization of a broker.
const UTILIZATION: f64 = 0.5;
const EXPRESS_UTILIZATION: f64 = 0.75;
/// The ratio of an Express broker's read throughput to its write throughput.
const EXPRESS_READ: f64 = 2.5;
/// The largest disk of a broker in GiB.
const MAX_DISK_GIB: f64 = 16384.0;

/// The demand and the capacity for each limit of a standard or self-managed broker.
pub(super) fn standard(load: &Load, machine: &Machine) -> Vec<Bottleneck> {
    let written = load.written_at_peak();
    let fan_out = if written > 0.0 { load.read_at_peak() / written } else { 0.0 };
    let network = machine.network / (fan_out * NETWORK_FACTOR_PER_GROUP + NETWORK_FACTOR);
    let by_disk = machine.disk / DISK_FACTOR;
    // Reads use only the network, so they are the bottleneck if the network limit is below the disk limit.
    let (limit, demand, capacity) = if network < by_disk && fan_out > 0.0 {
        (Limit::Read, load.read_at_peak(), network * fan_out * UTILIZATION)
    } else {
        (Limit::Written, written, network.min(by_disk) * UTILIZATION)
    };
    let disk = load.replicated() * DISK_HEADROOM;
    vec![
        Bottleneck { limit, demand, capacity },
        Bottleneck { limit: Limit::Partitions, demand: load.replicas(), capacity: machine.partitions },
        Bottleneck { limit: Limit::Disk, demand: disk, capacity: MAX_DISK_GIB },
    ]
}

/// The demand and the capacity for each limit of an Express broker, which has no local storage.
pub(super) fn express(load: &Load, machine: &Machine) -> Vec<Bottleneck> {
    let [written, read] = [load.written_at_peak(), load.read_at_peak()];
    vec![
        Bottleneck { limit: Limit::Written, demand: written, capacity: machine.disk * EXPRESS_UTILIZATION },
        Bottleneck { limit: Limit::Read, demand: read, capacity: machine.disk * EXPRESS_READ },
        Bottleneck { limit: Limit::Partitions, demand: load.replicas(), capacity: machine.partitions },
    ]
}

impl Brokers {
    /// Sizes a cluster of `machine` brokers for the tightest of the limits.
    pub(super) fn of(machine: &Machine, limits: &[Bottleneck]) -> Self {
        let tightest = limits.iter().copied().max_by(|one, other| one.brokers().total_cmp(&other.brokers()));
        let zones = Bottleneck { limit: Limit::Zones, demand: ZONES, capacity: 1.0 };
        let bottleneck = tightest.filter(|limit| limit.brokers() > ZONES).unwrap_or(zones);
        let count = (bottleneck.brokers().ceil() / ZONES).ceil() * ZONES;
        Self { count: whole(count), machine: machine.name, bottleneck }
    }

    /// Whether the number of brokers is within the default AWS quota.
    pub(super) fn is_within_quota(&self) -> bool {
        self.count <= BROKER_QUOTA
    }
}

impl Bottleneck {
    /// The number of brokers that the demand requires, before rounding.
    fn brokers(&self) -> f64 {
        self.demand / self.capacity
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the value is integral, and `as` saturates"
)]
fn whole(number: f64) -> u32 {
    number as u32
}
