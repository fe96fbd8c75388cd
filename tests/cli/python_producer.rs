//! Runs the tests in `tests/fixtures/python-producer` with their generated package, against an embedded cluster.

use std::process::Command;

use topology_tests::cluster::Cluster;
use topology_tests::{binary, project};

#[test]
fn delivers_or_reports_each_record_through_forks_cancellations_and_outages() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    project::copy(&binary::repository().join("tests/fixtures/python-producer"), folder.path());
    let data = folder.path().join("cluster");
    let cluster = Cluster::in_memory(&data);
    binary::run(folder.path(), &["generate"]).expect_code(0);
    let mut pytest = Command::new(crate::languages::python());
    pytest.args(["-m", "pytest", "--quiet", "test_producer.py"]).current_dir(folder.path());
    pytest.env("PYTHONPATH", "generated/python/src").env("TOPOLOGY_BOOTSTRAP_SERVERS", &cluster.servers);
    pytest.env("CLI", binary::command().get_program()).env("CLUSTER_DATA", &data);
    let output = pytest.output().expect("Python starts");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{stdout}{}", String::from_utf8_lossy(&output.stderr));
}
