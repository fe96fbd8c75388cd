//! Tests `topology schema`, which compares, prints, formats and explains schemas in files and in Git.

use std::fs;

use tempfile::TempDir;
use topology_tests::binary;

use crate::folder::{commit_all, folder, git, write};
use crate::transcript;

const ORDER: &str = r#"{"type": "record", "name": "Order", "namespace": "shop", "fields": [
  {"name": "id", "type": "string"},
  {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["NEW", "PAID"]}}
]}
"#;

const ORDER_WITH_REGION: &str = r#"{"type": "record", "name": "Order", "namespace": "shop", "fields": [
  {"name": "id", "type": "string"},
  {"name": "region", "type": "string"},
  {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["NEW", "PAID"]}}
]}
"#;

#[test]
fn a_field_without_a_default_is_shown_in_both_schemas() {
    let folder = folder(&[("old.avsc", ORDER), ("new.avsc", ORDER_WITH_REGION)]);
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "check", "old.avsc", "new.avsc"]));
    binary::run(folder.path(), &["schema", "check", "old.avsc", "new.avsc", "--level", "FORWARD"]).expect_code(0);
    binary::run(folder.path(), &["schema", "check", "new.avsc", "old.avsc"]).expect_code(0);
}

#[test]
fn the_json_of_a_check_has_the_result_and_the_locations() {
    let folder = folder(&[("old.avsc", ORDER), ("new.avsc", ORDER_WITH_REGION)]);
    let args = ["schema", "check", "old.avsc", "new.avsc", "--format", "json"];
    let document = binary::run(folder.path(), &args).expect_code(1).json();
    assert_eq!(document["compatible"], false);
    assert_eq!(document["level"], "BACKWARD");
    let finding = &document["diagnostics"][0];
    assert_eq!(finding["code"], "READER_FIELD_MISSING_DEFAULT_VALUE");
    assert_eq!((&finding["labels"][0]["file"], &finding["labels"][0]["line"]), (&"new.avsc".into(), &3.into()));
}

#[test]
fn an_optional_property_of_an_open_json_schema_is_explained() {
    let old = r#"{"type": "object", "properties": {"id": {"type": "string"}}}"#;
    let new = r#"{"type": "object", "properties": {"id": {"type": "string"}, "note": {"type": "string"}}}"#;
    let folder = folder(&[("old.json", old), ("new.json", new)]);
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "check", "old.json", "new.json"]));
    let lenient = ["schema", "check", "old.json", "new.json", "--policy", "lenient"];
    binary::run(folder.path(), &lenient).expect_code(0);
}

#[test]
fn protobuf_files_find_their_imports() {
    let common = "syntax = \"proto3\";\npackage shop;\nmessage Money { int64 cents = 1; }\n";
    let order = |kind: &str| {
        format!(
            "syntax = \"proto3\";\npackage shop;\nimport \"common.proto\";\nmessage Order {{\n  {kind} id = 1;\n  Money price = 2;\n}}\n"
        )
    };
    let folder = folder(&[
        ("proto/common.proto", common),
        ("proto/old.proto", &order("string")),
        ("proto/new.proto", &order("int64")),
    ]);
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "check", "proto/old.proto", "proto/new.proto"]));
}

#[test]
fn diff_reports_both_directions() {
    let folder = folder(&[("old.avsc", ORDER), ("new.avsc", ORDER_WITH_REGION)]);
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "diff", "old.avsc", "new.avsc"]));
}

/// Under forward compatibility the reader is the old schema, which cannot change, so the help changes the new one.
#[test]
fn forward_checks_suggest_changes_to_the_new_schema() {
    let proto = |package: &str, kind: &str| {
        format!("syntax = \"proto3\";\npackage {package};\nmessage Order {{\n  {kind} total = 1;\n}}\n")
    };
    let json = |maximum: u32, required: &str, symbols: &str| {
        format!(
            "{{\"type\": \"object\", \"required\": [{required}], \"properties\": {{\n  \"count\": {{\"type\": \"integer\", \
             \"maximum\": {maximum}}},\n  \"state\": {{\"enum\": [{symbols}]}}\n}}}}\n"
        )
    };
    let folder = folder(&[
        ("old.avsc", ORDER_WITH_REGION),
        ("new.avsc", ORDER),
        ("old.proto", &proto("shop", "int32")),
        ("new.proto", &proto("store", "string")),
        ("old.json", &json(10, "\"count\"", "\"new\"")),
        ("new.json", &json(20, "", "\"new\", \"paid\"")),
    ]);
    for format in ["avsc", "proto", "json"] {
        let [old, new] = ["old", "new"].map(|name| format!("{name}.{format}"));
        let args = ["schema", "check", &old, &new, "--level", "FORWARD"];
        insta::assert_snapshot!(format!("forward_{format}"), transcript(folder.path(), &args));
    }
    // A difference that affects both directions gives one finding, and one row of the diff.
    let full = ["schema", "check", "old.proto", "new.proto", "--level", "FULL"];
    insta::assert_snapshot!("full_proto", transcript(folder.path(), &full));
    insta::assert_snapshot!("diff_proto", transcript(folder.path(), &["schema", "diff", "old.proto", "new.proto"]));
}

