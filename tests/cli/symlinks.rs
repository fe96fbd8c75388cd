//! Checks that symbolic links in a checkout cannot reach outside its repository, and that links within it work.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};

use serde_json::json;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};

use crate::folder::{commit_all, folder, write};

const MARKER: &str = "made-up-1234";
const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}"#;
const MANIFEST: &str = "topology: shop
version: 1
include: ['teams/*/team.yaml']
schemas: { order: schemas/order.avsc }
topics: { orders: { key: string, value: order } }
producers: { web: { topics: [orders] } }
";

/// The project `repository/shop`, and the directory `outside` beside its repository.
struct Checkout {
    home: TempDir,
    project: PathBuf,
}

impl Checkout {
    fn new() -> Self {
        let secret = format!("PASSWORD={MARKER}\n");
        let home = folder(&[
            ("repository/.git/config", &secret),
            ("repository/shop/topology.yaml", MANIFEST),
            ("repository/shop/schemas/order.avsc", ORDER),
            ("repository/shop/teams/a/team.yaml", "consumers: { log: { topics: [orders] } }\n"),
            ("outside/secret", &secret),
            ("outside/team.yaml", &secret),
            ("outside/order.avsc", &secret),
            ("outside/Cargo.toml", &secret),
            ("outside/local/logs/web.log", &secret),
        ]);
        let project = home.path().join("repository/shop");
        Self { home, project }
    }

    /// Replaces a path of the project with a link to a path of the home directory.
    fn link(&self, path: &str, target: &str) {
        let link = self.project.join(path);
        drop(fs::remove_file(&link).or_else(|_| fs::remove_dir_all(&link)));
        fs::create_dir_all(link.parent().expect("the path has a parent")).expect("the project is writable");
        symlink(self.home.path().join(target), link).expect("the project is writable");
    }

    /// Runs a command, with a `cargo` that always fails.
    fn run(&self, command: &str) -> Outcome {
        binary::run_with(&self.project, &command.split(' ').collect::<Vec<_>>(), &[("CARGO", "false")])
    }

    /// Asserts that a command exits with 1 and prints this reason, and that it does not print the secret.
    #[track_caller]
    fn assert_refused(&self, command: &str, reason: &str) {
        let outcome = self.run(command);
        let output = outcome.transcript().replace('│', " ").split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(outcome.code == 1 && output.contains(reason) && !output.contains(MARKER), "{command}: {output}");
    }
}

/// The content of every file below a directory, and the target of every link.
fn contents(directory: &Path) -> BTreeMap<PathBuf, String> {
    let mut found = BTreeMap::new();
    for path in fs::read_dir(directory).expect("a directory").flatten().map(|entry| entry.path()) {
        match fs::read_link(&path) {
            Ok(target) => drop(found.insert(path, target.display().to_string())),
            Err(_) if path.is_dir() => found.extend(contents(&path)),
            Err(_) => drop(found.insert(path.clone(), fs::read_to_string(path).expect("valid UTF-8"))),
        }
    }
    found
}

#[test]
fn a_link_to_the_outside_is_refused_before_anything_changes() {
    for (path, target, command) in [
        ("topology.yaml", "outside/secret", "lint --fix"),
        ("topology.yaml", "outside/secret", "lint --manifest topology.yaml"),
        ("schemas/order.avsc", "outside/secret", "lint"),
        ("schemas", "outside", "lint"),
        ("teams/a/team.yaml", "outside/secret", "lint --fix"),
        ("teams/b", "outside", "lint"),
        ("generated", "outside", "generate"),
        ("generated/web", "outside", "generate"),
        ("generated/web/Cargo.toml", "outside/secret", "generate --check"),
        ("generated/left-over", "outside/secret", "generate --check"),
        ("services", "outside", "generate"),
        ("services/old", "outside", "generate"),
        ("services/web/src", "outside", "build"),
        ("Cargo.toml", "outside/secret", "generate"),
        (".topology", "outside", "up --any-port"),
        (".topology", "outside", "down --purge"),
        (".topology/lock", "outside/secret", "down"),
        (".topology/local/cluster/data", "outside", "up --any-port"),
        (".topology/local/logs/web.log", "outside/secret", "logs web"),
        ("deploy", "outside", "export grafana deploy"),
        ("deploy/alerts.yaml", "outside/secret", "export grafana deploy"),
        ("compose.yaml", "outside/secret", "export compose -o ."),
        ("deploy/topics.yaml", "outside", "export kubernetes --previous deploy"),
        ("deploy/compose.yaml", "outside/missing", "export compose --previous deploy"),
        ("deployed", "outside/secret", "export systemd --previous deployed"),
        (".dockerignore", "outside/secret", "export dockerfile -o ."),
        ("prices.yaml", "outside/secret", "cost --prices prices.yaml"),
        ("plan.json", "outside/secret", "apply plan.json"),
        ("other.avsc", "outside/secret", "schema fmt other.avsc"),
        ("fresh", "outside/local/logs", "new fresh"),
    ] {
        let checkout = Checkout::new();
        checkout.link(path, target);
        let before = contents(checkout.home.path());
        checkout.assert_refused(command, "outside the repository");
        assert_eq!(contents(checkout.home.path()), before, "{path}: {command}");
    }
}

