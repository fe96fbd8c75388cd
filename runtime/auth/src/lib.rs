//! Client certificates and bearer tokens that rotate without a restart, for services and the CLI alike.
//!
//! * [`Credentials`]: what one kind of server requires, read from `TOPOLOGY_*` variables.
//! * [`Certificate`]: a client certificate, read again for each new connection.
//! * [`Token`]: a bearer token, which a background thread refreshes.
//! * [`TrustFile`]: CA certificates, read again for each new connection.
//! * [`Url`]: a URL whose login and query are never printed. [`Route`]: the proxy for a URL.
//! * [`HttpClient`], `kafka`: the clients that present them.
//!
//! No message and no `Debug` output of this crate contains a secret.

#![deny(unsafe_code)]
#![warn(missing_docs, unreachable_pub)]

mod certificate;
mod credentials;
mod http;
#[cfg(feature = "kafka")]
pub mod kafka;
mod proxy;
mod token;
mod trust;
mod url;
mod variables;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use certificate::Certificate;
pub use credentials::Credentials;
pub use http::HttpClient;
pub use proxy::Route;
pub use token::Token;
pub use trust::{Authority, TrustFile};
pub use url::Url;
pub use variables::{Server, VariableError};

/// Shared by the runtime and the CLI. It is not a stable interface.
#[doc(hidden)]
pub mod internal {
    pub use crate::http::direct_client;
    #[cfg(feature = "https")]
    pub use crate::http::{crypto_provider, tls_builder};
}

/// Why a client has no usable credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The CA certificates cannot be used.
    #[error("cannot use the CA certificates in `{file}`: {reason}")]
    Authorities {
        /// The path of the file.
        file: String,
        /// The cause, as a phrase.
        reason: String,
    },
    /// The client certificate or its key cannot be used.
    #[error("cannot use the client certificate `{file}`: {reason}")]
    Certificate {
        /// The path of the certificate.
        file: String,
        /// The cause, as a phrase.
        reason: String,
    },
    /// The token source has no valid token.
    #[error("cannot get a token from {origin}: {reason}")]
    Token {
        /// The token source, as a noun phrase.
        origin: String,
        /// The cause, as a phrase.
        reason: String,
    },
}

/// Locks a mutex and ignores poisoning, because no lock of this crate guards an invariant that a panic could break.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
