//! Compares JSON Schema compatibility with Apicurio Registry, and validation with Python's `jsonschema`.

#[path = "../../crates/schema/src/json_schema/compatibility/tests/generate.rs"]
mod generate;
mod disagreements;
#[path = "../../crates/schema/src/json_schema/compatibility/tests/rows.rs"]
mod rows;

use std::collections::BTreeSet;

use disagreements::{ACCEPTED, FAILED, REJECTED};
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config as ProptestConfig, RngAlgorithm, TestRng, TestRunner};
use schema::compatibility::{Difference, Effect, Policy, compare};
use schema::{Document, Format, Source, Strictness};

use serde_json::{Value, json};

use crate::apicurio::{Apicurio, Pair, Verdict};
use crate::oracle;
use crate::random::Random;

/// The number of pairs to check: the table's test cases, plus generated pairs.
const PAIRS: usize = 900;
/// The number of schemas that are generated for metaschema validation. Each also has a corrupted copy.
const VALUES: u64 = 400;

pub(crate) fn sample(seed: u64) -> String {
    let mut bytes = [7; 32];
    bytes[..8].copy_from_slice(&seed.to_le_bytes());
    let random = TestRng::from_seed(RngAlgorithm::ChaCha, &bytes);
    let mut runner = TestRunner::new_with_rng(ProptestConfig::default(), random);
    generate::pairs().new_tree(&mut runner).expect("nothing is filtered").current().0.to_string()
}

fn parse(text: &str) -> Option<Document> {
    Document::parse(&Source::new(Format::Json, text), Strictness::Strict).document
}

fn differences(pair: &Pair) -> Option<Vec<Difference>> {
    compare(&parse(&pair.reader)?, &parse(&pair.writer)?, Policy::Strict)
}