#[test]
fn cargo_is_not_started_on_a_link_to_the_outside() {
    for path in ["Cargo.lock", ".topology/build.log"] {
        let checkout = Checkout::new();
        checkout.link(path, "outside/secret");
        let before = contents(&checkout.home.path().join("outside"));
        checkout.assert_refused("build", "outside the repository");
        assert_eq!(contents(&checkout.home.path().join("outside")), before);
    }
}

#[test]
fn git_data_broken_links_and_loops_are_refused() {
    for (target, reason) in [
        ("repository/.git/config", "is in `.git`"),
        ("repository/missing", "which does not exist"),
        ("repository/shop/schemas/order.avsc", "loop of links"),
    ] {
        let checkout = Checkout::new();
        checkout.link("schemas/order.avsc", target);
        checkout.assert_refused("lint", reason);
    }
    let checkout = Checkout::new();
    checkout.link("top", "repository");
    write(&checkout.project, "topology.yaml", &MANIFEST.replace("schemas/order.avsc", "top/.git/config"));
    checkout.assert_refused("lint", "is in `.git`");
}

#[test]
fn generate_deletes_nothing_in_a_directory_that_is_not_its_own() {
    for target in ["repository", "repository/shop/schemas"] {
        let checkout = Checkout::new();
        write(checkout.home.path(), "repository/topology.lock", "");
        checkout.link("generated", target);
        let before = contents(checkout.home.path());
        checkout.assert_refused("generate", "files that `topology` did not write");
        assert_eq!(contents(checkout.home.path()), before);
    }
}

#[test]
fn generate_overwrites_no_file_of_the_user_through_a_link() {
    let checkout = Checkout::new();
    write(&checkout.project, "tool/src/lib.rs", "// mine");
    checkout.link("generated/web", "repository/shop/tool");
    let before = contents(checkout.home.path());
    checkout.assert_refused("generate", "`generated/web/src/lib.rs` would be overwritten");
    assert_eq!(contents(checkout.home.path()), before);
}

#[test]
fn generate_deletes_only_the_files_that_it_wrote() {
    let checkout = Checkout::new();
    let notes = checkout.project.join("notes");
    checkout.run("generate").expect_code(0);
    fs::rename(checkout.project.join("generated"), &notes).expect("the project is writable");
    checkout.link("generated", "repository/shop/notes");
    write(&notes, "untracked.txt", "mine");
    write(&notes, "codec/src/lib.rs", "// edited");
    let lock = fs::read_to_string(notes.join("topology.lock")).expect("the file exists");
    write(&notes, "topology.lock", &format!("<<<<<<< HEAD\n{lock}"));

    // The edited file has no header, and the lock does not list it.
    write(&checkout.project, "topology.yaml", &format!("{MANIFEST}runtime: {{ path: ../.. }}\n"));
    let output = checkout.run("generate").expect_code(0).stderr;
    assert!(output.contains("kept `generated/codec/src/lib.rs` and 1 more"), "{output}");
    assert!(notes.join("untracked.txt").exists() && !notes.join("runtime").exists());
    let listed = checkout.run("generate --check").expect_code(1).stdout;
    assert_eq!(listed, "extra: generated/codec/src/lib.rs\nextra: generated/untracked.txt\n");
}

