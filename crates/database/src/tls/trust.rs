//! Loads the certificates of a login, and verifies a server's name by the rules of PostgreSQL's client library.

use std::net::IpAddr;
use std::path::PathBuf;
use std::pin::Pin;
use std::{env, fs};

use openssl::nid::Nid;
use openssl::pkey::PKey;
use openssl::ssl::{Ssl, SslContextBuilder, SslMethod, SslMode, SslVerifyMode, SslVersion};
use openssl::x509::{X509, X509Ref, X509VerifyResult};
use tokio::net::TcpStream;
use tokio_openssl::SslStream;

use crate::session::Error;
use crate::source::Source;

/// What is verified of the server's certificate.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Verification {
    None,
    Chain,
    /// The chain and the name of the host.
    Name,
}

/// The files of a client certificate for PostgreSQL.
pub(super) struct Identity {
    certificate: PathBuf,
    key: PathBuf,
}

impl Identity {
    /// The files that the configuration or the environment names, if it names both.
    pub(super) fn named(source: &Source) -> Option<Self> {
        let certificate = named_file(source, "database.sslcert", "PGSSLCERT")?;
        Some(Self { certificate, key: named_file(source, "database.sslkey", "PGSSLKEY")? })
    }

    /// Like [`Self::named`], with the defaults of `psql`.
    pub(super) fn with_defaults(source: &Source) -> Option<Self> {
        let file = |key, variable, name| named_file(source, key, variable).or_else(|| default_file(name));
        let certificate = file("database.sslcert", "PGSSLCERT", "postgresql.crt")?;
        Some(Self { certificate, key: file("database.sslkey", "PGSSLKEY", "postgresql.key")? })
    }
}

/// The CAs and the client certificate of one connection.
pub(super) struct Trust {
    context: SslContextBuilder,
    verification: Verification,
}

impl Trust {
    /// Trusts the CAs of the system, or those in `SSL_CERT_FILE`.
    pub(super) fn system(verification: Verification) -> Result<Self, Error> {
        let mut trust = Self::new(verification)?;
        if verification != Verification::None {
            let roots = rustls_native_certs::load_native_certs().certs;
            for root in roots.iter().filter_map(|root| X509::from_der(root).ok()) {
                trust.context.cert_store_mut().add_cert(root)?;
            }
        }
        Ok(trust)
    }

    /// A file of CAs adds to those of the system. Only the modes that verify the chain read it.
    pub(super) fn postgres(
        source: &Source,
        verification: Verification,
        identity: Option<&Identity>,
    ) -> Result<Self, Error> {
        let unusable =
            |key: &str, content: &str| Error::Connection(format!("`{key}` is not a readable file with {content}"));
        let mut trust = Self::system(verification)?;
        let roots = match named_file(source, "database.sslrootcert", "PGSSLROOTCERT") {
            _ if verification == Verification::None => None,
            Some(path) if path.as_os_str() == "system" => None,
            Some(path) => Some(read(&path).ok_or_else(|| unusable("database.sslrootcert", "PEM certificates"))?),
            None => default_file("root.crt").and_then(|path| read(&path)),
        };
        for root in roots.and_then(|pem| X509::stack_from_pem(&pem).ok()).unwrap_or_default() {
            trust.context.cert_store_mut().add_cert(root)?;
        }
        if let Some((pem, key)) = identity.and_then(|it| Some((read(&it.certificate)?, read(&it.key)))) {
            let mut chain = X509::stack_from_pem(&pem).unwrap_or_default().into_iter();
            let own = chain.next().ok_or_else(|| unusable("database.sslcert", "PEM certificates"))?;
            trust.context.set_certificate(&own)?;
            chain.try_for_each(|issuer| trust.context.add_extra_chain_cert(issuer))?;
            // Without a passphrase, OpenSSL would prompt for one.
            let passphrase = source.setting("database.sslpassword").unwrap_or_default().replace('\0', "");
            let key = key.and_then(|key| {
                PKey::private_key_from_pem_passphrase(&key, passphrase.as_bytes())
                    .or_else(|_| PKey::private_key_from_der(&key))
                    .or_else(|_| PKey::private_key_from_pkcs8_passphrase(&key, passphrase.as_bytes()))
                    .ok()
            });
            let key = key.ok_or_else(|| unusable("database.sslkey", "a key that `database.sslpassword` opens"))?;
            trust.context.set_private_key(&key)?;
        }
        Ok(trust)
    }

