//! Runs the two sides of a workload alternately, and compares their costs.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use topology_bench::meter::{Cost, Meter};
use topology_bench::process::Process;
use topology_bench::remote;

use crate::ROLE;
use crate::cluster::Cluster;
use crate::events::COUNT;

/// The timeout of one run.
const TIMEOUT: Duration = Duration::from_mins(2);
/// The names of the two sides in [`ROLE`].
const BASELINE: &str = "baseline";
const GENERATED: &str = "generated";

pub(crate) const HEADER: &str =
    "                         plain: k/s  CPU s/M   MB | generated: k/s  CPU s/M   MB |   rate x    CPU x";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Workload {
    /// Produces with many records in flight.
    Produce,
    /// Produces from many tasks, each of which awaits every acknowledgement.
    Send,
    /// Consumes with a handler that never waits.
    Consume,
    /// Consumes with a batch handler.
    Batch,
    /// Filters, maps, and writes to another topic.
    Process,
}

impl Workload {
    /// In dependency order: `Produce` fills `orders`, and `Process` fills `payments`, which the consumers read.
    pub(crate) const ALL: [Self; 5] = [Self::Produce, Self::Process, Self::Consume, Self::Batch, Self::Send];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Produce => "produce",
            Self::Send => "send",
            Self::Consume => "consume",
            Self::Batch => "batch",
            Self::Process => "process",
        }
    }
}

/// Measures a workload, and returns its row of the report.
pub(crate) fn run(cluster: &Cluster, workload: Workload, rounds: u32) -> String {
    prepare(cluster, workload);
    let pairs: Vec<[Cost; 2]> =
        (0..rounds).map(|_| [BASELINE, GENERATED].map(|side| measure(cluster, workload, side))).collect();
    let median = |figure: &dyn Fn(&[Cost; 2]) -> f64| {
        let mut figures: Vec<f64> = pairs.iter().map(figure).collect();
        figures.sort_by(f64::total_cmp);
        figures[figures.len() / 2]
    };
    let side = |side: usize| {
        let rate = median(&|pair| f64::from(*COUNT) / pair[side].seconds / 1000.0);
        let cpu = median(&|pair| pair[side].cpu_seconds * 1e6 / f64::from(*COUNT));
        format!("{rate:>7.0}  {cpu:>7.2} {:>4.0}", median(&|pair| pair[side].peak_megabytes))
    };
    let rate = median(&|[baseline, generated]| baseline.seconds / generated.seconds);
    let cpu = median(&|[baseline, generated]| generated.cpu_seconds / baseline.cpu_seconds);
    format!("{:<27} {} |       {} | {rate:>8.2} {cpu:>8.2}", workload.name(), side(0), side(1))
}

/// Fills the workload's input topic.
fn prepare(cluster: &Cluster, workload: Workload) {
    let (topic, filler) = match workload {
        Workload::Produce | Workload::Send => return,
        Workload::Consume | Workload::Batch => ("payments", Workload::Process),
        Workload::Process => ("orders", Workload::Produce),
    };
    while cluster.records(topic) < i64::from(*COUNT) {
        prepare(cluster, filler);
        measure(cluster, filler, BASELINE);
    }
}

fn measure(cluster: &Cluster, workload: Workload, side: &str) -> Cost {
    for group in ["shop-billing", "shop-revenue"] {
        cluster.delete_group(group);
    }
    let before = cluster.records("payments");
    let mut child = Running::start(cluster, workload, side);
    let cost = match workload {
        Workload::Process => measure_processor(cluster, &child, before),
        Workload::Produce | Workload::Send | Workload::Consume | Workload::Batch => child.reported_cost(),
    };
    remote::print_traffic(side);
    cost
}

/// Measures a processor from its first output record until it has written the output of [`COUNT`] orders.
fn measure_processor(cluster: &Cluster, child: &Running, before: i64) -> Cost {
    let deadline = Instant::now() + TIMEOUT;
    let written = || {
        assert!(Instant::now() < deadline, "the processor has not written everything");
        std::thread::sleep(Duration::from_millis(5));
        cluster.records("payments") - before
    };
    while written() == 0 {}
    let meter = Meter::begin(child.0.id());
    // Six of ten orders are paid.
    while written() < i64::from(*COUNT) / 10 * 6 {}
    meter.end()
}

/// The child process that runs one side. Dropping it stops the process.
struct Running(Process);

impl Running {
    fn start(cluster: &Cluster, workload: Workload, side: &str) -> Self {
        let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
        command.env(ROLE, format!("{side} {}", workload.name())).envs(cluster.environment());
        command.args(std::env::args().skip(1));
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        Self(Process::spawn(&mut command).with_grace(Duration::from_secs(5)))
    }

    /// Waits for the child to report its own cost on stdout.
    fn reported_cost(&mut self) -> Cost {
        let out = self.0.stdout.take().expect("stdout is piped");
        let (sender, receiver) = channel();
        std::thread::spawn(move || sender.send(BufReader::new(out).lines().next().and_then(Result::ok)));
        let line = receiver.recv_timeout(TIMEOUT).expect("the run finishes in time");
        line.and_then(|line| Cost::parse(&line)).expect("the child reports its cost before it exits")
    }
}
