//! Connects to a database with OpenSSL, so that the CLI accepts the certificates that `psql` and `mysql` accept.
//!
//! The driver's own support for OpenSSL reads only the first certificate of a bundle and only PKCS #8 keys, and always
//! trusts the system's CAs. The driver therefore connects to a loopback port, and one task relays that connection.
//! `trust` has the certificates, and `mysql` adapts that protocol's login.

mod trust;
mod mysql;

use std::net::Ipv4Addr;

use sqlx::ConnectOptions as _;
use sqlx::mysql::{MySqlConnectOptions, MySqlConnection, MySqlSslMode};
use sqlx::postgres::{PgConnectOptions, PgConnection, PgSslMode};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use self::trust::{Trust, Verification};
use crate::session::{APPLICATION, Error, hex};
use crate::source::Source;

const LOOPBACK: &str = "127.0.0.1";
const NO_TLS: &str = "the server does not support TLS";
/// PostgreSQL's request for TLS.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];
/// The limit of PostgreSQL for its first message.
const MAX_STARTUP_BYTES: usize = 10_000;

/// A connection to a server, with or without TLS.
trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

/// Logs in to PostgreSQL. As in `psql`, the modes `allow` and `prefer` try the other transport after a failure.
pub(crate) async fn postgres(source: &Source, options: PgConnectOptions) -> Result<PgConnection, Error> {
    let plain = options.clone().ssl_mode(PgSslMode::Disable);
    let plain = async || Ok::<_, Error>(plain.connect().await?);
    let mode = options.get_ssl_mode();
    if matches!(mode, PgSslMode::Disable) || options.get_host().starts_with('/') {
        return plain().await;
    }
    let is_optional = matches!(mode, PgSslMode::Allow | PgSslMode::Prefer);
    let mut refusal = Error::Connection(NO_TLS.to_owned());
    if matches!(mode, PgSslMode::Allow) {
        match plain().await {
            Err(error @ Error::Login) => refusal = error,
            other => return other,
        }
    }
    let mut server = connect(options.get_host(), options.get_port()).await?;
    server.write_all(&SSL_REQUEST).await?;
    if server.read_u8().await? != b'S' {
        drop(server);
        return if matches!(mode, PgSslMode::Prefer) { plain().await } else { Err(refusal) };
    }
    let verification = match mode {
        PgSslMode::VerifyFull => Verification::Name,
        PgSslMode::VerifyCa => Verification::Chain,
        _ => Verification::None,
    };
    let encrypted = async {
        let server = Trust::postgres(source, verification)?.handshake(options.get_host(), server).await?;
        postgres_login(options.clone(), server).await
    };
    match encrypted.await {
        Err(error) if is_optional => plain().await.map_err(|_| error),
        other => other,
    }
}

/// The server may have accepted a client certificate, so the driver must prove with a token that it is this process.
async fn postgres_login(
    options: PgConnectOptions,
    mut server: impl Transport + 'static,
) -> Result<PgConnection, Error> {
    let mut random = [0; APPLICATION.len() / 2];
    openssl::rand::rand_bytes(&mut random)?;
    let token = hex(random);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let options = options.host(LOOPBACK).port(listener.local_addr()?.port());
    let options = options.ssl_mode(PgSslMode::Disable).application_name(&token);
    let login = async {
        let mut client = listener.accept().await?.0;
        let length = client.read_u32().await?;
        let mut startup = vec![0; (length as usize).min(MAX_STARTUP_BYTES).saturating_sub(size_of::<u32>())];
        client.read_exact(&mut startup).await?;
        let at = startup.windows(token.len()).position(|it| it == token.as_bytes());
        let at = at.ok_or_else(|| Error::Connection("another process has used the local relay".to_owned()))?;
        startup[at..at + token.len()].copy_from_slice(APPLICATION.as_bytes());
        server.write_all(&[&length.to_be_bytes()[..], &startup].concat()).await?;
        relay(client, server)
    };
    Ok(tokio::try_join!(login, async { Ok(options.connect().await?) })?.1)
}

/// Logs in to MySQL or MariaDB.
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
    let login = async {
        let mut server = connect(options.get_host(), options.get_port()).await?;
        let mut client = listener.accept().await?.0;
        let greeting = mysql::Packet::read(&mut server).await?;
        if greeting.offers_tls() {
            let response = mysql::request_tls(greeting, &mut client, &mut server).await?;
            let mut server = trust.handshake(options.get_host(), server).await?;
            let password = source.setting("database.password").unwrap_or_default();
            mysql::authenticate(response, password, &mut client, &mut server).await?;
            relay(client, server)
        } else if greeting.is_error() || matches!(mode, MySqlSslMode::Preferred) {
            greeting.write(&mut client).await?;
            relay(client, server)
        } else {
            Err(Error::Connection(NO_TLS.to_owned()))
        }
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
        Self::Connection(stack.errors().first().and_then(|it| it.reason()).unwrap_or("OpenSSL has failed").to_owned())
    }
}
