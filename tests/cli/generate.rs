//! Tests `generate`, `generate --check` and `build` on a copy of the shop example.

use std::fs;
use std::time::SystemTime;

use topology_tests::binary::{self, assert_contains};
use topology_tests::project::{self, edit};

#[test]
fn a_second_run_writes_nothing() {
    let shop = project::shop("it-second-run");
    binary::run(&shop, &["generate"]).expect_code(0);
    let lock = shop.join("generated/topology.lock");
    let before: SystemTime = fs::metadata(&lock).expect("the lock is written").modified().expect("an mtime exists");
    let outcome = binary::run(&shop, &["generate"]).expect_code(0);
    assert!(outcome.stderr.contains("0 files changed"), "{}", outcome.transcript());
    assert_eq!(fs::metadata(&lock).expect("the lock file exists").modified().expect("an mtime exists"), before);
}

#[test]
fn check_prints_the_differences_and_writes_nothing() {
    let shop = project::shop("it-check");
    binary::run(&shop, &["generate", "--check"]).expect_code(0);
    edit(&shop.join("topology.yaml"), "amount > 0", "amount > 1");
    fs::copy(shop.join("generated/revenue/src/flow.rs"), shop.join("generated/left_over.rs"))
        .expect("the directory is writable");
    let outcome = binary::run(&shop, &["generate", "--check"]).expect_code(1);
    assert_contains(&outcome.stdout, &["generated/revenue/src/flow.rs", "amount > 1", "generated/left_over.rs"]);
    let has_line = |line: &str| outcome.stdout.lines().any(|found| found == line);
    assert!(has_line("extra: generated/left_over.rs"), "each file is on its own line: {}", outcome.transcript());
    assert!(shop.join("generated/left_over.rs").exists(), "--check writes nothing");
    binary::run(&shop, &["generate"]).expect_code(0);
    assert!(!shop.join("generated/left_over.rs").exists(), "extra files in generated/ are deleted");
    binary::run(&shop, &["generate", "--check"]).expect_code(0);
}

#[test]
fn a_hand_written_handler_is_never_modified() {
    let shop = project::shop("it-handler");
    let handler = shop.join("services/billing/src/main.rs");
    fs::write(&handler, "// mine\n").expect("the file is writable");
    edit(&shop.join("topology.yaml"), "amount > 0", "amount > 1");
    binary::run(&shop, &["generate"]).expect_code(0);
    assert_eq!(fs::read_to_string(&handler).expect("the file exists"), "// mine\n");
}

#[test]
fn a_stray_file_in_services_is_not_treated_as_a_package() {
    let shop = project::shop("it-stray-file");
    fs::write(shop.join("services/README.md"), "").expect("the directory is writable");
    binary::run(&shop, &["generate"]).expect_code(0);
}

#[test]
fn a_manifest_with_errors_generates_nothing() {
    let shop = project::shop("it-errors");
    let before = fs::read_to_string(shop.join("generated/topology.lock")).expect("the lock file exists");
    edit(&shop.join("topology.yaml"), "value: order\n", "value: ordr\n");
    binary::run(&shop, &["generate"]).expect_code(1);
    assert_eq!(fs::read_to_string(shop.join("generated/topology.lock")).expect("the lock file exists"), before);
}

#[test]
fn a_target_path_that_breaks_librdkafka_is_reported_before_the_build() {
    let shop = project::shop("it-space");
    let target = shop.join("my target").to_string_lossy().into_owned();
    let outcome = binary::run_with(&shop, &["build"], &[("CARGO_BUILD_BUILD_DIR", &target)]).expect_code(1);
    for expected in
        ["my target", "librdkafka does not compile in a path that contains a space", "CARGO_BUILD_BUILD_DIR"]
    {
        assert!(outcome.stderr.contains(expected), "{expected}: {}", outcome.transcript());
    }
    assert!(!shop.join("my target").exists(), "nothing was built");
}
