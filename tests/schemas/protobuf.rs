//! Compares Protobuf compatibility with Apicurio Registry, and validation with `protoc`.

mod edge_cases;
mod file;
mod generate;
mod rows;
mod validity;

use generate::Generator;
use rows::{Expected, ROWS};
use schema::compatibility::{Difference, Effect, Policy, compare, rules};
use schema::{Document, Format, Source, Strictness};

use crate::apicurio::{Apicurio, Pair, Verdict};

const PAIRS: u64 = 500;

pub(crate) fn sample(seed: u64) -> String {
    Generator::new(seed).file().text()
}

fn parse(text: &str) -> Option<Document> {
    Document::parse(&Source::new(Format::Protobuf, text), Strictness::Strict).document
}

fn differences(pair: &Pair) -> Option<Vec<Difference>> {
    compare(&parse(&pair.reader)?, &parse(&pair.writer)?, Policy::Strict)
}

fn with_syntax(text: &str) -> String {
    if text.starts_with("syntax") { text.to_owned() } else { format!("syntax = \"proto3\"; {text}") }
}

fn pairs() -> Vec<Pair> {
    let written = ROWS.iter().map(|(_, [writer, reader], ..)| [with_syntax(writer), with_syntax(reader)]);
    let mut pairs: Vec<_> = written.map(|[writer, reader]| Pair { writer, reader }).collect();
    for seed in 0..PAIRS {
        let mut generator = Generator::new(seed);
        let writer = generator.file();
        let reader = generator.changed(&writer);
        pairs.push(Pair { writer: writer.text(), reader: reader.text() });
    }
    pairs
}

fn row(rule: &str) -> &'static rows::Row {
    ROWS.iter().find(|row| row.0 == rule).unwrap_or_else(|| panic!("{rule} has no row"))
}

/// The verdict that the table predicts from Apicurio for these differences.
fn predicted(pair: &Pair, found: &[Difference]) -> Expected {
    let checked = found.iter().filter(|one| !is_enum_reservation(pair, one));
    checked.map(|one| row(one.rule.name).2).max().unwrap_or(Expected::Accepts)
}

/// Apicurio checks the reserved numbers of messages, but not those of enums.
fn is_enum_reservation(pair: &Pair, difference: &Difference) -> bool {
    let name = difference.path.rsplit('/').next().unwrap_or_default();
    difference.rule.name == "RESERVED_NUMBER_USED" && pair.writer.contains(&format!("enum {name} {{"))
}

fn summary(found: &[Difference]) -> Vec<String> {
    found.iter().map(|one| format!("{:?} {}", one.effect, one.rule.name)).collect()
}

#[test]
fn every_rule_has_a_test_case_that_triggers_it() {
    for rule in rules().filter(|rule| rule.format == Format::Protobuf) {
        let (_, [writer, reader], peer, why) = row(rule.name);
        let pair = Pair { writer: with_syntax(writer), reader: with_syntax(reader) };
        let found = differences(&pair).unwrap_or_else(|| panic!("{pair:?}"));
        assert!(found.iter().any(|one| one.rule == rule), "{}: {:?}", rule.name, summary(&found));
        let expected = if rule.effect == Effect::Breaking { Expected::Rejects } else { Expected::Accepts };
        assert!(*peer == expected || !why.is_empty(), "{} needs a reason", rule.name);
    }
}

#[test]
fn agrees_with_apicurio_except_in_known_cases() {
    let pairs = pairs();
    let verdicts = Apicurio::shared().verdicts_for("PROTOBUF", &pairs);
    let (mut wrong, mut agreed, mut decided) = (Vec::new(), 0, 0);
    for (pair, verdict) in pairs.iter().zip(&verdicts) {
        let found = differences(pair).unwrap_or_else(|| panic!("{pair:?} is invalid"));
        let peer = match verdict {
            Verdict::Accepts => Expected::Accepts,
            Verdict::Rejects(_) => Expected::Rejects,
            Verdict::Fails(error) => panic!("{error}: {pair:?}"),
        };
        let predicted = predicted(pair, &found);
        let is_breaking = found.iter().any(|one| one.effect == Effect::Breaking);
        agreed += usize::from(is_breaking == (peer == Expected::Rejects));
        decided += usize::from(predicted != Expected::Either);
        if predicted != Expected::Either && predicted != peer {
            let (writer, reader) = (&pair.writer, &pair.reader);
            wrong.push(format!("{writer}\n{reader}\n  ours {:?}\n  Apicurio {peer:?}", summary(&found)));
        }
    }
    let shown = wrong.iter().take(4).cloned().collect::<Vec<_>>().join("\n\n");
    assert!(wrong.is_empty(), "{} of {} pairs contradict the table:\n\n{shown}", wrong.len(), pairs.len());
    // The rules differ, so the verdicts often do too, but the table must predict most of Apicurio's.
    assert!(agreed > pairs.len() / 3, "the verdicts agree on {agreed} of {}", pairs.len());
    assert!(decided > pairs.len() * 3 / 4, "the table predicts {decided} of {}", pairs.len());
}
