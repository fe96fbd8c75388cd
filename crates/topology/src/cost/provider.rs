//! The Kafka providers and their billing models.
//!
//! The bill of each provider depends only on the load.

use super::bill::{Bill, Part, Share};
use super::brokers::{self, Bottleneck, Brokers, DISK_HEADROOM, Limit, Machine, ZONES};
use super::load::{Load, gib};
use super::price::Prices;
use super::{HOURS, services};

pub use crate::pricing::Provider;

/// The cluster that a provider runs for a load.
#[derive(Clone, Debug)]
pub(super) struct Shape {
    /// A short description, such as `6 × m7g.large`.
    pub(super) runs_on: String,
    pub(super) brokers: Option<Brokers>,
    pub(super) remarks: Vec<&'static str>,
}

impl Provider {
    /// The region of an estimate that does not specify one.
    pub(super) fn default_region(self) -> &'static str {
        if self == Self::Google { "us-central1" } else { "us-east-1" }
    }

    /// Whether the provider has prices in a region. Some providers have the same prices everywhere.
    pub(super) fn is_in(self, region: &str, prices: &Prices) -> bool {
        match self {
            Self::Google => prices.has(region, "google."),
            Self::Confluent | Self::Aiven | Self::WarpStream => true,
            _ => prices.has(region, "aws."),
        }
    }

    pub(super) fn charge(self, load: &Load, bill: &mut Bill<'_>) -> Shape {
        let shape = match self {
            Self::AwsMsk => msk(load, bill),
            Self::AwsMskExpress => express(load, bill),
            Self::AwsMskServerless => serverless(load, bill),
            Self::AwsSelfManaged => self_managed(load, bill),
            Self::Confluent => confluent(load, bill),
            Self::Aiven => aiven(load, bill),
            Self::Google => google(load, bill),
            Self::WarpStream => warpstream(load, bill),
        };
        services::charge(load, self, bill);
        shape
    }
}

/// The cheapest brokers that can carry a load, preferring those within the default AWS quota.
fn brokers(
    load: &Load,
    machines: &[Machine],
    limits: fn(&Load, &Machine) -> Vec<Bottleneck>,
    bill: &mut Bill<'_>,
) -> Brokers {
    let price = |machine: &Machine| bill.prices.find(bill.region, machine.item).map_or(f64::MAX, |price| price.least);
    let sized = machines.iter().map(|machine| {
        let brokers = Brokers::of(machine, &limits(load, machine));
        (brokers, machine, f64::from(brokers.count) * price(machine))
    });
    let order = |(brokers, _, cost): &(Brokers, &Machine, f64)| {
        let over = if brokers.is_within_quota() { 0 } else { brokers.count };
        (over, *cost)
    };
    let cheapest = sized.min_by(|one, other| {
        let (one, other) = (order(one), order(other));
        one.0.cmp(&other.0).then(one.1.total_cmp(&other.1))
    });
    let (brokers, machine, _) = cheapest.expect("the list of machines is not empty");
    let share = match brokers.bottleneck.limit {
        Limit::Zones => Share::Moved,
        Limit::Written => Share::Written,
        Limit::Read => Share::Read,
        Limit::Partitions => Share::Partitions,
        Limit::Disk => Share::Replicated,
    };
    bill.add(Part::Compute, "brokers", machine.item, share, &[(brokers.count.into(), "brokers"), HOURS]);
    brokers
}

/// Describes a cluster of AWS-managed brokers, with a remark if it exceeds the default broker quota.
fn managed(brokers: Brokers, mut remarks: Vec<&'static str>) -> Shape {
    if !brokers.is_within_quota() {
        remarks.push("more than 60 brokers, which needs a quota increase from AWS");
    }
    shape(brokers, remarks)
}

fn shape(brokers: Brokers, remarks: Vec<&'static str>) -> Shape {
    Shape { runs_on: format!("{} × {}", brokers.count, brokers.machine), brokers: Some(brokers), remarks }
}

/// Charges the cross-zone traffic between clients and brokers, which are both spread over three zones.
fn cross_zone_traffic(load: &Load, item: &'static str, bill: &mut Bill<'_>) {
    let other_zones = ((ZONES - 1.0) / ZONES, "cross-zone share");
    let written = (gib(load.written(), HOURS.0), "GiB written");
    bill.add(Part::Network, "written to other zones", item, Share::Written, &[written, other_zones]);
    if load.reads_across_zones {
        let read = (gib(load.read(), HOURS.0), "GiB read");
        bill.add(Part::Network, "read from other zones", item, Share::Read, &[read, other_zones]);
    }
}

