//! Prints the progress and the result of a run, and stores the wall and CPU time of each test.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use super::job::{Outcome, log_directory};
use super::tiers::Tier;
use super::times::{self, Cost, Times};
use crate::{shell, supervisor};

/// A job that takes longer than this is reported when it finishes.
const SLOW_JOB: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub(super) struct Timing {
    pub(super) tier: Tier,
    pub(super) suite: String,
    pub(super) name: String,
    pub(super) has_passed: bool,
    pub(super) wall: Duration,
    /// The CPU time of all its processes, excluding shared Apache Kafka clusters.
    pub(super) cpu: Duration,
}

/// The results of a test run. Its clock starts before the build.
pub(super) struct Report {
    started: Instant,
    /// The CPU time of child processes at the start of the run. It can be non-zero: if a shell `exec`s this program,
    /// the time of the shell's children carries over.
    cpu_before: Duration,
    /// The tier, if the run has all its jobs.
    tier: Option<Tier>,
    jobs: Times,
    timings: Vec<Timing>,
    path: PathBuf,
    /// The file at `path`. Each job is appended as it finishes, so that an interrupted run also records its times.
    times: File,
}

impl Report {
    pub(super) fn start(tier: Option<Tier>) -> Result<Self, String> {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let path = log_directory().join(format!("times-{now}.tsv"));
        let times = fs::create_dir_all(log_directory()).and_then(|()| File::create(&path)).and_then(|mut file| {
            writeln!(file, "tier\tsuite\ttest\tresult\twall_seconds\tcpu_seconds\tjob_ended_after_seconds")?;
            Ok(file)
        });
        let times = times.map_err(|error| format!("`{}` cannot be written: {error}", path.display()))?;
        let (started, cpu_before) = (Instant::now(), supervisor::cpu_time_of_children());
        Ok(Self { started, cpu_before, tier, jobs: Times::default(), timings: Vec::new(), path, times })
    }

    /// Times the build of the suites, as a job.
    pub(super) fn build<T>(&mut self, build: impl FnOnce() -> T) -> T {
        let (start, before) = (Instant::now(), supervisor::cpu_time_of_children());
        let built = build();
        let cpu = supervisor::cpu_time_of_children().saturating_sub(before);
        self.jobs.add("cargo build", Cost { cpu, wall: start.elapsed() });
        built
    }

    /// Records the outcome of a job. `remaining` is the number of unfinished jobs.
    pub(super) fn add(&mut self, job: &str, outcome: Outcome, remaining: usize) {
        let (wall, elapsed) = (outcome.timings.iter().map(|test| test.wall).sum::<Duration>(), self.started.elapsed());
        self.jobs.add(job, Cost { cpu: outcome.timings.iter().map(|test| test.cpu).sum(), wall });
        if let Some(output) = outcome.failure {
            eprintln!("\n== FAILED: {job}\n{output}");
        } else if wall > SLOW_JOB {
            eprintln!("[{}, {remaining} jobs left] {job}: {}", minutes(elapsed), minutes(wall));
        }
        for Timing { tier, suite, name, has_passed, wall, cpu } in &outcome.timings {
            let result = if *has_passed { "passed" } else { "failed" };
            let [wall, cpu, elapsed] = [wall, cpu, &elapsed].map(Duration::as_secs_f64);
            if let Err(error) =
                writeln!(self.times, "{tier}\t{suite}\t{name}\t{result}\t{wall:.2}\t{cpu:.2}\t{elapsed:.0}")
            {
                eprintln!("warning: `{}` cannot be written: {error}", self.path.display());
            }
        }
        self.timings.extend(outcome.timings);
    }

    /// Prints the summary. Fails if a test or check failed.
    pub(super) fn finish(self) -> Result<(), String> {
        let elapsed = self.started.elapsed();
        if let Some(tier) = self.tier {
            compare(&self.jobs, tier)?;
        }
        let cpu = minutes(supervisor::cpu_time_of_children().saturating_sub(self.cpu_before));
        eprintln!(
            "\n== {}, and {cpu} of CPU time; the time of each test is in {}",
            minutes(elapsed),
            self.path.display()
        );
        let failed = self.timings.iter().filter(|test| !test.has_passed);
        let failed: Vec<String> = failed.map(|test| format!("{} {}", test.suite, test.name)).collect();
        println!("{} passed, {} failed", self.timings.len() - failed.len(), failed.len());
        if failed.is_empty() { Ok(()) } else { Err(format!("failed:\n  {}", failed.join("\n  "))) }
    }
}

/// Stores the times of a tier's jobs, and prints those that have grown. That is only a notice, because times vary.
fn compare(jobs: &Times, tier: Tier) -> Result<(), String> {
    let path = log_directory().join(format!("{tier}.tsv"));
    let gains = jobs.gains(&Times::of(tier));
    if !gains.is_empty() {
        let committed = times::DIRECTORY;
        eprintln!("\n== CPU seconds above those in {committed}; to accept them, copy {} there", path.display());
    }
    for (job, gain) in gains {
        eprintln!("{:+7.0}  {job}", gain.as_secs_f64());
    }
    shell::write(&path, &jobs.to_string())
}

fn minutes(time: Duration) -> String {
    format!("{} min {:02} s", time.as_secs() / 60, time.as_secs() % 60)
}
