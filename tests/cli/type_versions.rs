//! Generates code for types that have one full name and different definitions.

use std::fs;

use serde_json::json;
use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

const SERVICES: &str = "
topics: { credits: { key: string, value: credit }, bills: { key: string, value: bill } }
consumers:
  in-rust: { topics: [credits, bills] }
  in-python: { topics: [credits, bills], language: python }
  in-java: { topics: [credits, bills], language: java }
";

/// A project with these entries of `schemas`, and with the files `old`, `new`, `credit` and `bill` in each format.
fn with_schemas(entries: &[impl AsRef<str>]) -> TempDir {
    let entries = entries.iter().map(AsRef::as_ref).collect::<Vec<&str>>().join("\n  ");
    let folder = project::manifest(&format!("topology: shop\nversion: 1\nschemas:\n  {entries}{SERVICES}"));
    let write =
        |name: String, text: String| fs::write(folder.path().join(name), text).expect("the project is writable");
    let header = "syntax = \"proto3\"; package pay;";
    for (file, field) in [("old", "cents"), ("new", "micros")] {
        let currency = json!({"type": "enum", "name": "Currency", "symbols": ["EUR"]});
        let fields = json!([{"name": field, "type": "long"}, {"name": "currency", "type": currency}]);
        write(format!("{file}.avsc"), json!({"type": "record", "name": "pay.Money", "fields": fields}).to_string());
        write(format!("{file}.proto"), format!("{header} message Money {{ int64 {field} = 1; }}"));
        let object = json!({"title": "Money", "type": "object", "properties": {field: {"type": "integer"}}});
        write(format!("{file}.json"), object.to_string());
    }
    for (file, name, field) in [("credit", "Credit", "refund"), ("bill", "Bill", "total")] {
        let fields = json!([{"name": field, "type": "pay.Money"}]);
        write(format!("{file}.avsc"), json!({"type": "record", "name": name, "fields": fields}).to_string());
        write(
            format!("{file}.proto"),
            format!("{header} import \"money.proto\"; message {name} {{ Money {field} = 1; }}"),
        );
        let object = json!({"title": name, "type": "object", "properties": {field: {"$ref": "money.json"}}});
        write(format!("{file}.json"), object.to_string());
    }
    folder
}

/// Generates the code, and returns that of the types in all languages, followed by the output of `lint`.
fn generated(folder: &TempDir) -> String {
    binary::run(folder.path(), &["generate"]).expect_code(0);
    let mut text = String::new();
    let mut work = ["events", "python", "java"].map(|name| folder.path().join("generated").join(name)).to_vec();
    while let Some(path) = work.pop() {
        if path.is_file() {
            text += &fs::read_to_string(path).expect("generated files are text");
        } else if !path.ends_with("runtime") {
            work.extend(fs::read_dir(path).expect("the directory exists").flatten().map(|entry| entry.path()));
        }
    }
    text + &binary::run(folder.path(), &["lint"]).expect_code(0).transcript()
}

#[test]
fn a_pinned_type_is_named_after_its_version_wherever_it_is_declared() {
    let formats = [
        ("avsc", "pay.Money", ["refund: MoneyV1", "\"pay.Money\": events.MoneyV1"]),
        ("proto", "money.proto", ["def refund(self) -> MoneyV1", "Option<MoneyV1>"]),
        ("json", "money.json", ["refund: MoneyV1", "old::MoneyV1"]),
    ];
    for (extension, name, expected) in formats {
        let folder = with_schemas(&[
            format!("credit: {{ file: credit.{extension}, references: {{ {name}: old }} }}"),
            format!("old: {{ file: old.{extension}, subject: money, version: 1 }}"),
            format!("new: {{ file: new.{extension}, subject: money, compatibility: none }}"),
            format!("bill: {{ file: bill.{extension}, references: {{ {name}: new }} }}"),
        ]);
        let code = generated(&folder);
        assert_contains(&code, &["pub struct MoneyV1 {", "pub struct Money {", "MoneyV1 refund", "Money total"]);
        assert_contains(&code, &expected);
        for absent in ["\"pay.MoneyV1\"", "Money2", "CurrencyV1", "schema::several-definitions"] {
            assert!(!code.contains(absent), "{extension}: {absent}");
        }
    }
}

#[test]
fn definitions_without_a_version_are_numbered_and_reported() {
    for extension in ["avsc", "proto"] {
        let folder = with_schemas(&[format!("credit: old.{extension}"), format!("bill: new.{extension}")]);
        let expected =
            ["pub struct Money2 {", "Topic[str, events.Money2]", "Topic<String, Money2> BILLS", "pub micros"];
        let code = generated(&folder);
        assert_contains(&code, &expected);
        assert_contains(&code, &["schema::several-definitions", "define `pay.Money` differently"]);

        project::edit(&folder.path().join(format!("new.{extension}")), "micros", "cents");
        let code = generated(&folder);
        assert!(!code.contains("Money2") && !code.contains("schema::several-definitions"), "{extension}");
    }
}

#[test]
fn a_name_without_a_reference_means_the_current_version() {
    let folder = with_schemas(&[
        "credit: { file: old.avsc, subject: money, version: 1 }",
        "new: { file: new.avsc, subject: money, compatibility: none }",
        "bill: bill.avsc",
    ]);
    assert_contains(&generated(&folder), &["total: Money\n"]);

    let manifest = folder.path().join("topology.yaml");
    project::edit(&manifest, ", subject: money, version: 1", "");
    assert_contains(&binary::run(folder.path(), &["lint"]).expect_code(1).transcript(), &["schema::duplicate-type"]);
    project::edit(&manifest, "bill.avsc", "{ file: bill.avsc, references: { pay.Money: new } }");
    assert_contains(&generated(&folder), &["total: Money\n"]);
    fs::remove_dir_all(folder.path().join("generated")).expect("the project is writable");
    assert_contains(&generated(&folder), &["total: Money2\n"]);
}

#[test]
fn schemas_that_share_a_file_cannot_pin_different_versions() {
    let folder = with_schemas(&[
        "old: { file: old.avsc, subject: money, version: 1 }",
        "new: { file: new.avsc, subject: money, compatibility: none }",
        "credit: { file: bill.avsc, references: { pay.Money: old } }",
        "bill: { file: bill.avsc, references: { pay.Money: new } }",
    ]);
    assert_contains(&binary::run(folder.path(), &["lint"]).expect_code(1).transcript(), &["its own copy of the file"]);

    fs::copy(folder.path().join("bill.avsc"), folder.path().join("copy.avsc")).expect("the project is writable");
    project::edit(&folder.path().join("topology.yaml"), "bill: { file: bill.avsc", "bill: { file: copy.avsc");
    assert_contains(&generated(&folder), &["total: MoneyV1\n", "total: Money\n"]);
}
