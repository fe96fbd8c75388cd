//! Answers the calls of an `enrich` stage in a manifest test, so that the test reaches no external system.

use super::{EnrichFuture, EnrichResult};
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::topic_schemas::SideSchemas;

/// The stubs of one stage.
pub(super) struct Stubs {
    pub(super) stage: &'static str,
    /// The first that matches answers. Without any, the stage makes its calls.
    pub(super) entries: Vec<Stub>,
    decode: fn(&[u8]) -> Result<EnrichResult, HandlerError>,
}

/// The answer to some calls.
pub(crate) struct Stub {
    /// The serialized key of their records; `None` for any key.
    pub(crate) key: Option<Vec<u8>>,
    /// The serialized value, whose schema id is the index of its schema; or the reason why the call fails.
    pub(crate) answer: Result<Vec<u8>, String>,
}

impl Stubs {
    pub(super) fn new<R: Format>(stage: &'static str) -> Self {
        let decode = |bytes: &[u8]| {
            let schemas = SideSchemas::new(String::new(), R::CONTRACTS, &[]);
            (0..R::CONTRACTS.len()).zip(0..).for_each(|(number, id)| schemas.set_id(number, id));
            let value = R::decode(Some(bytes), &schemas)
                .map_err(|error| HandlerError::reject(format!("cannot decode the value of a stub: {error}")))?;
            Ok(Box::new(value) as EnrichResult)
        };
        Self { stage, entries: Vec::new(), decode }
    }

    /// What replaces the call for a record with this key; `None` if the stage has no stubs.
    pub(super) fn answer(&self, key: Option<&[u8]>) -> Option<EnrichFuture> {
        self.entries.first()?;
        let stub = self.entries.iter().find(|stub| stub.key.is_none() || stub.key.as_deref() == key);
        let result = match stub.map(|stub| &stub.answer) {
            Some(Ok(value)) => (self.decode)(value),
            Some(Err(reason)) => Err(HandlerError::reject(reason.clone())),
            None => Err(HandlerError::reject(format!(
                "no stub of stage `{}` has the key of this record; add one, or a stub without `key`",
                self.stage
            ))),
        };
        Some(Box::pin(std::future::ready(result)))
    }
}
