//! Creates librdkafka clients that always have the current certificate and token.
//!
//! librdkafka reads certificates only once, and the Rust client refreshes a token only while it is polled, without SASL
//! extensions. `handshake`, `trust` and `oauthbearer` work around these limits, and `rebootstrap` reconnects a client
//! that has lost all of its brokers. `producer` is the client of every transactional writer, and `epoch` protects it
//! from delayed requests. These modules are the only `unsafe` code of the crate. `system_roots` locates the
//! system's CA certificates.

mod epoch;
#[cfg(feature = "tls")]
mod handshake;
mod oauthbearer;
mod producer;
mod rebootstrap;
#[cfg(feature = "tls")]
mod system_roots;
#[cfg(test)]
mod tests;
#[cfg(feature = "tls")]
mod trust;

use std::ffi::CString;
use std::fmt;
use std::ops::Deref;

use rdkafka::admin::AdminClient;
use rdkafka::client::{Client, ClientContext, NativeClient};
use rdkafka::config::{FromClientConfigAndContext, RDKafkaLogLevel};
use rdkafka::consumer::{BaseConsumer, Consumer as _, ConsumerContext, StreamConsumer};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::producer::{FutureProducer, Producer as _, ProducerContext, ThreadedProducer};

pub use self::producer::{RawProducer, TransactionError};
use crate::Credentials;
use crate::token::Subscription;

/// The properties of a client, and its credentials.
#[derive(Clone, Default)]
pub struct ClientConfig {
    properties: rdkafka::ClientConfig,
    credentials: Credentials,
}

/// A client that receives new tokens for as long as it exists.
pub struct Authenticated<T> {
    // Declared first, so that they are dropped before the client that they point to.
    _subscription: Option<Subscription>,
    _watch: rebootstrap::Watch,
    client: T,
}

impl ClientConfig {
    /// A configuration without properties or credentials.
    pub fn new() -> Self {
        Self::default()
    }

    /// A configuration without properties.
    pub fn with_credentials(credentials: Credentials) -> Self {
        Self { credentials, ..Self::default() }
    }

    /// Sets a property.
    pub fn set(&mut self, name: impl Into<String>, value: impl Into<String>) -> &mut Self {
        self.properties.set(name, value);
        self
    }

    /// Removes a property.
    pub fn remove(&mut self, name: &str) -> &mut Self {
        self.properties.remove(name);
        self
    }

    /// The value of a property, if it is set.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.properties.get(name)
    }

    /// Creates a client. It does not wait for a token; the client connects when it has one.
    pub fn create_with_context<C: ClientContext, T>(&self, context: C) -> KafkaResult<Authenticated<T>>
    where
        T: KafkaClient + FromClientConfigAndContext<C>,
    {
        self.create_with(|properties| T::from_config_and_context(properties, context))
    }

    /// Like [`ClientConfig::create_with_context`], but calls `create`, which must create the client on this thread.
    pub fn create_with<T: KafkaClient>(
        &self,
        create: impl FnOnce(&rdkafka::ClientConfig) -> KafkaResult<T>,
    ) -> KafkaResult<Authenticated<T>> {
        // Initialize OpenSSL before librdkafka does. Otherwise OpenSSL would free its global state at exit, while
        // client threads still use it. They do so without TLS too, to seed their random numbers.
        #[cfg(feature = "tls")]
        openssl::init();
        let mut properties = self.properties.clone();
        #[cfg(feature = "tls")]
        system_roots::locate(&mut properties);
        // The Rust client sets its own log level, which hides the output of the `debug` property. The level is raised
        // only on request, because log lines queue up in a client that is rarely polled.
        if self.get("debug").is_some() && tracing::enabled!(target: "kafka", tracing::Level::TRACE) {
            properties.set_log_level(RDKafkaLogLevel::Debug);
        }
        if self.credentials.has_token() {
            properties.remove("sasl.mechanisms").set("sasl.mechanism", "OAUTHBEARER");
        }
        #[cfg(feature = "tls")]
        let create = |properties: &rdkafka::ClientConfig| trust::reloading(properties, || create(properties));
        let create = |properties: &rdkafka::ClientConfig| create(properties).map_err(without_value);
        let client = match &self.credentials.certificate {
            None => create(&properties)?,
            #[cfg(feature = "tls")]
            Some(files)
                if ["location", "pem"].iter().all(|form| self.get(&format!("ssl.certificate.{form}")).is_none()) =>
            {
                handshake::presenting(files, || create(&properties))?
            }
            Some(_) => {
                let reason = "a client certificate needs the cargo feature `tls`, and no `ssl.certificate.*` property";
                return Err(KafkaError::ClientCreation(reason.to_owned()));
            }
        };
        let watch = rebootstrap::watch(client.native(), self.get("bootstrap.servers").unwrap_or_default())
            .map_err(|error| KafkaError::ClientCreation(format!("cannot start a thread: {error}")))?;
        let subscription = oauthbearer::subscribe(client.native(), &self.credentials);
        Ok(Authenticated { _subscription: subscription, _watch: watch, client })
    }
}

impl<T> Deref for Authenticated<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.client
    }
}

/// Redacts the value, which may be a secret, from the error for a rejected property.
fn without_value(error: KafkaError) -> KafkaError {
    let KafkaError::ClientConfig(code, reason, name, value) = error else { return error };
    KafkaError::ClientConfig(code, reason.replace(&format!("\"{value}\""), "\"***\""), name, "***".to_owned())
}

fn c_string(text: &str) -> CString {
    CString::new(text.replace('\0', "")).unwrap_or_default()
}

/// A client of `rdkafka`.
pub trait KafkaClient: sealed::Owner {}

impl<T: sealed::Owner> KafkaClient for T {}

mod sealed {
    /// A type that keeps one librdkafka handle alive until it is dropped.
    pub trait Owner {
        fn native(&self) -> &super::NativeClient;
    }
}

impl<C: ClientContext> sealed::Owner for Client<C> {
    fn native(&self) -> &NativeClient {
        self.native_client()
    }
}

impl<C: ConsumerContext> sealed::Owner for BaseConsumer<C> {
    fn native(&self) -> &NativeClient {
        self.client().native_client()
    }
}

impl<C: ConsumerContext> sealed::Owner for StreamConsumer<C> {
    fn native(&self) -> &NativeClient {
        self.client().native_client()
    }
}

impl<C: ClientContext + 'static> sealed::Owner for FutureProducer<C> {
    fn native(&self) -> &NativeClient {
        self.client().native_client()
    }
}

impl<C: ProducerContext + 'static> sealed::Owner for ThreadedProducer<C> {
    fn native(&self) -> &NativeClient {
        self.client().native_client()
    }
}

impl<C: ClientContext> sealed::Owner for AdminClient<C> {
    fn native(&self) -> &NativeClient {
        self.inner().native_client()
    }
}

impl fmt::Debug for ClientConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientConfig").field("credentials", &self.credentials).finish_non_exhaustive()
    }
}
