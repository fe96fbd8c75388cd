//! Checks that the JSON Schema of the manifest agrees with the resolver, and that projects get the current schema.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use topology_tests::binary;

use crate::docs::manual;

fn schema_text() -> String {
    binary::run(&binary::repository(), &["manifest-schema"]).expect_code(0).stdout
}

fn validator() -> jsonschema::Validator {
    jsonschema::draft7::new(&serde_json::from_str(&schema_text()).expect("valid JSON")).expect("a valid schema")
}

fn parsed(text: &str) -> Value {
    let mut yaml: serde_yaml::Value = serde_yaml::from_str(text).unwrap_or_else(|error| panic!("{error}:\n{text}"));
    yaml.apply_merge().expect("merge keys name mappings");
    serde_json::to_value(yaml).expect("keys are scalars")
}

/// The manifests of the examples and the manual, each with the directory of its schemas.
fn manifests(manual: &Path) -> Vec<(PathBuf, Value)> {
    let examples = fs::read_dir(binary::repository().join("examples")).expect("there are examples").flatten();
    let examples = examples.filter_map(|example| {
        Some((example.path(), parsed(&fs::read_to_string(example.path().join("topology.yaml")).ok()?)))
    });
    let blocks = manual::blocks().into_iter().filter(|block| block.language == "yaml");
    examples.chain(blocks.map(|block| (manual.to_owned(), parsed(&block.text)))).collect()
}

/// Collects the JSON pointer of every mapping.
fn mappings(value: &Value, pointer: &str, found: &mut Vec<String>) {
    let mut descend = |step: String, value| mappings(value, &format!("{pointer}/{step}"), found);
    match value {
        Value::Object(entries) => {
            entries.iter().for_each(|(key, value)| descend(key.replace('~', "~0").replace('/', "~1"), value));
            found.push(pointer.to_owned());
        }
        Value::Array(items) => items.iter().enumerate().for_each(|(index, value)| descend(index.to_string(), value)),
        _ => {}
    }
}

#[test]
fn the_schema_accepts_every_manifest_and_rejects_the_keys_that_the_resolver_rejects() {
    let (validator, manual) = (validator(), manual::project());
    let (mut tried, mut rejected) = (BTreeSet::new(), 0);
    for (directory, manifest) in manifests(manual.path()) {
        assert_eq!(validator.validate(&manifest).map_err(|error| error.to_string()), Ok(()), "{manifest}");
        let mut pointers = Vec::new();
        mappings(&manifest, "", &mut pointers);
        for pointer in pointers {
            let keys: &[&str] =
                if pointer.ends_with("/cluster") { &["zzz", "ephemeral", "version", "security"] } else { &["zzz"] };
            for key in keys {
                let mut changed = manifest.clone();
                let mapping = changed.pointer_mut(&pointer).unwrap();
                // One mapping stands for those with the same keys at the same depth of a section.
                let keys: Vec<String> = mapping.as_object().unwrap().keys().cloned().collect();
                let place = (pointer.split('/').nth(1).map(str::to_owned), pointer.matches('/').count());
                if !tried.insert((place, keys, mapping["provider"].to_string(), *key)) || mapping.get(key).is_some() {
                    continue;
                }
                mapping[key] = if *key == "zzz" { json!("x") } else { Value::Null };
                let loaded =
                    topology::load("topology.yaml", changed.to_string(), &|path| fs::read(directory.join(path)));
                let is_valid = validator.is_valid(&changed);
                let is_unknown = loaded.diagnostics.iter().any(|finding| finding.code == "manifest::unknown-key");
                assert!(!(is_unknown && is_valid), "only the resolver rejects {pointer}/{key} in {manifest}");
                assert!(is_valid || !loaded.is_whole(), "only the schema rejects {pointer}/{key} in {manifest}");
                rejected += usize::from(is_unknown);
            }
        }
    }
    assert!(rejected > 100, "only {rejected} keys were rejected");
}

#[test]
fn the_schema_accepts_included_files_and_forms_that_the_resolver_tolerates() {
    let validator = validator();
    for (text, is_valid) in [
        ("topics:\nproducers: { p: }", true),
        ("topics: { a: &t { value: int, doc: 1 }, b: { <<: *t } }", true),
        ("processors: { p: { state: disk, flow: { s: { keeps: long } }, tests: { t: { partitions: 1 } } } }", true),
        ("defaults: {}", false),
        ("environments: { e: { cluster: { provider: kafka, ephemeral: true } } }", false),
    ] {
        assert_eq!(validator.is_valid(&parsed(text)), is_valid, "{text}");
    }
}

#[test]
fn new_writes_the_schema_and_generate_updates_it() {
    let folder = tempfile::tempdir().unwrap();
    binary::run(folder.path(), &["new", "shop2"]).expect_code(0);
    let shop = folder.path().join("shop2");
    let (manifest, schema) =
        (fs::read_to_string(shop.join("topology.yaml")).unwrap(), shop.join("topology.schema.json"));
    assert!(manifest.starts_with("# yaml-language-server: $schema=topology.schema.json\n"));
    assert!(validator().is_valid(&parsed(&manifest)));
    fs::write(&schema, fs::read_to_string(&schema).unwrap().replace("partitions", "outdated")).unwrap();
    binary::run(&shop, &["generate"]).expect_code(0);
    assert_eq!(fs::read_to_string(&schema).unwrap(), schema_text());
    fs::write(&schema, "{}").unwrap();
    binary::run(&shop, &["generate", "--check"]).expect_code(0);
}
