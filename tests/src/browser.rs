//! A real browser: Chromium without a window, driven as its developer tools drive it.
//!
//! It speaks through pipes, so that there is no port to find, and it reaches nothing but this machine.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::poll;

/// The program; Debian has it in the package of the same name.
const PROGRAM: &str = "chromium";

/// The variable that says where the packages of `tests/peers/node` are.
const PACKAGES: &str = "TOPOLOGY_TEST_NODE";

/// Gives Chromium its pipes where it looks for them: as the files 3 and 4.
const PIPES: &str = "exec \"$0\" \"$@\" 3<&0 4>&1 >/dev/null";

/// The timeout of each request, which allows for other tests that run at the same time.
const PATIENCE: Duration = Duration::from_secs(90);

/// A browser with one page. It ends with this value.
#[derive(Debug)]
pub struct Browser {
    process: Child,
    commands: ChildStdin,
    messages: Receiver<Value>,
    session: Value,
    sent: u64,
    /// The addresses of everything that pages have asked for.
    pub requests: Vec<String>,
    /// What pages have complained about.
    pub complaints: Vec<String>,
    _profile: TempDir,
}

/// A file of the packages of `tests/peers/node`, as a program for [`Browser::evaluate`].
///
/// # Panics
///
/// If they are not installed.
pub fn package(file: &str) -> String {
    let packages = std::env::var(PACKAGES).expect(
        "TOPOLOGY_TEST_NODE names a folder with the packages of tests/peers/node; `cargo xtask test interop` sets it",
    );
    let file = std::path::Path::new(&packages).join("node_modules").join(file);
    std::fs::read_to_string(file).expect("the package is installed") + "\n; 0"
}

impl Browser {
    /// Starts it with an empty page.
    ///
    /// # Panics
    ///
    /// If it cannot be started.
    pub fn start() -> Self {
        let profile = tempfile::tempdir().expect("a temporary folder can be made");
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
        let answers = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let (sender, messages) = channel();
        std::thread::spawn(move || {
            for message in answers.split(0).map_while(Result::ok) {
                let message = serde_json::from_slice(&message).expect("Chromium writes JSON");
                if sender.send(message).is_err() {
                    break;
                }
            }
        });
        let (requests, complaints) = (Vec::new(), Vec::new());
        let mut browser = Self {
            process,
            commands,
            messages,
            session: Value::Null,
            sent: 0,
            requests,
            complaints,
            _profile: profile,
        };
        let page = browser.ask("Target.createTarget", &json!({ "url": "about:blank" }))["targetId"].clone();
        let attached = browser.ask("Target.attachToTarget", &json!({ "targetId": page, "flatten": true }));
        browser.session = attached["sessionId"].clone();
        for domain in ["Page", "Runtime", "Log", "Network"] {
            browser.ask(&format!("{domain}.enable"), &json!({}));
        }
        browser
    }

    /// Shows a page, whole.
    ///
    /// # Panics
    ///
    /// If it does not come.
    #[track_caller]
    pub fn open(&mut self, address: &str) {
        let answer = self.ask("Page.navigate", &json!({ "url": address }));
        assert!(answer["errorText"].is_null(), "{address}: {answer}");
        self.wait_until("true");
    }

    /// Waits until the page is whole and an expression holds in it; a click may be about to replace it.
    ///
    /// # Panics
    ///
    /// If it does not.
    #[track_caller]
    pub fn wait_until(&mut self, expression: &str) {
        let wanted = json!({ "expression": format!("document.readyState === 'complete' && ({expression})") });
        poll::until(expression, PATIENCE.as_secs(), || {
            let answer = self.answer("Runtime.evaluate", &wanted);
            if answer["result"]["result"]["value"] == true { Ok(()) } else { Err(answer.to_string()) }
        });
    }

    /// What an expression of JavaScript is in the page, once it is known.
    ///
    /// # Panics
    ///
    /// If it throws.
    #[track_caller]
    pub fn evaluate(&mut self, expression: &str) -> Value {
        let wanted = json!({ "expression": expression, "awaitPromise": true, "returnByValue": true });
        let answer = self.ask("Runtime.evaluate", &wanted);
        assert!(answer["exceptionDetails"].is_null(), "{answer:#}");
        answer["result"]["value"].clone()
    }

    /// Asks for something by its name in the protocol, and gives what it answers.
    ///
    /// # Panics
    ///
    /// If there is no answer, or an error.
    #[track_caller]
    pub fn ask(&mut self, method: &str, parameters: &Value) -> Value {
        let mut answer = self.answer(method, parameters);
        assert!(answer["error"].is_null(), "{method}: {answer:#}");
        answer["result"].take()
    }

    fn answer(&mut self, method: &str, parameters: &Value) -> Value {
        self.sent += 1;
        let mut message = json!({ "id": self.sent, "method": method, "params": parameters });
        if !self.session.is_null() {
            message["sessionId"] = self.session.clone();
        }
        self.commands.write_all(format!("{message}\0").as_bytes()).expect("Chromium runs");
        let sent = self.sent;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let message = self.messages.recv_timeout(left).unwrap_or_else(|error| panic!("{method}: {error}"));
            self.note(&message);
            if message["id"] == sent {
                return message;
            }
        }
    }

    /// Remembers what a page loads, and what it says is wrong.
    fn note(&mut self, message: &Value) {
        let told = &message["params"];
        match message["method"].as_str().unwrap_or_default() {
            "Network.requestWillBeSent" => {
                self.requests.push(told["request"]["url"].as_str().unwrap_or_default().to_owned());
            }
            "Runtime.exceptionThrown" => self.complaints.push(told["exceptionDetails"].to_string()),
            "Runtime.consoleAPICalled" => self.complaints.push(told["args"].to_string()),
            "Log.entryAdded" => self.complaints.push(told["entry"].to_string()),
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
