//! One run of `topology` as people start it: how long it took, and the most memory that it had.

use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::thread::sleep;
use std::time::{Duration, Instant};

use topology_bench::cli;

/// How often a process is looked at: the system forgets its memory when it ends.
const LOOK: Duration = Duration::from_millis(2);

/// What a run cost.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cost {
    pub(crate) seconds: f64,
    pub(crate) megabytes: f64,
}

/// Runs the binary in a folder.
///
/// # Panics
///
/// If it does not end well, with what it said.
pub(crate) fn topology(folder: &Path, words: &[&str]) -> Cost {
    let log = folder.join("said.log");
    let said = fs::File::create(&log).expect("the folder is writable");
    let mut command = cli::command();
    command.args(words).current_dir(folder).stdin(Stdio::null()).stdout(Stdio::null()).stderr(said);
    let began = Instant::now();
    let mut process = command.spawn().expect("the binary starts");
    let mut megabytes = 0.0;
    let status = loop {
        if let Some(status) = process.try_wait().expect("it is a child") {
            break status;
        }
        megabytes = peak(process.id()).unwrap_or(megabytes);
        sleep(LOOK);
    };
    let seconds = began.elapsed().as_secs_f64();
    assert!(status.success(), "{words:?}: {status}: {}", fs::read_to_string(log).unwrap_or_default());
    Cost { seconds, megabytes }
}

/// The most memory that a process has had, in megabytes; none once it has ended.
fn peak(pid: u32) -> Option<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find(|line| line.starts_with("VmHWM:"))?;
    line.split_whitespace().nth(1)?.parse::<f64>().ok().map(|kilobytes| kilobytes / 1024.0)
}

/// The median run of several, by time.
pub(crate) fn median(runs: usize, run: impl FnMut(usize) -> Cost) -> Cost {
    let mut costs: Vec<Cost> = (0..runs).map(run).collect();
    costs.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
    costs[runs / 2]
}
