//! A large cluster planned, applied and imported by `topology`, beside the same work one resource at a time.
//!
//! It is the program as people run it: whole processes, for a manifest that a large company could have.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod one_by_one;
mod process;
mod registry;
mod system;

use topology_bench::contender::Contender;

use process::{Cost, median, topology};
use registry::Registry;
use system::System;

const LARGE: System = System { topics: 10_000, rights: 20_000, subjects: 5_000 };
const SMALL: System = System { topics: 1_000, rights: 5_000, subjects: 0 };

/// How often something is done that changes nothing; and how often a new cluster is filled.
const LOOKS: usize = 5;
const FILLS: usize = 3;

fn main() {
    let on_kafka = std::env::args().any(|argument| argument == "kafka");
    let start = if on_kafka { Contender::kafka } else { Contender::embedded };
    look(&start().0);
    fill(|| start().0);
}

/// Plans and imports a large cluster, which stays as it is.
fn look(cluster: &Contender) {
    let System { topics, rights, subjects } = LARGE;
    println!("\n{topics} topics, {rights} rights and {subjects} subjects on {}", cluster.name);
    let registry = Registry::start(cluster);
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    LARGE.write(folder.path(), &cluster.servers, Some(&registry.url));
    tell("apply all of it", topology(folder.path(), &["apply", "--yes", "--quiet"]), "none");
    // It ends with another status if there is something to do.
    let plan = median(LOOKS, |_| topology(folder.path(), &["plan", "--detailed-exitcode"]));
    tell("plan, nothing to change", plan, "2 s, 50 MB");
    let place = ["--bootstrap-servers", &cluster.servers, "--registry-url", &registry.url];
    let import = median(LOOKS, |number| {
        topology(folder.path(), &[&["import", &format!("imported-{number}")], &place[..]].concat())
    });
    tell("import, its plan is empty", import, "5 s");
}

/// Fills new clusters, the others one resource at a time.
fn fill(start: impl Fn() -> Contender) {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let new = || {
        let cluster = start();
        SMALL.write(folder.path(), &cluster.servers, None);
        cluster
    };
    let ours = median(FILLS, |_| {
        let _cluster = new();
        topology(folder.path(), &["apply", "--yes", "--quiet"])
    });
    let mut theirs: Vec<f64> = (0..FILLS)
        .map(|_| {
            let cluster = new();
            one_by_one::apply(&one_by_one::work(folder.path()), &cluster)
        })
        .collect();
    theirs.sort_by(f64::total_cmp);
    let theirs = theirs[FILLS / 2];
    println!("\n{} topics and {} rights on new clusters", SMALL.topics, SMALL.rights);
    tell("apply", ours, "a tenth of the next");
    println!("  a request for each, ten at a time: {theirs:.2} s, {:.1} times as long", theirs / ours.seconds);
}

fn tell(what: &str, Cost { seconds, megabytes }: Cost, goal: &str) {
    println!("  {what}: {seconds:.2} s, {megabytes:.0} MB at the peak (goal: {goal})");
}