#[test]
fn a_state_file_from_a_checkout_cannot_cause_deletions() {
    for environment in ["local", "../../../outside"] {
        let checkout = Checkout::new();
        let outside = checkout.home.path().join("outside");
        let state = json!({
            "run": "0", "boot": "other", "supervisor": { "pid": 4_194_305, "start_ticks": 1 }, "environment": environment,
            "started_at": 0, "socket": outside.join("secret"), "endpoints": {}, "processes": {},
        });
        write(&checkout.project, ".topology/state.json", &state.to_string());
        let before = contents(&outside);
        let output = checkout.run("down --purge").expect_code(0).stderr;
        assert_eq!(output.contains("cannot be read and will be replaced"), environment != "local", "{output}");
        assert_eq!(contents(&outside), before);
    }
}

#[test]
fn links_inside_the_repository_work() {
    let checkout = Checkout::new();
    let repository = checkout.home.path().join("repository");
    write(&repository, "shared/order.avsc", ORDER);
    write(&repository, "team/team.yaml", "topics: { notes: { value: string, protected: yes } }\n");
    for directory in ["build/generated", "build/web", "build/state"] {
        fs::create_dir_all(repository.join(directory)).expect("the repository is writable");
    }
    checkout.link("schemas", "repository/shared");
    checkout.link("teams/b/team.yaml", "repository/team/team.yaml");
    checkout.link("generated", "repository/build/generated");
    checkout.link(".topology", "repository/build/state");
    checkout.run("lint --fix").expect_code(0);
    let fixed = fs::read_to_string(repository.join("team/team.yaml")).expect("the file exists");
    assert!(fixed.contains("protected: true") && checkout.project.join("teams/b/team.yaml").is_symlink(), "{fixed}");

    checkout.run("generate").expect_code(0);
    checkout.link("generated/web", "repository/build/web");
    checkout.link("generated/left-over", "outside");
    checkout.run("generate").expect_code(0);
    fs::remove_file(checkout.project.join("generated/left-over")).expect("the link is kept");
    for command in ["generate", "generate --check", "down --purge", "down"] {
        checkout.run(command).expect_code(0);
    }
    assert!(repository.join("build/web/Cargo.toml").is_file() && checkout.home.path().join("outside/secret").exists());
}

#[test]
fn the_user_can_link_the_data_directories_to_another_disk() {
    let checkout = Checkout::new();
    let (repository, disk) = (checkout.home.path().join("repository"), checkout.home.path().join("disk"));
    fs::remove_dir_all(repository.join(".git")).expect("`.git` exists");
    write(&checkout.project, "topology.yaml", &MANIFEST.replace("teams/*/", "**/"));
    commit_all(&repository);
    for file in ["target/debug/web.d", "state/lock", "state/local/logs/web.log"] {
        write(&disk, file, "started\n");
    }
    checkout.link("target", "disk/target");
    checkout.link(".topology", "disk/state");
    checkout.run("lint").expect_code(0);
    assert!(checkout.run("logs web").expect_code(0).stdout.contains("started"));
    checkout.run("down --purge").expect_code(0);
    assert!(!disk.join("state/local").exists() && checkout.project.join(".topology").is_symlink());
}

#[test]
fn a_checkout_cannot_replace_the_git_repository_or_the_git_program() {
    let checkout = Checkout::new();
    let repository = checkout.home.path().join("repository");
    fs::remove_dir_all(repository.join(".git")).expect("`.git` exists");
    for (path, text) in [("HEAD", "ref: refs/heads/other\n"), ("objects/keep", ""), ("refs/keep", "")] {
        write(&checkout.project, path, text);
    }
    write(&checkout.project, "git", "#!/bin/sh\nexit 1\n");
    fs::set_permissions(checkout.project.join("git"), fs::Permissions::from_mode(0o755)).expect("the file exists");
    commit_all(&repository);
    let path = format!(".:{}", std::env::var("PATH").expect("PATH is set"));
    let outcome = binary::run_with(&checkout.project, &["lint", "--against", "HEAD"], &[("PATH", &path)]);
    let output = outcome.expect_code(0).transcript();
    assert!(!output.contains("the project is new"), "{output}");
}

