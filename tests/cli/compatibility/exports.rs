//! Checks that `export` derives its upgrade steps from the exports of each release, including their inventory.

use std::fs;
use std::path::Path;

use topology_tests::binary::{self, assert_contains};
use topology_tests::{project, released};

/// The arguments of each export, and the step that removes the service `log`.
const EXPORTS: [(&str, &str); 3] = [
    ("kubernetes --namespace shop", "delete deployment shop-log"),
    ("compose --env local", "stop log"),
    ("systemd", "disable --now shop-log.service"),
];

#[test]
fn released_exports_are_compared_with_the_next_one() {
    released::sample("exports.tar.gz", record, |folder| {
        for (arguments, _) in EXPORTS {
            let report = export(folder, arguments, "--previous");
            assert!(!report.contains("topology apply") && !report.contains("no export of"), "{arguments}: {report}");
        }
        project::edit(&folder.join("topology.yaml"), "consumers:\n  log", "# log");
        project::edit(&folder.join("topology.yaml"), "picked: { key", "picked: { partitions: 8, key");
        for (arguments, removal) in EXPORTS {
            assert_contains(&export(folder, arguments, "--previous"), &[removal, "processors repartition count"]);
        }
    });
}

fn record(folder: &Path) {
    let manifest = released::fixture("0.2.0-beta/export/topology.yaml");
    let manifest = fs::read_to_string(manifest).expect("the fixture is readable");
    let without_comments: String = manifest.split_inclusive('\n').filter(|line| !line.starts_with('#')).collect();
    fs::write(folder.join("topology.yaml"), without_comments).expect("the directory is writable");
    for (arguments, _) in EXPORTS {
        export(folder, arguments, "-o");
    }
}

/// Runs an export in which `flag` names the directory of its format, and returns its messages.
fn export(folder: &Path, arguments: &str, flag: &str) -> String {
    let arguments: Vec<&str> = arguments.split(' ').collect();
    binary::run(folder, &[&["export"], &arguments[..], &[flag, arguments[0], "--quiet"]].concat()).expect_code(0).stderr
}
