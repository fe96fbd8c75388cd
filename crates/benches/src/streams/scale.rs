//! Measures how 1, 2 and 4 instances share a count by key after a rolling restart, and how they recover from an outage.
//!
//! Each run has a new broker. The instances start one after another, and count a visit of every page. They are restarted
//! one at a time, with their local state, and then measured while they count further visits.

use std::collections::HashMap;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_bench::meter::{self, Meter};
use topology_bench::node::Node;
use topology_bench::options;

use crate::records;
use crate::runner::{self, Application, Peer, Service};

pub(crate) const NAME: &str = "scale";

const INPUT: &str = "visits";
const PEER: Application = Application { job: NAME, guarantee: "exactly_once_v2", round: 0 };
const DEFAULT_KEYS: u32 = 500_000;
/// The visits of each page in the measured phase.
const VISITS: u32 = 6;
const DOWNTIME: Duration = Duration::from_secs(30);
const TIMEOUT: Duration = Duration::from_mins(10);

enum Instance {
    Service(Service),
    Peer(Peer),
}

/// One side of the comparison, with its broker.
struct Run {
    instances: Vec<Instance>,
    output: BaseConsumer,
    node: Node,
    is_peer: bool,
    /// The committed count of each page, and the number of visits that were written.
    counts: HashMap<Vec<u8>, i64>,
    visits: i64,
}

/// Takes the option `--keys=N`.
pub(crate) fn run(has_peer: bool) {
    let keys = options::number("--keys").unwrap_or(DEFAULT_KEYS);
    println!("\n{keys} keys      instances | busiest/mean: keys   CPU | CPU s  x one |    MB | restart MB | outage");
    for is_peer in [false, true].into_iter().filter(|is_peer| has_peer || !is_peer) {
        let mut cpu_of_one = None;
        for count in [1, 2, 4] {
            let mut run = Run::start(is_peer, count);
            run.visit(0..keys);
            let restart_bytes = run.restart_each();
            let meters: Vec<Meter> = run.instances.iter().map(|instance| Meter::begin(instance.pid())).collect();
            run.visit((0..VISITS).flat_map(|_| 0..keys));
            let cpu: Vec<f64> = meters.iter().map(|meter| meter.end().cpu_seconds).collect();
            let total: f64 = cpu.iter().sum();
            let shares: Option<Vec<f64>> = run.instances.iter().map(Instance::keys).collect();
            let memory = run.instances.iter().map(|it| meter::peak_megabytes(it.pid())).fold(0.0, f64::max);
            let outage = (count == 2).then(|| format!("{:.1} s", run.outage().as_secs_f64()));
            println!(
                "{:<15} {count:>10} | {:>18} {:>5.2} | {total:>5.1} {:>6.2} | {memory:>5.0} | {:>10.1} | {}",
                if is_peer { "Kafka Streams" } else { NAME },
                shares.map_or_default(|shares| format!("{:.2}", imbalance(&shares))),
                imbalance(&cpu),
                total / *cpu_of_one.get_or_insert(total),
                restart_bytes / 1e6,
                outage.unwrap_or_default(),
            );
        }
    }
}

impl Run {
    fn start(is_peer: bool, count: usize) -> Self {
        let node = Node::start();
        runner::prepare(&node);
        let topic = output_topic(is_peer);
        if is_peer {
            node.create_with(&topic, node.partitions(INPUT));
        }
        let output = records::reader(&node, &topic, Offset::Beginning);
        let mut run = Self { instances: Vec::new(), output, node, is_peer, counts: HashMap::new(), visits: 0 };
        run.instances = (0..count).map(|number| run.start_instance(number)).collect();
        run
    }

    fn start_instance(&self, number: usize) -> Instance {
        if self.is_peer {
            let mut peer = Peer::start_instance(&self.node, PEER, &[INPUT], number);
            peer.wait_for("running");
            return Instance::Peer(peer);
        }
        let (name, state) = (number.to_string(), self.node.folder().join(format!("state-{number}")));
        let variables = [("TOPOLOGY_INSTANCE", Path::new(&name)), ("TOPOLOGY_STATE_DIR", &state)];
        let service = Service::start_with(&self.node, NAME, &variables);
        runner::wait_ready(&service);
        Instance::Service(service)
    }

