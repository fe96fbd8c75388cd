//! Measures one run of a program, between the two marks that it prints.
//!
//! A program prints `mark` after `WARM_UP` records, and again after `RECORDS` more. So the figures exclude the startup,
//! the rebalance and most of the JIT compilation. The time of the compiler threads is excluded altogether.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use topology_bench::meter;
use topology_bench::process::Process;

const JIT_THREADS: &[&str] = &["C1 Compiler", "C2 Compiler", "Sweeper thread"];
const MARK_TIMEOUT: Duration = Duration::from_mins(2);
/// A consumer that is stopped gracefully leaves its group, so the next run does not wait for its session to expire.
const GRACE: Duration = Duration::from_secs(20);

/// The cost of one run.
pub(crate) struct Usage {
    /// Records per second.
    pub(crate) rate: f64,
    /// The CPU time of all threads for one measured record.
    pub(crate) cpu_micros: f64,
    pub(crate) peak_megabytes: f64,
    /// The records of the run, including those of the warm-up.
    pub(crate) records: u32,
}

pub(crate) fn measure(command: &mut Command, records: u32) -> Usage {
    let warm_up = records.div_ceil(2);
    command.env("WARM_UP", warm_up.to_string()).env("RECORDS", records.to_string());
    let mut process = Process::spawn(command.stdin(Stdio::null()).stdout(Stdio::piped())).with_grace(GRACE);
    let (pid, stdout) = (process.id(), process.stdout.take().expect("stdout is piped"));
    let (sender, marks) = mpsc::channel();
    thread::spawn(move || {
        let mut marks = BufReader::new(stdout).lines().map_while(Result::ok).filter(|line| line == "mark");
        marks.try_for_each(|_| {
            sender.send((Instant::now(), meter::cpu_seconds(pid) - meter::thread_cpu_seconds(pid, JIT_THREADS)))
        })
    });
    let mark =
        || marks.recv_timeout(MARK_TIMEOUT).unwrap_or_else(|error| panic!("{command:?} prints no mark: {error}"));
    let (start, cpu_at_start) = mark();
    let (end, cpu_at_end) = mark();
    Usage {
        rate: f64::from(records) / (end - start).as_secs_f64(),
        cpu_micros: (cpu_at_end - cpu_at_start) * 1e6 / f64::from(records),
        peak_megabytes: meter::peak_megabytes(pid),
        records: warm_up + records,
    }
}
