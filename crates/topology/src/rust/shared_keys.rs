//! Decides which plain JSON keys can have one Rust type, and so are interchangeable in a flow.

use schema::Document;

use super::json::{self, Shape};
use crate::internal::ir::{Payload, Topology};

impl Topology {
    /// Whether a flow can use one key type for the other: they are equal, or plain JSON with the same properties.
    pub fn is_same_key(&self, one: Payload, other: Payload) -> bool {
        one == other || self.shared_key_type(one).is_some_and(|own| self.shared_key_type(other) == Some(own))
    }

    /// What two plain keys need in common to have one Rust type. A type that is also a value keeps its own, because
    /// that type has the registered schema.
    fn shared_key_type(&self, key: Payload) -> Option<(String, Vec<Shape>)> {
        let columns = self.key_columns(key)?;
        let schema = &self[*self.schemas_of(key).first()?];
        let Document::Json(document) = &*schema.document else { return None };
        let shapes: Vec<Shape> = json::fields(schema, document)?.into_iter().map(|field| field.shape).collect();
        let stages = self.processors().flat_map(|(_, processor)| &processor.flow);
        let values = stages.flat_map(|stage| stage.operation.declared_state().into_iter().chain([stage.value]));
        let values = values.chain(self.topics.iter().map(|topic| topic.value.value));
        let is_value = values.flat_map(|value| self.schemas_of(value)).any(|id| self[id].source == schema.source);
        (!is_value && shapes.iter().all(|shape| shape.named().is_none())).then_some((columns, shapes))
    }
}