    fn new(verification: Verification) -> Result<Self, Error> {
        let mut context = SslContextBuilder::new(SslMethod::tls_client())?;
        context.set_min_proto_version(Some(SslVersion::TLS1_2))?;
        context.set_mode(SslMode::ACCEPT_MOVING_WRITE_BUFFER | SslMode::ENABLE_PARTIAL_WRITE);
        context.set_verify(if verification == Verification::None { SslVerifyMode::NONE } else { SslVerifyMode::PEER });
        Ok(Self { context, verification })
    }

    pub(super) async fn handshake(self, host: &str, socket: TcpStream) -> Result<SslStream<TcpStream>, Error> {
        let host = host.trim_matches(['[', ']']);
        let refused = |why: &str| Error::Connection(format!("the server's certificate is refused: {why}"));
        let mut session = Ssl::new(&self.context.build())?;
        if host.parse::<IpAddr>().is_err() {
            session.set_hostname(host)?;
        }
        let mut stream = SslStream::new(session, socket)?;
        if let Err(error) = Pin::new(&mut stream).connect().await {
            let result = stream.ssl().verify_result();
            return Err(match error.ssl_error() {
                _ if self.verification != Verification::None && result != X509VerifyResult::OK => {
                    refused(result.error_string())
                }
                Some(stack) => stack.clone().into(),
                None => Error::Connection("the server has ended the TLS handshake".to_owned()),
            });
        }
        let is_named = || stream.ssl().peer_certificate().is_some_and(|certificate| names(&certificate, host));
        if self.verification == Verification::Name && !is_named() {
            return Err(refused("it is for another host"));
        }
        Ok(stream)
    }
}

fn named_file(source: &Source, key: &str, variable: &str) -> Option<PathBuf> {
    source.setting(key).map(PathBuf::from).or_else(|| env::var_os(variable).map(PathBuf::from))
}

fn default_file(name: &str) -> Option<PathBuf> {
    env::home_dir().map(|home| home.join(".postgresql").join(name)).filter(|path| path.is_file())
}

/// A variable can have the PEM text in place of a path. Reading a pipe or a device may never end.
fn read(path: &std::path::Path) -> Option<Vec<u8>> {
    let text = path.to_str().map(str::trim).filter(|text| text.starts_with("-----BEGIN"));
    text.map(Vec::from).or_else(|| path.is_file().then(|| fs::read(path).ok()).flatten())
}

/// Whether a certificate is for a host. Its common name counts unless it has alternative names of the host's kind.
fn names(certificate: &X509Ref, host: &str) -> bool {
    let address = host.parse().ok().map(|address| match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    });
    let matches = |name: &str| {
        let domains = name.strip_prefix("*.").zip(host.split_once('.'));
        name.eq_ignore_ascii_case(host) || domains.is_some_and(|(one, (_, other))| one.eq_ignore_ascii_case(other))
    };
    let alternatives = certificate.subject_alt_names();
    let mut has_kind = false;
    for name in alternatives.iter().flatten() {
        if name.dnsname().is_some_and(matches) || (address.is_some() && name.ipaddress() == address.as_deref()) {
            return true;
        }
        has_kind |= if address.is_some() { name.ipaddress().is_some() } else { name.dnsname().is_some() };
    }
    let common = certificate.subject_name().entries_by_nid(Nid::COMMONNAME).next();
    !has_kind && common.is_some_and(|name| str::from_utf8(name.data().as_slice()).is_ok_and(matches))
}
