//! Drives headless Chromium through the Chrome developer tools protocol.
//!
//! The protocol runs over pipes, so no port is needed. The browser can reach only `127.0.0.1`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::poll;

/// The executable, from the Debian package of the same name.
const PROGRAM: &str = "chromium";

/// The variable that names the directory in which the packages of `tests/peers/node` are installed.
const PACKAGES: &str = "TOPOLOGY_TEST_NODE";

/// A shell script that passes the pipes as file descriptors 3 and 4, where Chromium expects them.
const PIPES: &str = "exec \"$0\" \"$@\" 3<&0 4>&1 >/dev/null";

/// The timeout of each request, which allows for other tests that run at the same time.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(90);

/// A browser with one page. It is killed when it is dropped.
#[derive(Debug)]
pub struct Browser {
    process: Child,
    commands: ChildStdin,
    messages: Receiver<Value>,
    session: Value,
    sent: u64,
    /// The URLs that pages have requested.
    pub requests: Vec<String>,
    /// The exceptions, console messages and log entries of all pages.
    pub errors: Vec<String>,
    _profile: TempDir,
}

/// Reads a file of an installed package of `tests/peers/node`, as a script for [`Browser::evaluate`].
pub fn package(file: &str) -> String {
    let packages = std::env::var(PACKAGES)
        .expect("TOPOLOGY_TEST_NODE names a folder with the packages of tests/peers/node; `cargo xtask test` sets it");
    let file = std::path::Path::new(&packages).join("node_modules").join(file);
    std::fs::read_to_string(file).expect("the package is installed") + "\n; 0"
}

impl Browser {
    /// Starts the browser with an empty page.
    pub fn start() -> Self {
        let profile = tempfile::tempdir().expect("a temporary directory can be created");
        let mut command = Command::new("sh");
        command.args(["-c", PIPES, PROGRAM, "--headless", "--no-sandbox", "--remote-debugging-pipe", "--no-first-run"]);
        command.args([
            "--disable-gpu",
            "--disable-dev-shm-usage",
            "--disable-background-networking",
            "--no-proxy-server",
        ]);
        command.args(["--disable-component-update", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]);
        command.arg(format!("--user-data-dir={}", profile.path().display())).arg("about:blank");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut process = command.spawn().expect("the shell starts");
        let commands = process.stdin.take().expect("stdin is piped");
        let output = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let (sender, messages) = channel();
        std::thread::spawn(move || {
            for message in output.split(0).map_while(Result::ok) {
                let message = serde_json::from_slice(&message).expect("Chromium writes JSON");
                if sender.send(message).is_err() {
                    break;
                }
            }
        });
        let (requests, errors) = (Vec::new(), Vec::new());
        let mut browser =
            Self { process, commands, messages, session: Value::Null, sent: 0, requests, errors, _profile: profile };
        let page = browser.call("Target.createTarget", &json!({ "url": "about:blank" }))["targetId"].clone();
        let attached = browser.call("Target.attachToTarget", &json!({ "targetId": page, "flatten": true }));
        browser.session = attached["sessionId"].clone();
        for domain in ["Page", "Runtime", "Log", "Network"] {
            browser.call(&format!("{domain}.enable"), &json!({}));
        }
        browser
    }

    /// Navigates to a URL, and waits until the page has loaded.
    #[track_caller]
    pub fn open(&mut self, address: &str) {
        let response = self.call("Page.navigate", &json!({ "url": address }));
        assert!(response["errorText"].is_null(), "{address}: {response}");
        self.wait_until("true");
    }

    /// Waits until the page has loaded and `expression` is true in it. It polls, because a click may be about to
    /// replace the page.
    #[track_caller]
    pub fn wait_until(&mut self, expression: &str) {
        let parameters = json!({ "expression": format!("document.readyState === 'complete' && ({expression})") });
        poll::until(expression, REQUEST_TIMEOUT.as_secs(), || {
            let response = self.send("Runtime.evaluate", &parameters);
            if response["result"]["result"]["value"] == true { Ok(()) } else { Err(response.to_string()) }
        });
    }

    /// Evaluates a JavaScript expression in the page, and awaits the result if it is a promise. Panics if it throws.
    #[track_caller]
    pub fn evaluate(&mut self, expression: &str) -> Value {
        let parameters = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let response = self.call("Runtime.evaluate", &parameters);
        assert!(response["exceptionDetails"].is_null(), "{response:#}");
        response["result"]["value"].clone()
    }

    /// Calls a method of the protocol, and returns its result. Panics on an error or a timeout.
    #[track_caller]
    pub fn call(&mut self, method: &str, parameters: &Value) -> Value {
        let mut response = self.send(method, parameters);
        assert!(response["error"].is_null(), "{method}: {response:#}");
        response["result"].take()
    }

    fn send(&mut self, method: &str, parameters: &Value) -> Value {
        self.sent += 1;
        let mut message = json!({ "id": self.sent, "method": method, "params": parameters });
        if !self.session.is_null() {
            message["sessionId"] = self.session.clone();
        }
        self.commands.write_all(format!("{message}\0").as_bytes()).expect("Chromium runs");
        let sent = self.sent;
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let message = self.messages.recv_timeout(left).unwrap_or_else(|error| panic!("{method}: {error}"));
            self.record_event(&message);
            if message["id"] == sent {
                return message;
            }
        }
    }

    /// Records the requests and errors that an event reports.
    fn record_event(&mut self, message: &Value) {
        let parameters = &message["params"];
        match message["method"].as_str().unwrap_or_default() {
            "Network.requestWillBeSent" => {
                self.requests.push(parameters["request"]["url"].as_str().unwrap_or_default().to_owned());
            }
            "Runtime.exceptionThrown" => self.errors.push(parameters["exceptionDetails"].to_string()),
            "Runtime.consoleAPICalled" => self.errors.push(parameters["args"].to_string()),
            "Log.entryAdded" => self.errors.push(parameters["entry"].to_string()),
            _ => {}
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}
