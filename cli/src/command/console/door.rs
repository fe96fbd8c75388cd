//! Where the console listens, and whom it lets in.

use std::net::IpAddr;
use std::sync::Arc;

use console::Access;
use registry::{Tls, TlsFiles};
use tokio::net::TcpListener;

use crate::args::ConsoleArgs;
use crate::failure::Failure;
use crate::local::console::PORT;

/// The variable with the token; on a command line, everybody on the machine could read it.
pub(crate) const TOKEN: &str = "TOPOLOGY_CONSOLE_TOKEN";

/// Shorter tokens could be guessed.
const SHORTEST: usize = 16;

/// What visitors have to know, and what connections are encrypted with.
pub(super) fn access(args: &ConsoleArgs) -> Result<Access, Failure> {
    let token = std::env::var(TOKEN).ok().filter(|token| !token.is_empty());
    let make_one = || format!("make one: export {TOKEN}=$(openssl rand -hex 32)");
    if token.as_ref().is_some_and(|token| token.len() < SHORTEST) {
        return Err(Failure::usage(format!("the token in {TOKEN} has fewer than {SHORTEST} letters")).help(make_one()));
    }
    if token.is_none() && !args.listen.is_loopback() {
        return Err(
            Failure::usage(format!("{} lets other machines in, and there is no token", args.listen)).help(make_one())
        );
    }
    let files = args.tls_cert.clone().zip(args.tls_key.clone());
    let tls = files.map(|(certificate, key)| Tls::load(TlsFiles { certificate, key })).transpose();
    let tls = tls.map_err(|error| Failure::usage("the certificate cannot be used").because(&error))?;
    let acceptors = tls.map(|tls| -> Arc<dyn Fn() -> _ + Send + Sync> {
        Arc::new(move || {
            // Files that cannot be used leave the certificate that was there.
            drop(tls.reload());
            tls.acceptor()
        })
    });
    Ok(Access { token, tls: acceptors })
}

pub(super) async fn listen(address: IpAddr, port: Option<u16>) -> Result<TcpListener, Failure> {
    let first = TcpListener::bind((address, port.unwrap_or(PORT))).await;
    let listener = match (first, port) {
        (Err(_), None) => TcpListener::bind((address, 0)).await,
        (first, _) => first,
    };
    listener.map_err(|error| {
        let port = port.unwrap_or(PORT);
        Failure::world(format!("the port {port} of {address} cannot be listened on"))
            .because(&error)
            .help("leave out `--port` for a free one")
    })
}