#[test]
fn canonical_text_and_fingerprints_are_printed() {
    let folder = folder(&[("order.avsc", ORDER)]);
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "canonical", "order.avsc"]));
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "fingerprint", "order.avsc"]));
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "canonical", "order.avsc", "--form", "serialized"]));
}

#[test]
fn fmt_changes_white_space_and_is_idempotent() {
    let folder =
        folder(&[("order.avsc", ORDER), ("c.proto", "syntax = \"proto3\";\nmessage C { // a\nint32 a = 1;\n}\n")]);
    let check = ["schema", "fmt", "--check", "order.avsc", "c.proto"];
    insta::assert_snapshot!(transcript(folder.path(), &check));
    binary::run(folder.path(), &["schema", "fmt", "order.avsc", "c.proto"]).expect_code(0);
    binary::run(folder.path(), &check).expect_code(0);
    insta::assert_snapshot!(fs::read_to_string(folder.path().join("order.avsc")).expect("the file exists"));
}

#[test]
fn an_avro_protocol_is_accepted_as_a_schema_file() {
    let protocol = |schema: &str| format!("{{\"protocol\": \"P\", \"types\": [{}]}}\n", schema.trim());
    let folder = folder(&[("old.avpr", &protocol(ORDER)), ("new.avpr", &protocol(ORDER_WITH_REGION))]);
    let outcome = binary::run(folder.path(), &["schema", "check", "old.avpr", "new.avpr"]).expect_code(1);
    assert!(outcome.stderr.contains("READER_FIELD_MISSING_DEFAULT_VALUE"), "{}", outcome.stderr);
    binary::run(folder.path(), &["schema", "fmt", "old.avpr", "new.avpr"]).expect_code(0);
    binary::run(folder.path(), &["schema", "fmt", "--check", "old.avpr", "new.avpr"]).expect_code(0);
}

#[test]
fn fmt_preserves_links_and_permissions() {
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    let folder = folder(&[("order.avsc", ORDER)]);
    let (file, link) = (folder.path().join("order.avsc"), folder.path().join("link.avsc"));
    fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).expect("permissions can be set");
    symlink("order.avsc", &link).expect("a link can be created");
    binary::run(folder.path(), &["schema", "fmt", "link.avsc"]).expect_code(0);
    assert!(fs::symlink_metadata(&link).expect("the file exists").is_symlink());
    assert_eq!(fs::metadata(&file).expect("the file exists").permissions().mode() & 0o777, 0o640);
    assert_ne!(fs::read_to_string(&file).expect("the file exists"), ORDER);
}

#[test]
fn rules_are_explained_and_misspelt_names_get_a_suggestion() {
    let folder = folder(&[]);
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "explain", "missing_enum_symbols"]));
    insta::assert_snapshot!(transcript(folder.path(), &["schema", "explain", "MISSING_ENUM_SYMBOL"]));
    let all = binary::run(folder.path(), &["schema", "explain"]).expect_code(0);
    assert!(all.stdout.lines().count() > 100, "{}", all.stdout);
}

#[test]
fn inputs_that_cannot_be_compared_are_reported_with_the_cause() {
    let folder = folder(&[
        ("a.avsc", "\"int\""),
        ("a.proto", "syntax = \"proto3\";"),
        ("broken.avsc", "{\"type\": "),
        ("a.txt", ""),
    ]);
    let transcripts = [
        ["a.avsc", "missing.avsc"],
        ["a.avsc", "broken.avsc"],
        ["a.avsc", "a.proto"],
        ["a.avsc", "a.txt"],
        ["git:main", "a.avsc"],
        ["git:nope:a.avsc", "a.avsc"],
    ]
    .map(|[old, new]| format!("$ {old} {new}\n{}", transcript(folder.path(), &["schema", "check", old, new])));
    insta::assert_snapshot!(transcripts.join("\n"));
}

const MANIFEST: &str = "topology: shop
version: 1
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order } }
producers: { checkout: { topics: [orders] } }
consumers: { billing: { topics: [orders] } }
";

/// A project in its own Git repository, whose order schema has one field of this type.
fn shop(kind: &str) -> TempDir {
    let folder = folder(&[("topology.yaml", MANIFEST), ("schemas/order.avsc", &order_of(kind))]);
    commit_all(folder.path());
    folder
}

fn order_of(kind: &str) -> String {
    format!(
        "{{\"type\": \"record\", \"name\": \"Order\", \"fields\": [\n  {{\"name\": \"n\", \"type\": \"{kind}\"}}\n]}}\n"
    )
}

