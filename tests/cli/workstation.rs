//! Projects as they are on a developer's machine: copied from an example, in a path with spaces, or opened in the Finder.
#![cfg(test)]

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Command;

use topology_tests::binary::{self, assert_contains};
use topology_tests::project;

const MANIFEST: &str = "topology: desk\nversion: 1\ntopics: { notes: { key: string, value: string } }\n\
                        environments: { prod: { cluster: { provider: external, bootstrap_servers: '127.0.0.1:1' } } }\n\
                        consumers:\n  log: { topics: [notes] }\n";

#[track_caller]
fn stdout(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Asserts that cargo loads the workspace, and that all of its path dependencies are inside it.
fn assert_self_contained(root: &Path) {
    let arguments = ["metadata", "--no-deps", "--offline", "--format-version=1"];
    let metadata = stdout(Command::new(env!("CARGO")).args(arguments).current_dir(root));
    let metadata: serde_json::Value = serde_json::from_str(&metadata).unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    let dependencies = packages.iter().flat_map(|package| package["dependencies"].as_array().unwrap());
    for path in dependencies.filter_map(|dependency| dependency["path"].as_str()) {
        assert!(Path::new(path).starts_with(root.canonicalize().unwrap()), "{path}");
    }
}

fn write_script(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, format!("#!/bin/sh\n{text}\n")).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
fn a_copy_of_each_example_says_what_to_change() {
    let entries = fs::read_dir(binary::repository().join("examples")).unwrap();
    for example in entries.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir()) {
        let home = tempfile::tempdir().unwrap();
        let root = home.path().join("my projects/copy");
        project::copy(&example, &root);
        let refusal = binary::run(&root, &["build"]).expect_code(1).stderr;
        assert_contains(&refusal, &["`runtime: { path: ../.. }`", "delete the key `runtime`"]);

        project::edit(&root.join("topology.yaml"), "runtime: { path: ../.. }", "");
        binary::run(&root, &["generate"]).expect_code(0);
        assert_self_contained(&root);
    }
}

#[test]
fn generate_warns_of_a_missing_runtime() {
    let folder = project::manifest(&format!("{MANIFEST}runtime: {{ path: missing }}\n"));
    assert_contains(&binary::run(folder.path(), &["generate"]).expect_code(0).stderr, &["delete the key `runtime`"]);
}

#[test]
fn a_project_in_a_path_with_a_space_is_compiled_in_one_without() {
    let home = tempfile::tempdir().unwrap();
    let root = home.path().join("desk copy");
    let cargo = root.join("cargo");
    // In place of a build, the script records where cargo would build, and checks what make would read.
    let script = r#"case $1 in
        metadata) exec "$REAL" "$@" ;;
        build) "$REAL" metadata --no-deps --format-version 1 >metadata.json && test -f $MAKEFILES ;;
    esac"#;
    write_script(&cargo, script);
    fs::write(root.join("topology.yaml"), MANIFEST).unwrap();
    let mut build = binary::command();
    build.arg("build").current_dir(&root).env("CARGO", cargo).env("REAL", env!("CARGO"));
    build.env("CARGO_HOME", home.path().join("cargo-home")).env("CARGO_TARGET_DIR", root.join("target"));
    stdout(build.env_remove("CARGO_BUILD_BUILD_DIR").env_remove("MAKEFILES"));
    assert_contains(&fs::read_to_string(root.join("metadata.json")).unwrap(), &["/cargo-home/build/", "copy/target"]);
}

#[test]
fn files_of_the_finder_are_ignored() {
    const AUDIT: &str = "  audit: { topics: [notes] }\n";
    let folder = project::manifest(&format!("{MANIFEST}{AUDIT}"));
    let root = folder.path();
    binary::run(root, &["generate"]).expect_code(0);
    assert_contains(&fs::read_to_string(root.join(".gitignore")).unwrap(), &[".DS_Store"]);
    for directory in ["generated", "generated/audit", "generated/audit/src", "services", "services/audit"] {
        fs::write(root.join(directory).join(".DS_Store"), b"\0\0\0\x01Bud1\xff").unwrap();
    }
    binary::run(root, &["generate", "--check"]).expect_code(0);

    project::edit(&root.join("topology.yaml"), AUDIT, "");
    let output = binary::run(root, &["generate"]).expect_code(0).stderr;
    assert!(!output.contains(".DS_Store") && !root.join("generated/audit").exists(), "{output}");
    assert_self_contained(root);
}

#[test]
fn the_console_image_gets_its_binary_through_a_link_or_from_an_archive() {
    let folder = project::manifest(MANIFEST);
    let root = folder.path();
    binary::run(root, &["export", "dockerfile", "--console", "-o", "."]).expect_code(0);
    write_script(&root.join("tool/bin/topology"), "");
    symlink("tool/bin/topology", root.join("topology")).unwrap();
    stdout(Command::new("tar").args(["czf", "topology-1.2.3-linux-aarch64.tar.gz", "tool"]).current_dir(root));

    let text = fs::read_to_string(root.join("console.Dockerfile")).unwrap();
    let commands: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix("#   cli=")).collect();
    assert_eq!(commands.len(), 2);
    for command in commands {
        let script = format!("PATH=$PWD:$PATH; cli={command} && cd \"$cli\" && test -x topology && test ! -L topology");
        stdout(Command::new("sh").arg("-c").arg(script).current_dir(root).env("TMPDIR", root));
    }
}
