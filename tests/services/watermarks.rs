//! Runs the code generated from `tests/fixtures/watermarks`, and compares its results with a batch computation.
//!
//! * [`batch`]: the input, and its expected results.
//! * [`backlog`]: a day of records on Apache Kafka, with kills.
//! * [`disk`]: kills with all state on disk, and corrupted files.
//! * [`inputs`]: bad and missing input.
//! * [`json_output`]: the released JSON fields and metrics of stateful services and their commands.
//! * [`manifest`]: `topology test`.
//! * [`moved`]: a move to another cluster.
//! * [`producers`]: batching, pauses, transactions and wrong clocks.
//! * [`rolling`]: Java and librdkafka producers that batch, through a rolling upgrade and a leader election.
//! * [`savepoint`]: `replay` under traffic.
//! * [`standalone`]: admin commands of the binaries, without the CLI.
//! * [`upgrade`]: state and repartition topics that each release has written.

pub(crate) mod backlog;
mod batch;
pub(crate) mod disk;
pub(crate) mod inputs;
pub(crate) mod json_output;
pub(crate) mod manifest;
pub(crate) mod moved;
pub(crate) mod producers;
pub(crate) mod rolling;
pub(crate) mod savepoint;
pub(crate) mod standalone;
pub(crate) mod upgrade;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::binary::Outcome;
use topology_tests::{poll, project, released};

use self::batch::{CLOSING_CUSTOMER, Input, MINUTE, Order, Row};
use crate::admin::{self, Servers};
use crate::executables::{self, build};
use crate::process::Service;

const GROUP: &str = "sales-tally";
/// Two repartition topics: one for the window, the deduplication and the timers, and one for the join.
const REPARTITION_TOPICS: [&str; 2] = ["sales-tally-buyers-repartition", "sales-tally-debtors-repartition"];
const SERVICES: [&str; 3] = ["tally", "points", "large-sales"];
const WRITE_TIMEOUT: Duration = Duration::from_mins(1);

/// The fixture, generated and built.
struct Project {
    folder: PathBuf,
    /// The executable of the processor.
    program: PathBuf,
}

impl Project {
    /// The project that all tests share, which is built on first use. While a release is recorded, it has that runtime.
    fn shared() -> &'static Self {
        static SHARED: OnceLock<Project> = OnceLock::new();
        SHARED.get_or_init(|| {
            if released::is_recording() {
                return Self::at(upgrade::build_release(), "tally");
            }
            let name = "services-watermarks";
            Self::at(project::once(name, || build(project::fixture("watermarks", name), &SERVICES)), "tally")
        })
    }

    /// The project that [`build`] has built in `folder`.
    fn at(folder: PathBuf, processor: &str) -> Self {
        Self { program: folder.join(processor), folder }
    }

    fn run(&self, arguments: &[&str]) -> Outcome {
        executables::run(&self.folder, arguments)
    }

    fn apply(&self, cluster: &dyn Servers) {
        self.run(&["apply", "--yes", "--bootstrap-servers", &cluster.servers()]).expect_code(0);
    }

    fn start(&self, cluster: &dyn Servers, environment: &[(&str, &str)]) -> Service {
        Service::start_program(&self.program, cluster, environment)
    }
}

pub(crate) fn build_fixtures() {
    Project::shared();
    disk::on_disk();
}

fn producer(cluster: &dyn Servers) -> BaseProducer {
    // The queue has no limit, because it takes a whole input, which grows with the number of kills.
    admin::client(
        cluster,
        &[("partitioner", "murmur2"), ("enable.idempotence", "true"), ("queue.buffering.max.messages", "0")],
    )
}

fn write(producer: &BaseProducer, input: &Input) {
    enqueue(producer, input);
    producer.flush(WRITE_TIMEOUT).expect("the records are written");
}

/// Sends each order to the partition that it names, and each payment to the partition of its customer.
fn enqueue(producer: &BaseProducer, input: &Input) {
    for Order { partition, time, customer } in &input.orders {
        let id = format!("order-{time}");
        let record = BaseRecord::to("orders").partition(*partition).timestamp(*time).key(&id).payload(customer);
        producer.send(record).expect("the queue has room");
    }
    for payment in &input.payments {
        let receipt = payment.receipt.to_be_bytes();
        let record = BaseRecord::to("payments").timestamp(payment.time).key(&payment.customer).payload(&receipt);
        producer.send(record).expect("the queue has room");
    }
}

/// Waits until every output topic has exactly the results of the batch computation. `log` is shown if they never do.
#[track_caller]
fn expect_results(cluster: &dyn Servers, input: &Input, log: impl Fn() -> String) {
    for (topic, expected) in input.results() {
        poll::until(&format!("`{topic}` has the results of the batch computation"), 600, || {
            let found = rows(cluster, topic);
            if found == expected { Ok(()) } else { Err(format!("{}\n{}", difference(&expected, &found), log())) }
        });
    }
}

/// The committed records of an output topic, sorted, without the results of the closing order.
fn rows(cluster: &dyn Servers, topic: &str) -> Vec<Row> {
    let rows = admin::committed_messages(cluster, topic).into_iter().map(|record| {
        let customer = String::from_utf8_lossy(record.key().unwrap_or_default()).into_owned();
        let time = record.timestamp().to_millis().expect("every result has a time");
        let number =
            || i64::from_be_bytes(record.payload().unwrap_or_default().try_into().expect("the value has eight bytes"));
        match topic {
            "counts" => (customer, time - time % MINUTE, number()),
            "firsts" => (customer, time, 0),
            _ => (customer, time, number()),
        }
    });
    let mut rows: Vec<Row> = rows.filter(|(customer, ..)| customer != CLOSING_CUSTOMER).collect();
    rows.sort_unstable();
    rows
}

fn difference(expected: &[Row], found: &[Row]) -> String {
    let counts = format!("{} rows are expected, and there are {}", expected.len(), found.len());
    let (expected, found): (BTreeSet<_>, BTreeSet<_>) = (expected.iter().collect(), found.iter().collect());
    let missing: Vec<_> = expected.difference(&found).take(5).collect();
    let unexpected: Vec<_> = found.difference(&expected).take(5).collect();
    format!("{counts}; missing: {missing:?}; unexpected: {unexpected:?}")
}

/// The sum of the samples whose name and labels start with `prefix`. `None` if there is no such sample.
#[track_caller]
fn metric(service: &Service, prefix: &str) -> Option<usize> {
    let metrics = poll::until("the service has metrics", 60, || service.get("/metrics"));
    let samples = metrics.lines().filter(|line| line.starts_with(prefix));
    samples.filter_map(|line| line.rsplit(' ').next()?.parse().ok()).reduce(|sum: usize, sample| sum + sample)
}

/// How many records the window and the join of an instance have dropped as late.
#[track_caller]
fn late_records(service: &Service) -> [usize; 2] {
    ["minutes", "paid"].map(|stage| {
        let late = metric(service, &format!("topology_records_late_total{{stage=\"{stage}\"}}"));
        late.unwrap_or_else(|| panic!("`{stage}` exports no count of late records"))
    })
}