fn cross_zone_replication(load: &Load, item: &'static str, bill: &mut Bill<'_>) {
    let copied = (gib(load.copied(), HOURS.0), "GiB copied to replicas");
    bill.add(Part::Network, "copied to other zones", item, Share::Written, &[copied]);
}

fn disks(load: &Load, item: &'static str, bill: &mut Bill<'_>) {
    let of = [(load.replicated(), "GiB in all replicas"), (DISK_HEADROOM, "headroom")];
    bill.add(Part::Storage, "disks", item, Share::Replicated, &of);
}

fn one_copy(load: &Load, item: &'static str, bill: &mut Bill<'_>) {
    bill.add(Part::Storage, "records", item, Share::Stored, &[(load.stored(), "GiB in one replica")]);
}

fn written(load: &Load, item: &'static str, bill: &mut Bill<'_>) {
    bill.add(Part::Network, "written", item, Share::Written, &[(gib(load.written(), HOURS.0), "GiB written")]);
}

fn read(load: &Load, item: &'static str, bill: &mut Bill<'_>) {
    bill.add(Part::Network, "read", item, Share::Read, &[(gib(load.read(), HOURS.0), "GiB read")]);
}

fn msk(load: &Load, bill: &mut Bill<'_>) -> Shape {
    let brokers = brokers(load, brokers::STANDARD, brokers::standard, bill);
    disks(load, "aws.msk.storage", bill);
    cross_zone_traffic(load, "aws.zones", bill);
    managed(brokers, Vec::new())
}

fn express(load: &Load, bill: &mut Bill<'_>) -> Shape {
    let brokers = brokers(load, brokers::EXPRESS, brokers::express, bill);
    one_copy(load, "aws.msk-express.storage", bill);
    written(load, "aws.msk-express.written", bill);
    cross_zone_traffic(load, "aws.zones", bill);
    managed(brokers, vec!["always three replicas, billed as one"])
}

fn serverless(load: &Load, bill: &mut Bill<'_>) -> Shape {
    bill.add(Part::Compute, "cluster", "aws.msk-serverless.cluster", Share::Moved, &[HOURS]);
    let partitions = [(load.partitions(), "partitions"), HOURS];
    bill.add(Part::Compute, "partitions", "aws.msk-serverless.partition", Share::Partitions, &partitions);
    one_copy(load, "aws.msk-serverless.storage", bill);
    written(load, "aws.msk-serverless.written", bill);
    read(load, "aws.msk-serverless.read", bill);
    let remarks = vec!["supports only AWS IAM authentication (`mechanism: aws-msk-iam`)"];
    Shape { runs_on: "serverless".to_owned(), brokers: None, remarks }
}

fn self_managed(load: &Load, bill: &mut Bill<'_>) -> Shape {
    let brokers = brokers(load, brokers::SELF_MANAGED, brokers::standard, bill);
    disks(load, "aws.ebs.gp3", bill);
    cross_zone_traffic(load, "aws.zones", bill);
    cross_zone_replication(load, "aws.zones", bill);
    shape(brokers, vec!["excludes the labour of operating the cluster"])
}

/// A cluster type of Confluent Cloud: the capacity of one eCKU, and the items that it is billed by.
struct ClusterType {
    name: &'static str,
    /// The write throughput in MB/s.
    ingress: f64,
    egress: f64,
    partitions: f64,
    free_units: f64,
    unit: &'static str,
    traffic: &'static str,
    storage: &'static str,
    remark: &'static str,
}

/// From <https://docs.confluent.io/cloud/current/clusters/cluster-types.html>.
const CONFLUENT: [ClusterType; 2] = [
    ClusterType {
        name: "Basic",
        ingress: 5.0,
        egress: 15.0,
        partitions: 30.0,
        free_units: 1.0,
        unit: "confluent.basic.unit",
        traffic: "confluent.basic.traffic",
        storage: "confluent.basic.storage",
        remark: "Basic is meant for development; Standard costs more for this load",
    },
    ClusterType {
        name: "Standard",
        ingress: 25.0,
        egress: 75.0,
        partitions: 250.0,
        free_units: 0.0,
        unit: "confluent.standard.unit",
        traffic: "confluent.standard.traffic",
        storage: "confluent.standard.storage",
        remark: "Standard costs less than Basic for this load",
    },
];

const MB_IN_MIB: f64 = 1.048_576;

