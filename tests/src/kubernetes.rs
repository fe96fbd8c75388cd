//! A real Kubernetes API server with etcd, and the controllers that a test asks for.
//!
//! No scheduler or container runtime runs; [`Kubelet`] stands in for them. `cargo xtask test soak` installs the programs,
//! and names their directory in `TOPOLOGY_TEST_KUBERNETES`.

mod kubelet;

use std::fs;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::deployed::Process;
use crate::{poll, ports};
pub use kubelet::{Image, Kubelet};

/// The servers are killed when it is dropped.
#[derive(Debug)]
pub struct ControlPlane {
    processes: Vec<Process>,
    tools: PathBuf,
    directory: TempDir,
}

impl ControlPlane {
    /// Starts the API server, and waits until it is ready.
    pub fn start() -> Self {
        let tools = std::env::var_os("TOPOLOGY_TEST_KUBERNETES").expect("`cargo xtask test soak` sets this variable");
        let directory = tempfile::tempdir().expect("a temporary directory");
        let mut server = Self { processes: Vec::new(), tools: tools.into(), directory };
        let [port, client, peer] = ports::free();
        let token = random_token();
        server.write("tokens.csv", &format!("{token},test,test,system:masters\n"));
        let cluster =
            json!({ "server": format!("https://127.0.0.1:{port}"), "certificate-authority": "apiserver.crt" });
        let config = json!({
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{ "name": "test", "cluster": cluster }],
            "users": [{ "name": "test", "user": { "token": token } }],
            "contexts": [{ "name": "test", "context": { "cluster": "test", "user": "test" } }],
            "current-context": "test",
        });
        server.write("kubeconfig", &config.to_string());
        let [client, peer] = [client, peer].map(|port| format!("http://127.0.0.1:{port}"));
        let etcd = format!(
            "exec etcd --listen-client-urls {client} --advertise-client-urls {client} --listen-peer-urls {peer} \
             --initial-advertise-peer-urls {peer} --initial-cluster default={peer}"
        );
        let api = format!(
            "openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out accounts.key && \
             openssl pkey -in accounts.key -pubout -out accounts.pub && \
             exec kube-apiserver --etcd-servers {client} --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \
             --secure-port {port} --cert-dir . --endpoint-reconciler-type none --token-auth-file tokens.csv \
             --service-account-issuer test --service-account-key-file accounts.pub \
             --service-account-signing-key-file accounts.key"
        );
        server.processes = [api, etcd].map(|script| Process::spawn(&mut server.shell(&script), port)).into();
        poll::until("the API server is ready", 180, || {
            let is_ready =
                || server.shell("kubectl get --raw /readyz").output().is_ok_and(|output| output.status.success());
            let log = server.log();
            if log.contains("Serving securely") && is_ready() { Ok(()) } else { Err(log) }
        });
        server
    }

    /// Starts the controllers of workloads and volumes.
    pub fn start_controllers(&mut self) {
        let script = "exec kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false \
            --pvclaimbinder-sync-period 1s --flex-volume-plugin-dir plugins --controllers \
            garbagecollector,deployment,replicaset,statefulset,serviceaccount,persistentvolume-binder,pvc-protection";
        self.processes.insert(0, Process::spawn(&mut self.shell(script), 0));
    }

    /// The output of the controllers, or else of the API server.
    pub fn log(&self) -> String {
        self.processes[0].log()
    }

    /// The directory in which the programs are installed.
    pub fn tools(&self) -> &Path {
        &self.tools
    }

    /// The working directory of each [shell](Self::shell).
    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    /// Writes a file in the working directory.
    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.directory().join(name), text).expect("the file is writable");
    }

    /// A shell in which `kubectl` knows only this server, and Compose knows no Docker daemon.
    pub fn shell(&self, script: &str) -> Command {
        let (mut command, home) = (Command::new("/bin/sh"), self.directory());
        command.args(["-ec", script]).current_dir(home).env_clear().env("HOME", home);
        command
            .env("KUBECONFIG", home.join("kubeconfig"))
            .env("DOCKER_HOST", format!("unix://{}/none", home.display()));
        command.env("PATH", format!("{}/bin:/usr/bin:/bin", self.tools.display()));
        command
    }

    /// Runs a script, which must succeed, and returns its stdout.
    #[track_caller]
    pub fn run(&self, script: &str) -> String {
        let output = self.shell(script).output().expect("the shell starts");
        let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        assert!(output.status.success(), "{script}\n{stdout}{stderr}");
        stdout
    }

    /// The result of `kubectl get`; null if the resource does not exist.
    pub fn get(&self, arguments: &str) -> Value {
        serde_json::from_str(&self.run(&format!("kubectl get {arguments} --ignore-not-found -o json")))
            .unwrap_or_default()
    }
}

fn random_token() -> String {
    let mut bytes = [0; 16];
    fs::File::open("/dev/urandom").and_then(|mut file| file.read_exact(&mut bytes)).expect("the device is readable");
    format!("{:032x}", u128::from_le_bytes(bytes))
}
