//! What one result of an aggregation adds to the fingerprint of its state. These strings must never change.

use schema::avro::Type;
use topology::internal::ir::{Outcome, Payload};

use super::{AggregateResult, Names, Target};

impl AggregateResult<'_> {
    /// The fingerprint input that determines whether stored state is still compatible.
    pub(crate) fn fingerprint_input(&self, names: &Names<'_>) -> Option<String> {
        let Outcome::Function { function, .. } = self.outcome else { return None };
        let value_type = match &self.avro {
            Some(schema) => format!("{:x}", names.topology.avro.fingerprint(schema)),
            None => self.accumulated.to_string(),
        };
        let selection = self.outcome.selection();
        let schema = self.whole_schema(names).filter(|_| self.is_ranked()).map(|schema| format!(" {schema:x}"));
        let retracts = if self.stores_all && !self.is_upgraded { " of rows" } else { "" };
        Some(format!("{} {value_type}{selection}{}{retracts}", function.name(), schema.unwrap_or_default()))
    }

    /// The fingerprint of its result if that is a whole Avro record, of which
    /// [`fingerprint_input`](Self::fingerprint_input) covers only the name.
    pub(crate) fn whole_record(&self, names: &Names<'_>) -> Option<u64> {
        self.whole_schema(names).filter(|_| !self.is_ranked() && self.outcome.input().is_some())
    }

    fn whole_schema(&self, names: &Names<'_>) -> Option<u64> {
        let Target::Whole(Payload::Schema(schema)) = self.target else { return None };
        Some(names.topology.avro.fingerprint(&Type::Named(names.topology[schema].avro_root()?)))
    }
}
