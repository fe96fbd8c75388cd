//! The released API, whose [`System`] returns the released types of the crates `topology` and `provision`.

pub mod system;
mod adapter;

use std::io;

pub use system::{
    Coming, Comparison, Letters, Now, Question, Records, Subject, System, Told, Version, Versions, Wanted,
};
use tokio::net::TcpListener;

use self::adapter::Adapter;
use crate::access::Access;
use crate::external_url::ExternalUrl;

/// Serves the console until the future is dropped. The first response waits up to ten seconds for the first polls.
///
/// # Errors
///
/// When the listener fails.
pub async fn serve<S: System>(listener: TcpListener, access: Access, system: S) -> io::Result<()> {
    serve_at(listener, access, ExternalUrl::default(), system).await
}

/// Like [`serve`], for a console that browsers reach through a reverse proxy. The proxy may strip the path of
/// `external` from requests, or pass it on.
///
/// # Errors
///
/// When the listener fails.
pub async fn serve_at<S: System>(
    listener: TcpListener,
    access: Access,
    external: ExternalUrl,
    system: S,
) -> io::Result<()> {
    crate::server::serve_at(listener, access, external, Adapter(system)).await
}
