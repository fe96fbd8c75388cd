//! Runs a service as a child process, with access to its output, its HTTP port and its exit code.

use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use topology_tests::poll;

use crate::admin::Servers;

/// The variable that makes this binary run as a service, and names that service.
pub(crate) const ROLE: &str = "SERVICE_ROLE";

/// A service in a child process, which is killed on drop.
pub(crate) struct Service {
    child: Child,
    said: Arc<Mutex<String>>,
    /// The threads that collect stdout and stderr. They finish when the process exits.
    listeners: [Option<JoinHandle<()>>; 2],
}

impl Service {
    pub(crate) fn start(role: &str, cluster: &dyn Servers, environment: &[(&str, &str)]) -> Self {
        let program = std::env::current_exe().expect("this binary has a path");
        Self::start_program(&program, cluster, &[&[(ROLE, role)], environment].concat())
    }

    /// Starts the executable of a generated service.
    pub(crate) fn start_program(program: &Path, cluster: &dyn Servers, environment: &[(&str, &str)]) -> Self {
        Self::start_command(&mut Command::new(program), cluster, environment)
    }

    /// Starts an executable with arguments.
    pub(crate) fn start_command(command: &mut Command, cluster: &dyn Servers, environment: &[(&str, &str)]) -> Self {
        let is_setting = |name: &str| name.starts_with("TOPOLOGY_") || name.starts_with("OTEL_");
        for (name, _) in std::env::vars_os().filter(|(name, _)| is_setting(&name.to_string_lossy())) {
            command.env_remove(name);
        }
        command.env("TOPOLOGY_BOOTSTRAP_SERVERS", cluster.servers()).env("TOPOLOGY_MAX_PRODUCER_DELAY", "5s");
        command.envs(environment.iter().chain(cluster.variables()).copied());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("the service starts");
        let said = Arc::default();
        let stdout = collect(child.stdout.take().expect("it is piped"), &said);
        let stderr = collect(child.stderr.take().expect("it is piped"), &said);
        Self { child, said, listeners: [Some(stdout), Some(stderr)] }
    }

    /// The lines of stdout and stderr so far.
    pub(crate) fn said(&self) -> String {
        self.said.lock().expect("nobody panics with it").clone()
    }

    /// Waits until the output contains `text` at least `times` times.
    #[track_caller]
    pub(crate) fn wait_for(&self, text: &str, times: usize) {
        poll::until(&format!("the service says {text:?}"), 60, || {
            let said = self.said();
            if said.matches(text).count() >= times { Ok(()) } else { Err(said) }
        });
    }

    /// The address of the HTTP port, as `host:port`.
    pub(crate) fn address(&self) -> Result<String, String> {
        let said = self.said();
        let address = said.split("listening on http://").nth(1).and_then(|rest| rest.split_whitespace().next());
        address.map(str::to_owned).ok_or_else(|| format!("no port yet: {said}"))
    }

    fn url(&self, path: &str) -> Result<String, String> {
        Ok(format!("http://{}{path}", self.address()?))
    }

    /// Sends a GET request to the HTTP port, and returns the body of the response.
    pub(crate) fn get(&self, path: &str) -> Result<String, String> {
        let url = self.url(path)?;
        let mut answer = agent(5).get(&url).call().map_err(|error| format!("{url}: {error}"))?;
        answer.body_mut().read_to_string().map_err(|error| error.to_string())
    }

    /// Posts JSON to the HTTP port, and returns the status and the body of the response.
    #[track_caller]
    pub(crate) fn post(&self, path: &str, body: &Value) -> (u16, Value) {
        let url = self.url(path).expect("it has a port");
        let mut answer = agent(30).post(&url).send_json(body).expect("it answers");
        (answer.status().as_u16(), answer.body_mut().read_json().expect("it answers with JSON"))
    }

    /// Polls `/ready` until `is_expected` accepts the response, and returns that response.
    #[track_caller]
    pub(crate) fn ready_until(&self, what: &str, is_expected: impl Fn(&Value) -> bool) -> Value {
        poll::until(what, 60, || {
            let answer = self.get("/ready")?;
            let ready: Value = serde_json::from_str(&answer).map_err(|error| format!("{error}: {answer}"))?;
            if is_expected(&ready) { Ok(ready) } else { Err(format!("{answer}{}", self.said())) }
        })
    }

    /// Waits until `/ready` reports that the service is ready.
    #[track_caller]
    pub(crate) fn wait_ready(&self) {
        self.ready_until("the service is ready", |ready| ready["ready"] == true);
    }

    /// The peak resident memory of the process.
    pub(crate) fn most_megabytes(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).expect("it runs");
        let line = status.lines().find(|line| line.starts_with("VmHWM:")).expect("memory is accounted");
        let kilobytes: u64 = line.split_whitespace().nth(1).and_then(|text| text.parse().ok()).expect("it is a number");
        kilobytes / 1024
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("it runs");
    }

    /// Sends SIGTERM, as a supervisor does, and returns the exit code.
    #[track_caller]
    pub(crate) fn end(mut self) -> i32 {
        self.signal(Signal::TERM);
        self.wait_end()
    }

    /// Sends SIGTERM, asserts that the exit code is 0, and returns the complete output.
    #[track_caller]
    pub(crate) fn end_well(mut self) -> String {
        self.signal(Signal::TERM);
        assert_eq!(self.wait_end(), 0, "{}", self.last_words());
        self.last_words()
    }

    pub(crate) fn has_ended(&mut self) -> bool {
        self.child.try_wait().expect("it can be waited for").is_some()
    }

    /// Kills the process with SIGKILL, and returns the complete output.
    pub(crate) fn kill(mut self) -> String {
        self.child.kill().expect("it can be killed");
        self.child.wait().expect("it ends");
        self.last_words()
    }

    /// The complete output. Blocks until the process has exited.
    pub(crate) fn last_words(&mut self) -> String {
        for listener in self.listeners.iter_mut().filter_map(Option::take) {
            listener.join().expect("listening does not fail");
        }
        self.said()
    }

    /// Waits for the process to exit. Returns the exit code, or the negated number of the signal that killed it.
    #[track_caller]
    pub(crate) fn wait_end(&mut self) -> i32 {
        let status = poll::until("the service ends", 60, || {
            self.child.try_wait().map_err(|error| error.to_string())?.ok_or_else(|| self.said())
        });
        // The caller may inspect the output next, and the threads that collect it can lag behind.
        self.last_words();
        status.code().unwrap_or_else(|| -status.signal().unwrap_or(1))
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// An HTTP client with this timeout.
fn agent(seconds: u64) -> ureq::Agent {
    let config = ureq::Agent::config_builder().http_status_as_error(false);
    config.timeout_global(Some(std::time::Duration::from_secs(seconds))).build().into()
}

fn collect(pipe: impl Read + Send + 'static, said: &Arc<Mutex<String>>) -> JoinHandle<()> {
    let said = Arc::clone(said);
    thread::spawn(move || {
        for line in BufReader::new(pipe).lines().map_while(Result::ok) {
            let mut said = said.lock().expect("nobody panics with it");
            said.push_str(&line);
            said.push('\n');
        }
    })
}
