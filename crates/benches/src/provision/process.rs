//! Measures the wall time and peak memory of one `topology` process.

use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::thread::sleep;
use std::time::{Duration, Instant};

use topology_bench::{cli, meter};

/// How often to sample the peak memory, which `/proc` no longer reports once the process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

#[derive(Clone, Copy, Debug)]
pub(crate) struct Cost {
    pub(crate) seconds: f64,
    pub(crate) megabytes: f64,
}

/// Runs `topology` in a directory.
///
/// # Panics
///
/// If the command fails. The message includes its stderr.
pub(crate) fn topology(folder: &Path, args: &[&str]) -> Cost {
    let log = folder.join("stderr.log");
    let stderr = fs::File::create(&log).expect("the directory is writable");
    let mut command = cli::command();
    command.args(args).current_dir(folder).stdin(Stdio::null()).stdout(Stdio::null()).stderr(stderr);
    let started = Instant::now();
    let mut process = command.spawn().expect("the binary starts");
    let mut megabytes = 0.0;
    let status = loop {
        if let Some(status) = process.try_wait().expect("the child can be polled") {
            break status;
        }
        megabytes = meter::try_peak_megabytes(process.id()).unwrap_or(megabytes);
        sleep(POLL_INTERVAL);
    };
    let seconds = started.elapsed().as_secs_f64();
    assert!(status.success(), "{args:?}: {status}: {}", fs::read_to_string(log).unwrap_or_default());
    Cost { seconds, megabytes }
}

/// The median run of several, by time.
pub(crate) fn median(runs: usize, run: impl FnMut(usize) -> Cost) -> Cost {
    let mut costs: Vec<Cost> = (0..runs).map(run).collect();
    costs.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
    costs[runs / 2]
}
