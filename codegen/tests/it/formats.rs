//! Tests that the types of Protobuf, JSON Schema and multi-schema topics compile, and that their values round-trip.

use std::fmt::Write;

use topology_codegen::File;

use crate::workspace::{Workspace, files, load, repository};

/// The dependencies on the reference implementations that the generated code is compared with.
const PEERS: &str = "prost-reflect = { version = \"0.16.5\", features = [\"serde\"] }\nserde = \"1\"\nprotox = \"0.10.0\"\n\
                     jsonschema = { version = \"0.61\", default-features = false }\nfastrand = \"2\"\n";

fn project() -> Vec<File> {
    files(&load(&repository().join("codegen/tests/projects/formats/topology.yaml")))
}

fn with_programs() -> Workspace {
    let workspace = Workspace::new();
    workspace.write("", &project());
    workspace.write("", &program("roundtrip", "[]", ""));
    let cases = include_str!("../projects/formats/logical.txt");
    workspace.write("", &[File::scaffold("services/roundtrip/src/logical.txt", cases)]);
    workspace.write("", &program("peers", "['serde']", PEERS));
    let mut tags = files(&load(&repository().join("codegen/tests/projects/tags/topology.yaml")));
    tags.retain(|file| file.path.starts_with("generated/"));
    let model = "[package]\nname = 'tags-model'\nedition = '2024'\n\n[dependencies]\n\
                 serde = { version = '1', features = ['derive'] }\n";
    tags.push(File::scaffold("model/Cargo.toml", model));
    tags.push(File::scaffold("model/src/lib.rs", include_str!("../projects/tags/model.rs")));
    workspace.write("tags", &tags);
    let crates = ["model", "generated/relay", "generated/web", "generated/audit", "generated/placed"]
        .map(|path| format!("tags-{} = {{ path = '../../tags/{path}' }}\n", path.trim_start_matches("generated/")));
    workspace.write("", &program("own_types", "[]", &crates.concat()));
    workspace.write("", &program("tags", "[]", "tags-events = { path = \"../../tags/generated/events\" }\n"));
    workspace.write("", &[File::scaffold("services/tags/src/cases.txt", include_str!("../projects/tags/cases.txt"))]);
    workspace
}

/// A program of `tests/programs` that links the generated types with these features.
fn program(name: &str, features: &str, dependencies: &str) -> [File; 2] {
    let text = repository().join("codegen/tests/programs").join(name).with_extension("rs");
    let text = std::fs::read_to_string(text).expect("the program is in the repository");
    let codec = repository().join("codec");
    let manifest = format!(
        "[package]\nname = \"{name}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n[dependencies]\n\
         formats-events = {{ path = \"../../generated/events\", features = {features} }}\ntopology-codec = {{ path = '{}' }}\n\
         serde_json = \"1\"\n{dependencies}",
        codec.display()
    );
    [("Cargo.toml", manifest), ("src/main.rs", text)]
        .map(|(path, text)| File::scaffold(format!("services/{name}/{path}"), text))
}

/// Snapshots the types, and the service files that name them.
#[test]
fn the_types_of_every_format_match_their_snapshot() {
    let mut golden = String::new();
    let is_shown = |path: &str| {
        path.starts_with("generated/") && (path.contains("/events/") || path.ends_with("topics.rs"))
            || path.ends_with("crm/src/lib.rs")
    };
    for file in project().iter().filter(|file| is_shown(&file.path)) {
        writeln!(golden, "=== {}\n{}", file.path, file.text).expect("writing to a String cannot fail");
    }
    let root = repository().display().to_string();
    insta::assert_snapshot!("formats", golden.replace(&root, "[repository]"));
}

#[test]
fn the_same_schemas_give_the_same_bytes() {
    assert_eq!(project(), project());
}

#[cfg(test)]
mod compiled {
    use super::*;

    #[test]
    fn services_use_the_serde_type_of_an_application() {
        with_programs().run("own_types");
    }

    #[test]
    fn the_types_of_every_format_compile_and_roundtrip() {
        let workspace = with_programs();
        workspace.run("roundtrip");
        workspace.run("peers");
        workspace.run("tags");
    }

    #[test]
    fn the_types_of_every_format_compile_without_a_warning() {
        let workspace = with_programs();
        workspace.expect_success(&["clippy", "--workspace", "--all-targets", "--", "-D", "warnings"]);
        workspace.expect_success(&["doc", "--workspace", "--no-deps", "--lib"]);
    }
}
