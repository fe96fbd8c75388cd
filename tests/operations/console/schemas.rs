//! Tests the console's pages for the schema registry.

use serde_json::{Value, json};
use topology_tests::project::edit;

use super::Console;
use crate::project::TestProject;

/// The path and the type of each field.
fn fields(console: &Console, path: &str) -> Vec<String> {
    let document = console.document(path);
    let fields = document["schema"]["fields"].as_array().unwrap_or_else(|| panic!("{document:#}"));
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    fields.iter().map(|field| format!("{} {}", text(&field["path"]), text(&field["type"]))).collect()
}

#[test]
fn a_subject_has_a_field_table_and_a_diff() {
    let mut project = TestProject::start();
    edit(&project.path().join("schemas/order.avsc"), r#""count", "type": "int""#, r#""count", "type": "long""#);
    project.run(&["apply", "--yes"]).expect_code(0);
    let console = Console::start(&project, &[]);

    let order = ["id string", "amount double", "lines array<Line>", "lines[].sku string", "lines[].count long"];
    assert_eq!(fields(&console, "/api/schemas/orders-value/fields"), order);
    assert_eq!(fields(&console, "/api/schemas/orders-value/fields?version=1")[4], "lines[].count int");
    assert_eq!(fields(&console, "/api/schemas/refunds-value/fields"), ["order string", "cents int64"]);
    assert_eq!(fields(&console, "/api/schemas/visits-value/fields"), ["page string", "seconds integer"]);
    assert_references_are_followed_and_docs_escaped(&project, &console);

    for (path, expected) in [
        ("/schemas/orders-value?old=1&new=2", ">Breaks<"),
        ("/schemas/orders-value?old=1&new=2", "<mark>long"),
        ("/schemas/orders-value?tab=diff&new=1", "Version 1 is the first version."),
        ("/schemas/orders-value?tab=source&version=1", "&quot;int&quot;"),
        ("/schemas/orders-value?version=9", "has no version 9"),
        ("/schemas/orders-value?old=one", "is not a version number"),
        ("/schemas/nothing", "the registry has no subject"),
        ("/schemas?search=REFUND", "1 subject<"),
    ] {
        let page = console.get(path, None).1;
        assert!(page.contains(expected), "{path}: {page}");
    }

    project.registry.process.kill();
    console.wait_for_text("/schemas", "Schema registry unavailable");
    console.wait_for_text("/schemas/orders-value", "Schema unavailable");
}

#[test]
fn the_diff_lists_changes_that_do_not_affect_compatibility() {
    let project = TestProject::start();
    let id = json!({ "name": "id", "type": "string" });
    for fields in [json!([id]), json!([id, { "name": "note", "type": "string", "default": "" }])] {
        let schema = json!({ "type": "record", "name": "Audit", "fields": fields }).to_string();
        let request = ureq::post(format!("{}/subjects/audit/versions", project.registry.url));
        request.send_json(json!({ "schema": schema })).expect("the registry accepts the request");
    }
    let console = Console::start(&project, &[]);
    for (versions, change) in [("old=1&new=2", ">Added<"), ("old=2&new=1", ">Removed<")] {
        let page = console.get(&format!("/schemas/audit?{versions}"), None).1;
        assert!(page.contains(">note<") && page.contains(change) && !page.contains(">id<"), "{page}");
    }
}

fn assert_references_are_followed_and_docs_escaped(project: &TestProject, console: &Console) {
    let schema = json!({ "type": "record", "name": "Audit", "fields": [
        { "name": "order", "type": "shop.Order", "doc": "<script>alert(1)</script>" }] });
    let references = json!([{ "name": "shop.Order", "subject": "orders-value", "version": 1 }]);
    let request = ureq::post(format!("{}/subjects/audit/versions", project.registry.url));
    request
        .send_json(json!({ "schema": schema.to_string(), "references": references }))
        .expect("the registry accepts the request");
    assert_eq!(fields(console, "/api/schemas/audit/fields")[5], "order.lines[].count int");
    let page = console.get("/schemas/audit", None).1;
    assert!(page.contains("&lt;script&gt;alert") && page.contains("/schemas/orders-value?version=1"), "{page}");
}
