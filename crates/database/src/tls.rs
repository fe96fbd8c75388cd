//! Connects to a database with OpenSSL, so that the CLI accepts the certificates that `psql` and `mysql` accept.
//!
//! The driver's own support for OpenSSL reads only the first certificate of a bundle and only PKCS #8 keys. The
//! driver therefore connects to a loopback port, and one task relays that connection.
//! `trust` has the certificates, and `mysql` adapts that protocol's login.

mod trust;
mod mysql;

use std::net::Ipv4Addr;

use sqlx::ConnectOptions as _;
use sqlx::mysql::{MySqlConnectOptions, MySqlConnection, MySqlSslMode};
use sqlx::postgres::{PgConnectOptions, PgConnection, PgSslMode};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use self::trust::{Identity, Trust, Verification};
use crate::session::{APPLICATION, Error, hex};
use crate::source::Source;

const LOOPBACK: &str = "127.0.0.1";
const NO_TLS: &str = "the server does not support TLS";
const OTHER_PROCESS: &str = "another process has used the local relay";
/// PostgreSQL's request for TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
/// The limit of PostgreSQL for its first message.
const MAX_STARTUP_BYTES: usize = 10_000;

/// A connection to a server, with or without TLS.
trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// Logs in to PostgreSQL. The modes `allow` and `prefer` try the other transport only after a refused login.
pub(crate) async fn postgres(source: &Source, options: PgConnectOptions) -> Result<PgConnection, Error> {
    let plain = options.clone().ssl_mode(PgSslMode::Disable);
    let plain = async || Ok::<_, Error>(plain.connect().await?);
    let mode = options.get_ssl_mode();
    if matches!(mode, PgSslMode::Disable) || options.get_host().starts_with('/') {
        return plain().await;
    }
    let mut refusal = Error::Connection(NO_TLS.to_owned());
    if matches!(mode, PgSslMode::Allow) {
        match plain().await {
            Err(error @ Error::Login) => refusal = error,
            other => return other,
        }
    }
    let named = Identity::named(source);
    let mut outcome = postgres_tls(source, &options, named.as_ref()).await;
    // A default certificate may be meant for another server, so it is sent only if the login fails without it.
    if outcome.is_err()
        && named.is_none()
        && let Some(default) = Identity::with_defaults(source)
    {
        outcome = postgres_tls(source, &options, Some(&default)).await.or(outcome);
    }
    match (outcome, mode) {
        (Ok(None), PgSslMode::Prefer) => plain().await,
        (Err(Error::Login), PgSslMode::Prefer) => plain().await.map_err(|_| Error::Login),
        (outcome, _) => outcome?.ok_or(refusal),
    }
}

/// Logs in with TLS; `None` if the server does not offer it.
async fn postgres_tls(
    source: &Source,
    options: &PgConnectOptions,
    identity: Option<&Identity>,
) -> Result<Option<PgConnection>, Error> {
    let mut server = connect(options.get_host(), options.get_port()).await?;
    server.write_all(&SSL_REQUEST).await?;
    if server.read_u8().await? != b'S' {
        return Ok(None);
    }
    let verification = match options.get_ssl_mode() {
        PgSslMode::VerifyFull => Verification::Name,
        PgSslMode::VerifyCa => Verification::Chain,
        _ => Verification::None,
    };
    let server = Trust::postgres(source, verification, identity)?.handshake(options.get_host(), server).await?;
    postgres_login(options.clone(), server).await.map(Some)
}

/// The secret by which the driver proves to a relay that it is this process. It is as long as [`APPLICATION`].
fn token() -> Result<String, Error> {
    let mut random = [0; APPLICATION.len() / 2];
    openssl::rand::rand_bytes(&mut random)?;
    Ok(hex(random))
}

/// The server may have accepted a client certificate, so the driver must send a token as its application's name.
async fn postgres_login(
    options: PgConnectOptions,
    mut server: impl Transport + 'static,
) -> Result<PgConnection, Error> {
    let token = token()?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let options = options.host(LOOPBACK).port(listener.local_addr()?.port());
    let options = options.ssl_mode(PgSslMode::Disable).application_name(&token);
    let login = async {
        let mut client = listener.accept().await?.0;
        let length = client.read_u32().await?;
        let mut startup = vec![0; (length as usize).min(MAX_STARTUP_BYTES).saturating_sub(size_of::<u32>())];
        client.read_exact(&mut startup).await?;
        let at = startup.windows(token.len()).position(|it| it == token.as_bytes());
        let at = at.ok_or_else(|| Error::Connection(OTHER_PROCESS.to_owned()))?;
        startup[at..at + token.len()].copy_from_slice(APPLICATION.as_bytes());
        server.write_all(&[&length.to_be_bytes()[..], &startup].concat()).await?;
        relay(client, server)
    };
    Ok(tokio::try_join!(login, async { Ok(options.connect().await?) })?.1)
}

/// Logs in to MySQL or MariaDB. The relay can supply the password, so the driver must send a token as its user's name.
pub(crate) async fn mysql(source: &Source, options: MySqlConnectOptions) -> Result<MySqlConnection, Error> {
    let mode = options.get_ssl_mode();
    let verification = match mode {
        MySqlSslMode::Disabled => return Ok(options.connect().await?),
        MySqlSslMode::Preferred | MySqlSslMode::Required => Verification::None,
        MySqlSslMode::VerifyCa => Verification::Chain,
        MySqlSslMode::VerifyIdentity => Verification::Name,
    };
    let trust = Trust::system(verification)?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let local = options.clone().host(LOOPBACK).port(listener.local_addr()?.port()).ssl_mode(MySqlSslMode::Disabled);
    let token = token()?;
    let local = local.username(&token);
    let login = async {
        let mut server = connect(options.get_host(), options.get_port()).await?;
        let mut client = listener.accept().await?.0;
        let greeting = mysql::Packet::read(&mut server).await?;
        if greeting.is_error() {
            greeting.write(&mut client).await?;
            return relay(client, server);
        }
        let offers_tls = greeting.offers_tls();
        if !offers_tls && !matches!(mode, MySqlSslMode::Preferred) {
            return Err(Error::Connection(NO_TLS.to_owned()));
        }
        let response = mysql::greet(greeting, &mut client).await?.with_user(&token, options.get_username());
        let response = response.ok_or_else(|| Error::Connection(OTHER_PROCESS.to_owned()))?;
        if !offers_tls {
            response.write(&mut server).await?;
            return relay(client, server);
        }
        let response = mysql::request_tls(response, &mut server).await?;
        let mut server = trust.handshake(options.get_host(), server).await?;
        let password = source.setting("database.password").unwrap_or_default();
        mysql::authenticate(response, password, &mut client, &mut server).await?;
        relay(client, server)
    };
    Ok(tokio::try_join!(login, async { Ok(local.connect().await?) })?.1)
}

async fn connect(host: &str, port: u16) -> Result<TcpStream, Error> {
    let stream = TcpStream::connect((host.trim_matches(['[', ']']), port)).await?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Copies in both directions, until the connection is closed.
fn relay(mut client: TcpStream, mut server: impl Transport + 'static) -> Result<(), Error> {
    client.set_nodelay(true)?;
    tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
    Ok(())
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        Self::Connection(error.to_string())
    }
}

impl From<openssl::error::ErrorStack> for Error {
    fn from(stack: openssl::error::ErrorStack) -> Self {
        let reason = stack.errors().first().and_then(openssl::error::Error::reason);
        Self::Connection(reason.unwrap_or("OpenSSL has failed").to_owned())
    }
}
