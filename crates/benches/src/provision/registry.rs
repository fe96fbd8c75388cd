//! The registry of a cluster, as `topology registry serve`.

use std::process::{Child, Stdio};

use topology_bench::cli;
use topology_bench::contender::Contender;
use topology_tests::{poll, ports};

/// A registry that is ready; it ends with this value.
pub(crate) struct Registry {
    process: Child,
    pub(crate) url: String,
}

impl Registry {
    pub(crate) fn start(cluster: &Contender) -> Self {
        let address = ports::free_address();
        let process = cli::command()
            .args(["registry", "serve", "--bootstrap-servers", &cluster.servers, "--listen", &address.to_string()])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("the binary starts");
        let registry = Self { process, url: format!("http://{address}") };
        let ready = format!("{}/health/ready", registry.url);
        poll::until("the registry", 60, || ureq::get(&ready).call().map(drop).map_err(|error| error.to_string()));
        registry
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
