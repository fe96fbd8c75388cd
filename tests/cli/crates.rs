//! Tests the generated crates as dependencies: the vendored runtime, its other sources, and names and versions.

use std::fs;
use std::path::Path;
use std::process::Command;

use topology_tests::binary::{self, assert_contains};
use topology_tests::project::{RuntimeFeatures, edit, share_dependencies};

use crate::folder::{commit_all, folder, git, write};

const TOPICS: &str = "topology: shop\nversion: 1\ntopics: { notes: { key: string, value: string } }\n";
const SCHEMAS: &str = "schemas: { order: order.avsc }\n";
const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}"#;
const PRODUCER: &str = "producers: { web: { topics: [notes] } }\n";
const APPLICATION: &str = "[package]
name = 'app'
edition = '2024'
default-run = 'app'
[profile.dev]
debug = false
[workspace]
members = ['.', 'services/test-features']
default-members = ['.', 'services/test-features']
[dependencies]
";

/// Generates the project with these keys added to its manifest, and returns the messages.
fn generate(root: &Path, keys: &str) -> String {
    write(root, "order.avsc", ORDER);
    write(root, "topology.yaml", &format!("{TOPICS}{keys}"));
    binary::run(root, &["generate"]).expect_code(0).stderr
}

fn read(root: &Path, path: &str) -> String {
    fs::read_to_string(root.join(path)).expect("the file exists")
}

/// Runs Cargo with the shared target directory, and returns its messages.
fn cargo(root: &Path, arguments: &str) -> Result<String, String> {
    let mut command = Command::new("cargo");
    command.current_dir(root).args(arguments.split(' ')).env("CARGO_TARGET_DIR", binary::target());
    let output = command.output().expect("cargo runs");
    let messages = String::from_utf8_lossy(&output.stderr).into_owned();
    if output.status.success() { Ok(messages) } else { Err(messages) }
}

#[test]
fn the_copy_has_only_what_the_project_uses() {
    let project = folder(&[]);
    let root = project.path();
    let parts = ["events", "codec", "runtime", "runtime/src/outbox", "runtime/src/streams"];
    let present = || parts.into_iter().filter(|part| root.join("generated").join(part).exists()).collect::<Vec<_>>();
    let outbox = PRODUCER.replace("[notes]", "[notes], outbox: sqlite");
    for (keys, count) in [(SCHEMAS, 2), (outbox.as_str(), 4), ("", 0), (PRODUCER, 3)] {
        let messages = generate(root, keys);
        assert_eq!(present(), parts[..count], "{keys}");
        assert_eq!(messages.matches("runtime").count(), 1, "{messages}");
    }
    assert!(read(root, "generated/topology.lock").lines().count() < 30);
    assert_contains(&read(root, "generated/.gitattributes"), &["\n/runtime/** linguist-generated"]);
    assert!(!read(root, "generated/runtime/Cargo.toml").contains("sqlx"));

    let remedy = "[workspace.dependencies]\ntopology-runtime = { path = \"generated/runtime\" }\n";
    write(root, "Cargo.toml", &(read(root, "Cargo.toml") + remedy));
    let differences = binary::run(root, &["generate", "--check"]).expect_code(1).stdout;
    assert_contains(&differences, &["stale: generated/runtime/ ("]);
    generate(root, PRODUCER);
    assert_eq!(present(), parts);
}

#[test]
fn the_copy_of_an_earlier_release_stays_whole_until_it_is_deleted() {
    let project =
        folder(&[("generated/runtime/Cargo.toml", "[package]\nname = 'topology-runtime'\nversion = '0.2.0'\n")]);
    let root = project.path();
    generate(root, "");
    binary::run(root, &["generate", "--check"]).expect_code(0);
    assert!(root.join("generated/runtime/src/streams").exists() && root.join("generated/events").exists());
    fs::remove_dir_all(root.join("generated/runtime")).expect("the project is writable");
    generate(root, "");
    assert!(!root.join("generated/runtime").exists() && !root.join("generated/codec").exists());
}

