//! A running service: what it says, what its HTTP port answers, and how it ends.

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

/// Which service this binary is, where it is one.
pub(crate) const ROLE: &str = "SERVICE_ROLE";

/// A service as a process of its own. Dropping it kills it.
pub(crate) struct Service {
    child: Child,
    said: Arc<Mutex<String>>,
    /// They end when it has.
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

    /// Everything that it has said so far.
    pub(crate) fn said(&self) -> String {
        self.said.lock().expect("nobody panics with it").clone()
    }

    /// Waits until it has said `text` as often as `times`.
    #[track_caller]
    pub(crate) fn wait_for(&self, text: &str, times: usize) {
        poll::until(&format!("the service says {text:?}"), 60, || {
            let said = self.said();
            if said.matches(text).count() >= times { Ok(()) } else { Err(said) }
        });
    }

    /// Its HTTP port, as `host:port`.
    pub(crate) fn address(&self) -> Result<String, String> {
        let said = self.said();
        let address = said.split("listening on http://").nth(1).and_then(|rest| rest.split_whitespace().next());
        address.map(str::to_owned).ok_or_else(|| format!("no port yet: {said}"))
    }

    /// Where a path of its HTTP port is.
    fn url(&self, path: &str) -> Result<String, String> {
        Ok(format!("http://{}{path}", self.address()?))
    }

    /// What it answers at a path of its HTTP port.
    pub(crate) fn get(&self, path: &str) -> Result<String, String> {
        let url = self.url(path)?;
        let mut answer = agent(5).get(&url).call().map_err(|error| format!("{url}: {error}"))?;
        answer.body_mut().read_to_string().map_err(|error| error.to_string())
    }

    /// The status and the JSON that it answers to JSON.
    #[track_caller]
    pub(crate) fn post(&self, path: &str, body: &Value) -> (u16, Value) {
        let url = self.url(path).expect("it has a port");
        let mut answer = agent(30).post(&url).send_json(body).expect("it answers");
        (answer.status().as_u16(), answer.body_mut().read_json().expect("it answers with JSON"))
    }

    /// Waits until `/ready` answers what `is_expected` holds for.
    #[track_caller]
    pub(crate) fn ready_until(&self, what: &str, is_expected: impl Fn(&Value) -> bool) -> Value {
        poll::until(what, 60, || {
            let answer = self.get("/ready")?;
            let ready: Value = serde_json::from_str(&answer).map_err(|error| format!("{error}: {answer}"))?;
            if is_expected(&ready) { Ok(ready) } else { Err(format!("{answer}{}", self.said())) }
        })
    }

    /// Waits until it does its work.
    #[track_caller]
    pub(crate) fn wait_ready(&self) {
        self.ready_until("the service is ready", |ready| ready["ready"] == true);
    }

    /// The most memory that it has had.
    pub(crate) fn most_megabytes(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).expect("it runs");
        let line = status.lines().find(|line| line.starts_with("VmHWM:")).expect("memory is accounted");
        let kilobytes: u64 = line.split_whitespace().nth(1).and_then(|text| text.parse().ok()).expect("it is a number");
        kilobytes / 1024
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("it runs");
    }

    /// Asks it to end as a supervisor does, and gives the exit code.
    #[track_caller]
    pub(crate) fn end(mut self) -> i32 {
        self.signal(Signal::TERM);
        self.wait_end()
    }

    /// Asks it to end, claims that it ends well, and gives everything that it has said.
    #[track_caller]
    pub(crate) fn end_well(mut self) -> String {
        self.signal(Signal::TERM);
        assert_eq!(self.wait_end(), 0, "{}", self.last_words());
        self.last_words()
    }

    /// Whether it has ended by itself.
    pub(crate) fn has_ended(&mut self) -> bool {
        self.child.try_wait().expect("it can be waited for").is_some()
    }

    /// Kills it as `kill -9` does, and gives everything that it has said.
    pub(crate) fn kill(mut self) -> String {
        self.child.kill().expect("it can be killed");
        self.child.wait().expect("it ends");
        self.last_words()
    }

    /// Everything that it has said, once it has ended.
    pub(crate) fn last_words(&mut self) -> String {
        for listener in self.listeners.iter_mut().filter_map(Option::take) {
            listener.join().expect("listening does not fail");
        }
        self.said()
    }

    /// Waits until it has ended by itself, and gives the exit code; after a signal, the negative of its number.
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

/// A client that waits for so many seconds.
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
