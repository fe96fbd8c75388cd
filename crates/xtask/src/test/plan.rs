//! Turns tests into jobs: it groups them into processes, and gives each its environment, locks and shared clusters.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::job::{Expected, Job};
use super::kafka::SharedKafka;
use super::part::Part;
use super::pool;
use super::programs::{self, Environment};
use super::tiers::{Test, Tier};
use crate::shell;
use crate::supervisor::{self, Priority};

/// The name of the job that installs what the tiers `interop` and `soak` need.
const INSTALL: &str = "install";

/// The lock held by tests that run Cargo. These tests are the critical path, so other tests get a lower priority.
pub(super) const CARGO: &str = "cargo";

/// The environment variables that scale tests up in the soak tier: more random seeds, longer runs and more process
/// kills.
const SOAK: [(&str, &str); 7] = [
    ("TOPOLOGY_TEST_INPUTS", "100"),
    ("TOPOLOGY_SIMULATION", "0..500"),
    ("TOPOLOGY_SEQUENCES", "0..100"),
    ("TOPOLOGY_TEST_HISTORIES", "0..10"),
    ("TOPOLOGY_STORM_SECONDS", "120"),
    ("TOPOLOGY_TEST_KILLS", "200"),
    ("TOPOLOGY_REGISTRY_KILLS", "200"),
];

/// The environment variables of [`Variant::Remote`]. Each kill takes longer there.
const REMOTE: [(&str, &str); 2] = [("TOPOLOGY_TEST_RTT", "40"), ("TOPOLOGY_TEST_KILLS", "30")];

/// The simulation seeds outside the soak tier.
const FEW_SEEDS: [(&str, &str); 1] = [("TOPOLOGY_SIMULATION", "0..2")];

/// Why a tier runs a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Variant {
    /// The test belongs to the tier.
    Own,
    /// The test runs again with the implementation of `host` that macOS uses.
    PortableHost,
    /// The test runs again in the soak tier, with more random seeds or process kills.
    Scaled,
    /// The test runs again in the soak tier, with its services behind a delaying proxy.
    Remote,
}

impl Variant {
    fn of(test: &Test<'_>, tier: Tier) -> impl Iterator<Item = Self> {
        let local = match tier {
            _ if test.tier == tier => Some(Self::Own),
            Tier::Interop if test.has("portable-host") => Some(Self::PortableHost),
            Tier::Soak if test.has("scales") => Some(Self::Scaled),
            _ => None,
        };
        local.into_iter().chain((tier == Tier::Soak && test.has("remote")).then_some(Self::Remote))
    }

    fn suffix(self) -> &'static str {
        match self {
            Self::Own => "",
            Self::PortableHost => " (portable host)",
            Self::Scaled => " (scaled)",
            Self::Remote => " (remote)",
        }
    }
}

/// Creates the jobs for those of `tests` that run in this part of `tier`.
pub(super) fn jobs(tests: &[Test<'_>], tier: Tier, part: Part) -> Result<Vec<Job>, String> {
    let mut groups: BTreeMap<(Variant, &str, &str), Vec<&Test<'_>>> = BTreeMap::new();
    for test in tests {
        let group = test.values("serial").next().unwrap_or(test.name);
        for variant in Variant::of(test, tier) {
            groups.entry((variant, &test.suite.name, group)).or_default().push(test);
        }
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    if part != Part::WHOLE {
        groups.sort_by_cached_key(|((variant, ..), tests)| cost_class(*variant, tests));
    }
    let environment = environment(tier)?;
    let mut clusters: BTreeMap<&str, Arc<SharedKafka>> = BTreeMap::new();
    let (mut jobs, mut servers) = (Vec::new(), BTreeSet::new());
    for ((variant, _, group), tests) in part.select(groups) {
        let mut job = job(group, &tests, tier, variant);
        job.command.envs(environment.iter().cloned());
        if variant == Variant::Remote {
            job.command.envs(with_overrides(&REMOTE));
        }
        if tier != Tier::Soak && !tests.iter().any(|test| test.has("all-seeds")) {
            job.command.envs(with_overrides(&FEW_SEEDS));
        }
        for size in tests.iter().flat_map(|test| test.values("kafka")) {
            let start = || Arc::new(SharedKafka::new(size, environment.clone()));
            job.kafka.push(Arc::clone(clusters.entry(size).or_insert_with(start)));
        }
        job.after.extend((tier >= Tier::Interop).then(|| format!("{INSTALL} {tier}")));
        for server in tests.iter().flat_map(|test| test.values("needs")) {
            job.after.push(format!("{INSTALL} {server}"));
            servers.insert(server);
        }
        jobs.push(job);
    }
    if tier >= Tier::Interop && !jobs.is_empty() {
        // Their lock keeps them in this order.
        let common = tier.to_string();
        let names = std::iter::once(common.as_str()).chain(servers);
        jobs.splice(..0, names.map(|name| install_job(name, tier, &environment)));
    }
    Ok(jobs)
}

/// Jobs of one class take about equally long, and those with the same lock run one after another. Each part should
/// therefore get its share of every class.
fn cost_class<'a>(variant: Variant, tests: &[&Test<'a>]) -> (bool, BTreeSet<&'a str>) {
    (variant != Variant::Remote && tests.iter().any(|test| test.has("scales")), locks(tests))
}

