//! Measures `plan` of many unchanged connectors on a real worker, and counts those that `apply` restarts.

use std::fmt::Write as _;
use std::fs;

use topology_bench::cli;
use topology_bench::cluster::ClusterUnderTest;
use topology_bench::meter::median;
use topology_tests::connect::Connect;

use crate::{READ_ONLY_RUNS, print};

const CONNECTORS: usize = 500;

pub(crate) fn measure(cluster: &ClusterUnderTest) {
    println!("\n{CONNECTORS} connectors on one worker and {}", cluster.name);
    let connect = Connect::start(&cluster.servers);
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let mut manifest = format!(
        "topology: files\nversion: 1\nenvironments:\n  one:\n    cluster: {{ provider: external, bootstrap_servers: \"{}\" }}\n    \
         connect: {{ url: \"{}\" }}\ntopics: {{ lines: {{ value: string, replication_factor: 1 }} }}\nconnectors:\n",
        cluster.servers,
        connect.url()
    );
    for number in 0..CONNECTORS {
        // The variable gives each connector a value of its own to hash, as a password would.
        let config = format!("{{ file: \"${{HOME}}/missing-{number}\", topic: lines }}");
        writeln!(manifest, "  tail-{number}: {{ class: FileStreamSource, writes: [lines], config: {config} }}")
            .expect("writing to a string cannot fail");
    }
    fs::write(folder.path().join("topology.yaml"), manifest).expect("the directory is writable");
    print("apply to an empty worker, until all tasks run", cli::measure(folder.path(), &["apply", "--yes", "--quiet"]));
    let starts = || connect.log().matches("Creating connector tail-").count();
    let before = starts();
    let plan = median(READ_ONLY_RUNS, |_| cli::measure(folder.path(), &["plan", "--detailed-exitcode"]));
    print("plan, nothing to change", plan);
    print("apply, nothing to change", cli::measure(folder.path(), &["apply", "--yes", "--quiet"]));
    println!("  connectors restarted: {}", starts() - before);
}
