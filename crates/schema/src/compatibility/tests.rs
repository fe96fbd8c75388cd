//! Tests the messages of differences in both directions. Every suggestion must be a change to the new schema.

mod pairs;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::{Difference, Direction, Effect, Level, Older, Policy, check, differences, rules, verdict};
use crate::{Document, Format, Source, Strictness};
use pairs::{AVRO, PROTOBUF, Pair, json};

const DIRECTIONS: [Direction; 2] = [Direction::Backward, Direction::Forward];

/// Rules that these pairs do not trigger: size limits, metadata rules, and rules of earlier registry versions.
const NOT_TRIGGERED: [&str; 6] = [
    "COMPARISON_TOO_COMPLEX",
    "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
    "REFERENCE_NOT_RESOLVED",
    "RESERVED_PROPERTY_CONFLICTS_WITH_PROPERTY",
    "RESERVED_PROPERTY_REMOVED",
    "TOO_LARGE_TO_COMPARE",
];

/// Rules that concern the history of a subject, and so fire only in the backward direction.
const BACKWARD_ONLY: [&str; 8] = [
    "ENUM_SYMBOL_WITHOUT_DEFAULT",
    "ENUM_VALUE_REMOVED_WITHOUT_RESERVED",
    "EXTENSION_RANGE_REMOVED",
    "FIELD_REMOVED_WITHOUT_RESERVED",
    "RESERVED_NAME_USED",
    "RESERVED_NUMBER_USED",
    "RPC_REMOVED",
    "SERVICE_REMOVED",
];

fn document(format: Format, text: &str) -> Document {
    let parsed = Document::parse(&Source::new(format, text), Strictness::Lenient);
    parsed.document.unwrap_or_else(|| panic!("{text}: {:#?}", parsed.findings))
}

/// A risky or breaking difference, with the schemas that produced it.
struct Reported {
    direction: Direction,
    new: String,
    old: String,
    difference: Difference,
}

/// Compares every pair in both orders and both directions.
fn reported(format: Format, pairs: &[Pair]) -> Vec<Reported> {
    let mut reported = Vec::new();
    for [first, second] in pairs {
        for [old, new] in [[first, second], [second, first]] {
            let documents = [document(format, new), document(format, old)];
            for direction in DIRECTIONS {
                let found = differences(&documents[0], &documents[1], direction, Policy::Strict)
                    .expect("both schemas have the same format");
                let found = found.into_iter().filter(|difference| difference.effect > Effect::Safe);
                reported.extend(found.map(|difference| Reported {
                    direction,
                    new: new.clone(),
                    old: old.clone(),
                    difference,
                }));
            }
        }
    }
    reported
}

fn all() -> BTreeMap<Format, Vec<Reported>> {
    let strings = |pairs: &[[&str; 2]]| -> Vec<Pair> { pairs.iter().map(|pair| pair.map(str::to_owned)).collect() };
    BTreeMap::from([
        (Format::Avro, reported(Format::Avro, &strings(AVRO))),
        (Format::Protobuf, reported(Format::Protobuf, &strings(PROTOBUF))),
        (Format::Json, reported(Format::Json, &json())),
    ])
}

/// A registry calls only `verdict`, so its failures must equal those of the full check.
#[test]
fn a_verdict_has_the_failures_of_a_check_and_no_warnings() {
    for (format, reported) in all() {
        for reported in reported {
            let (new, old) = (document(format, &reported.new), document(format, &reported.old));
            let older = [Older { version: 1, document: &old }];
            for level in [Level::Backward, Level::Forward, Level::Full] {
                let [check, verdict] = [check, verdict].map(|check| check(&new, &older, level, Policy::Strict));
                assert_eq!(
                    format!("{:?}", verdict.failures),
                    format!("{:?}", check.failures),
                    "{level} {}",
                    reported.new
                );
                assert!(verdict.warnings.is_empty());
            }
        }
    }
}

/// The objects of a suggestion: the first name in backticks in each clause that begins with one of the verbs.
fn objects<'t>(text: &'t str, verbs: &[&str]) -> Vec<&'t str> {
    let mut found = Vec::new();
    for clause in text.split([';', ':', '.']).flat_map(|part| part.split(", ")).flat_map(|part| part.split(" or ")) {
        let clause = clause.trim();
        let has_verb = verbs.iter().any(|verb| clause.to_ascii_lowercase().starts_with(verb));
        if let (true, Some(name)) = (has_verb, clause.split('`').nth(1)) {
            found.push(name);
        }
    }
    found
}

#[test]
fn suggestions_name_elements_of_the_right_schema() {
    let mut wrong = String::new();
    for Reported { direction, new, old, difference } in all().into_values().flatten() {
        let help = difference.suggestion(direction);
        let kept = objects(help, &["keep "]).into_iter().filter(|name| !old.contains(*name));
        let left = objects(help, &["leave out ", "leave "]).into_iter().filter(|name| !new.contains(*name));
        for name in kept.chain(left) {
            writeln!(wrong, "{} {direction:?}: {help}\n  {name}\n  old {old}\n  new {new}", difference.rule.name)
                .unwrap();
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn every_rule_suggests_something_in_both_directions() {
    let mut found = BTreeSet::new();
    for reported in all().values().flatten() {
        assert!(!reported.difference.suggestion(reported.direction).is_empty());
        assert!(!reported.difference.what.contains("%s"));
        found.insert((reported.difference.rule.name, reported.direction));
    }
    let missing: Vec<_> = rules()
        .filter(|rule| rule.effect > Effect::Safe && !NOT_TRIGGERED.contains(&rule.name))
        .flat_map(|rule| DIRECTIONS.map(|direction| (rule.name, direction)))
        .filter(|(name, direction)| {
            !found.contains(&(*name, *direction))
                && (*direction == Direction::Backward || !BACKWARD_ONLY.contains(name))
        })
        .collect();
    assert_eq!(missing, []);
    assert!(BACKWARD_ONLY.iter().all(|name| !found.contains(&(*name, Direction::Forward))));
}

#[test]
fn forward_suggestions_change_only_the_new_schema() {
    for (format, reported) in all() {
        let mut page = String::new();
        let mut seen = BTreeSet::new();
        for Reported { direction, old, new, difference } in reported {
            if direction == Direction::Forward && seen.insert(difference.rule.name) {
                let (name, what, help) = (difference.rule.name, &difference.what, difference.suggestion(direction));
                writeln!(page, "{name}\n  old:  {old}\n  new:  {new}\n  what: {what}\n  help: {help}\n").unwrap();
            }
        }
        insta::assert_snapshot!(format!("forward_{}", format.as_str().to_ascii_lowercase()), page);
    }
}

#[test]
fn a_change_has_the_same_message_in_both_directions() {
    let (old, new) =
        ("syntax = \"proto3\"; message M { int32 x = 1; }", "syntax = \"proto3\"; message M { string x = 1; }");
    let [old, new] = [old, new].map(|text| document(Format::Protobuf, text));
    let report = check(&new, &[Older { version: 1, document: &old }], Level::Full, Policy::Strict);
    let words = |failure: &super::Failure| (failure.differences[0].what.clone(), failure.differences[0].help.clone());
    let [backward, forward] = report.failures.as_slice() else { panic!("{report:?}") };
    assert_eq!(words(backward), words(forward));
    assert_eq!(words(forward).0, "field `x` (1) is `string` and was written as `int32`");
    assert_eq!(words(forward).1.unwrap(), "keep `int32`, or add a field with a new number");
}
