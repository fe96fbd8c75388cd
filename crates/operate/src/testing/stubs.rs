//! Serializes the stubs of a test, which the processor's executable uses in place of the calls of `enrich` stages.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use records::validation::ValidationError;
use serde_json::{Value, json};
use topology::Diagnostic;
use topology::internal::ir::{Datum, Processor, Side, Stub, Topology, VALUE_MISMATCH};

use super::codecs::{self, TopicCodecs};
use crate::operations::context::Encoders;

/// The form of a stub in the first input line, or the reason why its key or value does not match its stage.
pub(super) fn document(
    topology: &Topology,
    processor: &Processor,
    stub: &Stub,
    codecs: &TopicCodecs,
) -> Result<Value, Box<Diagnostic>> {
    let stage = processor.stage(stub.stage);
    let bytes = |side: Side, datum: &Datum| {
        // A key is compared with the bytes of records. Only the stage reads a value.
        let encoders = match side {
            Side::Key => Encoders::of_type(topology, (stage.key, side), |schema, _| {
                codecs.schema_ids.get(&schema).copied().unwrap_or_default()
            }),
            Side::Value => Encoders::of_type(topology, (stage.value, side), |_, index| index),
        };
        let bytes = encoders.and_then(|encoders| encoders.write(&codecs::json(&encoders, datum)));
        let bytes = bytes.and_then(|bytes| bytes.ok_or_else(|| ValidationError::new("it cannot be null".to_owned())));
        bytes.map(|bytes| BASE64.encode(bytes)).map_err(|error| {
            let message = format!("this is not a valid {} for stage `{}`", side.as_str(), stage.name);
            Box::new(Diagnostic::error(VALUE_MISMATCH, message).label(datum.locate(error.place()), error.to_string()))
        })
    };
    Ok(json!({
        "stage": stage.name.as_str(),
        "key": stub.key.as_ref().map(|key| bytes(Side::Key, key)).transpose()?,
        "value": stub.answer.as_ref().ok().map(|value| bytes(Side::Value, value)).transpose()?,
        "error": stub.answer.as_ref().err(),
    }))
}