fn locks<'a>(tests: &[&Test<'a>]) -> BTreeSet<&'a str> {
    tests.iter().flat_map(|test| test.values("lock")).collect()
}

fn install_job(name: &str, tier: Tier, environment: &Environment) -> Job {
    let mut command = supervisor::command(Priority::Normal, shell::this_program());
    command.args([INSTALL, name]).envs(environment.iter().cloned());
    let mut job = Job::new(format!("{INSTALL} {name}"), tier, command, Expected::Success);
    job.locks.insert(INSTALL.to_owned());
    job
}

/// Sorts jobs into the order in which they should start.
///
/// Jobs with an exclusive lock come first, because they run serially and determine the total time. The jobs of a shared
/// cluster stay together, so that the cluster does not sit idle. CPU-bound jobs come last.
pub(super) fn sort(jobs: &mut [Job]) {
    jobs.sort_by_key(|job| {
        let is_exclusive = job.locks.iter().any(|lock| lock != pool::CPU);
        (!is_exclusive, job.kafka.is_empty(), job.kafka.first().map(Arc::as_ptr), job.locks.contains(pool::CPU))
    });
}

fn job(group: &str, tests: &[&Test<'_>], tier: Tier, variant: Variant) -> Job {
    let suite = tests[0].suite;
    let names: Vec<String> = tests.iter().map(|test| test.name.to_owned()).collect();
    let locks = locks(tests);
    let priority = if locks.contains(CARGO) { Priority::Normal } else { Priority::Low };
    let mut command = supervisor::command(priority, &suite.executable);
    command.args(["--exact", "--test-threads", "1", "--color", "never"]);
    // `libtest-mimic` accepts only one name filter but any number of `--skip` options, so skip all other tests.
    if let [name] = names.as_slice() {
        command.arg(name);
    } else {
        command.args(suite.tests.iter().filter(|other| !names.contains(other)).flat_map(|other| ["--skip", other]));
    }
    // Without `INSTA_WORKSPACE_ROOT`, insta would run Cargo to find the snapshots.
    command.current_dir(shell::root().join(&suite.directory)).env("INSTA_WORKSPACE_ROOT", shell::root());
    command.envs((variant == Variant::PortableHost).then_some(("TOPOLOGY_TEST_PORTABLE_HOST", "1")));
    let name = format!("{}{}", suite.name, variant.suffix());
    let mut job = Job::new(format!("{name} {group}"), tier, command, Expected::Tests { suite: name, names });
    job.locks.extend(locks.into_iter().map(str::to_owned));
    job.locks.extend(suite.has_unit_tests.then(|| pool::CPU.to_owned()));
    job
}

fn environment(tier: Tier) -> Result<Environment, String> {
    let mut environment = programs::environment(tier)?;
    environment.extend(with_overrides(&SOAK).into_iter().filter(|_| tier == Tier::Soak));
    // The run id lets tests that share a project build that project only once per run.
    environment.extend(with_overrides(&[("TOPOLOGY_TEST_RUN", super::run_id())]));
    Ok(environment)
}

/// Gives each variable its value from the environment, or else its default.
fn with_overrides(defaults: &[(&'static str, &str)]) -> Environment {
    defaults.iter().map(|(name, value)| (*name, std::env::var_os(name).unwrap_or(value.into()))).collect()
}

#[cfg(test)]
mod tests {
    use super::super::suite::Suite;
    use super::super::tiers::Rules;
    use super::*;

    #[test]
    fn the_parts_share_the_scaled_tests_and_those_of_each_lock() {
        let rules = "# The locks:\n#   jvm  Java\n\nit * soak\nit a|c scales\nit b|d lock=jvm";
        let (rules, suites) = (Rules::parse(rules).unwrap(), [Suite::of("it", &["a", "b", "c", "d"])]);
        let tests = rules.assign(&suites).unwrap();
        let names = |part: &str| -> Vec<String> {
            jobs(&tests, Tier::Soak, part.parse().unwrap()).unwrap().into_iter().map(|job| job.name).collect()
        };
        assert_eq!(["1/2", "2/2"].map(names), [["install soak", "it b", "it a"], ["install soak", "it d", "it c"]]);
    }
}
