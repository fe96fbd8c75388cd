//! Measures the wall time, CPU time and memory of a process, by reading `/proc`.

use std::io::{self, Write as _};
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};
use std::{fmt, fs};

/// The unit of the CPU times in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

/// How often [`run`] samples the peak memory, which `/proc` no longer reports once the process has exited.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(1);

/// The resource usage of a process over an interval.
#[derive(Clone, Copy, Debug)]
pub struct Cost {
    /// The wall time.
    pub seconds: f64,
    /// The user and system CPU time.
    pub cpu_seconds: f64,
    /// The peak resident memory since the process started, which may be before the interval.
    pub peak_megabytes: f64,
}

/// A measurement in progress, of this process or of another.
#[derive(Debug)]
pub struct Meter {
    started: Instant,
    cpu_at_start: f64,
    pid: u32,
}

impl Meter {
    /// Starts measuring a process.
    pub fn begin(pid: u32) -> Self {
        Self { started: Instant::now(), cpu_at_start: cpu_seconds(pid), pid }
    }

    /// Like [`begin`](Self::begin), but also counts the CPU time that the process has used so far.
    pub fn with_earlier_cpu(pid: u32) -> Self {
        Self { started: Instant::now(), cpu_at_start: 0.0, pid }
    }

    /// Like [`end`](Self::end), but returns `None` if the process has exited.
    pub fn try_end(&self) -> Option<Cost> {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.pid)).ok()?;
        Some(Cost {
            seconds: self.started.elapsed().as_secs_f64(),
            cpu_seconds: cpu_seconds_in(&stat) - self.cpu_at_start,
            peak_megabytes: try_peak_megabytes(self.pid)?,
        })
    }

    /// The cost since [`begin`](Self::begin). The process must still be running.
    pub fn end(&self) -> Cost {
        Cost {
            seconds: self.started.elapsed().as_secs_f64(),
            cpu_seconds: cpu_seconds(self.pid) - self.cpu_at_start,
            peak_megabytes: peak_megabytes(self.pid),
        }
    }

    /// Prints the cost as one line on stdout, for the driver that started this process.
    ///
    /// # Panics
    ///
    /// If stdout is closed.
    pub fn report(&self) {
        let Cost { seconds, cpu_seconds, peak_megabytes } = self.end();
        let mut out = io::stdout().lock();
        writeln!(out, "{seconds} {cpu_seconds} {peak_megabytes}").expect("the driver reads stdout");
        out.flush().expect("the driver reads stdout");
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.3} s wall, {:.2} s CPU, {:.0} MB peak", self.seconds, self.cpu_seconds, self.peak_megabytes)
    }
}

impl Cost {
    /// Parses the line that [`Meter::report`] prints.
    pub fn parse(line: &str) -> Option<Self> {
        let figures: Vec<f64> = line.split(' ').map_while(|figure| figure.trim().parse().ok()).collect();
        let [seconds, cpu_seconds, peak_megabytes] = figures[..] else { return None };
        Some(Self { seconds, cpu_seconds, peak_megabytes })
    }
}

/// Runs a command to its end. The CPU time includes that of its child processes.
///
/// # Panics
///
/// If the command fails. The message includes its stderr.
pub fn run(command: &mut Command) -> Cost {
    let cpu_at_start = children_cpu_seconds();
    let started = Instant::now();
    let child =
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the program starts");
    let pid = child.id();
    let sampler = thread::spawn(move || {
        let mut peak = 0.0;
        while let Some(megabytes) = try_peak_megabytes(pid) {
            peak = megabytes;
            thread::sleep(SAMPLE_INTERVAL);
        }
        peak
    });
    let output = child.wait_with_output().expect("the program exits");
    let seconds = started.elapsed().as_secs_f64();
    assert!(output.status.success(), "{command:?}: {}: {}", output.status, String::from_utf8_lossy(&output.stderr));
    let peak_megabytes = sampler.join().expect("the sampler does not panic");
    Cost { seconds, cpu_seconds: children_cpu_seconds() - cpu_at_start, peak_megabytes }
}

/// The median run of several, by wall time.
pub fn median(runs: usize, run: impl FnMut(usize) -> Cost) -> Cost {
    let mut costs: Vec<Cost> = (0..runs).map(run).collect();
    costs.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
    costs[runs / 2]
}

/// The CPU time that a process has used, in seconds.
///
/// # Panics
///
/// If the process does not exist.
pub fn cpu_seconds(pid: u32) -> f64 {
    cpu_seconds_in(&fs::read_to_string(format!("/proc/{pid}/stat")).expect("the process is running"))
}

/// The CPU time of the running threads of a process whose names start with one of `prefixes`, in seconds.
///
/// # Panics
///
/// If the process does not exist.
pub fn thread_cpu_seconds(pid: u32, prefixes: &[&str]) -> f64 {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).expect("the process is running").flatten();
    let stats = threads.filter_map(|thread| fs::read_to_string(thread.path().join("stat")).ok());
    let is_selected = |name: &str| prefixes.iter().any(|prefix| name.starts_with(prefix));
    let selected = stats.filter(|stat| stat.split_once('(').is_some_and(|(_, name)| is_selected(name)));
    selected.fold(0.0, |sum, stat| sum + cpu_seconds_in(&stat))
}

fn cpu_seconds_in(stat: &str) -> f64 {
    user_and_system_seconds(stat, 14)
}

/// The CPU time of the child processes that this process has waited for.
fn children_cpu_seconds() -> f64 {
    user_and_system_seconds(&fs::read_to_string("/proc/self/stat").expect("/proc is mounted"), 16)
}

/// The sum of a field of `/proc/PID/stat` and the next one.
fn user_and_system_seconds(stat: &str, field: usize) -> f64 {
    // Count from the end of field 2, the name, which may contain spaces.
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    fields[field - 3..][..2]
        .iter()
        .map(|ticks| ticks.parse::<f64>().expect("ticks are a number") / TICKS_PER_SECOND)
        .sum()
}

/// The current resident memory of a process.
///
/// # Panics
///
/// If the process has exited.
pub fn resident_megabytes(pid: u32) -> f64 {
    megabytes(pid, "VmRSS:").expect("the process is running")
}

/// The peak resident memory of a process.
///
/// # Panics
///
/// If the process has exited.
pub fn peak_megabytes(pid: u32) -> f64 {
    try_peak_megabytes(pid).expect("the process is running")
}

/// Resets the peak resident memory of a process to its current resident memory.
///
/// # Panics
///
/// If the process has exited.
pub fn reset_peak(pid: u32) {
    fs::write(format!("/proc/{pid}/clear_refs"), "5").expect("the process is running");
}

/// Like [`peak_megabytes`], but returns `None` if the process has exited.
pub fn try_peak_megabytes(pid: u32) -> Option<f64> {
    megabytes(pid, "VmHWM:")
}

fn megabytes(pid: u32, field: &str) -> Option<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find(|line| line.starts_with(field))?;
    line.split_whitespace().nth(1)?.parse::<f64>().ok().map(|kilobytes| kilobytes / 1024.0)
}
