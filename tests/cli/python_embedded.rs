//! Runs the tests of `tests/fixtures/python-embedded`: Python services among the threads, loops and forks of an application.

use std::process::Command;

use topology_tests::cluster::Cluster;
use topology_tests::{binary, ports, project};

use crate::toolchains::python;
use crate::workflows::run;

#[test]
fn consumers_and_probes_work_inside_an_application() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let data = tempfile::tempdir().expect("a temporary directory");
    project::copy(&binary::repository().join("tests/fixtures/python-embedded"), folder.path());
    let cluster = Cluster::in_memory(data.path());
    let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", cluster.servers.as_str())];
    binary::run_with(folder.path(), &["generate"], &variables).expect_code(0);
    binary::run_with(folder.path(), &["apply", "--yes"], &variables).expect_code(0);

    let [port] = ports::free::<1>();
    let mut pytest = Command::new(python());
    pytest.args(["-m", "pytest", "--quiet", "."]).current_dir(folder.path());
    pytest.envs(variables).env("PYTHONPATH", "generated/python/src:.").env("PROBE_PORT", port.to_string());
    run(&mut pytest).expect_code(0);
}
