//! A client for Confluent's Schema Registry REST API, which the built-in registry, Karapace, Apicurio and Redpanda
//! implement.
//!
//! Requests block the thread, because there are few of them and a blocking HTTP client is small. `observe` and `apply`
//! run several of them concurrently. A request that fails transiently is retried if that is safe.
//! [`auth::Route`] chooses the proxy. This module makes no decisions.

pub(crate) mod wire;
pub(crate) mod transport;
pub(crate) mod concurrency;
pub(crate) mod listing;
pub(crate) mod id_scan;
pub(crate) mod ids;
mod settings;
#[cfg(test)]
mod tests;

use std::sync::{Arc, OnceLock};

use schema::compatibility::Level;
use serde::de::DeserializeOwned;
use serde_json::Value;
use topology::platform::Platform;

use self::concurrency::MIN_CONCURRENCY;
use self::transport::{Retry, Transport, joined};
use self::wire::{Against, NewSchema, Refusal, Registration, SchemaVersion, Verdict};
use super::connection::{Connection, RegistryEndpoint, Timeouts};
use crate::model::error::Error;

/// A registry client. Cheap to clone; clones share their connections.
#[derive(Clone, Debug)]
pub struct Client {
    pub(crate) transport: Transport,
    /// The global compatibility level if the registry is Apicurio, once that has mattered.
    apicurio_level: Arc<OnceLock<Option<Level>>>,
}

impl Client {
    /// Creates a client without sending a request. `ca_file` is a PEM file of CA certificates that are trusted in
    /// addition to the system's.
    ///
    /// # Errors
    ///
    /// If the certificates cannot be read.
    pub fn new(endpoint: &RegistryEndpoint, timeouts: Timeouts, ca_file: Option<&str>) -> Result<Self, Error> {
        Transport::new(endpoint, timeouts, auth::Credentials::default().or_ca_file(ca_file))
            .map(|transport| Self { transport, apicurio_level: Arc::default() })
    }

    /// A client for the registry of a connection.
    ///
    /// # Errors
    ///
    /// If the certificates cannot be read.
    pub fn of(endpoint: &RegistryEndpoint, connection: &Connection) -> Result<Self, Error> {
        let mut transport = Transport::new(endpoint, connection.timeouts, connection.registry_credentials(endpoint))?;
        transport.is_paced |= connection.extension::<Platform>() == Some(&Platform::ConfluentCloud);
        Ok(Self { transport, apicurio_level: Arc::default() })
    }

    /// The base URL.
    pub fn url(&self) -> &str {
        &self.transport.url
    }

    /// Lists the contexts, such as `.` and `.staging`; empty if the registry does not support contexts.
    pub fn contexts(&self) -> Result<Vec<String>, Refusal> {
        let contexts: Vec<String> = match self.pages("/contexts", &[], |_| false) {
            Err(refusal) if refusal.is_unknown_request() || refusal.is_absent() => Vec::new(),
            response => response?.entries,
        };
        // Apicurio returns contexts with the colons of a subject prefix.
        Ok(contexts.iter().map(|context| context.trim_matches(':').to_owned()).collect())
    }

    /// The contexts of the registry; empty if it has only the default one, or if the base URL selects one.
    pub(crate) fn several_contexts(&self) -> Result<Vec<String>, Refusal> {
        let contexts = if self.url().contains("/contexts/") { Vec::new() } else { self.contexts()? };
        Ok(if contexts.iter().all(|context| context == ".") { Vec::new() } else { contexts })
    }

    /// Strips the context of the base URL from a subject. Under `/contexts/.staging`, registries still list qualified
    /// names such as `:.staging:orders-value`.
    pub(crate) fn unqualified(&self, subject: String) -> String {
        let context = self.url().rsplit_once("/contexts/").map(|(_, context)| context.trim_matches([':', '/']));
        let bare = context.and_then(|context| subject.strip_prefix(&format!(":{context}:")).map(str::to_owned));
        bare.unwrap_or(subject)
    }

    /// One version of a subject.
    pub fn version(&self, subject: &str, version: u32, deleted: bool) -> Result<Option<SchemaVersion>, Refusal> {
        let deleted = if deleted { "?deleted=true" } else { "" };
        absent(self.get(&format!("/subjects/{}/versions/{version}{deleted}", encode(subject))))
    }

    /// The latest version of a subject.
    pub fn latest(&self, subject: &str) -> Result<Option<SchemaVersion>, Refusal> {
        absent(self.get(&format!("/subjects/{}/versions/latest", encode(subject))))
    }

    /// Gets a schema by id. The response has no subject and no version.
    pub fn schema(&self, id: u32) -> Result<Option<SchemaVersion>, Refusal> {
        let found: Option<SchemaVersion> = absent(self.get(&format!("/schemas/ids/{id}")))?;
        Ok(found.map(|found| SchemaVersion { id, ..found }))
    }

    /// Looks up the version of a subject that matches a schema.
    pub fn look_up(
        &self,
        subject: &str,
        schema: &NewSchema,
        normalize: bool,
    ) -> Result<Option<SchemaVersion>, Refusal> {
        let path = format!("/subjects/{}?normalize={normalize}", encode(subject));
        absent(self.transport.send("POST", &path, Some(&body(schema)), Retry::Idempotent))
    }

