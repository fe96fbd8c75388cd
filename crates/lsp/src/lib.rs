//! The language server for manifests: `topology lsp`.
//!
//! The results come from [`topology::internal::editor`]. This crate has the protocol and the state of the editor:
//! * `protocol`: the parameters of the messages; [`uri`] and `lines`: file names and positions.
//! * `workspace`: the open documents, and the projects that they belong to.
//! * `diagnostics`: findings in the protocol's form.
//! * `server`: the life cycle and notifications; `requests`: the request handlers.
//!
//! One thread does all the work. A change only invalidates a project, which is loaded again when a request needs it or no message
//! is waiting, so a burst of keystrokes causes one check.

mod protocol;
pub mod uri;
mod lines;
mod workspace;
mod diagnostics;
mod server;
mod requests;
#[cfg(test)]
mod tests;

use std::io::{self, BufRead, Write};
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread;

use lsp_server::Message;
use topology::internal::ir::Date;
use topology::internal::load::DirectoryEntry;

use server::Server;

/// The server's access to the disk and the clock.
#[derive(Clone, Debug)]
pub struct Host {
    /// The absolute path of a manifest to try first, in addition to each `topology.yaml` above an open file.
    pub manifest: Option<PathBuf>,
    /// Reads a file.
    pub read: fn(&Path) -> io::Result<Vec<u8>>,
    /// Lists a directory, given the directory of a manifest and a path relative to it.
    pub list: fn(&Path, &str) -> io::Result<Vec<DirectoryEntry>>,
    /// The current day, for the expiry of exemptions.
    pub today: fn() -> Option<Date>,
}

/// How a session ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The editor requested a shutdown first.
    Shutdown,
    /// The editor exited or closed the connection without that request.
    Abrupt,
}

/// Serves one editor until it sends `exit` or closes `input`.
pub fn serve(host: Host, mut input: impl BufRead + Send + 'static, mut output: impl Write) -> io::Result<Ending> {
    let (sender, queue) = mpsc::channel();
    // The thread is not joined, because it may be blocked in a read when the session ends.
    thread::spawn(move || {
        loop {
            match Message::read(&mut input) {
                Ok(Some(message)) => drop(sender.send(message)),
                // An invalid message has been consumed, and has no id to respond to.
                Err(error) if error.kind() == io::ErrorKind::InvalidData => {}
                Ok(None) | Err(_) => return,
            }
        }
    });
    let mut server = Server::new(host);
    while let Ok(first) = queue.recv() {
        for message in std::iter::once(first).chain(queue.try_iter()) {
            if matches!(&message, Message::Notification(notification) if notification.method == "exit") {
                return Ok(server.ending());
            }
            server.handle(message).iter().try_for_each(|reply| reply.write(&mut output))?;
        }
        server.publish().iter().try_for_each(|notification| notification.write(&mut output))?;
    }
    Ok(server.ending())
}
