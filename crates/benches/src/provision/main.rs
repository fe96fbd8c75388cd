//! Measures `apply`, `plan` and `import` on a large system, and compares `apply` with creating one resource per
//! request. The job `connectors` measures them on a Kafka Connect worker. With `--rtt=MS`, [`round_trips`] runs instead.
//!
//! Each measurement is a whole `topology` process, as a user would run it.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod connectors;
mod one_by_one;
mod round_trips;
mod system;

use topology_bench::cluster::ClusterUnderTest;
use topology_bench::meter::{Cost, median};
use topology_bench::{cli, options, remote};
use topology_tests::registry::Registry;

use system::{LARGE, System};

/// The job of `bench lint plan`: the large system on brokers that store it in memory, without `import`.
const PLAN: &str = "plan";

const SMALL: System = System { topics: 1_000, acls: 5_000, subjects: 0 };

/// The number of runs of a read-only command, and the number of runs of `apply` on a new cluster.
const READ_ONLY_RUNS: usize = 5;
const APPLY_RUNS: usize = 3;

fn main() {
    let start = if options::has("kafka") { ClusterUnderTest::kafka } else { ClusterUnderTest::embedded };
    if remote::is_enabled() {
        round_trips::measure(&start().0);
        return;
    }
    if options::has(PLAN) {
        measure_large_system(&ClusterUnderTest::served_by(cli::command().args(["cluster", "serve", "--ephemeral"])).0);
        return;
    }
    if options::has("resources") || !options::has("connectors") {
        measure_large_system(&start().0);
        compare_apply(|| start().0);
    }
    if options::has("connectors") || !options::has("resources") {
        connectors::measure(&start().0);
    }
}

/// Applies the large system once, and then measures `plan` and `import`, which change nothing.
fn measure_large_system(cluster: &ClusterUnderTest) {
    let System { topics, acls, subjects } = LARGE;
    println!("\n{topics} topics, {acls} ACLs and {subjects} subjects on {}", cluster.name);
    let registry = Registry::start(&cluster.servers);
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    LARGE.write(folder.path(), &cluster.servers, Some(&registry.url));
    print("apply to an empty cluster", cli::measure(folder.path(), &["apply", "--yes", "--quiet"]));
    // With `--detailed-exitcode`, the run fails if the plan is not empty.
    let plan = median(READ_ONLY_RUNS, |_| cli::measure(folder.path(), &["plan", "--detailed-exitcode"]));
    print("plan, nothing to change", plan);
    if options::has(PLAN) {
        return;
    }
    let connection_args = ["--bootstrap-servers", &cluster.servers, "--registry-url", &registry.url];
    let import = median(READ_ONLY_RUNS, |number| {
        cli::measure(folder.path(), &[&["import", &format!("imported-{number}")], &connection_args[..]].concat())
    });
    print("import, with an empty plan afterwards", import);
}

/// Compares `apply` with one request per resource. Each run gets a new cluster.
fn compare_apply(start: impl Fn() -> ClusterUnderTest) {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let new = || {
        let cluster = start();
        SMALL.write(folder.path(), &cluster.servers, None);
        cluster
    };
    let ours = median(APPLY_RUNS, |_| {
        let _cluster = new();
        cli::measure(folder.path(), &["apply", "--yes", "--quiet"])
    });
    let mut theirs: Vec<f64> = (0..APPLY_RUNS)
        .map(|_| {
            let cluster = new();
            one_by_one::apply(&one_by_one::work(folder.path()), &cluster)
        })
        .collect();
    theirs.sort_by(f64::total_cmp);
    let theirs = theirs[APPLY_RUNS / 2];
    println!("\n{} topics and {} ACLs on new clusters", SMALL.topics, SMALL.acls);
    print("apply", ours);
    println!("  one request per resource, ten in flight: {theirs:.2} s, {:.1} times as long", theirs / ours.seconds);
}

fn print(what: &str, cost: Cost) {
    println!("  {what}: {cost}");
}
