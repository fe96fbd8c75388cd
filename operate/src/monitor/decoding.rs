//! Decodes records for the console, and explains the attempts to decode unreadable ones.

use provision::status::LAG_TIMEOUTS;
use records::decode::{Decoder, Schemas};
use records::frame::Frame;
use records::{Payload, Record};
use schema::Document;
use serde::Serialize;
use serde_json::{Value, json};

use crate::context::{ClusterContext, Decoded, RegistrySchemas};
use crate::failure::Failure;

#[derive(Debug)]
pub(super) struct LenientSchemas {
    registry: RegistrySchemas,
    /// The first registry error. No further requests are sent, because each would wait for its timeout.
    problem: Option<String>,
}

/// A decoder that reports a record as unreadable if the registry does not respond.
pub(super) fn decoder(context: &ClusterContext) -> Result<Decoder<LenientSchemas>, Failure> {
    let registry = RegistrySchemas::of(&context.connection.clone().with_timeouts(LAG_TIMEOUTS))?;
    Ok(Decoder::new(LenientSchemas { registry, problem: None }))
}

impl Schemas for LenientSchemas {
    type Error = Failure;

    fn schema(&mut self, id: u32) -> Result<Result<Document, String>, Failure> {
        if let Some(problem) = &self.problem {
            return Ok(Err(problem.clone()));
        }
        Ok(self.registry.schema(id).unwrap_or_else(|failure| {
            let why = failure.sentence();
            self.problem = Some(why.clone());
            Err(why)
        }))
    }
}

/// The size of a record in bytes, and its JSON document.
pub(super) fn decode(
    context: &ClusterContext,
    decoder: &mut Decoder<LenientSchemas>,
    record: &Record,
) -> Result<(usize, Value), Failure> {
    let bytes = [&record.key, &record.value].into_iter().flatten().map(Vec::len).sum();
    let mut document = Decoded::of(context, decoder, record)?.document(record);
    add_attempts(context, record, &mut document);
    Ok((bytes, document))
}

/// How much of an unreadable key or value is shown as text.
const MAX_CHARACTERS: usize = 500;

/// An attempt to decode bytes as one type.
#[derive(Serialize)]
struct Attempt {
    #[serde(rename = "as")]
    type_name: String,
    #[serde(flatten)]
    outcome: AttemptOutcome,
}

#[derive(Serialize)]
enum AttemptOutcome {
    #[serde(rename = "value")]
    Decoded(String),
    #[serde(rename = "why")]
    Failed(String),
}

/// Adds the attempts to each unreadable key or value, in the field `tried`.
pub(super) fn add_attempts(context: &ClusterContext, record: &Record, document: &mut Value) {
    let (key, value) = context.payloads(record);
    for (side, payload, bytes) in [("key", key, &record.key), ("value", value, &record.value)] {
        let (Some(unreadable), Some(bytes)) = (document.pointer_mut(&format!("/unreadable/{side}")), bytes) else {
            continue;
        };
        let reason = unreadable["reason"].as_str().unwrap_or_default().to_owned();
        let declared = Attempt { type_name: name(payload, bytes), outcome: AttemptOutcome::Failed(reason) };
        let text = (payload != Payload::String).then(|| as_text(bytes));
        unreadable["tried"] = json!([declared].into_iter().chain(text).collect::<Vec<_>>());
    }
}

fn name(payload: Payload, bytes: &[u8]) -> String {
    match (payload, Frame::of(bytes)) {
        (Payload::Schema | Payload::Unknown, Some(frame)) => format!("schema {}", frame.schema),
        (Payload::Schema | Payload::Unknown, None) => "a record with a schema".to_owned(),
        (Payload::String, _) => "text".to_owned(),
        (Payload::Int, _) => "an int".to_owned(),
        (Payload::Long, _) => "a long".to_owned(),
        (Payload::Nothing | Payload::Bytes, _) => "bytes".to_owned(),
    }
}

fn as_text(bytes: &[u8]) -> Attempt {
    let text = std::str::from_utf8(bytes).ok();
    let text = text.filter(|text| !text.chars().any(|character| character.is_control() && !character.is_whitespace()));
    let outcome = match text {
        Some(text) => AttemptOutcome::Decoded(text.chars().take(MAX_CHARACTERS).collect()),
        None => AttemptOutcome::Failed("it contains bytes that are not printable characters".to_owned()),
    };
    Attempt { type_name: "text".to_owned(), outcome }
}
