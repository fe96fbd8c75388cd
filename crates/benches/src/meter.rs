//! Says what a process has cost between two moments, from within it or from outside.

use std::io::{self, Write as _};
use std::time::Instant;

use crate::contender::{peak_megabytes, processor_seconds};

/// What a run has cost.
#[derive(Clone, Copy, Debug)]
pub struct Cost {
    /// How long it took.
    pub seconds: f64,
    /// How much of the processors it has used.
    pub processor_seconds: f64,
    /// The most memory that it has had since it began.
    pub peak_megabytes: f64,
}

/// Begins with the first record.
#[derive(Debug)]
pub struct Meter {
    began: Instant,
    processor: f64,
    pid: u32,
}

impl Meter {
    /// Counts what this process costs from now on.
    ///
    /// # Panics
    ///
    /// If it does not run.
    pub fn begin(pid: u32) -> Self {
        Self { began: Instant::now(), processor: processor_seconds(pid), pid }
    }

    /// What it has cost so far.
    ///
    /// # Panics
    ///
    /// If the process has ended.
    pub fn end(&self) -> Cost {
        Cost {
            seconds: self.began.elapsed().as_secs_f64(),
            processor_seconds: processor_seconds(self.pid) - self.processor,
            peak_megabytes: peak_megabytes(self.pid),
        }
    }

    /// Tells the benchmark, on the line that it waits for.
    ///
    /// # Panics
    ///
    /// If nobody listens.
    pub fn report(&self) {
        let Cost { seconds, processor_seconds, peak_megabytes } = self.end();
        let mut out = io::stdout().lock();
        writeln!(out, "{seconds} {processor_seconds} {peak_megabytes}").expect("the benchmark listens");
        out.flush().expect("the benchmark listens");
    }
}

impl Cost {
    /// Reads what [`Meter::report`] wrote.
    pub fn parse(line: &str) -> Option<Self> {
        let figures: Vec<f64> = line.split(' ').map_while(|figure| figure.trim().parse().ok()).collect();
        let [seconds, processor_seconds, peak_megabytes] = figures[..] else { return None };
        Some(Self { seconds, processor_seconds, peak_megabytes })
    }
}
