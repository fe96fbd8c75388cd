//! Binds the ports of brokers. Automatically chosen ports are saved in the data directory, so that clients find a
//! restarted cluster at the same addresses.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use tokio::net::TcpListener;

use crate::error::Error;

/// The most recently used ports, by broker and listener.
#[derive(Debug, Default)]
pub(crate) struct Ports {
    file: Option<PathBuf>,
    assigned: BTreeMap<String, u16>,
}

impl Ports {
    /// Loads the saved ports. There are none without a data directory, or in a new one.
    pub(crate) fn load(folder: Option<&Path>) -> Self {
        let file = folder.map(|folder| folder.join("ports.json"));
        let text = file.as_ref().and_then(|file| std::fs::read(file).ok());
        let assigned = text.and_then(|text| serde_json::from_slice(&text).ok()).unwrap_or_default();
        Self { file, assigned }
    }

    /// Binds the `fixed` port if there is one. Otherwise tries the broker's previous port, and then any free port.
    pub(crate) async fn listen(
        &mut self,
        broker: i32,
        listener: &str,
        fixed: Option<u16>,
    ) -> Result<TcpListener, Error> {
        let key = format!("{broker}/{listener}");
        let bind_error = |port: u16| move |source| Error::Port { broker, port, source };
        let socket = match (fixed, self.assigned.get(&key)) {
            (Some(port), _) => bind(port).await.map_err(bind_error(port))?,
            (None, Some(port)) => match bind(*port).await {
                Ok(socket) => socket,
                Err(_) => bind(0).await.map_err(bind_error(0))?,
            },
            (None, None) => bind(0).await.map_err(bind_error(0))?,
        };
        let port = socket.local_addr().map_err(bind_error(fixed.unwrap_or(0)))?.port();
        self.assigned.insert(key, port);
        Ok(socket)
    }

    /// Saves the ports in the data directory.
    pub(crate) fn save(&self) -> Result<(), Error> {
        let Some(file) = &self.file else { return Ok(()) };
        let folder = file.parent().unwrap_or(file).to_owned();
        let written = std::fs::create_dir_all(&folder)
            .and_then(|()| std::fs::write(file, serde_json::to_vec(&self.assigned).map_err(std::io::Error::other)?));
        written.map_err(|source| Error::Folder { folder, source })
    }
}

async fn bind(port: u16) -> std::io::Result<TcpListener> {
    host::current().check_wildcard_listener(port)?;
    TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, port))).await
}
