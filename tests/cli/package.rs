//! Tests the files and the errors of `package`. `docs::publishing` publishes and uses the packages.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use serde_json::json;
use tempfile::TempDir;
use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

use crate::folder::{folder, write};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const PYTHON: &str = "package: { version: 1.4.0, python: { name: acme-shop } }";
const WHEEL: &str = "dist/python/acme_shop-1.4.0-py3-none-any.whl";

fn shop(rest: &str) -> TempDir {
    let manifest = format!(
        "topology: shop\nversion: 1\nschemas: {{ order: {{ file: order.avsc }} }}\ntopics:\n  \
         orders: {{ key: string, value: order, partitions: 1 }}\n{rest}\n"
    );
    let order = r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}"#;
    folder(&[("topology.yaml", manifest.as_str()), ("order.avsc", order)])
}

/// Runs `package` without any tool on the `PATH`.
fn package(root: &Path, options: &[&str]) -> binary::Outcome {
    let arguments: Vec<&str> = ["package"].iter().chain(options).copied().collect();
    binary::run_with(root, &arguments, &[("PATH", "/nonexistent"), ("JAVA_HOME", ""), ("COLUMNS", "140")])
}

/// The error of a run, on one line.
#[track_caller]
fn refusal(root: &Path, options: &[&str], code: i32) -> String {
    package(root, options).expect_code(code).stderr.replace('│', "").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_crate_of_an_application_type_is_taken_from_its_registry() {
    let shop = shop("package: { version: 1.4.0, rust: { registry: acme, dependencies: { model: { path: model } } } }");
    assert_contains(&refusal(shop.path(), &[], 1), &["`model` has only a path", "add its `version` and `registry`"]);
    project::edit(&shop.path().join("topology.yaml"), "path: model", "path: model, version: '2.1', registry: acme");
    package(shop.path(), &[]).expect_code(0);
    let manifest = fs::read_to_string(shop.path().join("dist/rust/shop-events/Cargo.toml")).unwrap();
    assert_contains(&manifest, &[r#"model = { version = "2.1", registry = "acme" }"#]);
}

#[test]
fn crates_follow_their_dependencies_and_take_them_from_the_registry() {
    let shop = shop(
        "  copies: { key: string, value: order, partitions: 1 }\n\
         package: { version: 1.4.0, rust: { name: acme, registry: acme }, java: {} }\n\
         producers: { web: { topics: [orders] } }\n\
         processors: { copier: { flow: { all: { source: orders }, copy: { from: all, sink: copies } } } }",
    );
    let document =
        package(shop.path(), &["--language", "rust", "--out", "my dist", "--format", "json"]).expect_code(0).json();
    let names: Vec<_> =
        document["packages"].as_array().unwrap().iter().map(|it| it["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["topology-codec", "topology-client-auth", "topology-runtime", "acme-events", "acme-web"]);
    let web = json!({
        "language": "rust", "name": "acme-web", "version": "1.4.0", "runtime": false, "paths": ["my dist/rust/acme-web"],
        "publish": "cargo publish --registry acme --no-verify --manifest-path 'my dist/rust/acme-web/Cargo.toml'",
    });
    assert_eq!(document["packages"][4], web);
    assert!(!shop.path().join("generated").exists());

    let index = "sparse+http://127.0.0.1/";
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--no-deps", "--offline", "--format-version=1"]).env("CARGO_REGISTRIES_ACME_INDEX", index);
    let output = cargo.current_dir(shop.path().join("my dist/rust")).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    for member in metadata["packages"].as_array().unwrap() {
        assert_eq!(member["publish"], json!(["acme"]));
        for dependency in member["dependencies"].as_array().unwrap() {
            let is_ours = names.contains(&dependency["name"].as_str().unwrap());
            assert_eq!(dependency["registry"].as_str(), is_ours.then_some(index), "{dependency}");
            let is_runtime = |package: &serde_json::Value| package["name"].as_str().unwrap().starts_with("topology-");
            if is_runtime(dependency) {
                let operator = if is_runtime(member) { "~" } else { ">=" };
                assert_eq!(dependency["req"], format!("{operator}{VERSION}"), "{dependency}");
            }
        }
    }
}

#[test]
fn a_new_version_replaces_the_old_one_and_has_the_same_runtime() {
    let shop = shop(PYTHON);
    let root = shop.path();
    let runtime = || fs::read(root.join(format!("dist/python/topology_runtime-{VERSION}-py3-none-any.whl"))).unwrap();
    write(root, "dist/notes.txt", "mine");
    let unlocked = package(root, &[]).expect_code(0);
    assert_contains(&unlocked.stdout, &["uv publish", WHEEL]);
    assert_contains(&unlocked.stderr, &["may rename them", "run `topology generate`"]);
    binary::run(root, &["generate"]).expect_code(0);
    let first = runtime();
    project::edit(&root.join("topology.yaml"), "1.4.0", "1.5.0-rc.1, license: MIT");
    assert!(!package(root, &[]).expect_code(0).stderr.contains("may rename them"));
    assert_eq!(runtime(), first);
    assert!(!root.join(WHEEL).exists() && root.join(WHEEL.replace("1.4.0", "1.5.0rc1")).exists());
    assert_eq!(fs::read_to_string(root.join("dist/notes.txt")).unwrap(), "mine");
}

#[test]
fn files_of_the_user_or_of_another_project_are_never_replaced() {
    let shop = shop(PYTHON);
    let root = shop.path();
    for path in ["dist/python/Cargo.lock", "dist/python/notes.txt", WHEEL] {
        write(root, path, "mine");
        assert_contains(&refusal(root, &[], 1), &[path, "was added or edited", "move or delete it"]);
        assert_eq!(fs::read_to_string(root.join(path)).unwrap(), "mine");
        fs::remove_file(root.join(path)).unwrap();
        package(root, &[]).expect_code(0);
    }
    project::edit(&root.join("topology.yaml"), "topology: shop", "topology: outlet");
    assert_contains(&refusal(root, &[], 1), &["it has the packages of `shop`"]);
}

#[test]
fn no_link_leads_the_packages_out_of_the_project() {
    for link in ["dist", "dist/python"] {
        let shop = shop(PYTHON);
        let outside = folder(&[]);
        let link = shop.path().join(link);
        fs::create_dir_all(link.parent().unwrap()).unwrap();
        symlink(outside.path(), link).unwrap();
        assert_contains(&refusal(shop.path(), &[], 1), &["symbolic link", "nothing was changed"]);
        assert_eq!(fs::read_dir(outside.path()).unwrap().count(), 0);
    }
}

#[test]
fn an_error_names_its_remedy_and_nothing_is_written() {
    let cases: [(&str, &[&str], i32, &str); 7] = [
        ("", &[], 1, "`package: { version: 1.0.0 }`"),
        ("package: { version: 1.0.0 }", &[], 1, "add `rust: { registry: NAME }`"),
        (PYTHON, &["--language", "java"], 2, "add `java: {}` under `package`"),
        ("consumers: { portal: { external: true, topics: [orders] } }", &[], 1, "no generated code to package"),
        ("package: { version: 1.0.0, python: { name: topology_runtime } }", &[], 1, "`topology_runtime`"),
        (
            "package: { version: 1.0.0, rust: { name: topology_client, registry: acme } }\n\
             producers: { auth: { topics: [orders] } }",
            &[],
            1,
            "`topology_client`",
        ),
        ("package: { version: 1.0.0, python: {}, java: {} }", &[], 3, "the Java packages need a JDK 17"),
    ];
    for (rest, options, code, expected) in cases {
        let shop = shop(rest);
        assert_contains(&refusal(shop.path(), options, code), &[expected]);
        assert!(!shop.path().join("dist").exists(), "{rest}");
    }
}

#[test]
fn the_schema_bundle_has_the_files_and_the_wire_settings() {
    let manifest = "topology: shop\nversion: 2\npackage: { version: 1.4.0 }
schemas: { order: protos/shop/order.proto, note: note.json }
topics:
  orders: { key: string, value: order, partitioner: crc32, compression: gzip, null_keys: true }
  notes: { value: note, framing: none, headers: { __TypeId__: a.Note } }
  rates: { key: long, value: double, cleanup: compact }";
    let order = "syntax = \"proto3\"; package shop; import \"shop/money.proto\"; message Order { Money total = 1; }";
    let shop = folder(&[("topology.yaml", manifest), ("note.json", r#"{"type": "object"}"#)]);
    write(shop.path(), "protos/shop/order.proto", order);
    write(
        shop.path(),
        "protos/shop/money.proto",
        "syntax = \"proto3\"; package shop; message Money { int64 cents = 1; }",
    );
    let publish = package(shop.path(), &["--language", "schemas"]).expect_code(0).stdout;
    assert_contains(&publish, &["--upload-file dist/schemas/shop-schemas-1.4.0.zip"]);

    let read = |path: &str| fs::read_to_string(shop.path().join("dist/schemas").join(path)).expect("it is bundled");
    assert_eq!(read("protos/shop/order.proto"), order);
    assert_contains(&read("protos/shop/money.proto"), &["message Money"]);
    let topics = serde_json::from_str::<serde_json::Value>(&read("topics.json")).unwrap()["topics"].take();
    let orders = json!({
        "doc": null, "partitioner": "crc32", "compression": "gzip", "null_keys": true, "null_values": false,
        "key_version": null, "type_header": null, "keys": [{ "format": "string" }],
        "values": [{
            "format": "protobuf", "file": "protos/shop/order.proto", "type": "shop.Order", "framing": "confluent",
            "subject": "orders-value", "headers": {},
        }],
    });
    assert_eq!(topics["orders"], orders);
    let note = &topics["notes"]["values"][0];
    assert_eq!([&note["framing"], &note["headers"]["__TypeId__"]], ["none", "a.Note"]);
    assert_eq!(topics["rates"]["values"], json!([{ "format": "double", "headers": {} }]));
}
