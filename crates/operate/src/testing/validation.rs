//! Checks that the keys and values in tests match the types of their topics, for `test` and `lint`.

use records::validation::ValidationError;
use serde_json::Value;
use topology::Diagnostic;
use topology::internal::ir::{
    Datum, Expected, ExpectedRecord, Processor, Side, Step, Test, TopicId, Topology, VALUE_MISMATCH,
};
use topology::source::Location;

use super::codecs::TopicCodecs;
use super::stubs;
use crate::failure::Failure;

/// Returns a diagnostic for every key or value of a test that does not match its topic.
pub fn validate(topology: &Topology) -> Result<Vec<Diagnostic>, Failure> {
    let tested: Vec<&Processor> =
        topology.processors().map(|(_, processor)| processor).filter(|processor| !processor.tests.is_empty()).collect();
    if tested.is_empty() {
        return Ok(Vec::new());
    }
    let mut validator = Validator { topology, codecs: TopicCodecs::of(topology)?, findings: Vec::new() };
    for test in tested.iter().flat_map(|processor| &processor.tests) {
        validator.test(test);
    }
    for processor in tested {
        let stubs = processor.stubs.values().flatten();
        let documents = stubs.map(|stub| stubs::document(topology, processor, stub, &validator.codecs));
        validator.findings.extend(documents.filter_map(|document| Some(*document.err()?)));
    }
    Ok(validator.findings)
}

struct Validator<'t> {
    topology: &'t Topology,
    codecs: TopicCodecs,
    findings: Vec<Diagnostic>,
}

impl Validator<'_> {
    fn test(&mut self, test: &Test) {
        for step in &test.given {
            if let Step::Record(record) = &step.value {
                let sides = [(Side::Key, record.key.as_ref()), (Side::Value, Some(&record.value))];
                for (side, datum) in sides {
                    self.whole(record.topic.value, side, datum);
                }
            }
        }
        for (topic, expected) in &test.expected {
            match expected {
                Expected::Records(records) => records.iter().for_each(|record| self.record(topic.value, record)),
                Expected::Table(values) => {
                    for (key, value) in values {
                        if let Err(error) = self.codecs.key(topic.value, &key.value) {
                            self.push(topic.value, Side::Key, key.location, &error);
                        }
                        self.part(topic.value, value);
                    }
                }
            }
        }
        for letter in test.dead_letters.iter().chain(&test.rejected).flat_map(|letters| &letters.value) {
            self.record(letter.topic.value, &letter.record);
        }
    }

    fn record(&mut self, topic: TopicId, record: &ExpectedRecord) {
        self.whole(topic, Side::Key, record.key.as_ref());
        if let Some(value) = &record.value {
            self.part(topic, value);
        }
    }

    fn whole(&mut self, topic: TopicId, side: Side, datum: Option<&Datum>) {
        let Some(datum) = datum else { return };
        let value = self.codecs.value(topic, side, datum);
        let outcome = self.codecs.write(topic, side, &value).map(drop);
        self.note(topic, side, datum, outcome);
    }

    fn part(&mut self, topic: TopicId, datum: &Datum) {
        let value = self.codecs.value(topic, Side::Value, datum);
        let outcome = if value == Value::Null { Ok(()) } else { self.codecs.check_part(topic, Side::Value, &value) };
        self.note(topic, Side::Value, datum, outcome);
    }

    fn note(&mut self, topic: TopicId, side: Side, datum: &Datum, outcome: Result<(), ValidationError>) {
        if let Err(error) = outcome {
            self.push(topic, side, datum.locate(error.place()), &error);
        }
    }

    fn push(&mut self, topic: TopicId, side: Side, location: Location, error: &ValidationError) {
        let topic = &self.topology[topic];
        let finding = Diagnostic::error(
            VALUE_MISMATCH,
            format!("this is not a valid {} for topic `{}`", side.as_str(), topic.name),
        );
        let finding = finding.label(location, error.to_string());
        let is_number = error.reason().starts_with("expected a string, found the number");
        self.findings.push(if is_number { finding.help("write it in quotes") } else { finding });
    }
}
