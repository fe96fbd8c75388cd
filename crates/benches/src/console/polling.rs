//! Measures the CPU time that an open page costs, on a quiet cluster and while records arrive and groups commit.
//!
//! The brokers' share is the difference to the same load without a console.

use std::thread::sleep;
use std::time::{Duration, Instant};

use topology_bench::cluster::ClusterUnderTest;
use topology_bench::meter::cpu_seconds;

use crate::console::Console;
use crate::groups::{self, Committer, Producers};

/// The refresh interval of a live page, and the number of refreshes in one period of the traffic.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
const REFRESHES_PER_PERIOD: u32 = 3;

/// The time in which a new console reads the backlogs. It is reported separately.
const STARTUP_TIME: Duration = Duration::from_secs(12);

/// The console reads all partitions every 45 s, so these are multiples of that interval.
const QUIET_TIME: Duration = Duration::from_secs(45);
pub(crate) const TRAFFIC_TIME: Duration = Duration::from_secs(90);

/// The load without a console is steady after a warm-up, so it is measured for this fraction of the time.
const BASELINE_DIVISOR: u32 = 2;
const WARM_UP_TIME: Duration = Duration::from_secs(9);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Load {
    Quiet,
    /// In each period, every active topic receives a record, and every group with a backlog commits.
    Traffic,
}

/// The fraction of a core that the brokers use without a console.
pub(crate) struct Baseline {
    quiet: f64,
    traffic: f64,
}

/// The clients of the cluster.
pub(crate) struct Workload<'a> {
    cluster: &'a ClusterUnderTest,
    producers: Producers,
    committers: Vec<Committer>,
    /// The number of periods with traffic so far.
    progress: i64,
}

impl<'a> Workload<'a> {
    pub(crate) fn new(cluster: &'a ClusterUnderTest, producers: Producers) -> Self {
        let lagging = (0..groups::GROUPS).filter(|&group| groups::has_lag(group));
        let committers: Vec<Committer> = lagging.map(|group| Committer::connect(cluster, group)).collect();
        // The first commit opens the connections, which must not be measured.
        for committer in &committers {
            committer.commit(0);
        }
        Self { cluster, producers, committers, progress: 0 }
    }

    pub(crate) fn baseline(&mut self) -> Baseline {
        // Work that remains from filling the cluster would raise the baseline, and so lower the console's share.
        self.run(Load::Traffic, WARM_UP_TIME, None);
        let traffic = self.run(Load::Traffic, TRAFFIC_TIME / BASELINE_DIVISOR, None);
        Baseline { traffic, quiet: self.run(Load::Quiet, QUIET_TIME / BASELINE_DIVISOR, None) }
    }

    /// Prints the CPU usage that a console causes, which has just started.
    pub(crate) fn measure(&mut self, console: &Console, baseline: &Baseline) {
        println!("  CPU while a page is open, in % of a core:");
        for (name, load, time, without_console) in [
            ("after the first page", Load::Quiet, STARTUP_TIME, baseline.quiet),
            ("quiet cluster", Load::Quiet, QUIET_TIME, baseline.quiet),
            ("with traffic", Load::Traffic, TRAFFIC_TIME, baseline.traffic),
        ] {
            let (started, before) = (Instant::now(), cpu_seconds(console.pid()));
            let brokers = (self.run(load, time, Some(console)) - without_console) * 100.0;
            let own = (cpu_seconds(console.pid()) - before) / started.elapsed().as_secs_f64() * 100.0;
            let (seconds, base) = (time.as_secs(), without_console * 100.0);
            println!("    {name}, {seconds} s: brokers {brokers:.2} (on top of {base:.2}), console {own:.2}");
        }
    }

    /// Applies a load, while a page of `console` is open. Returns the fraction of a core that the brokers used.
    pub(crate) fn run(&mut self, load: Load, time: Duration, console: Option<&Console>) -> f64 {
        let (started, before) = (Instant::now(), self.cluster.cpu_seconds());
        let mut next = started;
        while next < started + time {
            if load == Load::Traffic {
                self.progress += 1;
                self.producers.write_to_active_topics();
                for committer in &self.committers {
                    committer.commit(self.progress);
                }
            }
            for _ in 0..REFRESHES_PER_PERIOD {
                if let Some(console) = console {
                    console.get("/");
                }
                next += REFRESH_INTERVAL;
                sleep(next.saturating_duration_since(Instant::now()));
            }
        }
        (self.cluster.cpu_seconds() - before) / started.elapsed().as_secs_f64()
    }
}
