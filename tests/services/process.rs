//! Runs a service as a child process, with access to its output, its HTTP port and its exit code.

use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, LazyLock, Mutex};
use std::thread::{self, JoinHandle};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use topology_tests::network::{Delays, Network};
use topology_tests::poll;

use crate::admin::Servers;

/// The variable that makes this binary run as a service, and names that service.
pub(crate) const ROLE: &str = "SERVICE_ROLE";

/// The network between services and their brokers, if `TOPOLOGY_TEST_RTT` sets a round-trip time.
static NETWORK: LazyLock<Option<Network>> = LazyLock::new(|| {
    let milliseconds =
        std::env::var("TOPOLOGY_TEST_RTT").ok()?.parse().expect("TOPOLOGY_TEST_RTT is a number of milliseconds");
    Some(Network::new(Delays::round_trip_ms(milliseconds)))
});

/// A service in a child process, which is killed on drop.
pub(crate) struct Service {
    child: Child,
    output: Arc<Mutex<String>>,
    /// The threads that collect stdout and stderr. They finish when the process exits.
    collectors: [Option<JoinHandle<()>>; 2],
}

impl Service {
    pub(crate) fn start(role: &str, cluster: &dyn Servers, environment: &[(&str, &str)]) -> Self {
        let program = std::env::current_exe().expect("this binary has a path");
        Self::start_program(&program, cluster, &[&[(ROLE, role)], environment].concat())
    }

    pub(crate) fn start_program(program: &Path, cluster: &dyn Servers, environment: &[(&str, &str)]) -> Self {
        Self::start_command(&mut Command::new(program), cluster, environment)
    }

    /// Starts a command line, which replaces its shell and so receives the signals.
    pub(crate) fn start_shell(line: &str, cluster: &dyn Servers, environment: &[(&str, &str)]) -> Self {
        Self::start_command(Command::new("sh").arg("-c").arg(format!("exec {line}")), cluster, environment)
    }

    pub(crate) fn start_command(command: &mut Command, cluster: &dyn Servers, environment: &[(&str, &str)]) -> Self {
        let is_setting = |name: &str| name.starts_with("TOPOLOGY_") || name.starts_with("OTEL_");
        for (name, _) in std::env::vars_os().filter(|(name, _)| is_setting(&name.to_string_lossy())) {
            command.env_remove(name);
        }
        let servers = NETWORK.as_ref().map_or_else(|| cluster.servers(), |network| network.kafka(&cluster.servers()));
        command.env("TOPOLOGY_BOOTSTRAP_SERVERS", servers).env("TOPOLOGY_MAX_PRODUCER_DELAY", "5s");
        command.envs(environment.iter().chain(cluster.variables()).copied());
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().expect("the service starts");
        let output = Arc::default();
        let stdout = collect(child.stdout.take().expect("stdout is piped"), &output);
        let stderr = collect(child.stderr.take().expect("stderr is piped"), &output);
        Self { child, output, collectors: [Some(stdout), Some(stderr)] }
    }

    /// The lines of stdout and stderr so far.
    pub(crate) fn output(&self) -> String {
        self.output.lock().expect("the lock is not poisoned").clone()
    }

    /// Waits until the output contains `text` at least `times` times.
    #[track_caller]
    pub(crate) fn wait_for(&self, text: &str, times: usize) {
        poll::until(&format!("the service prints {text:?}"), 60, || {
            let output = self.output();
            if output.matches(text).count() >= times { Ok(()) } else { Err(output) }
        });
    }

    /// The address of the HTTP port, as `host:port`.
    pub(crate) fn address(&self) -> Result<String, String> {
        let output = self.output();
        let address = output.split("listening on http://").nth(1).and_then(|rest| rest.split_whitespace().next());
        address.map(str::to_owned).ok_or_else(|| format!("no port yet: {output}"))
    }

    fn url(&self, path: &str) -> Result<String, String> {
        Ok(format!("http://{}{path}", self.address()?))
    }

    /// Sends a GET request to the HTTP port, and returns the body of the response.
    pub(crate) fn get(&self, path: &str) -> Result<String, String> {
        let url = self.url(path)?;
        let mut response = agent(5).get(&url).call().map_err(|error| format!("{url}: {error}"))?;
        response.body_mut().read_to_string().map_err(|error| error.to_string())
    }

