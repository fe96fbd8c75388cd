//! The settings of the HTTP server.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use crate::core::response::SchemaResponse;
use crate::tls::TlsFiles;

/// The settings of the registry's HTTP server.
#[derive(Clone, Debug)]
pub struct HttpSettings {
    /// The certificate and key for HTTPS. Default: none.
    pub tls: Option<TlsFiles>,
    /// The users file. Without it, authentication is off and every client has full access. Default: none.
    pub users: Option<PathBuf>,
    /// Whether all writes are rejected. Default: false.
    pub read_only: bool,
    /// The Confluent release whose responses the registry imitates. Default: [`ApiLevel::Eight`].
    pub api_level: ApiLevel,
    /// The maximum size of a request body, in bytes. Default: 4 MiB, four times the default `max.message.bytes`.
    pub max_body: usize,
    /// The maximum number of open connections. At the limit, a new connection replaces the connection that has been
    /// idle the longest. Default: 4096.
    pub max_connections: usize,
    /// The maximum number of requests per second from one address. Default: unlimited.
    pub rate_limit: Option<NonZeroU32>,
    /// How many schema checks may wait for a CPU. Further checks are rejected with status 503. Default: 256.
    pub max_waiting_checks: usize,
    /// The timeout for idle connections, for reading request headers, and for blocked writes. Default: 60 s.
    pub idle_timeout: Duration,
    /// The timeout for reading a request body. Default: 30 s.
    pub body_timeout: Duration,
}

/// The Confluent release whose responses the registry imitates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ApiLevel {
    /// Confluent 7 and earlier: an incompatible schema has the `error_code` 409, an Avro schema has no `schemaType`,
    /// and no schema has `guid`, `ts` or `deleted`.
    Seven,
    /// Confluent 8 and later: an incompatible schema has the `error_code` 40901, and every schema has a `schemaType`.
    #[default]
    Eight,
}

impl ApiLevel {
    /// Converts a response to the format of this release.
    pub(crate) fn for_api_level(self, response: SchemaResponse) -> SchemaResponse {
        match self {
            Self::Seven => response.into_v7(),
            Self::Eight => response,
        }
    }
}

impl Default for HttpSettings {
    fn default() -> Self {
        Self {
            tls: None,
            users: None,
            read_only: false,
            api_level: ApiLevel::default(),
            max_body: 4 * 1024 * 1024,
            max_connections: 4096,
            rate_limit: None,
            max_waiting_checks: 256,
            idle_timeout: Duration::from_mins(1),
            body_timeout: Duration::from_secs(30),
        }
    }
}
