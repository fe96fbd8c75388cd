//! The two sides of a job as processes: a generated service, and Kafka Streams.

use std::fs;
use std::io::{BufRead, BufReader, Lines};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use topology_bench::meter::{Cost, Meter};
use topology_bench::node::Node;
use topology_bench::{cli, generated};
use topology_tests::binary::{repository, target};
use topology_tests::kafka::distribution;
use topology_tests::{jars, poll, ports};

use crate::job::REKEYED;

/// How long one run may take.
const RUN_TIMEOUT: Duration = Duration::from_mins(10);

/// Generates the code of `streams/topology.yaml`, and builds the services with these names.
pub(crate) fn build(names: &[&str]) {
    let folder = folder();
    let services = folder.join("services");
    if services.exists() {
        // `generate` writes only those that are not there, and the manifest may have changed.
        fs::remove_dir_all(services).expect("the target folder is writable");
    }
    fs::create_dir_all(&folder).expect("the target folder is writable");
    for file in ["topology.yaml", "account.rs", "owner.rs"] {
        fs::copy(repository().join("crates/benches/streams").join(file), folder.join(file)).expect("it can be copied");
    }
    topology(&["generate"]);
    fs::copy(repository().join("crates/benches/streams/stages.rs"), folder.join("services/stages/src/main.rs"))
        .expect("the service was generated");
    generated::build(&folder, names);
}

/// Makes the topics of the services, and compiles `Jobs.java`.
pub(crate) fn prepare(node: &Node) {
    topology(&["apply", "--yes", "--bootstrap-servers", &node.server]);
    let mut compiler = Command::new("javac");
    compiler.arg("-d").arg(classes()).arg("-cp").arg(jars::folder().join("*"));
    let compiled = compiler.arg(repository().join("crates/benches/java/Jobs.java")).status();
    assert!(compiled.expect("a JDK is needed").success(), "the jobs compile");
}

fn folder() -> PathBuf {
    repository().join("target/bench-streams")
}

/// Lets a processor that does not run begin anew.
pub(crate) fn reset(node: &Node, name: &str) {
    topology(&["processors", "reset", name, "--yes", "--bootstrap-servers", &node.server]);
}

/// Runs `topology` in the project directory.
fn topology(words: &[&str]) {
    let mut command = cli::command();
    command.args(words).arg("--quiet").current_dir(folder());
    command.stdout(Stdio::null());
    assert!(command.status().expect("the binary starts").success(), "`topology {}` ends well", words[0]);
}

/// Runs the service that says what one more stage costs.
pub(crate) fn measure_stages() {
    let measured = Command::new(generated::executable("stages")).status();
    assert!(measured.expect("the service is built").success(), "all records are done with");
}

fn classes() -> PathBuf {
    Path::new(&target()).join("bench-streams/classes")
}

/// A service at work. Dropping it ends it.
pub(crate) struct Service {
    process: Child,
    metrics: String,
    meter: Meter,
    /// Whether every record passes one repartition topic, whose count of produced records includes watermarks.
    has_watermarks: bool,
}

impl Service {
    pub(crate) fn start(node: &Node, name: &str) -> Self {
        Self::start_with(node, name, &[])
    }

    pub(crate) fn start_with(node: &Node, name: &str, environment: &[(&str, &Path)]) -> Self {
        let mut command = Command::new(generated::executable(name));
        // The input is complete, and the wait for producers would be a constant in every duration.
        command.env("TOPOLOGY_MAX_PRODUCER_DELAY", "300ms").envs(environment.iter().copied());
        Self::spawn(node, name, command)
    }

    /// Starts the service with the default `max_producer_delay`.
    pub(crate) fn start_with_defaults(node: &Node, name: &str) -> Self {
        Self::spawn(node, name, Command::new(generated::executable(name)))
    }

    fn spawn(node: &Node, name: &str, mut command: Command) -> Self {
        let address = ports::free_address().to_string();
        command.env("TOPOLOGY_BOOTSTRAP_SERVERS", &node.server).env("TOPOLOGY_HTTP_LISTEN", &address);
        let log = fs::File::create(node.folder().join(name)).expect("a temporary folder is writable");
        let process = command.stdin(Stdio::null()).stderr(log).spawn().expect("the service is built");
        let meter = Meter::begin(process.id());
        Self { process, metrics: format!("http://{address}/metrics"), meter, has_watermarks: name == REKEYED }
    }

    /// The address of a path of it.
    pub(crate) fn url(&self, path: &str) -> String {
        self.metrics.replace("/metrics", path)
    }