/// Adds `$schema` if it is missing, so that both implementations use the same draft.
fn with_draft(schema: &str) -> String {
    match schema.strip_prefix('{') {
        Some("}") => r#"{"$schema":"http://json-schema.org/draft-07/schema#"}"#.to_owned(),
        Some(rest) if !schema.contains("$schema") => {
            format!(r#"{{"$schema":"http://json-schema.org/draft-07/schema#",{rest}"#)
        }
        _ => schema.to_owned(),
    }
}

/// The table's pairs in both directions, plus generated pairs up to `PAIRS`.
fn pairs() -> Vec<Pair> {
    let mut runner = TestRunner::deterministic();
    let strategy = generate::pairs();
    let mut pairs = Vec::new();
    for (_, [first, second], _, _) in rows::ROWS.iter().copied().flatten() {
        let [first, second] = [with_draft(first), with_draft(second)];
        let both = [(&first, &second), (&second, &first)];
        pairs.extend(both.map(|(writer, reader)| Pair { writer: writer.clone(), reader: reader.clone() }));
    }
    while pairs.len() < PAIRS {
        let (writer, reader) = strategy.new_tree(&mut runner).expect("nothing is filtered").current();
        let pair = Pair { writer: with_draft(&writer.to_string()), reader: with_draft(&reader.to_string()) };
        // Apicurio prints this keyword twice, and then cannot parse its own output.
        if pair.writer.contains("dependencies") || pair.reader.contains("dependencies") {
            continue;
        }
        if differences(&pair).is_some_and(|found| !found.is_empty()) {
            pairs.push(pair);
        }
    }
    pairs
}

/// The known disagreements that explain Apicurio's verdict: empty if it agrees, and `None` if it is unexplained.
fn reasons(found: &[Difference], verdict: &Verdict) -> Option<Vec<&'static str>> {
    let rules = |filter: fn(&Difference) -> bool| found.iter().filter(move |one| filter(one)).map(|one| one.rule.name);
    let known =
        |table: &[(&'static str, _)], rule: &str| table.iter().map(|(name, _)| *name).find(|name| *name == rule);
    let is_compatible = found.iter().all(|one| one.effect != Effect::Breaking);
    match verdict {
        Verdict::Accepts if is_compatible => Some(Vec::new()),
        Verdict::Rejects(_) if !is_compatible => Some(Vec::new()),
        // Every breaking rule must be one that Apicurio is known to lack.
        Verdict::Accepts => rules(|one| one.effect == Effect::Breaking).map(|rule| known(ACCEPTED, rule)).collect(),
        Verdict::Rejects(_) => {
            let found: Vec<_> = rules(|_| true).filter_map(|rule| known(REJECTED, rule)).collect();
            Some(found).filter(|found| !found.is_empty())
        }
        Verdict::Fails(error) => {
            FAILED.iter().find(|(fragment, _)| error.contains(fragment)).map(|(fragment, _)| vec![*fragment])
        }
    }
}

#[test]
fn agrees_with_apicurio_except_in_known_cases() {
    let pairs = pairs();
    let verdicts = Apicurio::shared().verdicts_for("JSON", &pairs);
    let mut used: BTreeSet<&str> = BTreeSet::new();
    let mut unexplained = Vec::new();
    for (pair, verdict) in pairs.iter().zip(&verdicts) {
        let found = differences(pair).expect("every pair consists of valid schemas");
        // The schema `false` has no instances, so nothing can break and there is no difference to report.
        let is_empty = pair.writer == "false" && found.is_empty();
        match reasons(&found, verdict) {
            Some(reasons) => used.extend(reasons),
            None if is_empty => {}
            None => {
                let found: Vec<_> = found.iter().map(|one| format!("{:?} {}", one.effect, one.rule.name)).collect();
                let (writer, reader) = (&pair.writer, &pair.reader);
                unexplained.push(format!("writer {writer}\nreader {reader}\n  ours {found:?}\n  Apicurio {verdict:?}"));
            }
        }
    }
    let shown = unexplained.iter().take(8).cloned().collect::<Vec<_>>().join("\n\n");
    assert!(
        unexplained.is_empty(),
        "{} of {} pairs have an unexplained verdict:\n\n{shown}",
        unexplained.len(),
        pairs.len()
    );
    let rows = REJECTED.iter().chain(ACCEPTED).chain(FAILED).map(|(name, _)| *name);
    let unused: Vec<_> = rows.filter(|name| !used.contains(name)).collect();
    assert!(unused.is_empty(), "nothing needs the explanation of {unused:?} any more");
    let judged = verdicts.iter().filter(|verdict| !matches!(verdict, Verdict::Fails(_))).count();
    assert!(judged > pairs.len() * 9 / 10, "Apicurio judged {judged} of {}", pairs.len());
}

#[test]
fn the_python_library_accepts_the_same_schemas() {
    const DRAFTS: [&str; 5] = [
        "http://json-schema.org/draft-04/schema#",
        "http://json-schema.org/draft-06/schema#",
        "http://json-schema.org/draft-07/schema#",
        "https://json-schema.org/draft/2019-09/schema",
        "https://json-schema.org/draft/2020-12/schema",
    ];
    let mut random = Random::new(5);
    let mut schemas: Vec<Value> = Vec::new();
    for seed in 0..VALUES {
        let schema: Value = serde_json::from_str(&sample(seed)).expect("the value is valid JSON");
        for mut schema in [broken(&mut random, &schema), schema] {
            if let Value::Object(members) = &mut schema {
                members.insert("$schema".to_owned(), json!(random.pick(&DRAFTS)));
            }
            schemas.push(schema);
        }
    }
    let requests: Vec<Value> = schemas.iter().map(|schema| json!({"schema": schema})).collect();
    let responses = oracle::python("validity.py", &requests);
    let (mut rejected, mut wrong) = (0, Vec::new());
    for (schema, response) in schemas.iter().zip(&responses) {
        let text = schema.to_string();
        let parsed = Document::parse(&Source::new(Format::Json, text.as_str()), Strictness::Strict);
        // Other findings are outside the metaschemas: references, patterns and ignored keywords.
        let mut ours = parsed.findings.iter().filter(|finding| finding.code == "schema::keyword-value");
        // The metaschema of draft 4 does not cover `$ref`, but the specification requires a string.
        let ours =
            ours.find(|finding| !finding.message.starts_with("`$ref` must be a string") || !text.contains("draft-04"));
        rejected += usize::from(!response["refused"].is_null());
        if ours.is_some() == response["refused"].is_null() {
            wrong.push(format!("{text}\n  ours {ours:?}\n  Python {}", response["refused"]));
        }
    }
    assert!(
        wrong.is_empty(),
        "{} of {} differ:\n{}",
        wrong.len(),
        schemas.len(),
        wrong[..wrong.len().min(5)].join("\n\n")
    );
    assert!(
        rejected > schemas.len() / 5 && rejected < schemas.len() * 4 / 5,
        "{rejected} of {} are rejected",
        schemas.len()
    );
}

/// The schema with one value replaced by an arbitrary one.
fn broken(random: &mut Random, schema: &Value) -> Value {
    let text = schema.to_string();
    let starts: Vec<usize> = text.match_indices(':').map(|(at, _)| at + 1).collect();
    let values = [
        json!(-1),
        json!(1.5),
        json!("x"),
        json!([]),
        json!({}),
        json!(null),
        json!(true),
        json!([1, 1]),
        json!(["a", "a"]),
    ];
    for _ in 0..20 {
        if starts.is_empty() {
            break;
        }
        let start = starts[random.below(starts.len())];
        let rest = &text[start..];
        let mut stream = serde_json::Deserializer::from_str(rest).into_iter::<Value>();
        let Some(Ok(_)) = stream.next() else { continue };
        let end = start + stream.byte_offset();
        let value = &values[random.below(values.len())];
        if let Ok(changed) = serde_json::from_str(&format!("{}{value}{}", &text[..start], &text[end..])) {
            return changed;
        }
    }
    json!({"type": "nothing"})
}
