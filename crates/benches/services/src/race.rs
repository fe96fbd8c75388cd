//! Runs both sides of a work in turns and compares what they cost.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use topology_bench::meter::{Cost, Meter};

use crate::ROLE;
use crate::cluster::Cluster;
use crate::events::COUNT;

/// How many pairs of runs each work has.
pub(crate) const PAIRS: usize = 5;
/// How long one run may take.
const PATIENCE: Duration = Duration::from_mins(2);
/// What a run has cost whose process told nothing.
const HAND: &str = "by-hand";
const GENERATED: &str = "generated";

pub(crate) const HEADER: &str =
    "                       by hand: k/s  CPU s/M   MB | generated: k/s  CPU s/M   MB |   rate x    CPU x";

/// What is done to the records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Work {
    /// Many in flight.
    Produce,
    /// Many in flight, each awaited by its sender.
    Send,
    /// With a handler that waits for nothing.
    Consume,
    /// With a handler that takes many records at a time.
    Batch,
    /// Filter, map, and write to another topic.
    Process,
}

impl Work {
    /// Produce fills `orders`, which the processors read; consumers read `payments`.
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

/// One row of the report.
pub(crate) fn run(cluster: &Cluster, work: Work) -> String {
    prepare(cluster, work);
    let pairs: Vec<[Cost; 2]> =
        (0..PAIRS).map(|_| [HAND, GENERATED].map(|side| measure(cluster, work, side))).collect();
    let median = |figure: &dyn Fn(&[Cost; 2]) -> f64| {
        let mut figures: Vec<f64> = pairs.iter().map(figure).collect();
        figures.sort_by(f64::total_cmp);
        figures[PAIRS / 2]
    };
    let side = |side: usize| {
        let rate = median(&|pair| f64::from(COUNT) / pair[side].seconds / 1000.0);
        let processor = median(&|pair| pair[side].processor_seconds * 1e6 / f64::from(COUNT));
        format!("{rate:>7.0}  {processor:>7.2} {:>4.0}", median(&|pair| pair[side].peak_megabytes))
    };
    let rate = median(&|[hand, generated]| hand.seconds / generated.seconds);
    let processor = median(&|[hand, generated]| generated.processor_seconds / hand.processor_seconds);
    format!("{:<27} {} |       {} | {rate:>8.2} {processor:>8.2}", work.name(), side(0), side(1))
}

/// Fills the topic that is read.
fn prepare(cluster: &Cluster, work: Work) {
    let (topic, filler) = match work {
        Work::Produce | Work::Send => return,
        Work::Consume | Work::Batch => ("payments", Work::Process),
        Work::Process => ("orders", Work::Produce),
    };
    while cluster.records(topic) < i64::from(COUNT) {
        prepare(cluster, filler);
        measure(cluster, filler, HAND);
    }
}

fn measure(cluster: &Cluster, work: Work, side: &str) -> Cost {
    for group in ["shop-billing", "shop-revenue"] {
        cluster.forget(group);
    }
    let before = cluster.records("payments");
    let mut child = Running::start(cluster, work, side);
    match work {
        Work::Process => watch(cluster, &child, before),
        Work::Produce | Work::Send | Work::Consume | Work::Batch => child.told(),
    }
}

/// What a processor costs between its first output and that for the last of so many inputs.
fn watch(cluster: &Cluster, child: &Running, before: i64) -> Cost {
    let deadline = Instant::now() + PATIENCE;
    let written = || {
        assert!(Instant::now() < deadline, "the processor has not written everything");
        std::thread::sleep(Duration::from_millis(5));
        cluster.records("payments") - before
    };
    while written() == 0 {}
    let meter = Meter::begin(child.0.id());
    // Six of ten orders are paid.
    while written() < i64::from(COUNT) / 10 * 6 {}
    meter.end()
}

/// A side at work. Dropping it ends it.
struct Running(Child);

impl Running {
    fn start(cluster: &Cluster, work: Work, side: &str) -> Self {
        let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
        command.env(ROLE, format!("{side} {}", work.name())).envs(cluster.environment());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        Self(command.spawn().expect("this binary starts"))
    }

    /// What the process says that it has cost.
    fn told(&mut self) -> Cost {
        let out = self.0.stdout.take().expect("it is piped");
        let (teller, told) = channel();
        std::thread::spawn(move || teller.send(BufReader::new(out).lines().next().and_then(Result::ok)));
        let line = told.recv_timeout(PATIENCE).expect("it is done in time");
        line.and_then(|line| Cost::parse(&line)).expect("it tells what it has cost before it ends")
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // Asked politely, it leaves its group at once.
        drop(Command::new("kill").arg(self.0.id().to_string()).status());
        let deadline = Instant::now() + Duration::from_secs(5);
        while self.0.try_wait().is_ok_and(|ended| ended.is_none()) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(10));
        }
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
