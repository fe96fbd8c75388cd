//! Recognises the values of a type that the topic does not declare, without decoding them.
//!
//! A value that may be a version of a declared type is never one of them, so that it fails if it cannot be decoded.
//! Names are therefore compared as in Avro's schema resolution: without their namespaces, and with their aliases.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use serde_json::Value;
use topology_codec::{Contract, SchemaFormat};

use super::{SchemaMapping, SideSchemas, Undecodable, split_frame};
use crate::schema::id_header::{self, VALUE_SCHEMA_ID};
use crate::schema::protobuf;
use crate::schema::registry::WriterSchema;
use crate::schema::topic::TypeSource;

/// The most types that are logged for a topic. A header can have any number of values.
const MAX_LOGGED: usize = 100;

#[derive(Debug)]
pub(super) struct TypeFilter {
    source: TypeSource,
    /// The unqualified names and aliases of the declared schemas.
    declared: BTreeSet<String>,
    logged: Mutex<BTreeSet<String>>,
}

/// What the schema id of a payload says about its type.
enum PayloadType {
    /// The payload has no registered id.
    Unnamed,
    MayBeDeclared,
    Undeclared(String),
}

impl TypeFilter {
    pub(super) fn new(source: TypeSource, contracts: &[Contract]) -> Self {
        let avro = contracts.iter().filter(|contract| contract.format == SchemaFormat::Avro);
        let names = contracts.iter().map(|contract| contract.name.to_owned());
        let names = names.chain(avro.flat_map(|contract| aliases(contract.definition)));
        Self { source, declared: names.map(|name| unqualified(&name).to_owned()).collect(), logged: Mutex::default() }
    }

    fn declares(&self, name: &str) -> bool {
        self.declared.contains(unqualified(name))
    }
}

impl SideSchemas {
    #[inline]
    pub(crate) fn has_type_filter(&self) -> bool {
        self.type_filter.is_some()
    }

    /// Whether the consumer ignores a value. `header` returns the record's last header with a name.
    ///
    /// # Errors
    ///
    /// Fails only with [`Undecodable::UnknownId`].
    pub(crate) fn ignores<'h>(
        &self,
        payload: &[u8],
        header: impl Fn(&str) -> Option<&'h [u8]>,
    ) -> Result<bool, Undecodable> {
        let Some(filter) = &self.type_filter else { return Ok(false) };
        let undeclared = match filter.source {
            TypeSource::SchemaId => self.undeclared_type(filter, payload, header(VALUE_SCHEMA_ID))?,
            TypeSource::Header(name) => header(name)
                .filter(|text| !text.is_empty() && !self.headers.declares(name, text))
                .map(|text| String::from_utf8_lossy(text).into_owned()),
        };
        let Some(name) = undeclared else { return Ok(false) };
        let mut logged = filter.logged.lock().unwrap_or_else(PoisonError::into_inner);
        if logged.len() < MAX_LOGGED && !logged.contains(&name) {
            tracing::info!(side = self.name, "ignoring the records of the undeclared type `{}`", name.escape_debug());
            logged.insert(name);
        }
        Ok(true)
    }

    /// The name of an Avro or JSON writer schema, if the consumer ignores its values.
    pub(super) fn undeclared_name(&self, writer: &WriterSchema) -> Option<String> {
        let filter = self.type_filter.as_ref().filter(|filter| filter.source == TypeSource::SchemaId)?;
        let has_format = self.registered.iter().any(|own| own.contract.format.as_str() == writer.kind);
        let name = writer.record_name().filter(|name| has_format && !name.is_empty() && !filter.declares(name))?;
        (!aliases(&writer.text).iter().any(|alias| filter.declares(alias))).then_some(name)
    }

    /// A program may have copied an id header from another record, so the payload's own id must not contradict it.
    fn undeclared_type(
        &self,
        filter: &TypeFilter,
        payload: &[u8],
        id_header: Option<&[u8]>,
    ) -> Result<Option<String>, Undecodable> {
        let prefixed = id_header.and_then(|header| id_header::with_prefix(header, payload, &|_| Ok(())));
        let PayloadType::Undeclared(name) = self.type_of(filter, prefixed.as_deref().unwrap_or(payload))? else {
            return Ok(None);
        };
        let is_contradicted =
            prefixed.is_some() && matches!(self.type_of(filter, payload)?, PayloadType::MayBeDeclared);
        Ok((!is_contradicted).then_some(name))
    }

    fn type_of(&self, filter: &TypeFilter, payload: &[u8]) -> Result<PayloadType, Undecodable> {
        let Ok((id, body)) = split_frame(payload) else { return Ok(PayloadType::Unnamed) };
        let readings = self.readings.read().unwrap_or_else(PoisonError::into_inner);
        match readings.get(&id).map(|mapping| &**mapping) {
            Some(SchemaMapping::Unregistered { expires_at }) if *expires_at > Instant::now() => {
                Ok(PayloadType::Unnamed)
            }
            None | Some(SchemaMapping::Unregistered { .. }) => Err(Undecodable::UnknownId(id)),
            Some(SchemaMapping::Undeclared(name)) => Ok(PayloadType::Undeclared(name.clone())),
            Some(SchemaMapping::Messages(outline)) => {
                let name = protobuf::split_indexes(body).and_then(|(indexes, _)| outline.message(&indexes));
                Ok(name
                    .filter(|name| !filter.declares(name))
                    .map_or(PayloadType::MayBeDeclared, PayloadType::Undeclared))
            }
            Some(SchemaMapping::Same(_) | SchemaMapping::Resolve(..) | SchemaMapping::Refused(_)) => {
                Ok(PayloadType::MayBeDeclared)
            }
        }
    }
}

/// The aliases of the root of an Avro schema.
fn aliases(schema: &str) -> Vec<String> {
    let schema: Value = serde_json::from_str(schema).unwrap_or_default();
    schema["aliases"].as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
}

fn unqualified(name: &str) -> &str {
    name.rsplit_once('.').map_or(name, |(_, last)| last)
}