#[test]
fn an_export_skips_a_masked_unit_and_reads_no_ignore_file_outside() {
    let checkout = Checkout::new();
    checkout.link("units/shop-log.service", "/dev/null");
    let report = checkout.run("export systemd -o units").expect_code(0).stderr;
    assert!(report.contains("skipped: the unit `shop-log.service`"), "{report}");
    assert!(checkout.project.join("units/shop-log.service").is_symlink());

    fs::write(checkout.home.path().join(".dockerignore"), MARKER).expect("the directory is writable");
    let manifest = format!("{MANIFEST}runtime: {{ path: ../../outside }}\n");
    fs::write(checkout.project.join("topology.yaml"), manifest).expect("the project is writable");
    let report = checkout.run("export dockerfile -o .").expect_code(0).stderr;
    let ignored = fs::read_to_string(checkout.project.join("Dockerfile.dockerignore")).expect("part of the export");
    assert!(report.contains("its .dockerignore is not read") && !ignored.contains(MARKER), "{report}{ignored}");
}

#[test]
fn a_path_that_the_user_names_may_be_outside() {
    let checkout = Checkout::new();
    checkout.run("export grafana ../../outside/deploy").expect_code(0);
    assert!(checkout.home.path().join("outside/deploy/alerts.yaml").is_file());
}

#[test]
fn an_import_stays_in_the_repository_and_deletes_nothing() {
    let checkout = Checkout::new();
    let topic = |partitions: &str| {
        format!(
            "resource \"kafka_topic\" \"a\" {{\n name = \"a\"\n replication_factor = 1\n partitions = {partitions}\n}}\n"
        )
    };
    write(checkout.home.path(), "outside/count.yaml", "n: 77\n");
    write(&checkout.project, "main.tf", &topic("yamldecode(file(\"../../outside/count.yaml\")).n"));
    checkout.assert_refused("import --from terraform main.tf --to imported", "outside the repository");

    fs::remove_file(checkout.project.join("topology.yaml")).expect("the file exists");
    write(&checkout.project, "main.tf", &topic("3"));
    write(&checkout.project, "generated/mine.txt", "mine");
    checkout.run("import --from terraform main.tf").expect_code(0);
    assert!(checkout.project.join("generated/mine.txt").exists());
}

#[test]
fn the_imports_of_a_named_schema_stay_in_the_repository() {
    let checkout = Checkout::new();
    write(&checkout.project, "a.proto", "syntax = \"proto3\";\nimport \"../../outside/secret\";\n");
    checkout.assert_refused("schema canonical a.proto", "outside the repository");
    write(&checkout.project, "topology.yaml", &MANIFEST.replace("schemas/order.avsc", "a.proto"));
    checkout.assert_refused("lint", "is not a path inside the project");
}

#[test]
fn the_language_server_reports_a_link_to_the_outside() {
    let checkout = Checkout::new();
    checkout.link("schemas/order.avsc", "outside/secret");
    let uri = format!("file://{}/topology.yaml", checkout.project.display());
    let document = json!({ "uri": uri, "languageId": "yaml", "version": 1, "text": MANIFEST });
    let messages = [
        json!({ "jsonrpc": "2.0", "id": 1, "method": "initialize", "params": { "capabilities": {} } }),
        json!({ "jsonrpc": "2.0", "method": "textDocument/didOpen", "params": { "textDocument": document } }),
    ];
    let framed = messages.map(|message| format!("Content-Length: {}\r\n\r\n{message}", message.to_string().len()));
    write(checkout.home.path(), "input", &framed.concat());
    let input = fs::File::open(checkout.home.path().join("input")).expect("the file was written");
    let output = binary::command().arg("lsp").stdin(input).output().expect("the binary starts");
    let stderr = String::from_utf8_lossy(&output.stdout);
    assert!(stderr.contains("outside the repository") && !stderr.contains(MARKER), "{stderr}");
}
