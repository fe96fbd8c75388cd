//! The state that the tests of a scenario share: a copy of an example, and the `topology up` process that runs it.

use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use topology_tests::binary::{self, Outcome};
use topology_tests::up::Up;
use topology_tests::{poll, project};

/// The timeout, in seconds, for a cold build of the services and the start of the cluster.
pub(crate) const COLD_START_SECONDS: u64 = 900;

/// The directory that all shop scenarios share. A build in another directory would first clean the shop's packages.
pub(crate) const SHOP: &str = "live-shop";

/// The directory that all `parcels` scenarios share, for the same reason as [`SHOP`].
pub(crate) const PARCELS: &str = "live-parcels";

const WITH_CONSOLE: (&str, &str) = ("TOPOLOGY_NO_CONSOLE", "no");

/// A lower order rate than the default. Every order costs CPU time, and every audit reads it again.
const FEW_ORDERS: (&str, &str) = ("ORDERS_PER_SECOND", "3");

/// A project and its running system. The default is the shop, which is copied and started on first use.
#[derive(Debug, Default)]
pub(crate) struct Scenario {
    shop: Option<PathBuf>,
    up: Option<Up>,
    parcels: Option<Box<Scenario>>,
    /// The environment variables of `up`.
    environment: Vec<(&'static str, &'static str)>,
}

impl Scenario {
    /// A scenario for a system that is already running.
    pub(crate) fn new(shop: PathBuf, up: Up) -> Self {
        Self { shop: Some(shop), up: Some(up), ..Self::default() }
    }

    /// A shop with [`FEW_ORDERS`].
    pub(crate) fn with_few_orders() -> Self {
        Self { environment: vec![FEW_ORDERS], ..Self::default() }
    }

    /// The project directory. The shop is copied on first use.
    pub(crate) fn shop(&mut self) -> PathBuf {
        self.shop.get_or_insert_with(|| project::shop(SHOP)).clone()
    }

    /// The running system. It is started here if the test runs alone, or if an earlier test has stopped it.
    pub(crate) fn up(&mut self) -> &mut Up {
        let shop = self.shop();
        // The console runs until a test runs `up` again, which disables it.
        let environment = [&self.environment[..], &[WITH_CONSOLE]].concat();
        self.up.get_or_insert_with(|| wait_ready(Up::start_with(&shop, &["--allow-writes"], &environment)))
    }

    /// Takes the running system out of the scenario, so that the test can stop it.
    pub(crate) fn take_up(&mut self) -> Up {
        self.up();
        self.up.take().expect("the system is running")
    }

    /// Hands a system that a test has started to the scenario.
    pub(crate) fn put_up(&mut self, up: Up) {
        self.up = Some(up);
    }

    /// The scenario of the `parcels` example, which is started on first use.
    pub(crate) fn parcels(&mut self) -> &mut Scenario {
        self.parcels.get_or_insert_with(|| {
            let folder = project::example("parcels", PARCELS);
            let up = start_up(&folder, &[]);
            Box::new(Self::new(folder, up))
        })
    }

    /// Runs a command in the project directory.
    pub(crate) fn run(&mut self, arguments: &[&str]) -> Outcome {
        let shop = self.shop();
        let target = binary::target();
        binary::run_with(&shop, arguments, &[("CARGO_TARGET_DIR", &target), ("TOPOLOGY_ANY_PORT", "1")])
    }

    /// Runs a command that builds the services, and sends SIGINT after the build. Returns its stderr from then on.
    pub(crate) fn interrupt(&mut self, arguments: &[&str]) -> String {
        let mut command = binary::command();
        command.args(arguments).current_dir(self.shop()).env("CARGO_TARGET_DIR", binary::target());
        let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("the binary starts");
        let mut lines = BufReader::new(child.stderr.take().expect("stderr is piped")).lines();
        while !lines.next().expect("the command reports its build").expect("the bytes are UTF-8").contains("Built") {}
        let status = poll::until("the command exits", 60, || {
            // Repeat the signal, because one that arrives before the command handles signals is lost.
            send(child.id(), Signal::INT);
            child.try_wait().expect("the process can be waited for").ok_or_else(|| "it runs".to_owned())
        });
        assert_eq!(status.code(), Some(3));
        lines.map(|line| line.expect("the bytes are UTF-8") + "\n").collect()
    }

    /// Polls `status --format json` until `is_expected` accepts the status, and returns that status.
    pub(crate) fn status_until(&mut self, what: &str, seconds: u64, is_expected: impl Fn(&Value) -> bool) -> Value {
        self.up();
        let shop = self.shop();
        poll::until(what, seconds, || {
            let status = status(&shop);
            if is_expected(&status) { Ok(status) } else { Err(format!("{status:#}")) }
        })
    }

