//! A schema before parsing: the fields of the request, merged with those of the previous version and the configuration.

use std::sync::Arc;

use schema::contract::{Metadata, VERSION_PROPERTY, effective_metadata, effective_rule_set};

use crate::core::config::Config;
use crate::core::content::{Content, Contract, Reference, SchemaType};
use crate::core::error::ApiError;
use crate::core::names::Subject;
use crate::core::request::SchemaRequest;
use crate::core::state::{State, Visibility};

#[derive(Clone, Debug)]
pub(super) struct Draft<'a> {
    pub(super) schema_type: &'a SchemaType,
    pub(super) text: Arc<str>,
    pub(super) references: &'a [Reference],
    pub(super) contract: Contract,
}

impl<'a> Draft<'a> {
    /// Uses only the fields of the request. Fails if the request has no schema text.
    pub(super) fn from_request(request: &'a SchemaRequest) -> Result<Self, ApiError> {
        let SchemaRequest { schema_type, text, references, contract, .. } = request;
        let text = text.as_deref().ok_or_else(missing_schema)?.into();
        Ok(Self { schema_type, text, references, contract: contract.clone() })
    }

    /// Builds the next version of a subject. Fields that the request omits are inherited from the previous version.
    /// Fails if the request has no schema text and there is no previous version.
    pub(super) fn next(
        state: &'a State,
        subject: &Subject,
        config: &Config,
        request: &'a SchemaRequest,
    ) -> Result<Self, ApiError> {
        let previous = state.versions(subject, Visibility::Live).next_back().map(|entry| &*entry.content);
        let contract = contract(state, subject, config, request, previous);
        match (&request.text, previous) {
            (None, Some(previous)) => {
                let (schema_type, references) = (previous.schema_type(), previous.references());
                Ok(Self { schema_type, text: previous.text(), references, contract })
            }
            _ => Ok(Self { contract, ..Self::from_request(request)? }),
        }
    }
}

/// Merges the data contract from, in rising precedence: the configured defaults, the request (or else the previous
/// version), and the configured overrides. Sets `confluent:version` if the request specifies a version or the metadata
/// already has that property.
fn contract(
    state: &State,
    subject: &Subject,
    config: &Config,
    request: &SchemaRequest,
    previous: Option<&Content>,
) -> Contract {
    let Contract { metadata, rule_set } = &request.contract;
    let specific = metadata.as_ref().or_else(|| previous.and_then(Content::metadata));
    let metadata = effective_metadata(config.default_metadata.as_ref(), specific, config.override_metadata.as_ref());
    let specific = rule_set.as_ref().or_else(|| previous.and_then(Content::rule_set));
    let rule_set = effective_rule_set(config.default_rule_set.as_ref(), specific, config.override_rule_set.as_ref());
    let has_version_property = |metadata: &Metadata| metadata.property(VERSION_PROPERTY).is_some();
    let sets_version = request.version.is_some() || metadata.as_ref().is_some_and(has_version_property);
    let metadata = match state.next_version(subject).filter(|_| sets_version) {
        Some(next) => Some(metadata.unwrap_or_default().with_version(next.get())),
        None => metadata,
    };
    Contract { metadata, rule_set }
}

fn missing_schema() -> ApiError {
    ApiError::InvalidSchema("Invalid schema, details: the request has no `schema`".to_owned())
}
