//! Runs jobs concurrently.
//!
//! Tests with servers spend most of their time waiting, so there are several slots for each core, and always one
//! for a job without an exclusive lock. While the cores still have time to spare, further jobs start one at a time.
//! Locks separate jobs that would interfere with each other. Each lock is exclusive, except [`CPU`] and [`IDLE`].
//! Tests have deadlines, so they start only when all programs are installed and all fixtures are built.

use std::collections::BTreeSet;
use std::sync::mpsc;
use std::thread;

use super::job::{Job, Outcome};
use super::load::{self, Load};

/// The lock of CPU-bound jobs. It allows one holder for each core.
pub(super) const CPU: &str = "cpu";

/// The lock of jobs with idle priority. It also allows one holder for each core, and its holders use no slot.
pub(super) const IDLE: &str = "idle";

/// The slots for each core. A job with an exclusive lock takes two, because Cargo, JVMs and browsers are CPU-bound.
const SLOTS_PER_CORE: usize = 3;

/// The most jobs for each core, however little they compute.
const MAX_JOBS_PER_CORE: usize = 6;

/// Runs all jobs in the order of `waiting`, as soon as their locks allow, and passes each outcome to `on_end`.
pub(super) fn run(mut waiting: Vec<Job>, mut on_end: impl FnMut(&str, Outcome)) {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let (sender, receiver) = mpsc::channel();
    let mut running: Vec<(String, Vec<String>)> = Vec::new();
    let mut load = Load::new();
    let mut setup: BTreeSet<String> = waiting.iter().filter(|job| job.is_setup).map(|job| job.name.clone()).collect();
    let mut tests: Vec<Job> = waiting.extract_if(.., |job| !job.is_setup && !job.locks.contains(IDLE)).collect();
    thread::scope(|scope| {
        loop {
            if setup.is_empty() {
                waiting.append(&mut tests);
            }
            while let Some(index) = next(&waiting, &running, cores)
                .or_else(|| load.take_spare_period(cores).then(|| additional(&waiting, &running, cores))?)
            {
                let (job, sender) = (waiting.remove(index), sender.clone());
                running.push((job.name.clone(), job.locks.iter().cloned().collect()));
                scope.spawn(move || sender.send((job.name.clone(), job.run())));
            }
            if running.is_empty() {
                return assert!(waiting.is_empty(), "the remaining jobs are deadlocked");
            }
            let Ok((name, outcome)) = receiver.recv_timeout(load::PERIOD) else { continue };
            running.remove(running.iter().position(|(other, _)| *other == name).expect("a finished job was running"));
            // A compiler that only printed warnings has still written its output, so its dependent jobs can run.
            let is_fatal = !outcome.has_succeeded;
            on_end(&name, outcome);
            setup.remove(&name);
            let mut failed = Vec::from_iter(is_fatal.then_some(name));
            while let Some(name) = failed.pop() {
                let depends = |job: &mut Job| job.after.contains(&name);
                for job in waiting.extract_if(.., depends).chain(tests.extract_if(.., depends)) {
                    on_end(&job.name, job.abandon());
                    setup.remove(&job.name);
                    failed.push(job.name);
                }
            }
        }
    });
}

/// The position of the first job that can start. `running` has the name and the locks of each running job.
fn next(waiting: &[Job], running: &[(String, Vec<String>)], cores: usize) -> Option<usize> {
    let slots = |locks: &[String]| match locks {
        [lock] if lock == IDLE => 0,
        _ if locks.iter().all(|lock| lock == CPU) => 1,
        _ => 2,
    };
    let has_slot = running.iter().map(|(_, locks)| slots(locks)).sum::<usize>() < cores * SLOTS_PER_CORE;
    // Heavy jobs would otherwise fill all slots first, and leave the tests that mostly wait to the end.
    let has_light_slot = running.iter().filter(|(_, locks)| slots(locks) == 1).count() < cores;
    let fits = |job: &Job| has_slot || job.locks.contains(IDLE) || has_light_slot && is_light(job);
    waiting.iter().position(|job| fits(job) && is_ready(job, waiting, running, cores))
}

/// The position of the first job that can start without a slot. Those with an exclusive lock are too heavy for that.
fn additional(waiting: &[Job], running: &[(String, Vec<String>)], cores: usize) -> Option<usize> {
    let position = waiting.iter().position(|job| is_light(job) && is_ready(job, waiting, running, cores));
    position.filter(|_| running.len() < cores * MAX_JOBS_PER_CORE)
}

/// Whether a job holds no exclusive lock.
pub(super) fn is_light(job: &Job) -> bool {
    job.locks.iter().all(|lock| lock == CPU)
}

/// Whether a job's locks are free, and its predecessors have ended.
fn is_ready(job: &Job, waiting: &[Job], running: &[(String, Vec<String>)], cores: usize) -> bool {
    let is_free = |lock: &String| {
        let holders = running.iter().filter(|(_, locks)| locks.contains(lock)).count();
        holders < if lock == CPU || lock == IDLE { cores } else { 1 }
    };
    let has_ended =
        |name: &String| running.iter().all(|(other, _)| other != name) && waiting.iter().all(|job| job.name != *name);
    job.locks.iter().all(is_free) && job.after.iter().all(has_ended)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::super::job::Expected;
    use super::super::tiers::Tier;
    use super::*;

    fn job(name: &str, locks: &[&str], after: &[&str]) -> Job {
        let mut job = Job::new(name, Tier::Core, Command::new("true"), Expected::Success);
        job.locks.extend(locks.iter().map(ToString::to_string));
        job.after.extend(after.iter().map(ToString::to_string));
        job
    }

    #[test]
    fn a_job_waits_for_its_locks_its_predecessors_and_a_slot() {
        let running = |locks: &[&str]| -> Vec<_> {
            locks.iter().map(|lock| ((*lock).to_owned(), vec![(*lock).to_owned()])).collect()
        };
        let waiting = [job("a", &["jvm"], &[]), job("b", &[], &["a"]), job("c", &[CPU], &[]), job("d", &[], &[])];
        assert_eq!(next(&waiting, &running(&[CPU]), 2), Some(0));
        assert_eq!(next(&waiting, &running(&["jvm", CPU]), 2), Some(2));
        assert_eq!(next(&waiting, &running(&["jvm", CPU, CPU]), 2), Some(3));
        assert_eq!(next(&waiting[1..], &running(&["a"]), 2), Some(1));
        assert_eq!(next(&waiting, &running(&["other"; 3]), 2), Some(2));
        assert_eq!(next(&waiting, &running(&["other", "other", "other", CPU, CPU]), 2), None);
        assert_eq!(next(&[job("a", &[IDLE], &[])], &running(&["other"; 3]), 2), Some(0));
        assert_eq!(additional(&waiting, &running(&["other"; 3]), 2), Some(2));
        assert_eq!(additional(&waiting, &running(&[CPU, CPU]), 2), Some(3));
        assert_eq!(additional(&waiting, &running(&["other"; 12]), 2), None);
    }
}
