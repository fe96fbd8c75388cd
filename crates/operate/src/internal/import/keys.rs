//! Checks whether generated producers would give sampled keys the same bytes.

use records::encode::Encoder;
use records::frame::Frame;
use records::internal::message_name;
use schema::Format;
use serde_json::Value;
use topology::import::internal::{Catalog, VersionKey, json_key_project};

use crate::operations::context::json_key::JsonKey;

/// Encodes the keys of one type as generated producers do.
pub(super) enum KeyEncoder {
    Binary(Box<Encoder>),
    Json(Box<JsonKey>),
}

impl KeyEncoder {
    /// The encoder for the type of a payload; `None` if no type can be generated for it.
    pub(super) fn of<'a>(catalog: &'a Catalog, version: VersionKey<'a>, payload: &[u8]) -> Option<Self> {
        if catalog.version(version).format == Format::Json {
            let (topology, schema) = json_key_project(catalog, version)?;
            return JsonKey::of(&topology, schema).map(Box::new).map(Self::Json);
        }
        let document = catalog.document(version).ok()?;
        let message = message_name(&document, payload);
        Encoder::of(document, 0, message).ok().map(Box::new).map(Self::Binary)
    }

    /// Whether a key gets the payload from which it was decoded.
    pub(super) fn reproduces(&self, key: &Value, payload: &[u8]) -> bool {
        match self {
            Self::Binary(encoder) => {
                encoder.write_key(key).is_ok_and(|bytes| bytes == Frame { schema: 0, payload }.bytes())
            }
            Self::Json(json) => json.rewrite(key).is_ok_and(|key| key.to_string().as_bytes() == payload),
        }
    }
}
