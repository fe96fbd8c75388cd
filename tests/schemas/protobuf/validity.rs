//! Checks that `protoc` accepts the same files, and that printing a file does not change its descriptor.

use std::collections::BTreeSet;

use schema::{Document, Format, Severity, Source, Strictness, layout};
use serde_json::{Value, json};
use topology_tests::binary::repository;

use super::edge_cases;
use super::generate::Generator;
use crate::oracle;
use crate::random::Random;

/// The number of generated files. Each also has a corrupted copy.
const FILES: u64 = 400;

/// Known cases that only `protoc` rejects: a fragment of its error, and the reason. None affects the wire format, other
/// registries accept them, and `protox` does not check them.
const ACCEPTED: &[(&str, &str)] = &[
    ("Expected type name.", "An empty statement in a oneof, which the grammar long allowed and Wire accepts."),
    ("if you ignore case and strip out the enum name prefix", "This matters only for languages that strip the prefix."),
    ("must define 0 as the first value", "Only in proto2: the default of a map value is not encoded."),
];

/// Known cases that only `protoc` accepts: a fragment of this implementation's error, and the reason.
const REJECTED: &[(&str, &str)] = &[
    ("schema::edition", "Editions are not supported, and the finding says so."),
    ("invalid identifier", "`protoc` only warns about a reserved name that is not an identifier."),
    ("a field with JSON name", "In proto2 `protoc` only warns, but JSON loses one of the two fields."),
    ("string is not valid utf-8", "`protoc` allows arbitrary bytes in a string, which JSON cannot represent."),
    ("name `M._a` is defined twice", "`protoc` picks another name for the synthetic oneof of an `optional` field."),
    ("numbers must be between 1 and 536870911", "Reserving a number that no field can have is a mistake."),
];

fn parse(text: &str) -> Result<Document, String> {
    let parsed = Document::parse(&Source::new(Format::Protobuf, text), Strictness::Strict);
    let errors = parsed.findings.iter().filter(|finding| finding.severity == Severity::Error);
    let errors: Vec<_> = errors.map(|finding| format!("{}: {}", finding.code, finding.message)).collect();
    parsed.document.ok_or_else(|| errors.join("\n"))
}

/// Compiles each text with `protoc`, always under the same file name.
fn protoc(texts: &[String]) -> Vec<Value> {
    let known = repository().join("crates/schema/src/protobuf/well_known");
    let requests: Vec<Value> = texts.iter().map(|text| json!({"proto": text, "known": known})).collect();
    oracle::python("validity.py", &requests)
}

fn cases() -> Vec<String> {
    let mut cases: Vec<String> = edge_cases::TEXTS.iter().map(|text| (*text).to_owned()).collect();
    for seed in 0..FILES {
        let text = Generator::new(seed).file().text();
        cases.push(broken(&mut Random::new(seed), &text));
        cases.push(text);
    }
    cases
}

/// The file with one word removed, doubled or replaced.
fn broken(random: &mut Random, text: &str) -> String {
    #[rustfmt::skip]
    const WORDS: [&str; 24] = [
        ";", "{", "}", "=", "0", "-1", "19000", "536870912", "int32", "string", "repeated", "optional", "required",
        "reserved", "oneof", "enum", "message", "stream", "[packed = true]", "map<Kind, int32>", "group", "extensions",
        "max", "\"\"",
    ];
    let mut words: Vec<String> = text.split_inclusive([' ', '\n']).map(str::to_owned).collect();
    let at = random.below(words.len());
    let word = format!("{} ", random.pick(&WORDS));
    match random.below(4) {
        0 => drop(words.remove(at)),
        1 => words.insert(at, words[at].clone()),
        2 => words[at] = word,
        _ => words.insert(at, word),
    }
    words.concat()
}

#[test]
fn protoc_accepts_the_same_files() {
    let cases = cases();
    let responses = protoc(&cases);
    let (mut unexplained, mut used, mut rejected) = (Vec::new(), BTreeSet::new(), 0);
    for (text, response) in cases.iter().zip(&responses) {
        let (ours, theirs) = (parse(text), response["refused"].as_str());
        rejected += usize::from(theirs.is_some());
        let reason = match (&ours, theirs) {
            (Ok(_), None) | (Err(_), Some(_)) => continue,
            // A missing import is only a warning until a registry supplies the references.
            (Ok(_), Some(words)) if words.contains("File not found") => continue,
            (Ok(_), Some(words)) => ACCEPTED.iter().find(|(fragment, _)| words.contains(fragment)),
            (Err(words), None) => REJECTED.iter().find(|(fragment, _)| words.contains(fragment)),
        };
        match reason {
            Some((fragment, _)) => drop(used.insert(*fragment)),
            None => unexplained.push(format!("{text}\n  ours: {:?}\n  protoc: {theirs:?}", ours.err())),
        }
    }
    let shown = unexplained.iter().take(8).cloned().collect::<Vec<_>>().join("\n\n");
    assert!(unexplained.is_empty(), "{} of {} texts differ:\n\n{shown}", unexplained.len(), cases.len());
    let unused: Vec<_> = ACCEPTED.iter().chain(REJECTED).filter(|(fragment, _)| !used.contains(fragment)).collect();
    assert!(unused.is_empty(), "nothing needs these explanations any more: {unused:?}");
    assert!(rejected > cases.len() / 5 && rejected < cases.len() * 4 / 5, "{rejected} of {} are rejected", cases.len());
}

#[test]
fn printing_preserves_the_descriptor_for_protoc() {
    let (mut originals, mut printed, mut normalized) = (Vec::new(), Vec::new(), Vec::new());
    let texts: Vec<String> = cases().into_iter().filter(|text| !text.contains("none.proto")).collect();
    let accepted = protoc(&texts);
    for (text, response) in texts.into_iter().zip(accepted) {
        let (Ok(document), true) = (parse(&text), response["refused"].is_null()) else { continue };
        printed.push([document.canonical(), layout::braces(&text)]);
        normalized.push(document.normalized());
        originals.push((text, response));
    }
    assert!(originals.len() > 400, "{} files are compared", originals.len());
    for which in 0..2 {
        let again: Vec<String> = printed.iter().map(|both| both[which].clone()).collect();
        for (((text, original), again), response) in originals.iter().zip(&again).zip(protoc(&again)) {
            assert_eq!(&response, original, "{text}\nis printed as\n{again}");
        }
    }
    for (response, text) in protoc(&normalized).iter().zip(&normalized) {
        assert!(response["refused"].is_null(), "{text}\n{}", response["refused"]);
    }
}