    /// Returns the bytes that have crossed the loopback interface meanwhile, which are mostly restored state.
    fn restart_each(&mut self) -> f64 {
        let before = loopback_bytes();
        for number in (0..self.instances.len()).rev() {
            drop(self.instances.remove(number));
            self.instances.insert(number, self.start_instance(number));
            // Every task has an owner again once pages of all partitions are counted.
            self.visit(0..1000);
        }
        loopback_bytes() - before
    }

    /// Returns the time from the broker's return until the visits of all partitions are counted.
    fn outage(&mut self) -> Duration {
        // The reader is replaced, because it could itself be slow to reconnect. A list from `position` refers to its client,
        // which cannot close while that list exists.
        let positions = self.output.position().expect("the reader has partitions").to_topic_map();
        self.node.restart(DOWNTIME);
        let returned = Instant::now();
        self.output = records::reader(&self.node, &output_topic(self.is_peer), Offset::End);
        let positions = TopicPartitionList::from_topic_map(&positions).expect("the offsets are valid");
        self.output.assign(&positions).expect("the partitions can be assigned");
        self.visit(0..1000);
        returned.elapsed()
    }

    /// Writes a visit of each of these pages, and waits until the output has counted all visits exactly once.
    fn visit(&mut self, pages: impl Iterator<Item = u32>) {
        let mut config = self.node.client();
        config.set("enable.idempotence", "true").set("max.in.flight", "1").set("linger.ms", "20");
        let producer: BaseProducer = config.create().expect("a client can be created");
        let partitions = self.node.partitions(INPUT);
        for (page, partition) in pages.zip((0..partitions).cycle()) {
            let page = format!("page-{page:07}");
            let record = || BaseRecord::<(), str>::to(INPUT).payload(&page).partition(partition);
            while producer.send(record()).is_err() {
                producer.poll(Duration::from_millis(10));
            }
            self.visits += 1;
        }
        producer.flush(TIMEOUT).expect("all records are acknowledged");
        let (began, mut counted) = (Instant::now(), self.counts.values().sum::<i64>());
        while counted < self.visits {
            assert!(began.elapsed() < TIMEOUT, "{counted} of {} visits are counted", self.visits);
            let Some(Ok(record)) = self.output.poll(Duration::from_millis(100)) else { continue };
            let count = record.payload().and_then(|bytes| bytes.try_into().ok()).map_or(0, i64::from_be_bytes);
            counted += count - self.counts.insert(record.key().unwrap_or_default().to_vec(), count).unwrap_or(0);
        }
        assert_eq!(counted, self.visits, "a visit was counted twice");
    }
}

impl Instance {
    fn pid(&self) -> u32 {
        match self {
            Self::Service(service) => service.pid(),
            Self::Peer(peer) => peer.pid(),
        }
    }

    /// The number of stored keys, which Kafka Streams only estimates.
    fn keys(&self) -> Option<f64> {
        let Self::Service(service) = self else { return None };
        let metrics = ureq::get(service.url("/metrics")).call().ok()?.body_mut().read_to_string().ok()?;
        let stores = metrics.lines().filter(|line| line.starts_with("topology_state_keys{"));
        Some(stores.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum())
    }
}

fn output_topic(is_peer: bool) -> String {
    if is_peer { format!("{}-out", PEER.id()) } else { "visit-counts".to_owned() }
}

/// The ratio of the largest figure to the mean.
fn imbalance(figures: &[f64]) -> f64 {
    let (largest, sum, count) =
        figures.iter().fold((0.0, 0.0, 0.0), |(largest, sum, count): (f64, f64, f64), figure| {
            (largest.max(*figure), sum + figure, count + 1.0)
        });
    largest * count / sum
}

fn loopback_bytes() -> f64 {
    let table = fs::read_to_string("/proc/net/dev").expect("the benchmarks run on Linux");
    let received = table.lines().find_map(|line| line.trim().strip_prefix("lo:")?.split_whitespace().next());
    received.and_then(|bytes| bytes.parse().ok()).expect("the table has the loopback interface")
}
