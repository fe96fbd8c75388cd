//! Tests the events crate for the shop example and for edge-case schemas.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use schema::avro::{File, Type};
use topology::rust::RustTypes;
use topology_codegen::File as OutputFile;
use topology_codegen::events::companions::Companions;
use topology_codegen::events::source::Source;

use crate::workspace::Workspace;

/// Generates an events crate in which the root of every file is a schema of the manifest.
fn generate(name: &str, schemas: &[(String, String)]) -> Vec<(String, String)> {
    let files: Vec<File<'_>> = schemas.iter().map(|(name, text)| File { name, text }).collect();
    let parsed = schema::avro::parse(&files);
    assert!(parsed.findings.is_empty(), "{name}: {:#?}", parsed.findings);
    let root = |file| match parsed.schemas.root(file) {
        Some(Type::Named(id)) => Some(*id),
        _ => None,
    };
    let roots: BTreeSet<_> = (0..files.len()).filter_map(root).collect();
    let types = RustTypes::new(&parsed.schemas);
    let source = Source {
        name,
        avro: &parsed.schemas,
        types: &types,
        companions: &Companions::new(&parsed.schemas, &types, &BTreeSet::new()),
        roots: &roots,
        contracts: &BTreeMap::new(),
        others: &proc_macro2::TokenStream::new(),
    };
    source.files()
}

/// Concatenates the files for one snapshot, each under a line with its path.
fn listing(files: &[(String, String)]) -> String {
    let texts: Vec<String> = files.iter().map(|(path, text)| format!("==== {path}\n{text}\n")).collect();
    texts.concat()
}

