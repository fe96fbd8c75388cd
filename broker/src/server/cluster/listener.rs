//! Configures a listener: its name, its security protocol, and its port on each broker.

use std::collections::BTreeSet;

use crate::error::Error;
use crate::server::net::tls::Tls;

/// The security protocol of a listener, as in Kafka's `security.protocol`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// Neither encrypted nor authenticated.
    Plaintext,
    /// TLS. Clients can authenticate with certificates.
    Ssl,
    /// SASL authentication, without encryption.
    SaslPlaintext,
    /// SASL authentication over TLS.
    SaslSsl,
}

impl Protocol {
    /// Returns Kafka's name for the protocol, such as `SASL_SSL`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Plaintext => "PLAINTEXT",
            Self::Ssl => "SSL",
            Self::SaslPlaintext => "SASL_PLAINTEXT",
            Self::SaslSsl => "SASL_SSL",
        }
    }

    pub(crate) fn has_sasl(self) -> bool {
        matches!(self, Self::SaslPlaintext | Self::SaslSsl)
    }

    fn has_tls(self) -> bool {
        matches!(self, Self::Ssl | Self::SaslSsl)
    }
}

/// A listener that every broker opens. It binds only to the loopback interface.
///
/// As in Kafka, the SASL mechanisms, their JAAS configs and `connections.max.reauth.ms` are broker configs. All
/// mechanisms are enabled unless `sasl.enabled.mechanisms` is set.
#[derive(Clone, Debug)]
pub struct Listener {
    pub(crate) name: String,
    pub(crate) protocol: Protocol,
    pub(crate) port: Option<u16>,
    pub(crate) ports: Vec<u16>,
    pub(crate) tls: Option<Tls>,
}

impl Listener {
    /// Creates a listener that is named after its protocol and has no certificate yet.
    pub fn new(protocol: Protocol) -> Self {
        Self { name: protocol.name().to_owned(), protocol, port: None, ports: Vec::new(), tls: None }
    }

    /// Sets the listener's certificate. Default: a certificate from a newly generated CA, which works only with clients
    /// that skip verification.
    pub fn tls(mut self, tls: Tls) -> Self {
        self.tls = Some(tls);
        self
    }

    /// Sets the listener's name. Default: the name of its protocol.
    pub fn name(mut self, name: &str) -> Self {
        name.clone_into(&mut self.name);
        self
    }

    /// Sets the port of the first broker; the other brokers use the following ports. Default: free ports.
    pub fn port(mut self, port: u16) -> Self {
        self.port = Some(port);
        self
    }

    /// Sets the port of each broker.
    pub fn ports(mut self, ports: impl IntoIterator<Item = u16>) -> Self {
        self.ports = ports.into_iter().collect();
        self
    }

    /// Returns the configured port of the broker at the zero-based `index`, or `None` for any free port.
    pub(crate) fn port_at(&self, index: u16) -> Option<u16> {
        let following = self.port.map(|first| first.saturating_add(index));
        self.ports.get(usize::from(index)).copied().or(following).filter(|port| *port > 0)
    }

    /// Builds the TLS acceptor, if the listener's protocol uses TLS.
    pub(crate) fn acceptor(&self) -> Result<Option<tokio_rustls::TlsAcceptor>, Error> {
        if !self.protocol.has_tls() {
            return Ok(None);
        }
        let tls = |tls: &Tls| tls.acceptor();
        let acceptor = self.tls.as_ref().map_or_else(|| Tls::development().and_then(|generated| tls(&generated)), tls);
        acceptor.map(Some).map_err(|source| Error::Tls { listener: self.name.clone(), source })
    }
}

/// Checks that the listener names are unique.
pub(crate) fn check(listeners: &[Listener]) -> Result<(), Error> {
    let mut names = BTreeSet::new();
    match listeners.iter().find(|listener| !names.insert(&listener.name)) {
        Some(twice) => Err(Error::Setting(format!("two listeners are named `{}`", twice.name))),
        None => Ok(()),
    }
}
