//! Matches the record types of a stage with those of the topics that a sink writes.

use super::{ChoiceId, Operation, Payload, SchemaId, SchemaKind, Service, Sink, Stage, TopicId, Topology};

impl Topology {
    /// Whether two schemas have the same generated type.
    pub fn is_same_record(&self, left: SchemaId, right: SchemaId) -> bool {
        let (left, right) = (&self[left], &self[right]);
        left.kind == right.kind && (matches!(left.kind, SchemaKind::Avro { .. }) || left.source == right.source)
    }

    /// The topics of a sink that accept values of the given schema.
    pub fn topics_with(&self, sink: &Sink, schema: SchemaId) -> Vec<TopicId> {
        let has_it = |topic: &TopicId| {
            self.schemas_of(self[*topic].value.value).into_iter().any(|own| self.is_same_record(own, schema))
        };
        sink.topics.iter().map(|topic| topic.value).filter(has_it).collect()
    }

    /// The `process` stages that emit several types, each with its service and those types.
    pub fn multi_type_stages(&self) -> impl Iterator<Item = (&Service, &Stage, ChoiceId)> {
        let stages =
            self.processors().flat_map(|(service, processor)| processor.flow.iter().map(move |stage| (service, stage)));
        stages.filter_map(|(service, stage)| match (&stage.operation, stage.value) {
            (Operation::Process { .. }, Payload::OneOf(choice)) => Some((service, stage, choice)),
            _ => None,
        })
    }
}

impl Sink {
    /// Whether each record goes to the topic that has its type.
    pub fn routes_by_type(&self) -> bool {
        self.choice.is_none() && self.topics.len() > 1
    }
}
