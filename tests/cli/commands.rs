//! Tests commands that need no cluster and have no module of their own, and the exit codes that all commands share.

use std::fs;

use topology_tests::up::Up;
use topology_tests::{binary, project};

use crate::transcript;

#[test]
fn a_new_project_has_no_findings_and_fresh_code() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    binary::run(folder.path(), &["new", "shop2"]).expect_code(0);
    let shop = folder.path().join("shop2");
    binary::run(&shop, &["lint"]).expect_code(0);
    binary::run(&shop, &["generate"]).expect_code(0);
    binary::run(&shop, &["generate", "--check"]).expect_code(0);
    assert!(shop.join("generated/runtime/Cargo.toml").exists(), "the runtime is vendored");
    for file in ["generated/runtime/src/service/settings.rs", "generated/codec/src/plain.rs"] {
        let text = fs::read_to_string(shop.join(file)).expect("the runtime is vendored");
        assert!(!text.contains("mod tests"), "{file} declares tests that stay in this repository");
    }
}

#[test]
fn new_never_overwrites_existing_files() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    fs::create_dir(folder.path().join("shop2")).expect("the directory is writable");
    fs::write(folder.path().join("shop2/precious"), "").expect("the directory is writable");
    insta::assert_snapshot!(transcript(folder.path(), &["new", "shop2"]));
}

#[test]
fn new_rejects_an_invalid_crate_name() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    insta::assert_snapshot!(transcript(folder.path(), &["new", "My Shop"]));
}

#[test]
fn explain_prints_the_description_reason_example_and_fix() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    insta::assert_snapshot!(transcript(folder.path(), &["explain", "topic::too-many-replicas"]));
}

#[test]
fn explain_suggests_the_nearest_code() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    insta::assert_snapshot!(transcript(folder.path(), &["explain", "topic::too-many-replica"]));
}

#[test]
fn the_graph_shows_the_whole_system() {
    let shop = binary::repository().join("examples/shop");
    insta::assert_snapshot!("mermaid", transcript(&shop, &["graph"]));
    insta::assert_snapshot!("dot", transcript(&shop, &["graph", "--format", "dot"]));
}

#[test]
fn usage_errors_exit_with_2() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    binary::run(folder.path(), &["frobnicate"]).expect_code(2);
    binary::run(folder.path(), &["lint", "--format", "xml"]).expect_code(2);
    insta::assert_snapshot!(transcript(folder.path(), &["lint"]));
    let shop = binary::repository().join("examples/shop");
    insta::assert_snapshot!(transcript(&shop, &["plan", "--env", "locl"]));
}

#[test]
fn up_lists_all_missing_variables_before_it_builds() {
    let folder = project::manifest(
        "topology: shop
version: 1
environments:
  local:
    cluster: { provider: embedded }
    settings: { log: { key: \"${SHOP_KEY}\", address: \"${SHOP_HOST}:${SHOP_PORT}\", rate: 5 } }
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], settings: { key: { type: secret }, address: a, rate: 1 } } }
",
    );
    let outcome = binary::run_with(folder.path(), &["up"], &[("SHOP_HOST", "localhost")]);
    insta::assert_snapshot!(outcome.transcript());
}

/// `import` creates such projects.
#[test]
fn a_project_without_services_still_runs() {
    let folder = project::manifest(
        "topology: shop
version: 1
environments: { local: { cluster: { provider: embedded, brokers: 1 } } }
defaults: { topics: { partitions: 1, replication_factor: 1 } }
topics: { orders: { key: string, value: string } }
",
    );
    let mut up = Up::start(folder.path(), &[]);
    up.wait_for("there is nothing to launch", 0, 120);
    binary::run(folder.path(), &["plan", "--detailed-exitcode"]).expect_code(0);
    up.stop();
    let built = binary::run(folder.path(), &["build"]).expect_code(0);
    assert!(built.stderr.contains("the manifest has no services"), "{}", built.transcript());
}

#[test]
fn an_unknown_test_name_is_a_usage_error_before_the_build() {
    let shop = binary::repository().join("examples/shop");
    let outcome = binary::run(&shop, &["test", "reprt"]).expect_code(2);
    assert!(outcome.stderr.contains("did you mean `report`?"), "{}", outcome.transcript());
    let outcome = binary::run(&shop, &["test", "is told twice"]).expect_code(2);
    assert!(outcome.stderr.contains("matches no test name"), "{}", outcome.transcript());
}

#[test]
fn environment_errors_exit_with_3() {
    let shop = binary::repository().join("examples/shop");
    // Nothing listens on port 1 of this machine.
    let args = ["plan", "--bootstrap-servers", "127.0.0.1:1", "--registry-url", "http://127.0.0.1:1"];
    let outcome = binary::run(&shop, &args).expect_code(3);
    assert!(outcome.stderr.contains("127.0.0.1:1"), "{}", outcome.transcript());
}

#[test]
fn completions_are_written_for_every_shell() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let outcome = binary::run(folder.path(), &["completions", shell]).expect_code(0);
        assert!(outcome.stdout.contains("topology"), "{shell}");
    }
}

#[test]
fn query_explains_why_a_processor_cannot_be_queried() {
    let folder = project::manifest(
        "topology: shop
version: 1
topics: { clicks: { key: string, value: string }, counts: { key: string, value: long, cleanup: compact } }
producers: { web: { topics: [clicks] } }
processors:
  counter: { flow: { clicks: { source: clicks }, count: { from: clicks, into: long, aggregate: count() }, out: { from: count, sink: counts } } }
  copier: { flow: { clicks: { source: clicks }, long: { from: clicks, filter: event.len() > 9 }, out: { from: long, sink: clicks } } }
",
    );
    let queries = [&["query", "countre"][..], &["query", "copier", "long"], &["query", "counter", "count", "home"]];
    insta::assert_snapshot!(queries.map(|args| transcript(folder.path(), args)).join("\n"));
}
