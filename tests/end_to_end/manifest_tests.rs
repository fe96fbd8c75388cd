//! The tests in the manifest, which `topology test` runs, and the Rust tests of the services. They need no cluster, but
//! are in this suite because it already builds the services.

use std::process::Command;

use topology_tests::binary::{self, Outcome};
use topology_tests::project::edit;

use crate::scenario::Scenario;

/// Adds dead-lettering to the processor `revenue`, with tests for an invalid record and a late one.
const DEAD_LETTERS: &str = "\
doc: Turns paid orders into payments.
    on_error: { then: dead_letter }
    tests:
      what is no order is given up:
        given:
          - { in: orders, key: o1, value: null }
          - { in: orders, key: o2, value: { id: o2, customer: ada, region: EU, status: PAID, amount: 1.05, created_at: 0 } }
        expect: { payments: [{ key: o2, value: { customer: ada } }] }
        dead_letters: [{ in: orders, key: o1, error: it is null }]
      orders are counted by two fields, and a late one is given up:
        given:
          - { in: orders, key: o1, at: 65s, value: &new { id: o1, customer: ada, region: EU, status: NEW, amount: 500, created_at: 0 } }
          - { in: orders, key: o2, at: 66s, value: { <<: *new, amount: 5 } }
          - crash
          - { in: orders, key: o3, at: 67s, value: *new }
          - { in: orders, key: o4, at: 5s, value: *new }
        expect:
          habits:
            - { key: { customer: ada, is_large: true }, value: 1 }
            - { key: { customer: ada, is_large: false }, value: 1 }
            - { key: { customer: ada, is_large: true }, value: 2 }
        dead_letters: [{ in: orders, key: o4, error: too late for the windows of stage `habits` }]
";

/// Stages with a key schema, and a window that dead-letters late records.
const HABITS: &str = "\
out:    { from: payment, sink: payments }
      buyers: { from: orders, into: buyer, key_by: { customer: customer, is_large: amount > 100 } }
      habits: { from: buyers, window: { tumbling: 1m, late: dead_letter }, aggregate: count(), into: long }
      habits-out: { from: habits, sink: habits }
";

const BUYER: &str = r#"{"type": "record", "name": "Buyer", "namespace": "shop",
  "fields": [{"name": "customer", "type": "string"}, {"name": "is_large", "type": "boolean"}]}"#;

/// Stages that send the late records of the one-minute window to another topic.
const LATE: &str = "\
revenue:   { from: minutes, sink: revenue-per-minute }
      late:      { late: minutes }
      late-out:  { from: late, sink: late-payments }
";

/// Stages that multiply each customer's payments, and divide by the old amount when a payment is updated. The `peek`
/// logs each customer, which the output of a failed test shows.
const PRODUCTS: &str = "\
orders:    { source: orders }
      rows:      { table: payments }
      payers:    { from: rows, key_by: customer }
      told:      { from: payers, peek: 'tracing::info!(key, %amount, \"a customer pays\")' }
      products:
        from: payers
        into: long
        aggregate: \"fold(before.unwrap_or(1) * amount.to_f64() as i64, remove = before / amount.to_f64() as i64)\"
      products-out: { from: products, sink: products }
";

/// A test that updates a payment after a crash.
const CORRECTED: &str = "\
a payment that is corrected counts once:
        given:
          - { in: payments, key: o1, value: *payment }
          - { in: payments, key: o2, value: { <<: *payment, amount: 7 } }
          - crash
          - { in: payments, key: o1, value: { <<: *payment, amount: 2 } }
        expect: { products: { ada: 14 } }
      word counts ignore case:
";

/// The output from the first test result on. Earlier lines depend on what was already built.
fn test_results(outcome: &Outcome) -> String {
    let is_result = |line: &&str| line.trim_start().starts_with("Passed ") || line.trim_start().starts_with("Failed ");
    let lines = outcome.stderr.lines().skip_while(|line| !is_result(line));
    let lines: Vec<&str> = lines.collect();
    assert!(!lines.is_empty(), "no test was run: {}", outcome.transcript());
    format!("exit code: {}\n{}\n", outcome.code, lines.join("\n"))
}

pub(crate) fn manifest_tests_pass_or_show_the_actual_output(scenario: &mut Scenario) {
    let manifest = scenario.shop().join("topology.yaml");
    let original = std::fs::read_to_string(&manifest).expect("the manifest can be read");
    edit(&manifest, "doc: Turns paid orders into payments.\n", DEAD_LETTERS);
    edit(
        &manifest,
        "topics:\n",
        "topics:\n  late-payments: { key: string, value: payment }\n  products: { key: string, value: long }\n",
    );
    std::fs::write(scenario.shop().join("schemas/buyer.avsc"), BUYER).expect("the directory is writable");
    edit(&manifest, "schemas:\n", "schemas:\n  buyer: schemas/buyer.avsc\n");
    edit(&manifest, "topics:\n", "topics:\n  habits: { key: buyer, value: long }\n");
    edit(&manifest, "out:    { from: payment, sink: payments }\n", HABITS);
    edit(&manifest, "revenue:   { from: minutes, sink: revenue-per-minute }\n", LATE);
    edit(&manifest, "orders:    { source: orders }\n", PRODUCTS);
    edit(&manifest, "word counts ignore case:\n", CORRECTED);
    let no_revenue = "revenue-per-minute: []";
    let late = "{ revenue-per-minute: [], late-payments: [{ key: EU, value: { order_id: o1 } }] }";
    edit(&manifest, &format!("expect:\n          {no_revenue}"), &format!("expect: {late}"));
    insta::assert_snapshot!("passing_tests", test_results(&scenario.run(&["test"])));

    edit(&manifest, "total: 20, payments: 2", "total: 21, payments: 2");
    edit(&manifest, "revenue-per-minute: []", "revenue-per-minute: [{ key: US, value: { total: 1 } }]");
    edit(&manifest, "tea: 2, and: 1, coffee: null", "tea: 3, and: 1, coffee: 1");
    edit(&manifest, "dead_letters: [{ in: orders, key: o1, error: it is null }]", "dead_letters: []");
    insta::assert_snapshot!("failing_tests", test_results(&scenario.run(&["test"])));
    std::fs::write(&manifest, original).expect("the manifest can be written");
    scenario.run(&["generate"]).expect_code(0);
}

pub(crate) fn service_unit_tests_pass(scenario: &mut Scenario) {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["test", "--package", "billing", "--package", "board", "--package", "checkout"]);
    cargo.args(["--package", topology_tests::project::FEATURES_PACKAGE]);
    let output =
        cargo.current_dir(scenario.shop()).env("CARGO_TARGET_DIR", binary::target()).output().expect("cargo starts");
    let (stdout, stderr) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{stdout}\n{stderr}");
    assert_eq!(stdout.matches(" ... ok").count(), 4, "{stdout}");
}
