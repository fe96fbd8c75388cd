//! Prints the costs of both sides, and the factors by which Flink's are higher.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

use std::process::ExitCode;

use crate::usage::{Measurement, Usage};
use crate::{Settings, Sides};

/// A figure that is compared, with its name.
type Comparison = (&'static str, fn(&Usage) -> f64);

const COMPARISONS: [Comparison; 3] =
    [("CPU", |run| run.cpu), ("CPU with the broker", |run| run.cpu + run.broker), ("memory", |run| run.peak_megabytes)];

pub(crate) struct Report {
    millions: f64,
    /// The names of the measured side and of its peer.
    sides: [&'static str; 2],
    /// The queries with equal results, and their ratio in each comparison.
    ratios: Vec<(&'static str, [f64; 3])>,
    /// The queries whose results differ or are empty.
    failed: Vec<&'static str>,
}

impl Report {
    pub(crate) fn begin(settings: &Settings) -> Self {
        println!("{} events; medians. CPU, JIT, GC and broker are CPU seconds per million events.", settings.events);
        let sides @ [ours, theirs] = if settings.sides == Sides::Sql { ["SQL", "flow"] } else { ["topology", "Flink"] };
        println!("CPU includes GC and excludes JIT. A ratio is the figure of {theirs} divided by that of {ours}.");
        println!(
            "query side        CPU         range    JIT     GC broker  written MB  peak MB  wall s  rounds  results"
        );
        Self { millions: f64::from(settings.events) / 1e6, sides, ratios: Vec::new(), failed: Vec::new() }
    }

    pub(crate) fn add(&mut self, query: &'static str, ours: Option<&Measurement>, theirs: Option<&Measurement>) {
        for (side, measurement) in self.sides.into_iter().zip([ours, theirs]) {
            if let Some(measurement) = measurement {
                println!("{query:<5} {side:<8} {}", self.row(measurement));
            }
        }
        let is_empty = ours.or(theirs).is_some_and(|measurement| measurement.digest.count == 0);
        if is_empty || ours.zip(theirs).is_some_and(|(ours, theirs)| ours.digest != theirs.digest) {
            println!("{query:<5} does not count, because its results differ or are empty");
            self.failed.push(query);
        } else if let Some((ours, theirs)) = ours.zip(theirs) {
            let ratios = COMPARISONS.map(|(_, figure)| theirs.median(figure) / ours.median(figure));
            let [cpu, with_broker, memory] = ratios;
            println!("{query:<5} ratio    {cpu:>6.2}, with the broker {with_broker:.2}, memory {memory:.1}");
            self.ratios.push((query, ratios));
        }
    }

    /// Prints the geometric mean and the worst query of each comparison. Fails if a query does not count.
    pub(crate) fn finish(self) -> ExitCode {
        let count = f64::from(u32::try_from(self.ratios.len()).expect("there are few queries"));
        for (index, (name, _)) in COMPARISONS.iter().enumerate() {
            let ratios = self.ratios.iter().map(|(query, ratios)| (query, ratios[index]));
            let Some((query, worst)) = ratios.clone().min_by(|left, right| left.1.total_cmp(&right.1)) else { break };
            let mean = (ratios.map(|(_, ratio)| ratio.ln()).sum::<f64>() / count).exp();
            println!("{name}: geometric mean of {count} queries {mean:.2} x, worst {worst:.2} x ({query})");
        }
        if self.failed.is_empty() {
            return ExitCode::SUCCESS;
        }
        println!("the results of {} differ or are empty", self.failed.join(", "));
        ExitCode::FAILURE
    }

    fn row(&self, measurement: &Measurement) -> String {
        let [lowest, cpu, highest] = measurement.spread(|run| run.cpu).map(|seconds| seconds / self.millions);
        let per_million = |figure: fn(&Usage) -> f64| measurement.median(figure) / self.millions;
        format!(
            "{cpu:>6.2} {:>13} {:>6.2} {:>6.2} {:>6.2} {:>11.1} {:>8.0} {:>7.1} {:>7}  {}",
            format!("{lowest:.2}-{highest:.2}"),
            per_million(|run| run.jit),
            per_million(|run| run.gc),
            per_million(|run| run.broker),
            measurement.median(|run| run.written_megabytes),
            measurement.median(|run| run.peak_megabytes),
            measurement.median(|run| run.wall),
            measurement.rounds.len(),
            measurement.digest
        )
    }
}

/// Prints what our side has written to one topic in the first round.
#[expect(clippy::cast_precision_loss, reason = "the size is only printed")]
pub(crate) fn written(query: &str, topic: &str, bytes: u64, offsets: i64) {
    println!("{query:<5} writes   {:>6.1} MB in {offsets:>8} offsets to {topic}", bytes as f64 / 1_048_576.0);
}
