//! Broker-side schema validation: a topic can require that its records have the id of a schema registered for it.
//!
//! This makes third-party clients in development comply with the manifest. The registry stores its schemas in a topic
//! of this cluster, so the broker reads that topic and needs no HTTP requests.
//!
//! - [`schemas`]: the schema ids of every subject, read from the registry's topic
//! - [`check`]: extracts a record's schema id and validates it
//!
//! The configs are those of Confluent Server: `confluent.{key,value}.schema.validation` and
//! `confluent.{key,value}.subject.name.strategy`.

pub(crate) mod schemas;
pub(crate) mod check;

#[cfg(test)]
mod tests;

pub(crate) use check::SchemaValidator;
pub(crate) use schemas::Schemas;
