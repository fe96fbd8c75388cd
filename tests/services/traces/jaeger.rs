//! Jaeger, a distribution of the OpenTelemetry Collector, as an OTLP/HTTP proxy.

use std::ffi::OsStr;
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};

use topology_tests::process::ChildGuard;
use topology_tests::{poll, ports};

/// A Jaeger process, which is killed on drop.
pub(super) struct Jaeger {
    pub(super) address: SocketAddr,
    _process: ChildGuard,
}

impl Jaeger {
    /// Jaeger runs without a queue, so it acknowledges a request only after `target` has.
    pub(super) fn start(program: &OsStr, target: &str) -> Self {
        let address = ports::free_address();
        let config = format!(
            "yaml:\n\
             receivers: {{ otlp: {{ protocols: {{ http: {{ endpoint: '{address}' }} }} }} }}\n\
             exporters: {{ otlphttp: {{ endpoint: '{target}', compression: none, sending_queue: {{ enabled: false }} }} }}\n\
             service:\n  \
               telemetry: {{ metrics: {{ level: none }}, logs: {{ level: warn }} }}\n  \
               pipelines: {{ traces: {{ receivers: [otlp], exporters: [otlphttp] }} }}\n"
        );
        let process = ChildGuard::spawn(Command::new(program).args(["--config", &config]).stdin(Stdio::null()));
        poll::until("Jaeger listens", 60, || TcpStream::connect(address).map_err(|error| error.to_string()));
        Self { address, _process: process }
    }
}