    /// How many records it has been given and is done with: what they have led to is written, and committed where that is exactly
    /// once. None as long as some are on their way in its own topics.
    pub(crate) fn consumed(&self) -> u32 {
        let Ok(mut answer) = ureq::get(&self.metrics).call() else { return 0 };
        let text = answer.body_mut().read_to_string().unwrap_or_default();
        let sum = |what: &str, is_own: bool| -> u32 {
            let name = format!("topology_records_{what}_total{{");
            let counts = text.lines().filter(|line| line.starts_with(&name) && line.contains("-repartition") == is_own);
            counts.filter_map(|line| line.rsplit(' ').next()?.parse::<u32>().ok()).sum()
        };
        if self.has_watermarks {
            return sum("consumed", true);
        }
        if sum("consumed", true) < sum("produced", true) { 0 } else { sum("consumed", false) }
    }

    /// Kills it as `kill -9` does.
    pub(crate) fn kill(mut self) {
        self.process.kill().expect("it runs");
    }

    /// What it has cost since its process was started.
    pub(crate) fn so_far(&self) -> Cost {
        self.meter.end()
    }

    /// What it costs from when it has joined its group until so many records are done with.
    pub(crate) fn cost(&self, given: u32) -> Cost {
        ready(self);
        let meter = Meter::begin(self.process.id());
        let deadline = Instant::now() + RUN_TIMEOUT;
        while self.consumed() < given {
            assert!(Instant::now() < deadline, "{} of {given} records are done with", self.consumed());
            std::thread::sleep(Duration::from_millis(5));
        }
        meter.end()
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        // Asked politely, it leaves its group at once.
        drop(Command::new("kill").arg(self.process.id().to_string()).status());
        let deadline = Instant::now() + Duration::from_secs(10);
        while self.process.try_wait().is_ok_and(|ended| ended.is_none()) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(10));
        }
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Which Kafka Streams application is meant.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Application {
    /// What it does, as `Jobs.java` calls it.
    pub(crate) job: &'static str,
    pub(crate) guarantee: &'static str,
    /// One of another round knows nothing of this one.
    pub(crate) round: u32,
}

impl Application {
    fn id(self) -> String {
        format!("streams-{}-{}-{}", self.job, self.guarantee, self.round)
    }
}

/// Kafka Streams or Axon at work. Dropping it ends it.
pub(crate) struct Peer {
    process: Child,
    said: Lines<BufReader<ChildStdout>>,
    /// The topic that it writes.
    pub(crate) output: String,
}

impl Peer {
    /// `read` is how many records it processes before it ends by itself; 0 if it does not.
    pub(crate) fn start(node: &Node, application: Application, inputs: &[&str], read: u32) -> Self {
        node.create(&format!("{}-out", application.id()));
        Self::start_again(node, application, inputs, read)
    }

    /// The same once more: it goes on with what it has kept.
    pub(crate) fn start_again(node: &Node, application: Application, inputs: &[&str], read: u32) -> Self {
        let Application { job, guarantee, .. } = application;
        let id = application.id();
        let output = format!("{id}-out");
        let path = std::env::join_paths([jars::folder().join("*"), classes()]).expect("they have no colons");
        let mut command = Command::new(&distribution().java.program);
        command.arg("-cp").arg(path).args(["Jobs", &node.server, job, guarantee, &id]);
        command.arg(node.folder().join("state")).args([&read.to_string(), &output]).args(inputs);
        Self::of(command, output)
    }

    /// Accounts in Axon, which get so many commands. They write no topic.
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
        let mut process = command.spawn().expect("java starts");
        let said = BufReader::new(process.stdout.take().expect("it is piped")).lines();
        Self { process, said, output }
    }

    /// What it costs from the start of the process until all state is there.
    pub(crate) fn cost_of_state(&mut self) -> Cost {
        let meter = Meter::begin(self.process.id());
        self.wait_for("running");
        meter.end()
    }

    /// What it costs from its first record until everything is committed.
    pub(crate) fn cost(&mut self) -> Cost {
        self.wait_for("first");
        let meter = Meter::begin(self.process.id());
        self.wait_for("done");
        meter.end()
    }

    pub(crate) fn wait_for(&mut self, word: &str) {
        let said = self.said.by_ref().map_while(Result::ok).find(|line| line == word);
        assert!(said.is_some(), "the peer says `{word}`");
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Waits until a service has joined its group, which it says by being ready.
pub(crate) fn ready(service: &Service) {
    let url = service.url("/ready");
    poll::until("the service is ready", 60, || ureq::get(&url).call().map(drop).map_err(|error| error.to_string()));
}
