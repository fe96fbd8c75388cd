//! Measures `topology migrate` under traffic: first for an added field, then for an added aggregation of stored rows.
//!
//! The new version starts when the command has finished. The pause is the longest time in which a partition of the
//! output has no committed record, so it includes the restore.
//!
//! * [`project`]: edits, builds and migrates the flow.
//! * [`sales`]: writes the input, and checks the results.

mod project;
mod sales;

use std::thread;
use std::time::{Duration, Instant};

use rdkafka::message::Message as _;
use rdkafka::topic_partition_list::Offset;
use topology_bench::node::Node;
use topology_bench::options;

use crate::records;
use crate::runner::Service;
use project::Project;
use sales::Sales;

pub(crate) const NAME: &str = "migrate";

const DEFAULT_KEYS: usize = 1_000_000;
const TIMEOUT: Duration = Duration::from_mins(20);

/// The arrivals of committed results in each partition.
struct Arrivals {
    latest: [Option<Instant>; 3],
    longest_gap: Duration,
}

/// Takes the options `--keys=N` and `--disk`.
pub(crate) fn run() {
    let keys = options::number("--keys").map_or(DEFAULT_KEYS, |keys| keys as usize);
    let store = if options::has("--disk") { "disk" } else { "memory" };
    let node = Node::start();
    let mut project = Project::new(&node);
    project.edit(store);
    let mut sales = Sales::fill(&node, keys);
    let mut service = project.start();
    sales.check_totals();
    println!("\n{keys} keys, store: {store}, {:.0} MB before the edits", service.cost_since_start().peak_megabytes);
    println!("1,000 records/s       pause   command | savepoint to commit   CPU s   k rows/s     MB | new service: MB");
    for (mark, name) in [("field", "add a field"), ("derive", "derive a store")] {
        project.edit(mark);
        service = measure(name, &project, service, &mut sales);
        sales.check_totals();
    }
    sales.check_categories();
}

/// Migrates while sales arrive, prints a row, and returns the new service.
fn measure(name: &str, project: &Project<'_>, old: Service, sales: &mut Sales<'_>) -> Service {
    let consumer = records::reader(project.node, "totals", Offset::End);
    let mut arrivals = Arrivals { latest: [None; 3], longest_gap: Duration::ZERO };
    let began = Instant::now();
    let mut traffic = sales.traffic();
    let mut run_until = |is_done: &dyn Fn(&Arrivals) -> bool| {
        while !is_done(&arrivals) {
            assert!(began.elapsed() < TIMEOUT, "the service writes no results");
            traffic();
            if let Some(Ok(record)) = consumer.poll(Duration::from_millis(5)) {
                arrivals.add(record.partition());
            }
        }
    };
    run_until(&|arrivals| arrivals.are_after(began));
    let started = Instant::now();
    let migrator = thread::scope(|scope| {
        let migration = scope.spawn(|| project.migrate());
        run_until(&|_| migration.is_finished());
        migration.join().expect("the migration succeeds")
    });
    let finished = Instant::now();
    let new = project.start();
    thread::scope(|scope| {
        scope.spawn(|| drop(old));
        run_until(&|arrivals| arrivals.are_after(finished));
    });
    drop(traffic);
    println!(
        "{name:<18} {:>6.1} s {:>7.1} s | {:>17.1} s {:>7.1} {:>10.0} {:>6.0} | {:>15.0}",
        arrivals.longest_gap.as_secs_f64(),
        (finished - started).as_secs_f64(),
        migrator.seconds,
        migrator.cpu_seconds,
        sales.keys() / migrator.seconds / 1e3,
        migrator.peak_megabytes,
        new.cost_since_start().peak_megabytes,
    );
    new
}

impl Arrivals {
    fn add(&mut self, partition: i32) {
        let previous = self.latest[partition.unsigned_abs() as usize].replace(Instant::now());
        self.longest_gap = self.longest_gap.max(previous.map_or(Duration::ZERO, |time| time.elapsed()));
    }

    fn are_after(&self, time: Instant) -> bool {
        self.latest.iter().all(|latest| *latest > Some(time))
    }
}
