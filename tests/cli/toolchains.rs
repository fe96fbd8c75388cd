//! Services with `language`: lint, their directories, missing tools, restarts and exports.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

const TOPICS: &str = "topology: shop\nversion: 1\nenvironments: { local: { cluster: { provider: embedded } } }\n\
                      topics:\n  orders: { key: string, value: string }\n";
const JAVA: &str = "producers:\n  checkout: { language: java, topics: [orders] }\n";
const PYTHON: &str = "consumers:\n  fraud: { language: python, topics: [orders], on_error: { then: dead_letter } }\n";
const RUST: &str = "  audit: { topics: [orders] }\n";
/// It becomes ready only with the packages of the virtual environment and the generated one.
const COMMAND: &str = "  app: { language: python, command: [python, app.py], ready: /ready, topics: [orders] }\n";
const APPLICATION: &str = "\
from shop.services import app

class Handler(app.Handler):
    def on_orders(self, *arguments: object) -> None:
        print(arguments)

app.run(Handler())
";

fn manifest(services: &[&str]) -> tempfile::TempDir {
    project::manifest(&format!("{TOPICS}{}", services.concat()))
}

fn read(root: &Path, path: &str) -> String {
    fs::read_to_string(root.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn write(root: &Path, path: &str, text: &str) {
    let path = root.join(path);
    fs::create_dir_all(path.parent().expect("a directory")).expect("the directory is writable");
    fs::write(path, text).expect("the file is writable");
}

/// Creates the program `bin/NAME`, which prints `output`.
fn fake(root: &Path, name: &str, output: &str) {
    write(root, &format!("bin/{name}"), &format!("#!/bin/sh\nprintf '%s\\n' '{output}'\n"));
    fs::set_permissions(root.join("bin").join(name), fs::Permissions::from_mode(0o755)).expect("the file exists");
}

#[test]
fn lint_names_the_alternative_to_what_needs_rust() {
    for (services, expected) in [
        ("producers: { p: { language: java, topics: [orders], outbox: postgres } }", "send the records directly"),
        ("consumers: { c: { language: python, topics: [orders], guarantee: exactly_once } }", "idempotent"),
        ("processors: { p: { language: python, flow: { a: { source: orders } } } }", "a consumer with `produces`"),
        ("consumers: { c: { batch: 5, topics: [orders], command: [sh] } }", "add `language`"),
        ("consumers: { c: { language: java, topics: [orders] }, java: { topics: [orders] } }", "`was: java`"),
        ("consumers: { c: { language: go, topics: [orders] } }", "replace `language` with"),
    ] {
        assert_contains(&binary::run(manifest(&[services]).path(), &["lint"]).expect_code(1).transcript(), &[expected]);
    }
}

#[test]
fn generate_keeps_the_cargo_workspace_valid_and_never_replaces_code() {
    let folder = manifest(&[JAVA, PYTHON]);
    let (root, file) = (folder.path(), folder.path().join("topology.yaml"));
    let generate = |code| binary::run_with(root, &["generate"], &[("PATH", "")]).expect_code(code).stderr;
    let check = |code| binary::run(root, &["generate", "--check"]).expect_code(code).stdout;
    generate(0);
    assert!(!root.join("Cargo.toml").exists() && !root.join("generated/events").exists());
    write(root, "generated/python/src/__pycache__/a.pyc", "");
    write(root, "generated/java/target/a.jar", "");
    write(root, "services/checkout/target/service.jar", "");
    check(0);

    let members = || {
        let arguments = ["metadata", "--no-deps", "--offline", "--format-version=1"];
        let output = Command::new(env!("CARGO")).args(arguments).current_dir(root).output().expect("cargo starts");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice::<Value>(&output.stdout).expect("valid JSON")["workspace_members"].to_string()
    };
    write(root, "topology.yaml", &(read(root, "topology.yaml") + RUST));
    generate(0);
    assert_contains(&members(), &["services/audit"]);
    project::edit(&root.join("Cargo.toml"), "\"services/fraud\"", "\"services/mine\"");
    assert_contains(&check(1), &["stale: Cargo.toml"]);
    generate(0);
    assert_contains(&read(root, "Cargo.toml"), &["services/mine", "services/fraud"]);

    // An unmodified stub goes away with its build output, and the service joins the workspace.
    project::edit(&file, "language: java, ", "");
    generate(0);
    assert!(!root.join("generated/java").exists() && !root.join("services/checkout/pom.xml").exists());
    assert_contains(&members(), &["services/checkout"]);

    write(root, "services/fraud/main.py", "# mine\n");
    project::edit(&file, "fraud: {", "risk: { was: fraud,");
    assert_contains(&generate(1), &["move services/fraud to services/risk"]);
    fs::rename(root.join("generated"), root.join("aside")).expect("the directory is writable");
    assert_contains(&generate(1), &["move services/fraud to services/risk"]);
    fs::rename(root.join("aside"), root.join("generated")).expect("the directory is writable");
    assert!(!root.join("services/risk").exists());
    fs::rename(root.join("services/fraud"), root.join("services/risk")).expect("the directory is writable");
    generate(0);
    assert_eq!(read(root, "services/risk/main.py"), "# mine\n");
    assert!(!members().contains("risk"));
    check(0);
}

#[test]
fn removing_a_stub_spares_a_repository_and_data_named_target() {
    let folder = manifest(&[JAVA, PYTHON]);
    let (root, kept) = (folder.path(), ["services/checkout/.git/HEAD", "services/fraud/target/labels.csv"]);
    binary::run(root, &["generate"]).expect_code(0);
    for path in kept {
        write(root, path, "mine");
    }
    write(root, "topology.yaml", &format!("{TOPICS}{PYTHON}"));
    binary::run(root, &["generate"]).expect_code(0);
    write(root, "topology.yaml", TOPICS);
    assert_contains(&binary::run(root, &["generate"]).expect_code(1).stderr, &["its code is in services/fraud"]);
    assert_eq!(kept.map(|path| read(root, path)), ["mine", "mine"]);
}

#[test]
fn lint_refuses_a_key_that_would_get_another_partition() {
    let folder = manifest(&[
        "  keyed: { key: id, value: string }\nschemas: { id: id.proto }\n",
        &JAVA.replace("orders", "keyed"),
    ]);
    let schema = "syntax = \"proto2\"; message Id { enum E { A = 1; } map<string, E> parts = 1; }";
    write(folder.path(), "id.proto", schema);
    assert_contains(&binary::run(folder.path(), &["lint"]).expect_code(1).transcript(), &["`Id.parts`"]);
}

#[test]
fn a_missing_or_old_tool_is_reported_with_its_remedy() {
    let fails = |root: &Path, expected: &[&str]| {
        let path = root.join("bin").display().to_string();
        let outcome = binary::run_with(root, &["build"], &[("PATH", &path), ("JAVA_HOME", "")]);
        assert_contains(&outcome.expect_code(3).stderr, expected);
    };
    let folder = manifest(&[PYTHON]);
    let root = folder.path();
    fails(root, &["Python 3.11 or later", "`python3` is not installed", "TOPOLOGY_PYTHON"]);
    fake(root, "python3", "3.9.2\n/usr/bin/python3\n/site-packages\n/usr");
    fails(root, &["Python 3.9.2 at `/usr/bin/python3` is too old"]);

    let folder = manifest(&[JAVA]);
    let root = folder.path();
    fails(root, &["JDK 17 or later", "`java` is not on the PATH", "set JAVA_HOME"]);
    fake(root, "java", "openjdk version \"11.0.2\"");
    fails(root, &["Java 11.0.2", "is too old"]);
    fake(root, "java", "openjdk version \"21.0.1\"");
    fails(root, &["without `javac`"]);
    fake(root, "javac", "");
    fails(root, &["Maven 3.8 or later", "`mvn` is not on the PATH"]);
    fake(root, "mvn", "Apache Maven 3.6.3 (cecedd34)");
    fails(root, &["Maven 3.6.3", "is too old"]);
}

#[test]
fn exports_build_and_probe_every_language() {
    let folder = manifest(&[JAVA, PYTHON, RUST]);
    let root = folder.path();
    let export = |format: &str| binary::run(root, &["export", format]).expect_code(0).stdout;
    assert_contains(&binary::run(root, &["export", "dockerfile"]).expect_code(2).stderr, &["-o ."]);
    binary::run(root, &["export", "dockerfile", "-o", "."]).expect_code(0);
    for (file, service) in [("Dockerfile", "audit"), ("python.Dockerfile", "fraud"), ("java.Dockerfile", "checkout")] {
        assert_eq!(read(root, file).matches("#   docker build").count(), 1);
        assert_contains(&read(root, file), &[&format!("SERVICE={service} --tag shop-{service}:latest")]);
        assert_contains(&read(root, &format!("{file}.dockerignore")), &["**/target"]);
        assert_contains(&export("compose"), &[&format!("dockerfile: {file}")]);
    }
    let kubernetes = export("kubernetes");
    let count = |text: &str| kubernetes.matches(text).count();
    assert_eq!([count("path: /health"), count("prometheus.io/scrape"), count("mountPath: /tmp")], [3, 3, 2]);
    assert_contains(
        &export("systemd"),
        &[
            "ExecStart=java -jar /usr/local/lib/shop/checkout/service.jar",
            "ExecStart=/usr/local/lib/shop/fraud/.venv/bin/python -u /usr/local/lib/shop/fraud/main.py",
        ],
    );
    binary::run(root, &["export", "grafana", "grafana"]).expect_code(0);
    assert_contains(&read(root, "grafana/alerts.yaml"), &["fraud", "checkout"]);
    assert_contains(
        &binary::run(root, &["access", "why", "fraud"]).expect_code(0).stdout,
        &["shop-fraud-dead-letters"],
    );
}

#[test]
fn the_build_and_the_image_use_the_declared_python() {
    let folder = manifest(&[PYTHON]);
    let root = folder.path();
    for (name, version) in [("python3", "3.12.1"), ("python3.13", "3.13.2")] {
        fake(root, name, &format!("{version}\n{0}/bin/{name}\n{0}/site\n/usr", root.display()));
    }
    let path = root.join("bin").display().to_string();
    for (declared, built, image) in [("# Ours.\n3.13.0\n", "3.13.2", "3.13"), ("system\n", "3.12.1", "3.11")] {
        write(root, ".python-version", declared);
        // These programs create no environment, so the failure names the one that was chosen.
        assert_contains(&binary::run_with(root, &["build"], &[("PATH", &path)]).expect_code(3).stderr, &[built]);
        let dockerfile = binary::run(root, &["export", "dockerfile"]).expect_code(0).stdout;
        assert_eq!(dockerfile.matches(&format!("FROM python:{image}-")).count(), 2);
    }

    fs::copy(root.join("bin/python3"), root.join("bin/python")).expect("the directory is writable");
    let build = || binary::run_with(root, &["build"], &[("TOPOLOGY_VENV", ".")]).expect_code(0).stderr;
    assert_contains(&build(), &["their images have Python 3.11", "write `3.12` to .python-version"]);
    write(root, ".python-version", "3.12\n");
    assert!(!build().contains("their images"));
}

/// The interpreter of the virtual environment that has the tests' Python packages.
pub(crate) fn python() -> String {
    let default = || binary::repository().join("target/python/bin/python").display().to_string();
    std::env::var("TOPOLOGY_TEST_PYTHON").unwrap_or_else(|_| default())
}

/// Stops the environment of a project when it is dropped.
struct Running<'a>(&'a Path);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        binary::run(self.0, &["down", "--quiet"]);
    }
}