    /// An address of the running system, by its name in the status.
    pub(crate) fn endpoint(&mut self, name: &str) -> String {
        let status = self.status_until("the endpoints are known", 60, |status| status["endpoints"].is_object());
        status["endpoints"][name].as_str().expect("the system has this endpoint").to_owned()
    }

    pub(crate) fn pid(&mut self, name: &str) -> u32 {
        let status = self.status_until(&format!("{name} runs"), 60, |status| pid_in(status, name).is_some());
        pid_in(&status, name).expect("the process is running")
    }

    /// Kills a process with SIGKILL, and waits until its replacement is ready.
    pub(crate) fn kill(&mut self, name: &str) {
        let pid = self.pid(name);
        send(pid, Signal::KILL);
        self.status_until(&format!("{name} is ready again"), 60, |status| {
            pid_in(status, name).is_some_and(|now| now != pid) && phase_in(status, name) == "ready"
        });
    }

    /// The base URL of a process's HTTP port.
    pub(crate) fn http(&mut self, name: &str) -> String {
        let status = self.status_until(&format!("{name} has a port"), 60, |status| process(status, name).is_some());
        let ports = &process(&status, name).expect("the status lists the process")["ports"];
        let http = ports.as_array().into_iter().flatten().find(|port| port["label"] == "http");
        format!("http://127.0.0.1:{}", http.expect("the process serves HTTP")["number"])
    }

    /// Stops all systems that are still running.
    pub(crate) fn stop(&mut self) {
        self.up = None;
        self.parcels = None;
    }
}

/// Starts `up`, and waits until it reports that everything is ready.
pub(crate) fn start_up(folder: &Path, arguments: &[&str]) -> Up {
    wait_ready(Up::start(folder, arguments))
}

/// Like [`start_up`], with the console, which most tests do not need, and with [`FEW_ORDERS`].
pub(crate) fn start_up_with_console(folder: &Path, arguments: &[&str]) -> Up {
    wait_ready(Up::start_with(folder, arguments, &[WITH_CONSOLE, FEW_ORDERS]))
}

fn wait_ready(mut up: Up) -> Up {
    up.wait_for("in another terminal shows more", 0, COLD_START_SECONDS);
    up
}

pub(crate) fn status(folder: &Path) -> Value {
    binary::run(folder, &["status", "--format", "json"]).expect_code(0).json()
}

pub(crate) fn process<'a>(status: &'a Value, name: &str) -> Option<&'a Value> {
    status["processes"].as_array()?.iter().find(|process| process["name"] == name)
}

pub(crate) fn pid_in(status: &Value, name: &str) -> Option<u32> {
    let pid = process(status, name)?["identity"]["pid"].as_u64()?;
    u32::try_from(pid).ok()
}

pub(crate) fn phase_in<'a>(status: &'a Value, name: &str) -> &'a str {
    process(status, name).and_then(|process| process["phase"].as_str()).unwrap_or_default()
}

/// A process id with the start time of its process, because process ids are reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Identity {
    pid: u32,
    start_time: u64,
}

impl Identity {
    /// The process that now has this id. `None` if there is no such process, or if it is a zombie.
    fn of(pid: u32) -> Option<Self> {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The name, in parentheses, may contain any character. Field 3, after it, is the state, and 22 the start time.
        let fields: Vec<&str> = stat.rsplit(')').next()?.split_whitespace().collect();
        let is_stopped = fields.first().is_none_or(|state| *state == "Z" || *state == "X");
        (!is_stopped).then_some(Self { pid, start_time: fields.get(19)?.parse().ok()? })
    }

    fn is_alive(self) -> bool {
        Self::of(self.pid) == Some(self)
    }
}

/// The live processes of a status, including the supervisor.
pub(crate) fn processes(status: &Value) -> Vec<Identity> {
    let processes = status["processes"].as_array().into_iter().flatten().map(|process| &process["identity"]["pid"]);
    let all = processes.chain([&status["supervisor"]]);
    all.filter_map(|pid| Identity::of(u32::try_from(pid.as_u64()?).ok()?)).collect()
}

#[track_caller]
pub(crate) fn assert_all_exited(processes: &[Identity]) {
    let command = |process: &Identity| std::fs::read_to_string(format!("/proc/{}/cmdline", process.pid));
    let alive = processes.iter().filter(|process| process.is_alive());
    let alive: Vec<String> = alive.map(|process| format!("{process:?} {:?}", command(process))).collect();
    assert!(alive.is_empty(), "still alive: {alive:#?}");
}

pub(crate) fn send(pid: u32, signal: Signal) {
    kill_process(pid_of(pid).expect("a process id"), signal).expect("the process is alive");
}

fn pid_of(pid: u32) -> Option<Pid> {
    Pid::from_raw(i32::try_from(pid).ok()?)
}
