//! Runs a schema registry with `topology registry serve`.

use std::process::Stdio;

use topology_tests::{poll, ports};

use crate::cli;
use crate::process::Process;

/// A running registry, which is killed when dropped.
#[derive(Debug)]
pub struct Registry {
    /// The base URL.
    pub url: String,
    _process: Process,
}

impl Registry {
    /// Starts a registry on a cluster, and waits until it is ready.
    pub fn start(bootstrap_servers: &str) -> Self {
        let address = ports::free_address().to_string();
        let mut command = cli::command();
        command.args(["registry", "serve", "--bootstrap-servers", bootstrap_servers, "--listen", &address]);
        let process = Process::spawn(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()));
        let url = format!("http://{address}");
        let ready = format!("{url}/health/ready");
        poll::until("the registry", 60, || ureq::get(&ready).call().map(drop).map_err(|error| error.to_string()));
        Self { url, _process: process }
    }
}
