//! Runs the containers and units of an export as local processes, with only the arguments, variables and files that it specifies.
//!
//! Each process gets its own directory in place of a file system, and a free loopback port in place of a network.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use crate::kafka::Kafka;
use crate::process::ChildGuard;
use crate::registry::Registry;
use crate::{binary, poll, ports};

/// The configuration of one process in an export.
#[derive(Clone, Debug, Default)]
pub struct Specification {
    /// The arguments of the entrypoint.
    pub arguments: Vec<String>,
    /// The environment variables.
    pub variables: BTreeMap<String, String>,
    /// The mounted directories, each with its files.
    pub directories: BTreeMap<String, Vec<(String, String)>>,
}

/// A local process with its own directory, port and log file. It is killed when it is dropped.
#[derive(Debug)]
pub struct Process {
    child: ChildGuard,
    root: TempDir,
    port: u16,
}

/// A string of an export; empty if it is absent.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// A list of an export; empty if it is absent.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl Specification {
    /// The container of a workload. `stored` returns a key of a Secret or of a `ConfigMap` that is not among `resources`.
    pub fn of_workload(workload: &Value, resources: &[Value], stored: &dyn Fn(&str, &str) -> String) -> Self {
        let pod = &workload["spec"]["template"]["spec"];
        let container = &pod["containers"][0];
        let variable = |variable: &Value| {
            let value = match (variable["value"].as_str(), variable["valueFrom"].get("secretKeyRef")) {
                (Some(literal), _) => literal.replace("$$", "$"),
                (None, Some(secret)) => stored(text(&secret["name"]), text(&secret["key"])),
                (None, None) => format!("{}-0", text(&workload["metadata"]["name"])),
            };
            (text(&variable["name"]).to_owned(), value)
        };
        let files = |volume: &Value| {
            let source = volume.get("secret").unwrap_or(&volume["configMap"]);
            let name = text(source.get("secretName").unwrap_or(&source["name"]));
            let exported = resources.iter().filter(|resource| resource["metadata"]["name"] == name);
            let exported = exported.filter_map(|resource| resource["data"].as_object()).flatten();
            let listed = items(&source["items"]).iter();
            let listed = listed.map(|item| (text(&item["path"]).to_owned(), stored(name, text(&item["key"]))));
            exported.map(|(name, content)| (name.clone(), text(content).to_owned())).chain(listed).collect::<Vec<_>>()
        };
        let mounts = items(&container["volumeMounts"]).iter().map(|mount| {
            let volume = items(&pod["volumes"]).iter().find(|volume| volume["name"] == mount["name"]);
            (text(&mount["mountPath"]).to_owned(), volume.map_or_default(files))
        });
        let arguments = items(&container["command"]).iter().skip(1).chain(items(&container["args"]));
        Self {
            arguments: arguments.map(|word| text(word).to_owned()).collect(),
            variables: items(&container["env"]).iter().map(variable).collect(),
            directories: mounts.collect(),
        }
    }

    /// Starts the entrypoint in a working directory. `hosts` replaces the addresses of the deployment with local ones.
    ///
    /// Panics if a variable has an address that is not local after the replacement.
    pub fn start(&self, program: &Path, directory: &Path, hosts: &[(&str, &str)]) -> Process {
        let (root, [port]) = (tempfile::tempdir().expect("a temporary directory can be created"), ports::free());
        let local = |value: &str| match value {
            "--listen=0.0.0.0" => "--listen=127.0.0.1".to_owned(),
            "--port=8090" => format!("--port={port}"),
            path if path.starts_with('/') => format!("{}{path}", root.path().display()),
            _ => hosts.iter().fold(value.to_owned(), |value, (host, local)| value.replace(host, local)),
        };
        for (directory, files) in &self.directories {
            let directory = PathBuf::from(local(directory));
            fs::create_dir_all(&directory).expect("the directory is writable");
            for (name, content) in files {
                fs::write(directory.join(name), content).expect("the directory is writable");
            }
        }
        let mut command = Command::new(program);
        command.current_dir(directory).env_clear().env("PATH", std::env::var_os("PATH").unwrap_or_default());
        for (name, value) in &self.variables {
            let value = if name == "TOPOLOGY_HTTP_LISTEN" { format!("127.0.0.1:{port}") } else { local(value) };
            let is_address = name.ends_with("_SERVERS") || value.contains("://");
            assert!(!is_address || value.split(',').all(|one| one.contains("127.0.0.1:")), "{name} is {value}");
            command.env(name, value);
        }
        Process::spawn_in(command.args(self.arguments.iter().map(|word| local(word))), root, port)
    }
}

impl Process {
    /// Starts a server that is not part of an export.
    pub fn spawn(command: &mut Command, port: u16) -> Self {
        Self::spawn_in(command, tempfile::tempdir().expect("a temporary directory can be created"), port)
    }

    /// Starts an instance of a service that `topology build` has built. It logs in as `user`, with the password `secret`.
    pub fn instance(service: &str, user: &str, kafka: &Kafka, registry: &Registry) -> Self {
        let [port] = ports::free();
        let mut command = Command::new(Path::new(&binary::target()).join("debug").join(service));
        command.env_clear().envs([
            ("TOPOLOGY_BOOTSTRAP_SERVERS", kafka.sasl_addresses()[0].as_str()),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", &registry.url),
            ("TOPOLOGY_HTTP_LISTEN", &format!("127.0.0.1:{port}")),
            ("TOPOLOGY_INSTANCE", &port.to_string()),
            ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext"),
            ("TOPOLOGY_SASL_MECHANISM", "PLAIN"),
            ("TOPOLOGY_SASL_USERNAME", user),
            ("TOPOLOGY_SASL_PASSWORD", "secret"),
        ]);
        Self::spawn(&mut command, port)
    }

    /// Waits until a service is ready.
    #[track_caller]
    pub fn wait_until_ready(&self) {
        self.wait_for("/ready", "", |_| true);
    }

    fn spawn_in(command: &mut Command, root: TempDir, port: u16) -> Self {
        let log = || {
            File::options().create(true).append(true).open(root.path().join("log")).expect("the directory is writable")
        };
        Self { child: ChildGuard::spawn(command.stdin(Stdio::null()).stdout(log()).stderr(log())), root, port }
    }

    /// Its `host:port`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Its output so far.
    pub fn log(&self) -> String {
        fs::read_to_string(self.root.path().join("log")).unwrap_or_default()
    }

    /// Whether it has exited.
    pub fn has_exited(&mut self) -> bool {
        self.child.try_wait().is_some()
    }

    /// Sends a signal.
    pub fn signal(&self, signal: Signal) {
        self.child.signal(signal);
    }

    /// Waits until it exits, and returns whether it succeeded.
    pub fn succeeds(&mut self) -> bool {
        poll::until("the process exits", 120, || self.child.try_wait().ok_or_else(|| self.log())).success()
    }

    /// Requests a path with a bearer token. Any status other than a success is an error.
    pub fn get(&self, path: &str, token: &str) -> Result<String, ureq::Error> {
        let request = ureq::get(format!("http://{}{path}", self.address()));
        request.header("Authorization", format!("Bearer {token}")).call()?.body_mut().read_to_string()
    }

    /// Waits until the response for a path is as expected, and returns it.
    #[track_caller]
    pub fn wait_for(&self, path: &str, token: &str, is_expected: impl Fn(&str) -> bool) -> String {
        poll::until(path, 90, || match self.get(path, token) {
            Ok(body) if is_expected(&body) => Ok(body),
            other => Err(format!("{other:?}\n{}", self.log())),
        })
    }
}
