//! Compares bursts of awaited sends of a generated Python producer with those of `faststream`, on a distant cluster.
//!
//! The program in `crates/benches/await` measures both sides, verifies their records, and prints the results.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use topology_bench::cli;
use topology_bench::cluster::ClusterUnderTest;
use topology_tests::binary::{repository, target};
use topology_tests::network::{Delays, Network};
use topology_tests::project;
use topology_tests::registry::Registry;

const ROUND_TRIP: Duration = Duration::from_millis(50);

pub(crate) fn run() {
    let folder = Path::new(&target()).join("bench-await");
    drop(fs::remove_dir_all(&folder));
    project::copy(&repository().join("crates/benches/await"), &folder);
    for (from, to) in
        [("crates/benches/languages/order.avsc", "order.avsc"), ("tests/peers/python/frameworks.txt", "versions.txt")]
    {
        fs::copy(repository().join(from), folder.join(to)).expect("the project is writable");
    }

    let (cluster, _) = ClusterUnderTest::kafka();
    let registry = Registry::start(&cluster.servers);
    let execute = |command: &mut Command, servers: &str| {
        command.current_dir(&folder).env_remove("TOPOLOGY_BIN");
        command.env("TOPOLOGY_BOOTSTRAP_SERVERS", servers).env("TOPOLOGY_SCHEMA_REGISTRY_URL", &registry.url);
        let output = command.output().expect("the program starts");
        assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let mut build = cli::command();
    execute(build.arg("build").env("PIP_CONSTRAINT", "versions.txt").env_remove("TOPOLOGY_VENV"), &cluster.servers);
    execute(cli::command().args(["apply", "--yes"]), &cluster.servers);

    let mut program = Command::new(folder.join("target/venv/bin/python"));
    program.args(["services/web/main.py", &cluster.servers, &ROUND_TRIP.as_secs_f64().to_string()]);
    let network = Network::new(Delays { round_trip: ROUND_TRIP, ..Delays::default() });
    print!("\n{}", execute(&mut program, &network.kafka(&cluster.servers)));
}
