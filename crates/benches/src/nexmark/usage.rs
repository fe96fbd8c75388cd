//! Measures what one run of a query costs its own process and the broker.

use std::time::Instant;

use topology_bench::meter;
use topology_bench::node::Node;

use crate::results::Digest;

/// The names of the threads of a JVM that compile bytecode, and of those that collect garbage.
const JIT_THREADS: &[&str] = &["C1 Compiler", "C2 Compiler", "Sweeper thread"];
const GC_THREADS: &[&str] = &["GC Thread", "VM Thread"];

/// All rounds of a query on one side, and the results of the first.
pub(crate) struct Measurement {
    pub(crate) rounds: Vec<Usage>,
    pub(crate) digest: Digest,
}

/// The cost of one run. Times are in seconds.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    /// The CPU time of the process, without `jit`.
    pub(crate) cpu: f64,
    pub(crate) jit: f64,
    /// The part of `cpu` that is garbage collection.
    pub(crate) gc: f64,
    /// The CPU time of the broker, without its JIT compilation.
    pub(crate) broker: f64,
    /// The growth of the broker's logs: the output, repartition topics and changelogs, after compression.
    pub(crate) written_megabytes: f64,
    pub(crate) peak_megabytes: f64,
    pub(crate) wall: f64,
}

/// A run that is being measured.
pub(crate) struct UsageMeter<'a> {
    node: &'a Node,
    pid: u32,
    topics: Vec<&'a str>,
    started: Instant,
    at_start: Usage,
}

impl<'a> UsageMeter<'a> {
    /// Starts measuring a process that writes these topics.
    pub(crate) fn begin(node: &'a Node, pid: u32, topics: Vec<&'a str>) -> Self {
        Self { at_start: Usage::so_far(node, pid, &topics), node, pid, topics, started: Instant::now() }
    }

    pub(crate) fn end(&self) -> Usage {
        let (start, end) = (self.at_start, Usage::so_far(self.node, self.pid, &self.topics));
        Usage {
            cpu: end.cpu - start.cpu,
            jit: end.jit - start.jit,
            gc: end.gc - start.gc,
            broker: end.broker - start.broker,
            written_megabytes: end.written_megabytes - start.written_megabytes,
            peak_megabytes: end.peak_megabytes,
            wall: self.started.elapsed().as_secs_f64(),
        }
    }
}

impl Usage {
    #[expect(clippy::cast_precision_loss, reason = "the size is only printed")]
    fn so_far(node: &Node, pid: u32, topics: &[&str]) -> Self {
        let jit = meter::thread_cpu_seconds(pid, JIT_THREADS);
        Self {
            cpu: meter::cpu_seconds(pid) - jit,
            jit,
            gc: meter::thread_cpu_seconds(pid, GC_THREADS),
            broker: meter::cpu_seconds(node.pid()) - meter::thread_cpu_seconds(node.pid(), JIT_THREADS),
            written_megabytes: node.log_bytes(topics) as f64 / 1_048_576.0,
            peak_megabytes: meter::peak_megabytes(pid),
            wall: 0.0,
        }
    }
}

impl Measurement {
    /// The lowest, the median and the highest value of a figure.
    pub(crate) fn spread(&self, figure: fn(&Usage) -> f64) -> [f64; 3] {
        let mut figures: Vec<f64> = self.rounds.iter().map(figure).collect();
        figures.sort_by(f64::total_cmp);
        let last = figures.len() - 1;
        [figures[0], f64::midpoint(figures[last / 2], figures[last.div_ceil(2)]), figures[last]]
    }

    pub(crate) fn median(&self, figure: fn(&Usage) -> f64) -> f64 {
        self.spread(figure)[1]
    }
}
