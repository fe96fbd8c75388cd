//! Prints the progress and the result of a run, and stores the wall and CPU time of each test.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use super::job::{Outcome, log_directory};
use super::tiers::Tier;
use crate::supervisor;

/// How many of the slowest tests are printed.
const SLOWEST: usize = 20;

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
    budget: Option<Duration>,
    timings: Vec<Timing>,
    path: PathBuf,
    /// The file at `path`. Each job is appended as it finishes, so that an interrupted run also records its times.
    times: File,
}

impl Report {
    pub(super) fn start(budget: Option<Duration>) -> Result<Self, String> {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let path = log_directory().join(format!("times-{now}.tsv"));
        let times = fs::create_dir_all(log_directory()).and_then(|()| File::create(&path)).and_then(|mut file| {
            writeln!(file, "tier\tsuite\ttest\tresult\twall_seconds\tcpu_seconds\tjob_ended_after_seconds")?;
            Ok(file)
        });
        let times = times.map_err(|error| format!("`{}` cannot be written: {error}", path.display()))?;
        let (started, cpu_before) = (Instant::now(), supervisor::cpu_time_of_children());
        Ok(Self { started, cpu_before, budget, timings: Vec::new(), path, times })
    }

    /// Records the outcome of a job. `remaining` is the number of unfinished jobs.
    pub(super) fn add(&mut self, job: &str, outcome: Outcome, remaining: usize) {
        let (wall, elapsed) = (outcome.timings.iter().map(|test| test.wall).sum::<Duration>(), self.started.elapsed());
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

    /// Prints the summary. Fails if a test or check failed. Exceeding the time budget is only a warning, because it
    /// depends on the machine.
    pub(super) fn finish(self) -> Result<(), String> {
        let elapsed = self.started.elapsed();
        eprint!("{}", over_budget(&self.timings, elapsed, self.budget).unwrap_or_default());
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

/// The warning for a run that has exceeded its budget, with the slowest tests.
fn over_budget(timings: &[Timing], elapsed: Duration, budget: Option<Duration>) -> Option<String> {
    let budget = budget.filter(|budget| elapsed > *budget)?;
    let mut text =
        format!("\n== OVER BUDGET: this run took {}, and its budget is {}\n", minutes(elapsed), minutes(budget));
    let mut timings: Vec<&Timing> = timings.iter().collect();
    for (order, is_by_cpu) in [("wall", false), ("CPU", true)] {
        timings.sort_by_key(|test| std::cmp::Reverse(if is_by_cpu { test.cpu } else { test.wall }));
        text += &format!("\n   wall s    CPU s  slowest by {order} time\n");
        for Timing { suite, name, wall, cpu, .. } in timings.iter().take(SLOWEST) {
            text += &format!("{:9.1}{:9.1}  {suite} {name}\n", wall.as_secs_f64(), cpu.as_secs_f64());
        }
    }
    Some(text)
}

fn minutes(time: Duration) -> String {
    format!("{} min {:02} s", time.as_secs() / 60, time.as_secs() % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_run_over_its_budget_lists_the_slowest_tests() {
        let seconds = Duration::from_secs;
        let timings = [("computes", 5, 4), ("waits", 9, 1)].map(|(name, wall, cpu)| Timing {
            tier: Tier::Default,
            suite: "it".to_owned(),
            name: name.to_owned(),
            has_passed: true,
            wall: seconds(wall),
            cpu: seconds(cpu),
        });
        assert_eq!(over_budget(&timings, seconds(60), Some(seconds(60))), None);
        assert_eq!(over_budget(&timings, seconds(600), None), None);
        let text = over_budget(&timings, seconds(61), Some(seconds(60))).unwrap();
        assert!(text.contains("took 1 min 01 s, and its budget is 1 min 00 s"), "{text}");
        assert!(text.contains("wall time\n      9.0      1.0  it waits\n"), "{text}");
        assert!(text.contains("CPU time\n      5.0      4.0  it computes\n"), "{text}");
    }
}