/// Charges for the cluster type whose eCKUs cost less. Traffic costs are not compared, because the price on Standard is
/// a range whose upper bound is the price on Basic.
fn confluent(load: &Load, bill: &mut Bill<'_>) -> Shape {
    let least = |kind: &ClusterType| {
        let mut trial = Bill::new(bill.prices, bill.region);
        kind.charge(load, &mut trial);
        trial.lines.iter().filter(|line| line.part == Part::Compute).map(|line| line.amount().least).sum::<f64>()
    };
    let [basic, standard] = &CONFLUENT;
    let cheaper = if least(standard) < least(basic) { standard } else { basic };
    cheaper.charge(load, bill)
}

impl ClusterType {
    /// Adds the charges of this cluster type. Its eCKUs scale with the load and are billed by the hour, so the average
    /// load gives a lower bound.
    fn charge(&self, load: &Load, bill: &mut Bill<'_>) -> Shape {
        let for_traffic = (load.written() / self.ingress).max(load.read() / self.egress) * MB_IN_MIB;
        let for_partitions = load.partitions() / self.partitions;
        let units = for_traffic.max(for_partitions).ceil().max(1.0);
        let share = if for_partitions >= for_traffic { Share::Partitions } else { Share::Moved };
        bill.add(Part::Compute, "eCKUs", self.unit, share, &[(units - self.free_units, "billed eCKUs"), HOURS]);
        one_copy(load, self.storage, bill);
        written(load, self.traffic, bill);
        read(load, self.traffic, bill);
        let requests = "peaks, connections and requests can need more eCKUs; a higher TOPOLOGY_KAFKA_FETCH_WAIT_MAX_MS reduces idle requests";
        Shape { runs_on: format!("{}, {units} eCKU", self.name), brokers: None, remarks: vec![self.remark, requests] }
    }
}

/// The plans, with the total disk size of their brokers in GiB.
const AIVEN: [(&str, &str, f64); 3] = [
    ("Startup", "aiven.startup", 83.0),
    ("Business", "aiven.business", 17_164.0),
    ("Premium", "aiven.premium", f64::MAX),
];

fn aiven(load: &Load, bill: &mut Bill<'_>) -> Shape {
    let fits = |(_, _, disk): &&(&str, &str, f64)| load.replicated() <= *disk;
    let (plan, item, _) = AIVEN.iter().find(fits).unwrap_or(&AIVEN[2]);
    bill.add(Part::Compute, "plan with disks and network", item, Share::Moved, &[(1.0, "month")]);
    let remarks = vec!["the plan is chosen by disk size; only its starting price is published"];
    Shape { runs_on: (*plan).to_owned(), brokers: None, remarks }
}

/// The write and read throughput of one vCPU in MiB/s, according to Google.
const GOOGLE_WRITTEN: f64 = 20.0;
const GOOGLE_READ: f64 = 80.0;

fn google(load: &Load, bill: &mut Bill<'_>) -> Shape {
    let cpus = |written: f64, read: f64| written / GOOGLE_WRITTEN + read / GOOGLE_READ;
    // The CPU utilization may be 50 % on average, and 100 % at the peak.
    let average = cpus(load.written(), load.read()) / 0.5;
    let cpus = average.max(cpus(load.written_at_peak(), load.read_at_peak())).ceil().max(3.0);
    let units = (1.0, "DCU each, with 4 GiB of memory");
    bill.add(Part::Compute, "brokers", "google.kafka.compute", Share::Moved, &[(cpus, "vCPUs"), units, HOURS]);
    let disk = [(cpus, "vCPUs"), (100.0, "GiB of disk each")];
    bill.add(Part::Storage, "disks", "google.kafka.disk", Share::Moved, &disk);
    one_copy(load, "google.kafka.storage", bill);
    cross_zone_traffic(load, "google.kafka.zones", bill);
    cross_zone_replication(load, "google.kafka.zones", bill);
    let remarks = vec!["the published prices do not cover Google's disks, storage and cross-zone traffic"];
    Shape { runs_on: format!("{cpus} vCPUs"), brokers: None, remarks }
}

fn warpstream(load: &Load, bill: &mut Bill<'_>) -> Shape {
    let quarters = [(4.0, "15-minute intervals"), HOURS];
    bill.add(Part::Compute, "cluster, Fundamentals", "warpstream.cluster", Share::Moved, &quarters);
    bill.add(Part::Compute, "agents", "warpstream.agent", Share::Moved, &[(ZONES, "machines"), HOURS]);
    one_copy(load, "warpstream.storage", bill);
    let remarks =
        vec!["agents and object storage run in your own cloud account, which the published prices do not cover"];
    Shape { runs_on: "Fundamentals".to_owned(), brokers: None, remarks }
}