    /// Posts JSON to the HTTP port, and returns the status and the body of the response.
    #[track_caller]
    pub(crate) fn post(&self, path: &str, body: &Value) -> (u16, Value) {
        let url = self.url(path).expect("the service listens");
        let mut response = agent(30).post(&url).send_json(body).expect("the service responds");
        (response.status().as_u16(), response.body_mut().read_json().expect("the response is JSON"))
    }

    /// Polls `/ready` until `is_expected` accepts the response, and returns that response.
    #[track_caller]
    pub(crate) fn ready_until(&self, what: &str, is_expected: impl Fn(&Value) -> bool) -> Value {
        poll::until(what, 60, || {
            let response = self.get("/ready").map_err(|error| format!("{error}\n{}", self.output()))?;
            let ready: Value = serde_json::from_str(&response).map_err(|error| format!("{error}: {response}"))?;
            if is_expected(&ready) { Ok(ready) } else { Err(format!("{response}{}", self.output())) }
        })
    }

    #[track_caller]
    pub(crate) fn wait_ready(&self) {
        self.ready_until("the service is ready", |ready| ready["ready"] == true);
    }

    /// The peak resident memory of the process.
    pub(crate) fn peak_megabytes(&self) -> u64 {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).expect("the process is running");
        let line = status.lines().find(|line| line.starts_with("VmHWM:")).expect("the status has the peak memory");
        let kilobytes: u64 =
            line.split_whitespace().nth(1).and_then(|text| text.parse().ok()).expect("the value is a number");
        kilobytes / 1024
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("the process is running");
    }

    /// Sends SIGTERM, as a supervisor does, and returns the exit code.
    #[track_caller]
    pub(crate) fn terminate(mut self) -> i32 {
        self.signal(Signal::TERM);
        self.wait_exit()
    }

    /// Sends SIGTERM, asserts that the exit code is 0, and returns the complete output.
    #[track_caller]
    pub(crate) fn stop(mut self) -> String {
        self.signal(Signal::TERM);
        assert_eq!(self.wait_exit(), 0, "{}", self.final_output());
        self.final_output()
    }

    pub(crate) fn has_exited(&mut self) -> bool {
        self.child.try_wait().expect("the process can be waited for").is_some()
    }

    /// Kills the process with SIGKILL, and returns the complete output.
    pub(crate) fn kill(mut self) -> String {
        self.child.kill().expect("the process can be killed");
        self.child.wait().expect("the process exits");
        self.final_output()
    }

    /// The complete output. Blocks until the process has exited.
    pub(crate) fn final_output(&mut self) -> String {
        for collector in self.collectors.iter_mut().filter_map(Option::take) {
            collector.join().expect("the collector thread does not panic");
        }
        self.output()
    }

    /// Waits for the process to exit. Returns the exit code, or the negated number of the signal that killed it.
    #[track_caller]
    pub(crate) fn wait_exit(&mut self) -> i32 {
        self.wait_exit_within(60)
    }

    #[track_caller]
    pub(crate) fn wait_exit_within(&mut self, seconds: u64) -> i32 {
        let status = poll::until("the service exits", seconds, || {
            self.child.try_wait().map_err(|error| error.to_string())?.ok_or_else(|| self.output())
        });
        // The caller may inspect the output next, and the threads that collect it can lag behind.
        self.final_output();
        status.code().unwrap_or_else(|| -status.signal().unwrap_or(1))
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

fn agent(seconds: u64) -> ureq::Agent {
    let config = ureq::Agent::config_builder().http_status_as_error(false);
    config.timeout_global(Some(std::time::Duration::from_secs(seconds))).build().into()
}

fn collect(pipe: impl Read + Send + 'static, output: &Arc<Mutex<String>>) -> JoinHandle<()> {
    let output = Arc::clone(output);
    thread::spawn(move || {
        for line in BufReader::new(pipe).lines().map_while(Result::ok) {
            let mut output = output.lock().expect("the lock is not poisoned");
            output.push_str(&line);
            output.push('\n');
        }
    })
}
