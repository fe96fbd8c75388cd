//! Opens the port of the console, and configures its token and TLS.

use std::net::IpAddr;
use std::sync::Arc;

use console::{Access, ExternalUrl};
use operate::internal::local::console::{PORT, TOKEN};
use registry::{Tls, TlsFiles};
use tokio::net::TcpListener;

use crate::args::ConsoleArgs;
use crate::failure::Failure;

/// Shorter tokens could be guessed.
const MIN_TOKEN_LENGTH: usize = 16;

/// The access token and the TLS configuration.
pub(super) fn access(args: &ConsoleArgs) -> Result<Access, Failure> {
    let token = std::env::var(TOKEN).ok().filter(|token| !token.is_empty());
    let help = || format!("generate one: export {TOKEN}=$(openssl rand -hex 32)");
    if token.as_ref().is_some_and(|token| token.len() < MIN_TOKEN_LENGTH) {
        return Err(
            Failure::usage(format!("the token in {TOKEN} has fewer than {MIN_TOKEN_LENGTH} characters")).help(help())
        );
    }
    if token.is_none() && !args.listen.is_loopback() {
        return Err(Failure::usage(format!(
            "listening on {} accepts connections from other machines, so it requires a token",
            args.listen
        ))
        .help(help()));
    }
    let files = args.tls_cert.clone().zip(args.tls_key.clone());
    let tls = files.map(|(certificate, key)| Tls::load(TlsFiles { certificate, key })).transpose();
    let tls = tls.map_err(|error| Failure::usage("cannot load the TLS certificate").because(&error))?;
    let acceptors = tls.map(|tls| -> Arc<dyn Fn() -> _ + Send + Sync> {
        Arc::new(move || {
            // If the new files are unusable, the previous certificate stays in use.
            drop(tls.reload());
            tls.acceptor()
        })
    });
    Ok(Access { token, tls: acceptors })
}

pub(super) fn external_url(args: &ConsoleArgs) -> Result<ExternalUrl, Failure> {
    args.external_url.as_deref().unwrap_or_default().parse().map_err(|why| {
        Failure::usage(format!("cannot use `--external-url`: {why}"))
            .help("write the URL that browsers open, such as `https://ops.example.com/kafka`, or its path `/kafka`")
    })
}

pub(super) async fn listen(address: IpAddr, port: Option<u16>) -> Result<TcpListener, Failure> {
    let preferred = port.unwrap_or(PORT);
    let first = match host::current().check_wildcard_listener(preferred) {
        Ok(()) => TcpListener::bind((address, preferred)).await,
        Err(error) => Err(error),
    };
    let listener = match (first, port) {
        (Err(_), None) => TcpListener::bind((address, 0)).await,
        (first, _) => first,
    };
    listener.map_err(|error| {
        Failure::environment(format!("cannot listen on port {preferred} of {address}"))
            .because(&error)
            .help("omit `--port` to use a free port")
    })
}
