//! Turns tests into jobs: it groups them into processes, and gives each its environment, locks and prerequisites.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::job::{Expected, Job};
use super::kafka::SharedKafka;
use super::part::Part;
use super::programs::{self, Environment, Needs};
use super::tiers::{Module, Test, Tier};
use super::{pool, sources};
use crate::shell;
use crate::supervisor::{self, Priority};

/// The variable that makes a test fail instead of building a fixture beside tests with deadlines.
pub(super) const NO_BUILDS: &str = "TOPOLOGY_TEST_NO_BUILDS";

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
pub(super) enum Variant {
    /// The test belongs to the tier.
    Own,
    /// The test runs again in `full`, with the implementation of `host` that macOS uses.
    PortableHost,
    /// The test runs again in `soak`, with more random seeds or process kills.
    Scaled,
    /// The test runs again in `soak`, with its services behind a delaying proxy.
    Remote,
}

impl Variant {
    /// How often, and why, a tier runs the tests of a module.
    pub(super) fn of(module: &Module, tier: Tier) -> impl Iterator<Item = Self> {
        let local = match tier {
            _ if module.tier == tier => Some(Self::Own),
            Tier::Full if module.has("portable-host") => Some(Self::PortableHost),
            Tier::Soak if module.has("scales") => Some(Self::Scaled),
            _ => None,
        };
        local.into_iter().chain((tier == Tier::Soak && module.has("remote")).then_some(Self::Remote))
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

/// Creates the jobs for those of `tests` that run in this part of `tier`, and the jobs that prepare them.
pub(super) fn jobs(tests: &[Test<'_>], tier: Tier, part: Part) -> Result<Vec<Job>, String> {
    let mut groups: BTreeMap<(Variant, &str, &str), Vec<&Test<'_>>> = BTreeMap::new();
    for test in tests {
        let group = if test.module.has("serial") { &test.module.path } else { test.name };
        for variant in Variant::of(test.module, tier) {
            groups.entry((variant, &test.suite.name, group)).or_default().push(test);
        }
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    if part != Part::WHOLE {
        groups.sort_by_cached_key(|((variant, ..), tests)| cost_class(*variant, tests[0].module));
    }
    let mut environments = BTreeMap::new();
    let mut clusters: BTreeMap<&str, Arc<SharedKafka>> = BTreeMap::new();
    let (mut jobs, mut setup) = (Vec::new(), BTreeMap::new());
    for ((variant, _, group), tests) in part.select(groups) {
        let (mut job, needs) = (job(group, &tests, tier, variant), Needs::of(tests[0].module));
        let environment = match environments.entry(needs) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(environment(tier, needs)?),
        };
        job.command.envs(environment.iter().cloned());
        job.command.envs(with_overrides(if variant == Variant::Remote { &REMOTE } else { &[] }));
        for size in tests[0].module.values("kafka") {
            let start = || Arc::new(SharedKafka::new(size, environment.clone()));
            job.kafka.push(Arc::clone(clusters.entry(size).or_insert_with(start)));
        }
        for mut step in prerequisites(tests[0], tier) {
            step.command.envs(environment.iter().cloned());
            job.after.push(step.name.clone());
            setup.entry(step.name.clone()).or_insert(step);
        }
        jobs.push(job);
    }
    Ok(setup.into_values().chain(jobs).collect())
}

/// Jobs of one class take about equally long, and those with the same lock run one after another. Each part should
/// therefore get its share of every class.
fn cost_class(variant: Variant, module: &Module) -> (bool, BTreeSet<&str>) {
    (variant != Variant::Remote && module.has("scales"), module.values("lock").collect())
}

/// The jobs that install the programs and build the fixtures of a test.
fn prerequisites(test: &Test<'_>, tier: Tier) -> Vec<Job> {
    let step = |task: &str, name: &str, program| {
        let mut command = supervisor::command(Priority::Normal, program);
        command.args([task, name]);
        let mut job = Job::new(format!("{task} {name}"), tier, command, Expected::Success);
        job.locks.insert(task.to_owned());
        Job { is_setup: true, ..job }
    };
    let sets = Needs::of(test.module).installs().iter().map(|name| step("install", name, shell::this_program()));
    let sets: Vec<Job> = sets.collect();
    let servers = test.module.values("needs").map(|name| step("install", name, shell::this_program()));
    let fixtures = test.module.values("fixture").map(|name| step("build", name, test.suite.executable.clone()));
    let after: Vec<String> = sets.iter().map(|job| job.name.clone()).collect();
    sets.into_iter().chain(servers.chain(fixtures).map(|job| Job { after: after.clone(), ..job })).collect()
}

fn job(group: &str, tests: &[&Test<'_>], tier: Tier, variant: Variant) -> Job {
    let Test { suite, module, .. } = tests[0];
    let names: Vec<String> = tests.iter().map(|test| test.name.to_owned()).collect();
    let mut locks: BTreeSet<String> = module.values("lock").map(str::to_owned).collect();
    locks.extend(suite.has_unit_tests.then(|| pool::CPU.to_owned()));
    let priority = if module.runs_cargo() { Priority::High } else { Priority::Normal };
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
    command.envs((!module.runs_cargo()).then_some((NO_BUILDS, "1")));
    command.envs((variant == Variant::PortableHost).then_some(("TOPOLOGY_TEST_PORTABLE_HOST", "1")));
    let name = format!("{}{}", suite.name, variant.suffix());
    Job { locks, ..Job::new(format!("{name} {group}"), tier, command, Expected::Tests { suite: name, names }) }
}

fn environment(tier: Tier, needs: Needs) -> Result<Environment, String> {
    let mut environment = programs::environment(needs)?;
    environment.extend(with_overrides(if tier == Tier::Soak { &SOAK } else { &FEW_SEEDS }));
    // A fixture is built only once for each state of the sources.
    environment.push(("TOPOLOGY_TEST_RUN", sources::fingerprint()?.into()));
    Ok(environment)
}

/// Gives each variable its value from the environment, or else its default.
fn with_overrides(defaults: &[(&'static str, &str)]) -> Environment {
    defaults.iter().map(|(name, value)| (*name, std::env::var_os(name).unwrap_or(value.into()))).collect()
}

#[cfg(test)]
mod tests {
    use super::super::suite::Suite;
    use super::super::tiers::Modules;
    use super::*;

    fn planned(text: &str, tier: Tier, part: &str) -> Vec<(String, Vec<String>)> {
        let (modules, suites) = (Modules::parse(text).unwrap(), [Suite::of("it", &["a::1", "a::2", "b::1", "b::2"])]);
        let jobs = jobs(&modules.assign(&suites).unwrap(), tier, part.parse().unwrap()).unwrap();
        jobs.into_iter().map(|job| (job.name, job.after)).collect()
    }

    #[test]
    fn the_parts_share_the_scaled_tests_and_those_of_each_lock() {
        let text = "# The locks:\n#   jvm  Java\n\nit a ci scales\nit b soak lock=jvm";
        let names = |part| Vec::from_iter(planned(text, Tier::Soak, part).into_iter().map(|job| job.0)).join(", ");
        let expected =
            ["1", "2"].map(|test| format!("install peers, install tools, it b::{test}, it (scaled) a::{test}"));
        assert_eq!(["1/2", "2/2"].map(names), expected);
    }

    #[test]
    fn only_the_fixtures_of_the_tier_are_built() {
        let jobs = planned("it a ci serial peers fixture=shop\nit b full fixture=bank", Tier::Ci, "1/1");
        let expected =
            r#"[("build shop", ["install peers"]), ("install peers", []), ("it a", ["install peers", "build shop"])]"#;
        assert_eq!(format!("{jobs:?}"), expected);
    }
}
