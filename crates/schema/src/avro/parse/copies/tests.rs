//! Tests of names that are defined in several files.

use crate::avro::{File, Schemas, Type, parse};

const CITY: &str = r#"{"type":"record","name":"Address","fields":[{"name":"city","type":"string"}]}"#;
const ZIP: &str = r#"{"type":"record","name":"Address","fields":[{"name":"zip","type":"string"}]}"#;

fn schemas(texts: &[String]) -> Schemas {
    let names: Vec<String> = (0..texts.len()).map(|number| number.to_string()).collect();
    let files: Vec<File<'_>> = names.iter().zip(texts).map(|(name, text)| File { name, text }).collect();
    let parsed = parse(&files);
    assert_eq!(parsed.findings, []);
    parsed.schemas
}

fn names(schemas: &Schemas) -> Vec<String> {
    schemas.iter().map(|(_, named)| named.name.to_string()).collect()
}

/// A record with fields of these types.
fn record(name: &str, types: &[&str]) -> String {
    let fields: Vec<String> =
        types.iter().enumerate().map(|(at, text)| format!(r#"{{"name":"f{at}","type":{text}}}"#)).collect();
    format!(r#"{{"type":"record","name":"{name}","fields":[{}]}}"#, fields.join(","))
}

fn text(schemas: &Schemas, file: usize) -> String {
    schemas.self_contained(schemas.root(file).expect("the file has a root"))
}

#[test]
fn each_file_keeps_its_own_version_of_a_type() {
    let texts = [record("Order", &[CITY]), record("Customer", &[ZIP]), record("Visit", &[CITY])];
    let schemas = schemas(&texts);
    assert_eq!(names(&schemas), ["Order", "Address", "Customer", "Address", "Visit"], "the third copy is the first");
    assert_eq!([0, 1, 2].map(|file| text(&schemas, file)), texts);
}

#[test]
fn copies_that_reference_different_versions_are_separate_types() {
    // `Person` has the same text in every file, but refers to that file's `Address`.
    let person = record("Person", &[r#""Address""#]);
    let texts = [("A", CITY), ("B", ZIP), ("C", CITY)].map(|(name, address)| record(name, &[address, &person]));
    let schemas = schemas(&texts);
    assert_eq!(names(&schemas), ["A", "Address", "Person", "B", "Address", "Person", "C"]);
    assert_eq!([0, 1, 2].map(|file| text(&schemas, file)), texts);
}

#[test]
fn identical_recursive_copies_are_merged() {
    let tree = r#"{"type":"record","name":"Tree","fields":[{"name":"next","type":["null","Tree"]}]}"#;
    let texts = [record("A", &[CITY, tree]), record("B", &[ZIP, tree])];
    assert_eq!(names(&schemas(&texts)), ["A", "Address", "Tree", "B", "Address"]);
}

#[test]
fn a_schema_cannot_contain_two_versions_of_a_type() {
    let texts = [record("A", &[CITY]), record("B", &[ZIP]), record("C", &[r#""A""#, r#""B""#])];
    let files: Vec<File<'_>> =
        ["a", "b", "c"].into_iter().zip(&texts).map(|(name, text)| File { name, text }).collect();
    let parsed = parse(&files);
    let found: Vec<_> = parsed.findings.iter().map(|finding| (finding.code, finding.message.as_str())).collect();
    assert_eq!(found, [("schema::duplicate-type", "`C` holds two types named `Address`")]);
    let roots = [0, 1, 2].map(|file| matches!(parsed.schemas.root(file), Some(Type::Named(_))));
    assert_eq!(roots, [true, true, false]);
}
