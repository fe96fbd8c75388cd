//! Compares the Avro IDL parser with Java's `IdlReader`: which files are valid, and which schemas they define.

mod edge_cases;
mod generate;

use generate::Generator;
use schema::avro::Notation;
use schema::{Document, Format, Severity, Source, Strictness};
use serde_json::{Value, json};

use crate::oracle;

/// The number of generated files. Each also has a corrupted copy.
const FILES: u64 = 700;

/// Known cases that only Java accepts: a fragment of this implementation's error, and the reason.
const EXPLAINED: &[(&str, &str)] = &[
    (
        "found an unexpected character",
        "Java's lexer skips unknown characters with only a message on stderr, but a typo should be an error.",
    ),
    ("found an unterminated comment", "Java's lexer skips the opening `/*` like any other unknown characters."),
    (
        "found a backquote that encloses no name",
        "Java allows dashes between backquotes. Only a protocol name can have them, and it is not part of a schema.",
    ),
    (
        "symbol `größe` is not an Avro name",
        "Java checks the symbols of an enum in JSON but not in IDL, so its parser rejects its own output.",
    ),
    (
        "does not fit its type",
        "Java validates defaults less strictly in IDL than in JSON. Its parser rejects its own output for \
         `array<float> a = [NaN]`, `float? a = NaN`, and a union default that matches a later branch.",
    ),
    ("schema::no-type", "Java accepts a file without a type, but such a file has nothing to register."),
];

pub(crate) fn sample(seed: u64) -> String {
    Generator::new(seed).file()
}

fn parse(text: &str) -> Result<Document, String> {
    let parsed = Document::parse_notations(&Source::new(Format::Avro, text), &[Notation::Idl], Strictness::Strict);
    let errors = parsed.findings.iter().filter(|finding| finding.severity == Severity::Error);
    let errors: Vec<_> = errors.map(|finding| format!("{}: {}", finding.code, finding.message)).collect();
    parsed.document.ok_or_else(|| errors.join("\n"))
}

fn cases() -> Vec<String> {
    let mut cases: Vec<String> = edge_cases::TEXTS.iter().map(|text| (*text).to_owned()).collect();
    for seed in 0..FILES {
        let mut generator = Generator::new(seed);
        let text = generator.file();
        cases.push(generator.broken(&text));
        cases.push(text);
    }
    cases
}

/// Describes how this implementation and Java disagree about a file, if they do.
fn disagreement(ours: &Result<Document, String>, java: &Value) -> Option<String> {
    let theirs = java["main"].as_str().or_else(|| java["types"].as_object()?.values().next()?.as_str());
    match (ours, java["refused"].as_str()) {
        (Err(_), Some(_)) => None,
        (Ok(ours), Some(java)) => Some(format!("ours: {}\njava rejects: {java}", ours.canonical())),
        (Ok(ours), None) if theirs == Some(&ours.canonical()) => None,
        (Ok(ours), None) => Some(format!("ours: {}\njava: {java}", ours.canonical())),
        // This is a disagreement unless every error has an entry in `EXPLAINED`.
        (Err(ours), None) => {
            let is_explained = |error: &str| EXPLAINED.iter().any(|(fragment, _)| error.contains(fragment));
            (!ours.lines().all(is_explained)).then(|| format!("ours rejects: {ours}"))
        }
    }
}

#[test]
fn agrees_with_java_on_validity_and_the_resulting_schema() {
    let cases = cases();
    let ours: Vec<_> = cases.iter().map(|text| parse(text)).collect();
    let requests: Vec<Value> = cases
        .iter()
        .zip(&ours)
        .map(|(text, ours)| {
            let name = ours.as_ref().ok().and_then(Document::record_name);
            // Only Java refuses a protocol with the name of a type. That name is not part of a schema, which must still agree.
            let text = text.replace("protocol int {", "protocol P {");
            json!({"idl": text, "names": name.into_iter().collect::<Vec<_>>()})
        })
        .collect();
    let responses = oracle::java("IdlOracle.java", &requests);
    let all = cases.iter().zip(&ours).zip(&responses);
    let disagreements: Vec<_> =
        all.filter_map(|((text, ours), java)| Some(format!("{text}\n{}", disagreement(ours, java)?))).collect();
    let shown = disagreements.iter().take(5).cloned().collect::<Vec<_>>().join("\n\n");
    assert!(disagreements.is_empty(), "{} of {} texts differ:\n\n{shown}", disagreements.len(), cases.len());
    for (fragment, _) in EXPLAINED {
        let is_seen = ours.iter().zip(&responses).any(|(ours, java)| {
            java["refused"].is_null() && ours.as_ref().is_err_and(|error| error.contains(fragment))
        });
        assert!(is_seen, "nothing needs the explanation of `{fragment}` any more");
    }
    let read = ours.iter().filter(|ours| ours.is_ok()).count();
    assert!(read > cases.len() / 3 && read < cases.len() * 9 / 10, "{read} of {} are valid", cases.len());
}
