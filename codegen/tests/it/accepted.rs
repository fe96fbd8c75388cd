//! Tests generated crates that must compile without warnings from rustc, clippy or rustdoc.

use std::fmt::Write;

use topology_codegen::internal::project::vendored_folder;
use topology_codegen::project::new_project;
use topology_codegen::{File, lock};

use crate::corpora::walk;
use crate::workspace::{Workspace, files, load, repository};

const WORKSPACE: &str = r#"[workspace]
resolver = "3"
members = ["*/generated/*", "*/services/*", "services/*"]

[profile.dev]
debug = "line-tables-only"

[profile.dev.package."*"]
debug = false
"#;

fn projects() -> Workspace {
    let workspace = Workspace::new();
    std::fs::write(workspace.path("Cargo.toml"), WORKSPACE).expect("files can be written");
    workspace.write("awkward", &without_workspace(awkward()));
    for file in ["awkward/rules.rs", "awkward/shared.rs"] {
        let source = repository().join("codegen/tests/projects").join(file);
        std::fs::copy(source, workspace.path(file)).expect("it can be copied");
    }

    let roots = load(&repository().join("codegen/tests/projects/roots/topology.yaml"));
    workspace.write("roots", &without_workspace(files(&roots)));

    let created = new_project(&"brand-new".parse().expect("it is a name"));
    workspace.write("new", &created);
    workspace.write("new", &without_workspace(files(&load(&workspace.path("new/topology.yaml")))));
    workspace
}

/// One snapshot contains every file of the services.
#[test]
fn awkward_services_match_their_snapshot() {
    let mut golden = String::new();
    for file in awkward().iter().filter(|file| !file.path.contains("/events/") && file.path != lock::PATH) {
        writeln!(golden, "=== {}\n{}", file.path, file.text).expect("writing to a String cannot fail");
    }
    let root = repository().display().to_string();
    insta::assert_snapshot!("awkward", golden.replace(&root, "[repository]"));
}

#[test]
fn the_python_and_java_of_an_example_match_the_generator_output() {
    const HELP: &str = "run `cargo run -- generate --manifest examples/fraud/topology.yaml`";
    let folder = repository().join("examples/fraud");
    let text = std::fs::read_to_string(folder.join("topology.yaml")).expect("the example exists");
    // `load` cannot list directories.
    let text = text.replace("teams/*/team.yaml", "teams/payments/team.yaml, teams/risk/team.yaml");
    let mut expected = files(&topology::load("topology.yaml", text, &|path| std::fs::read(folder.join(path))));
    let packages = ["generated/java/", "generated/python/"];
    expected.retain(|file| packages.iter().any(|package| file.path.starts_with(package)));
    for file in expected.iter().filter(|file| vendored_folder(&file.path).is_none()) {
        let committed = std::fs::read_to_string(folder.join(&file.path)).ok();
        assert!(committed.as_ref() == Some(&file.text), "{} differs; {HELP}", file.path);
    }
    let mut sources = Vec::new();
    for package in packages {
        walk(&folder.join(package), &mut sources);
    }
    for path in sources.iter().filter(|path| path.extension().is_some_and(|it| it == "java" || it == "py")) {
        assert!(expected.iter().any(|file| path.ends_with(&file.path)), "{} is obsolete; {HELP}", path.display());
    }
}

#[test]
fn a_table_is_updated_before_the_join_that_reads_it() {
    let files = awkward();
    let flow = files.iter().find(|file| file.path.ends_with("shapes/src/flow.rs")).expect("it is generated");
    let call =
        |stage: &str| flow.text.find(&format!("    stage_{stage}(key, event, state, output)")).expect("it is called");
    assert!(call("words") < call("short"), "{}", flow.text);
}

#[test]
fn the_same_manifest_gives_the_same_bytes() {
    assert_eq!(awkward(), awkward());
}

fn awkward() -> Vec<File> {
    files(&load(&repository().join("codegen/tests/projects/awkward/topology.yaml")))
}

fn without_workspace(mut files: Vec<File>) -> Vec<File> {
    files.retain(|file| file.path != "Cargo.toml");
    files
}

#[cfg(test)]
mod linted {
    use super::*;

    #[test]
    fn awkward_names_and_a_new_project_compile_without_a_warning() {
        let workspace = projects();
        workspace.expect_success(&[
            "clippy",
            "--workspace",
            "--all-targets",
            "--",
            "-D",
            "warnings",
            "-D",
            "missing_docs",
        ]);
        workspace.expect_success(&["doc", "--workspace", "--no-deps", "--lib"]);
    }
}

#[cfg(test)]
mod documented {
    use super::*;

    #[test]
    fn the_examples_in_their_documentation_compile() {
        projects().expect_success(&["test", "--workspace", "--doc"]);
    }
}