#[test]
fn an_unchanged_project_has_no_findings_against_its_revision() {
    let shop = shop("int");
    let outcome = binary::run(shop.path(), &["schema", "check", "--against", "git:HEAD"]).expect_code(0);
    assert_eq!(outcome.stderr.trim(), "compatible; no findings");
}

#[test]
fn an_incompatible_change_names_the_services_and_the_locations() {
    let shop = shop("int");
    write(shop.path(), "schemas/order.avsc", &order_of("string"));
    insta::assert_snapshot!(transcript(shop.path(), &["schema", "check", "--against", "git:HEAD"]));
    binary::run(shop.path(), &["lint", "--against", "HEAD"]).expect_code(1);
    let unchecked = ["schema", "check", "--against", "git:HEAD", "--level", "none"];
    binary::run(shop.path(), &unchecked).expect_code(0);
}

#[test]
fn an_unreadable_revision_is_not_reported_as_compatible() {
    let shop = shop("int");
    write(shop.path(), "schemas/order.avsc", "{");
    git(shop.path(), &["commit", "--quiet", "--all", "--message", "broken"]);
    write(shop.path(), "schemas/order.avsc", &order_of("string"));
    insta::assert_snapshot!(transcript(shop.path(), &["lint", "--against", "HEAD"]));
}

#[test]
fn versions_in_different_compatibility_groups_are_not_compared() {
    let manifest = |major: &str| {
        let settings = format!("compatibility_group: major, metadata: {{ properties: {{ major: \"{major}\" }} }}");
        MANIFEST.replace("order: schemas/order.avsc", &format!("order: {{ file: schemas/order.avsc, {settings} }}"))
    };
    let folder = folder(&[("topology.yaml", &manifest("1")), ("schemas/order.avsc", &order_of("int"))]);
    commit_all(folder.path());
    write(folder.path(), "schemas/order.avsc", &order_of("string"));
    binary::run(folder.path(), &["lint", "--against", "HEAD"]).expect_code(1);
    write(folder.path(), "topology.yaml", &manifest("2"));
    binary::run(folder.path(), &["lint", "--against", "HEAD"]).expect_code(0);
}

#[test]
fn imported_files_are_checked_for_compatibility_too() {
    let order = "syntax = \"proto3\";\nimport \"money.proto\";\nmessage Order { Money price = 1; }\n";
    let money = "syntax = \"proto3\";\nmessage Money { int64 cents = 1; }\n";
    let folder = folder(&[
        ("topology.yaml", &MANIFEST.replace(".avsc", ".proto")),
        ("schemas/order.proto", order),
        ("schemas/money.proto", &format!("{money}message Rate {{ double value = 1; }}\n")),
    ]);
    commit_all(folder.path());
    write(folder.path(), "schemas/money.proto", money);
    insta::assert_snapshot!(transcript(folder.path(), &["lint", "--against", "HEAD"]));
}

#[test]
fn references_of_a_schema_are_read_from_the_same_revision() {
    let outer = r#"{"type": "record", "name": "Outer", "fields": [{"name": "inner", "type": "Order"}]}"#;
    let folder = folder(&[("outer.avsc", outer), ("inner.avsc", &order_of("int"))]);
    commit_all(folder.path());
    write(folder.path(), "inner.avsc", &order_of("string"));
    let check = ["schema", "check", "--against", "git:HEAD", "outer.avsc"];
    let outcome = binary::run(folder.path(), &check).expect_code(1);
    assert!(outcome.stderr.contains("--reference Order=FILE"), "{}", outcome.stderr);
    let with_inner = [check.as_slice(), &["--reference", "Order=inner.avsc"]].concat();
    let outcome = binary::run(folder.path(), &with_inner).expect_code(1);
    assert!(outcome.stderr.contains("`int` cannot be read as `string`"), "{}", outcome.stderr);
}

#[test]
fn a_revision_cannot_inject_a_git_option() {
    let shop = shop("int");
    let source = format!("git:--output={}/:order.avsc", shop.path().display());
    let outcome = binary::run(shop.path(), &["schema", "canonical", &source]).expect_code(2);
    assert!(outcome.stderr.contains("does not name a file in a git revision"), "{}", outcome.stderr);
}

#[test]
fn a_compatible_change_reports_the_deployment_order() {
    let shop = shop("int");
    // A `long` reader can read an `int`, but an `int` reader cannot read a `long`.
    write(shop.path(), "schemas/order.avsc", &order_of("long"));
    insta::assert_snapshot!(transcript(shop.path(), &["lint", "--against", "HEAD"]));
}

#[test]
fn an_unknown_revision_is_a_usage_error() {
    let shop = shop("int");
    insta::assert_snapshot!(transcript(shop.path(), &["lint", "--against", "nope"]));
    let outside = folder(&[("topology.yaml", "topology: x\nversion: 1\n")]);
    binary::run(outside.path(), &["lint", "--against", "HEAD"]).expect_code(2);
}
