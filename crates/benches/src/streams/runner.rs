//! Runs and measures the two sides of a job: a generated service, and a Java peer (Kafka Streams or Axon).

use std::fs;
use std::io::{BufRead, BufReader, Lines};
use std::path::{Path, PathBuf};
use std::process::{ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use topology_bench::meter::{Cost, Meter};
use topology_bench::node::Node;
use topology_bench::process::Process;
use topology_bench::{cli, generated, remote};
use topology_tests::binary::{repository, target};
use topology_tests::kafka::distribution;
use topology_tests::{jars, ports};

use crate::job::REKEYED;

/// The timeout of one run.
const RUN_TIMEOUT: Duration = Duration::from_mins(10);

/// Generates the code of `streams/topology.yaml`, and builds the services with these names.
pub(crate) fn build(names: &[&str]) {
    let folder = folder();
    let services = folder.join("services");
    if services.exists() {
        // `generate` does not overwrite existing service crates, and the manifest may have changed.
        fs::remove_dir_all(services).expect("the target directory is writable");
    }
    fs::create_dir_all(&folder).expect("the target directory is writable");
    for file in ["topology.yaml", "account.rs", "owner.rs"] {
        fs::copy(repository().join("crates/benches/streams").join(file), folder.join(file))
            .expect("the file can be copied");
    }
    topology(&["generate"]);
    fs::copy(repository().join("crates/benches/streams/stages.rs"), folder.join("services/stages/src/main.rs"))
        .expect("the service was generated");
    generated::build(&folder, names);
}

/// Creates the topics of the services, and compiles `Jobs.java`.
pub(crate) fn prepare(node: &Node) {
    topology(&["apply", "--yes", "--bootstrap-servers", &node.server]);
    let mut compiler = Command::new("javac");
    compiler.arg("-d").arg(classes()).arg("-cp").arg(jars::folder().join("*"));
    let compiled = compiler.arg(repository().join("crates/benches/java/Jobs.java")).status();
    assert!(compiled.expect("a JDK is needed").success(), "cannot compile Jobs.java");
}

fn folder() -> PathBuf {
    repository().join("target/bench-streams")
}

/// Resets the offsets and state of a stopped processor.
pub(crate) fn reset(node: &Node, name: &str) {
    topology(&["processors", "reset", name, "--yes", "--bootstrap-servers", &node.server]);
}

fn topology(args: &[&str]) {
    let mut command = cli::command();
    command.args(args).arg("--quiet").current_dir(folder());
    command.stdout(Stdio::null());
    assert!(command.status().expect("the binary starts").success(), "`topology {}` failed", args[0]);
}

/// Runs the service that prints the cost of an additional stage.
pub(crate) fn measure_stages() {
    let measured = Command::new(generated::executable("stages")).status();
    assert!(measured.expect("the service is built").success(), "the service `stages` failed");
}

fn classes() -> PathBuf {
    Path::new(&target()).join("bench-streams/classes")
}

/// A running service, which is stopped when dropped.
pub(crate) struct Service {
    process: Process,
    metrics: String,
    meter: Meter,
    /// Whether the job sends every record through one repartition topic that also carries watermarks. The count of
    /// produced records then includes the watermarks, so only the count of consumed records shows progress.
    has_watermarks: bool,
}

impl Service {
    pub(crate) fn start(node: &Node, name: &str) -> Self {
        Self::start_with(node, name, &[])
    }

    pub(crate) fn start_with(node: &Node, name: &str, environment: &[(&str, &Path)]) -> Self {
        let mut command = Command::new(generated::executable(name));
        // The input is complete, so waiting for slow producers would only add a constant to every duration.
        command.env("TOPOLOGY_MAX_PRODUCER_DELAY", "300ms").envs(environment.iter().copied());
        Self::spawn(node, name, command)
    }

    /// Starts the service with the default `max_producer_delay`.
    pub(crate) fn start_with_defaults(node: &Node, name: &str) -> Self {
        Self::spawn(node, name, Command::new(generated::executable(name)))
    }

    pub(crate) fn spawn(node: &Node, name: &str, mut command: Command) -> Self {
        let address = ports::free_address().to_string();
        command.env("TOPOLOGY_BOOTSTRAP_SERVERS", remote::kafka(&node.server)).env("TOPOLOGY_HTTP_LISTEN", &address);
        let log = fs::File::create(node.folder().join(name)).expect("a temporary directory is writable");
        let process = Process::spawn(command.stdin(Stdio::null()).stderr(log)).with_grace(Duration::from_secs(10));
        let meter = Meter::begin(process.id());
        Self { process, metrics: format!("http://{address}/metrics"), meter, has_watermarks: name == REKEYED }
    }

    /// The URL of a path on the service's HTTP port.
    pub(crate) fn url(&self, path: &str) -> String {
        self.metrics.replace("/metrics", path)
    }

    /// The number of input records that are fully processed: their output is written, and with exactly-once also
    /// committed. Returns 0 while records are still pending in a repartition topic.
    pub(crate) fn consumed(&self) -> u32 {
        let Ok(mut response) = ureq::get(&self.metrics).call() else { return 0 };
        let text = response.body_mut().read_to_string().unwrap_or_default();
        let sum = |what: &str, is_internal: bool| -> u32 {
            let name = format!("topology_records_{what}_total{{");
            let counts =
                text.lines().filter(|line| line.starts_with(&name) && line.contains("-repartition") == is_internal);
            counts.filter_map(|line| line.rsplit(' ').next()?.parse::<u32>().ok()).sum()
        };
        if self.has_watermarks {
            return sum("consumed", true);
        }
        if sum("consumed", true) < sum("produced", true) { 0 } else { sum("consumed", false) }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Sends SIGKILL.
    pub(crate) fn kill(mut self) {
        self.process.kill().expect("the service is running");
    }

    pub(crate) fn cost_since_start(&self) -> Cost {
        self.meter.end()
    }

    /// Measures the cost from joining the group until `count` records are processed.
    pub(crate) fn cost(&self, count: u32) -> Cost {
        wait_ready(self);
        let meter = Meter::begin(self.process.id());
        let deadline = Instant::now() + RUN_TIMEOUT;
        while self.consumed() < count {
            assert!(Instant::now() < deadline, "timed out after {} of {count} records", self.consumed());
            std::thread::sleep(Duration::from_millis(5));
        }
        meter.end()
    }
}

/// Identifies a Kafka Streams application.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Application {
    /// The name of the job in `Jobs.java`.
    pub(crate) job: &'static str,
    pub(crate) guarantee: &'static str,
    /// Part of the application id, so that rounds share no offsets or state.
    pub(crate) round: u32,
}

impl Application {
    pub(crate) fn id(self) -> String {
        format!("streams-{}-{}-{}", self.job, self.guarantee, self.round)
    }
}

/// A running Kafka Streams or Axon process, which is killed when dropped.
pub(crate) struct Peer {
    process: Process,
    stdout: Lines<BufReader<ChildStdout>>,
    pub(crate) output: String,
}

impl Peer {
    /// Creates the output topic with as many partitions as the first input, and starts Kafka Streams. The application
    /// closes after processing `count` records, or keeps running if `count` is 0.
    pub(crate) fn start(node: &Node, application: Application, inputs: &[&str], count: u32) -> Self {
        node.create_with(&format!("{}-out", application.id()), node.partitions(inputs[0]));
        Self::start_again(node, application, inputs, count)
    }

    /// Starts an application whose output topic exists. It resumes from its committed offsets and local state.
    pub(crate) fn start_again(node: &Node, application: Application, inputs: &[&str], count: u32) -> Self {
        Self::start_in(node, application, inputs, count, "state")
    }

    /// Starts one of several instances, which keeps running, and closes when it is dropped.
    pub(crate) fn start_instance(node: &Node, application: Application, inputs: &[&str], number: usize) -> Self {
        let peer = Self::start_in(node, application, inputs, 0, &format!("state-{number}"));
        Self { process: peer.process.with_grace(Duration::from_secs(30)), ..peer }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.process.id()
    }

    fn start_in(node: &Node, application: Application, inputs: &[&str], count: u32, state: &str) -> Self {
        let Application { job, guarantee, .. } = application;
        let id = application.id();
        let output = format!("{id}-out");
        let path = std::env::join_paths([jars::folder().join("*"), classes()]).expect("the paths contain no colon");
        let mut command = Command::new(&distribution().java.program);
        command.arg("-cp").arg(path).args(["Jobs", &remote::kafka(&node.server), job, guarantee, &id]);
        command.arg(node.folder().join(state)).args([&count.to_string(), &output]).args(inputs);
        Self::of(command, output)
    }

    /// Starts Axon, which sends `commands` commands to `accounts` accounts. It has no output topic.
    pub(crate) fn axon(commands: u32, accounts: u32) -> Self {
        let mut command = Command::new(&distribution().java.program);
        command.arg("-cp").arg(jars::fetch("crates/benches/java/axon/pom.xml", "bench-streams/axon").join("*"));
        command
            .arg(repository().join("crates/benches/java/axon/Accounts.java"))
            .args([commands, accounts].map(|number| number.to_string()));
        Self::of(command, String::new())
    }

    fn of(mut command: Command, output: String) -> Self {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut process = Process::spawn(&mut command);
        let stdout = BufReader::new(process.stdout.take().expect("stdout is piped")).lines();
        Self { process, stdout, output }
    }

    /// Measures the cost from the start of the process until all state is restored.
    pub(crate) fn restore_cost(&mut self) -> Cost {
        let meter = Meter::begin(self.process.id());
        self.wait_for("running");
        meter.end()
    }

    /// Measures the cost from the first record to the last, and waits for the output. The last commit is not measured,
    /// because Kafka Streams makes it as a part of its shutdown.
    pub(crate) fn cost(&mut self) -> Cost {
        self.wait_for("first");
        let meter = Meter::begin(self.process.id());
        self.wait_for("processed");
        let cost = meter.end();
        self.wait_for("done");
        cost
    }

    pub(crate) fn wait_for(&mut self, word: &str) {
        let stdout = self.stdout.by_ref().map_while(Result::ok).find(|line| line == word);
        assert!(stdout.is_some(), "the peer exited without printing `{word}`");
    }
}

/// Waits until a service reports readiness, which means that it has joined its group.
pub(crate) fn wait_ready(service: &Service) {
    let url = service.url("/ready");
    let deadline = Instant::now() + Duration::from_mins(1);
    // A measurement starts here, so the pauses must not grow.
    while let Err(error) = ureq::get(&url).call() {
        assert!(Instant::now() < deadline, "the service is not ready: {error}");
        std::thread::sleep(Duration::from_millis(5));
    }
}
