//! Runs the queries in Flink SQL, one after the other in one JVM.
//!
//! A query first runs on the beginning of the input, to warm up the JVM. Each job is measured from when it is planned and
//! running.

use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::process::{ChildStdout, Command, Stdio};

use topology_bench::meter;
use topology_bench::node::{KEEP_COMPILER_THREADS, Node};
use topology_bench::process::Process;
use topology_tests::binary::repository;
use topology_tests::jars;

use crate::events::PARTITIONS;
use crate::sql::Job;
use crate::usage::{Measurement, Usage, UsageMeter};
use crate::{Query, Settings, results};

pub(crate) const PROGRAM: &str = "crates/benches/java/flink/Sql.java";
pub(crate) const POM: &str = "crates/benches/java/flink/pom.xml";
/// The most events that a warm-up job reads.
pub(crate) const WARM_UP_EVENTS: u32 = 500_000;

pub(crate) struct Flink<'a> {
    process: Process,
    replies: Lines<BufReader<ChildStdout>>,
    node: &'a Node,
    settings: &'a Settings,
    jobs: usize,
}

impl<'a> Flink<'a> {
    pub(crate) fn start(node: &'a Node, settings: &'a Settings) -> Self {
        let mut java = Command::new("java");
        java.arg(format!("-Djava.io.tmpdir={}", node.folder().display())).args(jvm_options(settings));
        java.arg("-cp").arg(jars::fetch(POM, "flink-libraries").join("*")).arg(repository().join(PROGRAM));
        let mut process = Process::spawn(java.stdin(Stdio::piped()).stdout(Stdio::piped()));
        let replies = BufReader::new(process.stdout.take().expect("stdout is piped")).lines();
        Self { process, replies, node, settings, jobs: 0 }
    }

    /// Warms up, and then runs a query once for each round.
    pub(crate) fn measure(&mut self, query: Query) -> Measurement {
        let Settings { events, rounds, .. } = *self.settings;
        let node = self.node;
        self.run(query, events.min(WARM_UP_EVENTS), |_| ());
        let (first, digest) = self.run(query, events, |topic| results::of_flink(node, query, topic));
        let others = (1..rounds).map(|_| self.run(query, events, |_| ()).0);
        Measurement { rounds: [first].into_iter().chain(others).collect(), digest }
    }

    /// Runs one job, and passes its output topic to `read` before it deletes the topic.
    fn run<T>(&mut self, query: Query, events: u32, read: impl FnOnce(&str) -> T) -> (Usage, T) {
        self.jobs += 1;
        let (node, pid, topic) = (self.node, self.process.id(), &format!("flink-{:03}-{}", self.jobs, query.name));
        node.create_with(topic, PARTITIONS);
        let checkpoints = tempfile::tempdir_in(node.folder()).expect("the directory is writable");
        let job = Job { query, events, server: &node.server, topic, folder: &checkpoints.path().to_string_lossy() };
        let stdin = self.process.stdin.as_mut().expect("stdin is piped");
        stdin.write_all(job.script(self.settings).as_bytes()).expect("Flink runs");
        self.reply("running");
        meter::reset_peak(pid);
        let meter = UsageMeter::begin(node, pid, vec![topic]);
        let used_heap: f64 = self.reply("done ").parse().expect("the reply is a number of megabytes");
        let mut usage = meter.end();
        // The whole heap is resident, however little of it the job needs.
        usage.peak_megabytes += used_heap - f64::from(heap_megabytes(self.settings));
        let output = read(topic);
        node.delete(&[topic]);
        (usage, output)
    }

    /// Waits for a line that starts with `prefix`, and returns the rest of it.
    fn reply(&mut self, prefix: &str) -> String {
        let mut lines = self.replies.by_ref().map_while(Result::ok);
        lines.find_map(|line| line.strip_prefix(prefix).map(str::to_owned)).expect("Flink has failed")
    }
}

/// The collector with the highest throughput, and a heap whose page faults are not charged to a job.
pub(crate) fn jvm_options(settings: &Settings) -> Vec<String> {
    let heap = ["-Xms", "-Xmx"].map(|option| format!("{option}{}m", heap_megabytes(settings)));
    let others = ["-XX:+UseParallelGC", "-XX:+AlwaysPreTouch", "-XX:+UseTransparentHugePages", KEEP_COMPILER_THREADS];
    heap.into_iter().chain(others.map(str::to_owned)).collect()
}

/// 2 GB, and 2 GB more for each million events, up to 12 GB.
fn heap_megabytes(settings: &Settings) -> u32 {
    2048 * (1 + settings.events / 1_000_000).min(6)
}