    /// Registers a schema. Registering it again yields the same id.
    pub fn register(&self, subject: &str, schema: &NewSchema, normalize: bool) -> Result<Registration, Refusal> {
        let path = format!("/subjects/{}/versions?normalize={normalize}", encode(subject));
        self.transport.send("POST", &path, Some(&body(schema)), Retry::Idempotent)
    }

    /// Runs the registry's compatibility check, with verbose messages. Returns `None` if there is nothing to compare
    /// with, or the registry does not support the request.
    pub fn test(
        &self,
        subject: &str,
        against: Against,
        schema: &NewSchema,
        normalize: bool,
    ) -> Result<Option<Verdict>, Refusal> {
        let version = match against {
            Against::Level => "",
            Against::Latest => "/latest",
        };
        let subject = encode(subject);
        let path = format!("/compatibility/subjects/{subject}/versions{version}?normalize={normalize}&verbose=true");
        match self.transport.send("POST", &path, Some(&body(schema)), Retry::Idempotent) {
            Err(refusal) if refusal.is_unknown_request() || refusal.is_absent() => Ok(None),
            response => response.map(Some),
        }
    }

    /// Soft-deletes a subject. Its versions keep their ids, so existing records stay readable.
    pub fn delete_subject(&self, subject: &str) -> Result<Vec<u32>, Refusal> {
        self.transport.send("DELETE", &format!("/subjects/{}", encode(subject)), None, Retry::Never)
    }

    /// Deletes a subject permanently, whether or not it was soft-deleted before.
    pub(crate) fn purge_subject(&self, subject: &str) -> Result<(), Refusal> {
        absent(self.delete_subject(subject))?;
        let path = format!("/subjects/{}?permanent=true", encode(subject));
        self.transport.send("DELETE", &path, None, Retry::Never).map(drop::<Value>)
    }

    /// Deletes a version and returns its number. A permanent deletion requires an earlier soft deletion.
    pub fn delete_version(&self, subject: &str, version: u32, permanent: bool) -> Result<u32, Refusal> {
        let path = format!("/subjects/{}/versions/{version}?permanent={permanent}", encode(subject));
        self.transport.send("DELETE", &path, None, Retry::Never)
    }

    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Refusal> {
        self.transport.send("GET", path, None, Retry::Idempotent)
    }

    /// Runs blocking requests concurrently, at most `limit` at a time, and returns the responses in request order. The
    /// iterator is consumed lazily, so that thousands of requests are not in memory at once.
    pub(crate) async fn concurrently<R: Send + 'static>(
        &self,
        limit: usize,
        requests: impl IntoIterator<Item = impl FnOnce(&Self) -> R + Send + 'static>,
    ) -> Vec<R> {
        let bound = requests.into_iter().map(|request| {
            let client = self.clone();
            move || request(&client)
        });
        Transport::concurrently(limit, bound.collect::<Vec<_>>()).await
    }

    /// Like [`Self::concurrently`] for requests that change nothing, with a limit that suits the registry's distance and load.
    pub(crate) async fn read_each<R: Send + 'static>(
        &self,
        requests: impl IntoIterator<Item = impl FnOnce(&Self) -> R + Send + 'static>,
    ) -> Vec<R> {
        let limit = if self.transport.is_paced { MIN_CONCURRENCY } else { self.transport.limit.get() };
        let mut client = self.clone();
        client.transport.is_burst = limit > MIN_CONCURRENCY;
        client.concurrently(limit, requests).await
    }

    pub(crate) async fn blocking<R: Send + 'static>(&self, request: impl FnOnce(&Self) -> R + Send + 'static) -> R {
        let client = self.clone();
        joined(tokio::task::spawn_blocking(move || request(&client)).await)
    }

    /// Converts a refusal to an error. `action` completes the phrase "did not ...".
    pub fn error(&self, action: &str, refusal: Refusal) -> Error {
        Error::Registry { url: self.url().to_owned(), action: action.to_owned(), reason: refusal.reason }
    }
}

/// Makes the registry clients of a connection observe the limits of the platform that hosts the registry.
pub fn hosted_on(connection: Connection, platform: Platform) -> Connection {
    connection.with_extension(platform)
}

fn body(schema: &NewSchema) -> Value {
    serde_json::to_value(schema).expect("strings and numbers serialize")
}

/// Maps "not found" to `None`.
fn absent<T>(response: Result<T, Refusal>) -> Result<Option<T>, Refusal> {
    match response {
        Ok(value) => Ok(Some(value)),
        Err(refusal) if refusal.is_absent() => Ok(None),
        Err(refusal) => Err(refusal),
    }
}

/// Percent-encodes a string as a path segment or a query value.
pub(crate) fn encode(text: &str) -> String {
    text.bytes().fold(String::new(), |mut path, byte| {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'.' | b'_' | b'-' | b'~' => path.push(char::from(byte)),
            _ => path.push_str(&format!("%{byte:02X}")),
        }
        path
    })
}