fn folder(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn read(path: &Path) -> (String, String) {
    let name = path.file_name().expect("the path ends with a file").to_string_lossy().into_owned();
    (name, std::fs::read_to_string(path).expect("the file is in the repository"))
}

fn shop() -> Vec<(String, String)> {
    ["order.avsc", "payment.avsc"].map(|name| read(&folder("../examples/shop/schemas").join(name))).to_vec()
}

#[test]
fn the_shop() {
    insta::assert_snapshot!(listing(&generate("shop", &shop())));
}

/// Schemas that are known to break other generators, sorted by name.
fn awkward() -> Vec<(String, String)> {
    let entries = std::fs::read_dir(folder("tests/schemas")).expect("the folder is in the repository");
    let mut paths: Vec<PathBuf> =
        entries.map(|entry| entry.expect("a folder that opens can be listed").path()).collect();
    paths.sort();
    paths.iter().map(|path| read(path)).collect()
}

/// A recursive record with 301 fields.
fn wide() -> (String, String) {
    let number = |n| format!(r#"{{"name": "field{n}", "type": "long", "default": {n}}}"#);
    let next = r#"{"name": "next", "type": ["null", "Wide"], "default": null}"#.to_owned();
    let fields: Vec<String> = (0..300).map(number).chain([next]).collect();
    let text =
        format!(r#"{{"type": "record", "name": "Wide", "namespace": "wide", "fields": [{}]}}"#, fields.join(","));
    ("wide.avsc".to_owned(), text)
}

#[test]
fn awkward_schemas() {
    let schemas = awkward();
    // `namespaces` refers to a type of `namespace_root`.
    let root = schemas.iter().find(|(name, _)| name == "namespace_root.avsc").unwrap();
    for schema in schemas.iter().filter(|schema| *schema != root) {
        let name = schema.0.trim_end_matches(".avsc");
        let files = generate(name, &[root.clone(), schema.clone()]);
        let files: Vec<(String, String)> = match name {
            "namespaces" => files,
            _ => files.into_iter().filter(|(path, _)| path != "src/lib.rs").collect(),
        };
        insta::with_settings!({ snapshot_suffix => name }, { insta::assert_snapshot!(listing(&files)) });
    }
}

#[test]
fn the_order_of_files_does_not_matter() {
    let mut schemas = awkward();
    let files = generate("awkward", &schemas);
    schemas.reverse();
    assert_eq!(generate("awkward", &schemas), files);
    schemas.rotate_left(5);
    assert_eq!(generate("awkward", &schemas), files);
}

/// A workspace with the events of all schemas, and the program that compares them with `apache-avro`.
fn with_oracle() -> Workspace {
    let schemas = [awkward(), shop(), vec![wide()]].concat();
    let dependencies = [
        codec(),
        "awkward-events = { path = \"../events\", features = [\"serde\"] }".to_owned(),
        "fastrand = \"2\"".to_owned(),
        "serde = \"1\"".to_owned(),
        "serde_json = { version = \"1\", features = [\"float_roundtrip\"] }".to_owned(),
        "apache-avro = { version = \"=0.22.0\", default-features = false }".to_owned(),
    ];
    let checks: Vec<String> = roots(&schemas).iter().map(|path| format!("    crate::check::<{path}>();\n")).collect();
    let events = generate("awkward", &schemas)
        .into_iter()
        .map(|(path, text)| OutputFile::scaffold(format!("events/{path}"), text));
    let mut files: Vec<OutputFile> = events.collect();
    files.extend([
        OutputFile::scaffold("events/Cargo.toml", package("awkward-events", &[codec()]) + FEATURES),
        OutputFile::scaffold("oracle/Cargo.toml", package("oracle", &dependencies)),
        OutputFile::scaffold("oracle/src/main.rs", read(&folder("tests/programs/oracle.rs")).1),
        OutputFile::scaffold("oracle/src/roots.rs", format!("pub fn check_all() {{\n{}}}\n", checks.concat())),
    ]);
    let workspace = Workspace::of_services();
    workspace.write("services", &files);
    workspace
}

/// The features of the events crate.
const FEATURES: &str = "\n[features]\nserde = [\"topology-codec/serde\"]\n";

fn codec() -> String {
    format!("topology-codec = {{ path = '{}' }}", folder("../codec").display())
}

fn package(name: &str, dependencies: &[String]) -> String {
    let dependencies = dependencies.join("\n");
    format!("[package]\nname = \"{name}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n[dependencies]\n{dependencies}\n")
}

/// The Rust paths of the records that implement `Record` in the generated crate.
///
/// `namespaces` is excluded: `apache-avro` 0.22 wrongly puts a type without a namespace into the namespace of the
/// enclosing type.
fn roots(schemas: &[(String, String)]) -> Vec<String> {
    let files: Vec<File<'_>> = schemas.iter().map(|(name, text)| File { name, text }).collect();
    let parsed = schema::avro::parse(&files).schemas;
    let types = RustTypes::new(&parsed);
    let path = |file| match parsed.root(file) {
        Some(Type::Named(id)) => {
            let path = types.path(*id);
            Some(
                [&["awkward_events".to_owned()], &path.modules[..], std::slice::from_ref(&path.ident)]
                    .concat()
                    .join("::"),
            )
        }
        _ => None,
    };
    (0..files.len()).filter(|file| files[*file].name != "namespaces.avsc").filter_map(path).collect()
}

#[cfg(test)]
mod compiled {
    use super::*;

    /// Exchanges values with `apache-avro`, and runs the examples in the generated documentation.
    #[test]
    fn compiles_and_agrees_with_the_oracle() {
        let workspace = with_oracle();
        workspace.expect_success(&["test", "--package", "awkward-events", "--doc"]);
        workspace.run("oracle");
    }

    #[test]
    fn compiles_without_a_warning() {
        let workspace = with_oracle();
        for features in ["", "awkward-events/serde"] {
            workspace.expect_success(&[
                "clippy",
                "--package",
                "awkward-events",
                "--features",
                features,
                "--",
                "-D",
                "warnings",
            ]);
        }
        workspace.expect_success(&["doc", "--package", "awkward-events", "--no-deps"]);
    }
}