#[test]
fn a_new_name_and_version_reach_the_users_cargo_files() {
    let project = folder(&[]);
    let root = project.path();
    generate(root, PRODUCER);
    topology_tests::project::lock(root);
    cargo(root, "update --workspace --offline").expect("the workspace resolves");
    let code = read(root, "services/web/src/main.rs");

    generate(root, &format!("{PRODUCER}package: {{ version: 1.4.0, license: MIT, rust: {{ name: acme }} }}\n"));
    assert_contains(&read(root, "generated/web/Cargo.toml"), &["\"acme-web\"", "\"1.4.0\"", "\"=1.4.0\"", "\"MIT\""]);
    let dependency = r#"shop-web = { path = "../../generated/web", package = "acme-web" }"#;
    assert_contains(&read(root, "services/web/Cargo.toml"), &[dependency]);
    assert_eq!(read(root, "services/web/src/main.rs"), code);
    cargo(root, "update --workspace --offline --locked").expect("Cargo.lock is up to date");

    edit(&root.join("topology.yaml"), "web: {", "site: { was: web,");
    binary::run(root, &["generate"]).expect_code(0);
    assert_contains(&read(root, "services/site/src/main.rs"), &["use shop_web::{Site as Web"]);
}

#[test]
fn an_external_service_gets_a_library_on_the_named_runtime() {
    let project = folder(&[]);
    let root = project.path();
    let service = PRODUCER.replace("[notes]", "[notes], language: rust, external: true");
    let version = env!("CARGO_PKG_VERSION");
    generate(root, &format!("{service}runtime: {{ version: {version}, registry: acme }}\n"));
    let dependency = format!("topology-runtime = {{ version = \">={version}\", registry = \"acme\" }}");
    assert_contains(&read(root, "generated/web/Cargo.toml"), &[&dependency]);
    assert!(["services", "generated/runtime", "generated/codec"].iter().all(|path| !root.join(path).exists()));
    binary::run_with(root, &["build"], &[("CARGO", "false")]).expect_code(0);
}

#[cfg(test)]
mod compiled {
    use super::*;

    #[test]
    fn compiling_a_copy_with_only_streams_or_only_an_outbox_gives_no_warning() {
        let stateful = folder(&[]);
        topology_tests::project::copy(&binary::repository().join("examples/warehouse"), stateful.path());
        edit(&stateful.path().join("topology.yaml"), "runtime: { path: ../.. }", "");
        binary::run(stateful.path(), &["generate"]).expect_code(0);
        let with_outbox = folder(&[]);
        generate(with_outbox.path(), &PRODUCER.replace("[notes]", "[notes], outbox: sqlite"));
        for (project, omitted) in [(stateful, "outbox"), (with_outbox, "streams")] {
            assert!(!project.path().join("generated/runtime/src").join(omitted).exists());
            share_dependencies(project.path(), RuntimeFeatures::Own);
            assert_eq!(cargo(project.path(), "check --quiet"), Ok(String::new()));
        }
    }

    #[test]
    fn compiling_the_services_of_two_projects_into_one_application_gives_no_warning() {
        let main = "fn main() {\n    println!(\"{} {}\", sales_web::SERVICE.name, stock_web::SERVICE.name);\n}\n";
        let home = folder(&[("app/src/main.rs", main)]);
        let mut manifest = APPLICATION.to_owned();
        for name in ["sales", "stock"] {
            generate(&home.path().join(name), &format!("{SCHEMAS}{PRODUCER}package: {{ rust: {{ name: {name} }} }}\n"));
            manifest += &format!("{name}-web.path = '../{name}/generated/web'\n");
        }
        let application = home.path().join("app");
        write(&application, "Cargo.toml", &manifest);
        share_dependencies(&application, RuntimeFeatures::Own);
        assert_eq!(cargo(&application, "run --quiet"), Ok(String::new()));
    }

    #[test]
    fn compiling_with_an_incompatible_runtime_names_the_needed_version() {
        let package = "[package]\nname = 'topology-codec'\nversion = '0.2.0'\nedition = '2024'\n\
                       [features]\nchrono = []\nrust_decimal = []\nserde = []\nuuid = []\n";
        for declaration in ["const RUNTIME_VERSION", "pub const RUNTIME_VERSION"] {
            let runtime = folder(&[("Cargo.toml", package)]);
            topology_tests::project::copy(&binary::repository().join("codec/src"), &runtime.path().join("src"));
            edit(&runtime.path().join("src/lib.rs"), "pub const RUNTIME_VERSION", declaration);
            commit_all(runtime.path());
            git(runtime.path(), &["update-ref", "refs/tags/v0.2.0", "HEAD"]);
            let project = folder(&[]);
            generate(
                project.path(),
                &format!("{SCHEMAS}runtime: {{ git: 'file://{}', rev: v0.2.0 }}\n", runtime.path().display()),
            );
            let messages =
                cargo(&project.path().join("generated/events"), "check").expect_err("the runtime is too old");
            assert_contains(&messages, &["evaluation panicked: this crate needs topology-runtime and topology-codec"]);
        }
    }
}
