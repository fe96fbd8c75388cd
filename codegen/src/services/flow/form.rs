//! The state fingerprint, which prefixes every changelog value and distinguishes incompatible formats.
//!
//! Fingerprints are persisted, so the strings that they are hashed from must never change.

use schema::avro::Type;
use topology::ir::{Aggregate, Join, Operation, Payload, StageId};

use super::Flow;
use crate::services::aggregate::Result;

impl Flow<'_> {
    /// The fingerprint of a stage's state format; `None` for a stateless stage.
    pub(in crate::services) fn form(&self, id: StageId) -> Option<u32> {
        let stage = self.processor.stage(id);
        let value = || self.meaning(stage.value);
        let meaning = match &stage.operation {
            // The keys of a versioned table include a timestamp.
            Operation::Table { history: Some(_), .. } => format!("versions {}", value()),
            Operation::Table { .. } | Operation::Join(Join { on: Some(_), .. }) => value(),
            Operation::Suppress { .. } if self.processor.windows_before(stage).is_some() => {
                format!("held in windows {}", value())
            }
            Operation::Suppress { .. } => format!("held {}", value()),
            Operation::Process { keeps, .. } => format!("process {}", self.meaning(keeps.value)),
            Operation::Decide { state, .. } => format!("decide {}", self.meaning(state.value)),
            Operation::Dedupe { .. } => "once".to_owned(),
            Operation::Join(Join { within: Some(_), .. }) => {
                self.processor.inputs(stage).map(|side| self.meaning(side.value)).collect::<Vec<_>>().join("\n")
            }
            Operation::Join(Join { grace: Some(_), .. }) => {
                format!("delayed {}", self.meaning(self.processor.inputs(stage).next()?.value))
            }
            Operation::Aggregate(aggregate) => {
                let results = Result::all((self.names, self.stages), self.processor, aggregate, id.0);
                let records = results.iter().filter_map(|result| result.whole_record(self.names));
                records
                    .fold(self.accumulator_meaning(id, aggregate), |meaning, record| format!("{meaning}\n{record:x}"))
            }
            _ => return None,
        };
        Some(number(&meaning))
    }

    /// The fingerprint of an aggregation in release 0.1.0, if it differs because it did not cover the schema of the
    /// result.
    pub(in crate::services) fn unversioned_form(&self, id: StageId) -> Option<u32> {
        let Operation::Aggregate(aggregate) = &self.processor.stage(id).operation else { return None };
        Some(number(&self.accumulator_meaning(id, aggregate))).filter(|form| Some(*form) != self.form(id))
    }

    fn accumulator_meaning(&self, id: StageId, aggregate: &Aggregate) -> String {
        let results = Result::all((self.names, self.stages), self.processor, aggregate, id.0);
        let shape = aggregate.window.as_ref().map(|window| match window.offset.as_millis() {
            0 => format!("{:?}", window.shape),
            offset => format!("{:?} + {offset}", window.shape),
        });
        let zone = aggregate.window.as_ref().and_then(|window| Some(window.time_zone.as_ref()?.name().to_owned()));
        results
            .iter()
            .filter_map(|result| result.form(self.names))
            .chain(shape)
            .chain(zone)
            .collect::<Vec<_>>()
            .join("\n")
    }

    /// The fingerprint input that determines whether a stored value is still compatible.
    fn meaning(&self, payload: Payload) -> String {
        let topology = self.names.topology;
        let schemas = topology.schemas_of(payload).into_iter().map(|schema| match topology[schema].avro_root() {
            Some(root) => format!("{:x}", topology.avro.fingerprint(&Type::Named(root))),
            None => topology.record_name(schema).unwrap_or_default(),
        });
        format!("{} {}", self.names.owned(payload), schemas.collect::<Vec<_>>().join(" "))
    }
}

pub(super) fn number(meaning: &str) -> u32 {
    let fold = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    meaning.bytes().fold(0x811c_9dc5, fold)
}
