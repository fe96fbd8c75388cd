//! The CPU time and the wall time of the jobs of a tier, as `tests/times` has them.
//!
//! The wall times decide which jobs start first. The CPU times show what a change adds, also on another machine.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use super::tiers::Tier;
use crate::shell;

pub(super) const DIRECTORY: &str = "tests/times";

/// Jobs that take less than both of these times share one row for each suite.
const SMALL: Cost = Cost { cpu: Duration::from_secs(1), wall: Duration::from_secs(10) };
const SHORT: &str = "(short jobs)";
/// The CPU time that a job must have gained to be reported, besides half of its committed time.
const NOISE: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Cost {
    pub(super) cpu: Duration,
    pub(super) wall: Duration,
}

#[derive(Debug, Default)]
pub(super) struct Times(BTreeMap<String, Cost>);

impl Times {
    /// Those of all tiers.
    pub(super) fn committed() -> Self {
        Self(Tier::ALL.into_iter().flat_map(|tier| Self::of(tier).0).collect())
    }

    pub(super) fn of(tier: Tier) -> Self {
        Self::parse(&shell::read(&shell::root().join(format!("{DIRECTORY}/{tier}.tsv"))).unwrap_or_default())
    }

    fn parse(text: &str) -> Self {
        let seconds = |text: &str| Duration::try_from_secs_f64(text.parse().ok()?).ok();
        let row = |line: &str| match line.split('\t').collect::<Vec<_>>()[..] {
            [cpu, wall, job] => Some((job.to_owned(), Cost { cpu: seconds(cpu)?, wall: seconds(wall)? })),
            _ => None,
        };
        Self(text.lines().filter_map(row).collect())
    }

    pub(super) fn add(&mut self, job: &str, cost: Cost) {
        let is_small = cost.cpu < SMALL.cpu && cost.wall < SMALL.wall;
        let others = || format!("{} {SHORT}", job.split(' ').next().unwrap_or(job));
        let row = self.0.entry(if is_small { others() } else { job.to_owned() }).or_default();
        *row = Cost { cpu: row.cpu + cost.cpu, wall: row.wall + cost.wall };
    }

    pub(super) fn wall(&self, job: &str) -> Duration {
        self.0.get(job).map_or_default(|cost| cost.wall)
    }

    /// The CPU time that jobs have gained since `before`. The median job shows how much slower this machine is.
    pub(super) fn gains(&self, before: &Self) -> Vec<(&str, Duration)> {
        let ratio = |(job, cost): (&String, &Cost)| {
            let before = before.0.get(job).filter(|before| before.cpu >= SMALL.cpu)?;
            Some(cost.cpu.div_duration_f64(before.cpu))
        };
        let mut ratios: Vec<f64> = self.0.iter().filter_map(ratio).collect();
        ratios.sort_by(f64::total_cmp);
        let Some(&slowdown) = ratios.get(ratios.len() / 2) else { return Vec::new() };
        let gain = |job: &str, cost: &Cost| {
            let expected = before.0.get(job).map_or_default(|before| before.cpu.mul_f64(slowdown));
            cost.cpu.checked_sub(expected).filter(|gain| *gain > NOISE.mul_f64(slowdown) + expected / 2)
        };
        // A job near the limits moves in and out of the shared row.
        let own_rows = self.0.iter().filter(|(job, _)| !job.ends_with(SHORT));
        own_rows.filter_map(|(job, cost)| Some((job.as_str(), gain(job, cost)?))).collect()
    }
}

impl fmt::Display for Times {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "cpu_seconds\twall_seconds\tjob")?;
        self.0.iter().try_for_each(|(job, Cost { cpu, wall })| {
            writeln!(formatter, "{:.1}\t{:.0}\t{job}", cpu.as_secs_f64(), wall.as_secs_f64())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slower_machine_is_no_gain_but_a_new_or_longer_job_is() {
        let before = Times::parse("cpu_seconds\twall_seconds\tjob\n10\t9\tit a\n20\t9\tit b\n10\t9\tit c\n");
        let mut now = Times::default();
        for (job, millis) in [("it a", 20_000), ("it b", 40_000), ("it c", 50_000), ("it d", 12_000), ("it e", 300)] {
            now.add(job, Cost { cpu: Duration::from_millis(millis), wall: Duration::from_secs(1) });
        }
        let now = Times::parse(&now.to_string());
        assert_eq!(now.gains(&before), [("it c", Duration::from_secs(30)), ("it d", Duration::from_secs(12))]);
        assert_eq!(now.0["it (short jobs)"].cpu, Duration::from_millis(300));
    }
}
