//! The state fingerprint, which prefixes every changelog value and distinguishes incompatible formats.
//!
//! Fingerprints are persisted, so the strings that they are hashed from must never change.

use schema::avro::Type;
use topology::internal::ir::{Aggregate, EnrichInput, Join, Operation, Payload, StageId};

use super::Flow;

impl Flow<'_> {
    /// The fingerprint of a stage's state format; `None` for a stateless stage.
    pub(in crate::internal::services) fn format_fingerprint(&self, id: StageId) -> Option<u32> {
        let stage = self.processor.stage(id);
        let value = || self.fingerprint_input(stage.value);
        let input = match &stage.operation {
            // The keys of a versioned table include a timestamp.
            Operation::Table { history: Some(_), .. } => format!("versions {}", value()),
            Operation::Table { .. } | Operation::Join(Join { on: Some(_), .. }) => value(),
            Operation::Suppress { .. } if self.processor.windows_before(stage).is_some() => {
                format!("held in windows {}", value())
            }
            Operation::Suppress { .. } => format!("held {}", value()),
            Operation::Process { keeps, .. } => format!("process {}", self.fingerprint_input(keeps.value)),
            Operation::Decide { state, .. } => format!("decide {}", self.fingerprint_input(state.value)),
            Operation::Reorder { .. } => format!("reordered {}", value()),
            Operation::Enrich(_, EnrichInput::Repartition) => "enrich".to_owned(),
            Operation::Dedupe { .. } => "once".to_owned(),
            Operation::Join(Join { within: Some(_), .. }) => self
                .processor
                .inputs(stage)
                .map(|side| self.fingerprint_input(side.value))
                .collect::<Vec<_>>()
                .join("\n"),
            Operation::Join(Join { grace: Some(_), .. }) => {
                format!("delayed {}", self.fingerprint_input(self.processor.inputs(stage).next()?.value))
            }
            Operation::Aggregate(aggregate) => {
                let results = self.results(id.0, aggregate);
                let records = results.iter().filter_map(|result| result.whole_record(self.names));
                records.fold(self.accumulator_fingerprint_input(id, aggregate), |input, record| {
                    format!("{input}\n{record:x}")
                })
            }
            _ => return None,
        };
        Some(hash(&input))
    }

    /// The fingerprint of an aggregation in release 0.1.0, if it differs because it omitted the result's schema.
    pub(in crate::internal::services) fn unversioned_fingerprint(&self, id: StageId) -> Option<u32> {
        let Operation::Aggregate(aggregate) = &self.processor.stage(id).operation else { return None };
        Some(hash(&self.accumulator_fingerprint_input(id, aggregate)))
            .filter(|fingerprint| Some(*fingerprint) != self.format_fingerprint(id))
    }

    fn accumulator_fingerprint_input(&self, id: StageId, aggregate: &Aggregate) -> String {
        let results = self.results(id.0, aggregate);
        let shape = aggregate.window.as_ref().map(|window| match window.offset.as_millis() {
            0 => format!("{:?}", window.shape),
            offset => format!("{:?} + {offset}", window.shape),
        });
        let zone = aggregate.window.as_ref().and_then(|window| Some(window.time_zone.as_ref()?.name().to_owned()));
        results
            .iter()
            .filter_map(|result| result.fingerprint_input(self.names))
            .chain(shape)
            .chain(zone)
            .collect::<Vec<_>>()
            .join("\n")
    }

    /// The fingerprint input that determines whether a stored value is still compatible.
    fn fingerprint_input(&self, payload: Payload) -> String {
        let topology = self.names.topology;
        let schemas = topology.schemas_of(payload).into_iter().map(|schema| match topology[schema].avro_root() {
            Some(root) => format!("{:x}", topology.avro.fingerprint(&Type::Named(root))),
            None => topology.record_name(schema).unwrap_or_default(),
        });
        format!("{} {}", self.names.owned(payload), schemas.collect::<Vec<_>>().join(" "))
    }
}

pub(super) fn hash(input: &str) -> u32 {
    codec::offset_metadata::hash(input.as_bytes())
}