#[cfg(test)]
mod running {
    use super::*;

    #[test]
    fn up_restarts_only_the_python_service_whose_code_has_changed() {
        let folder = manifest(&[PYTHON, "  audit: { language: python, topics: [orders] }\n", COMMAND]);
        let root = folder.path();
        write(root, "app.py", APPLICATION);
        let python = python();
        let venv = python.rsplit_once("/bin/").expect("the interpreter is in a virtual environment").0;
        let variables = [("TOPOLOGY_VENV", venv), ("TOPOLOGY_ANY_PORT", "1"), ("CARGO", "/nonexistent/cargo")];
        let up = |code| binary::run_with(root, &["up", "--detach", "--wait"], &variables).expect_code(code).stderr;
        let pids = || {
            let state: Value = serde_json::from_str(&read(root, ".topology/state.json")).expect("valid JSON");
            ["fraud", "audit", "app"].map(|name| state["processes"][name]["identity"]["pid"].as_u64().expect("it runs"))
        };
        let _running = Running(root);
        up(0);
        let before = pids();

        write(root, "services/fraud/rules/limits.py", "LIMIT = (\n");
        assert_contains(&up(1), &["limits.py", "do not compile"]);
        assert_eq!(pids(), before);
        write(root, "services/fraud/rules/limits.py", "LIMIT = 1\n");
        up(0);
        let after = pids();
        assert!(after[0] != before[0] && after[1..] == before[1..], "{before:?} {after:?}");

        write(root, "src/store/views.py", "TITLE = 'Store'\n");
        up(0);
        let last = pids();
        assert!(last[..2] == after[..2] && last[2] != after[2], "{after:?} {last:?}");
    }
}
