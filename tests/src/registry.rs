//! Runs the schema registry as a child process, and sends it requests.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::NamedTempFile;

use crate::process::ChildGuard;
use crate::{binary, poll, ports};

/// The media type that Confluent's clients send.
pub const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// A running `topology registry serve`.
#[derive(Debug)]
pub struct Registry {
    /// The address on which it listens.
    pub address: SocketAddr,
    /// The same address as an `http://` URL, without a trailing slash.
    pub url: String,
    /// Its process.
    pub process: ChildGuard,
    command: Command,
    log: NamedTempFile,
}

impl Registry {
    /// Like [`spawn`](Self::spawn) without flags, and waits until the registry is ready.
    pub fn start(servers: &str) -> Self {
        let registry = Self::spawn(servers, &[]);
        registry.wait_ready();
        registry
    }

    /// Starts a registry for the cluster at `servers`, on a free port. It does not wait for the registry.
    pub fn spawn(servers: &str, flags: &[&str]) -> Self {
        Self::spawn_at(ports::free_address(), servers, flags, &[])
    }

    /// Like [`spawn`](Self::spawn), at this address and with additional environment variables.
    pub fn spawn_at(address: SocketAddr, servers: &str, flags: &[&str], variables: &[(&str, &str)]) -> Self {
        let log = NamedTempFile::new().expect("a temporary file can be created");
        let mut command = binary::command();
        command.args(["registry", "serve", "--bootstrap-servers", servers, "--listen", &address.to_string()]);
        command.args(flags).envs(variables.iter().copied());
        command.stdout(Stdio::null()).stderr(log.as_file().try_clone().expect("the file handle can be cloned"));
        Self { address, url: format!("http://{address}"), process: ChildGuard::spawn(&mut command), command, log }
    }

    /// Starts the registry again with the same address and flags, and appends to its log. It is killed first if it is running.
    pub fn restart(&mut self) {
        self.process.kill();
        self.process = ChildGuard::spawn(&mut self.command);
    }

    /// Waits until the registry accepts connections, which also works if it serves TLS.
    #[track_caller]
    pub fn wait_listening(&self) {
        poll::until("the registry listens", 60, || {
            TcpStream::connect(self.address).map(drop).map_err(|error| format!("{error}\n{}", self.log()))
        });
    }

    /// Waits until the registry has read its topic.
    #[track_caller]
    pub fn wait_ready(&self) {
        self.wait_for("/health/ready", 60);
    }

    /// Waits up to `seconds` until a `GET` of this path succeeds.
    #[track_caller]
    pub fn wait_for(&self, path: &str, seconds: u64) {
        poll::until(&format!("the registry serves {path}"), seconds, || {
            match request("GET", &self.endpoint(path), None) {
                Ok((200, _)) => Ok(()),
                other => Err(format!("{other:?}\n{}", self.log())),
            }
        });
    }

    /// Waits up to `seconds` until the registry exits by itself, and returns its exit code.
    #[track_caller]
    pub fn wait_exit(&mut self, seconds: u64) -> i32 {
        poll::until("the registry exits", seconds, || {
            let status = self.process.try_wait();
            status.and_then(|status| status.code()).ok_or_else(|| format!("{status:?}\n{}", self.log()))
        })
    }

    /// Everything that the registry has written to stderr so far.
    pub fn log(&self) -> String {
        fs::read_to_string(self.log.path()).unwrap_or_default()
    }

    /// The URL of a path.
    pub fn endpoint(&self, path: &str) -> String {
        format!("{}{path}", self.url)
    }

    /// Sends a request, asserts that its status is 200, and returns the body of the response.
    #[track_caller]
    pub fn send(&self, method: &str, path: &str, body: Option<&Value>) -> Value {
        let (status, response) = request(method, &self.endpoint(path), body).expect("the registry responds");
        assert_eq!(status, 200, "{method} {path}: {response}\n{}", self.log());
        response
    }

    /// Like [`send`](Self::send), for a `GET`.
    #[track_caller]
    pub fn get(&self, path: &str) -> Value {
        self.send("GET", path, None)
    }

    /// Registers an Avro schema, and returns its id.
    #[track_caller]
    pub fn register(&self, subject: &str, schema: &str) -> u64 {
        let response = self.send("POST", &format!("/subjects/{subject}/versions"), Some(&json!({ "schema": schema })));
        response["id"].as_u64().expect("the id is a number")
    }
}

/// Sends a `GET` or a `DELETE`, or a `PUT` or a `POST` with a body. Returns the status and the body of the response.
///
/// A body that is not JSON is returned as a string. It fails only if there is no complete response.
pub fn request(method: &str, url: &str, body: Option<&Value>) -> Result<(u16, Value), String> {
    let config = ureq::Agent::config_builder().http_status_as_error(false).timeout_global(Some(REQUEST_TIMEOUT));
    let agent = config.build().new_agent();
    let response = match (method, body) {
        ("GET", _) => agent.get(url).call(),
        ("DELETE", _) => agent.delete(url).call(),
        (_, Some(body)) => {
            let request = if method == "PUT" { agent.put(url) } else { agent.post(url) };
            request.header("content-type", MEDIA_TYPE).send(body.to_string().as_str())
        }
        (_, None) => panic!("{method} needs a body"),
    };
    let mut response = response.map_err(|error| error.to_string())?;
    let text = response.body_mut().read_to_string().map_err(|error| error.to_string())?;
    Ok((response.status().as_u16(), serde_json::from_str(&text).unwrap_or(Value::String(text))))
}
