//! Tests the output of `topology cost`. The unit tests of the crate `topology` check the calculations.

use serde_json::{Value, json};
use topology_tests::binary::{repository, run};
use topology_tests::project::{edit, manifest};

use crate::folder::commit_all;

const MANIFEST: &str = "\
topology: shop
version: 1
topics:
  orders: { value: string, owner: web, traffic: { rate: 500/s, size: 300B } }
  notes: { value: string, retention: forever, traffic: { rate: 1/s } }
producers: { web: { topics: [orders, notes] } }
consumers: { billing: { topics: [orders, notes] } }
";

#[test]
fn the_shop_has_a_price_at_each_provider() {
    let shop = repository().join("examples/shop");
    insta::assert_snapshot!("cost_of_the_shop", run(&shop, &["cost"]).transcript());
    insta::assert_snapshot!("cost_explained", run(&shop, &["cost", "--provider", "aws-msk", "--explain"]).transcript());
}

#[test]
fn impossible_estimates_are_explained() {
    let (shop, bank) = (repository().join("examples/shop"), repository().join("examples/bank"));
    let outcomes = [
        run(&bank, &["cost"]),
        run(&shop, &["cost", "--provider", "aws"]),
        run(&shop, &["cost", "--region", "atlantis"]),
    ];
    insta::assert_snapshot!("cost_refused", outcomes.map(|outcome| outcome.transcript()).join("\n"));
}

fn document(folder: &std::path::Path, args: &[&str]) -> Value {
    run(folder, &[&["cost", "--provider", "aws-msk", "--format", "json"], args].concat()).expect_code(0).json()
}

fn total(document: &Value) -> f64 {
    document["estimates"][0]["total"]["least"].as_f64().expect("the estimate has a total")
}

#[test]
fn the_document_has_assumptions_and_owners() {
    let document = document(manifest(MANIFEST).path(), &[]);
    assert_eq!(document["load"]["topics"][1]["assumptions"], json!(["record-size", "kept-for-a-year"]));
    let estimate = &document["estimates"][0];
    let of = |topic: &str| &estimate["topics"][topic];
    let owners = json!([{ "owner": null, "least": of("notes") }, { "owner": "web", "least": of("orders") }]);
    assert_eq!(estimate["owners"], owners);
}

#[test]
fn a_price_file_overrides_the_published_prices() {
    let folder = manifest(MANIFEST);
    let file = folder.path().join("prices.yaml");
    let prices = "version: 1\nprices:\n  us-east-1:\n    aws.msk.m7g.large: { price: 0.1, date: 2026-12-01, source: our contract }\n";
    std::fs::write(&file, prices).expect("the directory is writable");
    let own = document(folder.path(), &["--prices", "prices.yaml"]);
    assert_eq!(own["estimates"][0]["lines"][0]["price"]["source"], "our contract");
    assert!(total(&own) < total(&document(folder.path(), &[])));
    edit(&file, "0.1", "cheap");
    let refused = run(folder.path(), &["cost", "--prices", "prices.yaml"]).expect_code(1);
    assert!(refused.stderr.contains("prices.yaml:4"), "{}", refused.transcript());
}

#[test]
fn diff_compares_the_cost_with_a_git_revision() {
    let folder = manifest(MANIFEST);
    commit_all(folder.path());
    let before = total(&document(folder.path(), &[]));
    edit(&folder.path().join("topology.yaml"), "500/s", "5000/s");
    let after = document(folder.path(), &["--diff", "HEAD"]);
    assert!(after["earlier"]["totals"]["aws-msk"]["least"] == before && total(&after) > before, "{after:#}");
    let text = run(folder.path(), &["cost", "--diff", "HEAD"]).expect_code(0).stdout;
    assert!(text.split_once("DIFFERENCE").is_some_and(|(_, table)| table.contains("+$")), "{text}");
}

#[test]
fn the_help_for_missing_traffic_names_an_owned_topic_and_its_file() {
    let team = "topics:\n  contracts: { external: true, value: string }\n  readings: { value: string }\n";
    let manifest = "topology: costs\nversion: 1\ninclude: [team.yaml]\n";
    let project = crate::folder::folder(&[("topology.yaml", manifest), ("team.yaml", team)]);
    let output = crate::transcript(project.path(), &["cost"]);
    assert!(output.contains("`readings` on line 3 of team.yaml"), "{output}");
}
