//! Runs the commands of an example as a user's shell would, on servers of its own.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use tempfile::{NamedTempFile, TempDir};
use topology_tests::cluster::Cluster;
use topology_tests::registry::Registry;
use topology_tests::up::Up;
use topology_tests::{binary, poll, ports, project};

use super::transcript::{self, Step};
use super::{Example, Toolchain, files};
use crate::docs::manual::{self, Block};

/// The timeout of a command that may build, in seconds. It shares cargo's lock with other tests.
const BUILD_TIMEOUT: u64 = 1200;
/// The timeout of any other command, and for a record to show its effect, in seconds.
const TIMEOUT: u64 = 120;

/// The addresses that pages show for the example's brokers and registry.
const SHOWN_ADDRESSES: [&str; 4] = ["localhost:9092", "localhost:9093", "localhost:9094", "localhost:8081"];

const GIT_CONFIG: &str = "[user]\nname = Ana\nemail = ana@example.com\n[init]\ndefaultBranch = main\n";

/// The shell of a user who follows an example. Dropping it stops what the example has started.
pub(super) struct Terminal {
    toolchain: Option<Toolchain>,
    directory: PathBuf,
    /// The commands that have set variables. They run again before each command.
    exports: Vec<String>,
    /// The real address for each of [`SHOWN_ADDRESSES`], if the example has a cluster.
    addresses: Vec<String>,
    /// The commands that stop detached processes, with their directories.
    cleanup: BTreeSet<(PathBuf, &'static str)>,
    up: Option<Up>,
    /// The link to the binary, and the files that would otherwise be in the user's home directory.
    home: TempDir,
}

impl Terminal {
    /// Executes an example, and describes each difference from its page.
    pub(super) fn follow(example: &Example<'_>, directory: &Path) -> Vec<String> {
        let home = tempfile::tempdir().expect("a temporary directory");
        std::os::unix::fs::symlink(binary::path(), home.path().join("topology")).expect("the directory is writable");
        fs::write(home.path().join("gitconfig"), GIT_CONFIG).expect("the directory is writable");
        let mut terminal = Self {
            toolchain: example.toolchain,
            directory: directory.to_owned(),
            exports: Vec::new(),
            addresses: Vec::new(),
            cleanup: BTreeSet::new(),
            up: None,
            home,
        };
        let _servers = example.has_cluster.then(|| terminal.start_servers());
        let mut mismatches = Vec::new();
        for block in &example.blocks {
            let problems: Vec<String> = if matches!(block.language.as_str(), "sh" | "console") {
                transcript::steps(block).iter().filter_map(|step| terminal.execute(step, block).err()).collect()
            } else {
                let text = terminal.with_real_addresses(&block.text);
                files::apply(&terminal.directory, block, &text).err().into_iter().collect()
            };
            mismatches.extend(problems.iter().map(|problem| format!("{}: {problem}", block.location)));
        }
        mismatches
    }

    fn start_servers(&mut self) -> (Registry, Cluster) {
        let cluster = Cluster::serve(&self.home.path().join("cluster"), &ports::free::<3>(), &["--ephemeral"]);
        let registry = Registry::start(&cluster.servers);
        self.addresses = cluster.servers.split(',').map(str::to_owned).chain([registry.address.to_string()]).collect();
        self.exports.push(format!("export TOPOLOGY_BOOTSTRAP_SERVERS={}", self.addresses[0]));
        self.exports.push(format!("export TOPOLOGY_SCHEMA_REGISTRY_URL={}", registry.url));
        (registry, cluster)
    }

    fn execute(&mut self, step: &Step, block: &Block) -> Result<(), String> {
        let command = self.with_real_addresses(&step.command);
        if let Some(address) = SHOWN_ADDRESSES.into_iter().find(|address| command.contains(*address)) {
            return Err(format!("a command with {address} needs `<!-- example: cluster -->`"));
        }
        for (start, stop) in [("topology up", "topology down"), ("topology cluster up", "topology cluster down")] {
            self.cleanup.extend(command.contains(start).then(|| (self.directory.clone(), stop)));
        }
        let words: Vec<&str> = command.split_whitespace().take_while(|word| *word != "#").collect();
        if words == ["topology", "up"] {
            let timeout = self.timeout();
            let up = self.up.insert(Up::start(&self.directory, &[]));
            up.wait_for(" Up ", 0, timeout);
            return retry(|| step.check(0, &up.text()));
        }
        let attempt = || {
            let (code, output) = self.run(&command, &self.directory);
            step.check(code, &output)
        };
        if block.introduction == "<!-- eventually -->" {
            return retry(attempt);
        }
        attempt()?;
        match words.as_slice() {
            ["cd", name] => {
                self.directory.push(name);
                if self.toolchain == Some(Toolchain::Rust) {
                    project::share_dependencies(&self.directory, project::RuntimeFeatures::Own);
                }
            }
            ["export" | "unset" | "eval" | ".", ..] => self.exports.push(command.clone()),
            ["topology", "down", ..] => {
                if let Some(mut up) = self.up.take() {
                    assert_eq!(up.wait_exit(60), 0, "{}", up.text());
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns the exit code, and stdout and stderr as a terminal interleaves them.
    fn run(&self, command: &str, directory: &Path) -> (i32, String) {
        // A pipe would stay open for as long as a detached process runs.
        let log = NamedTempFile::new().expect("a temporary file");
        let mut shell = self.shell();
        shell.arg(format!("exec 2>&1\n{}\n{command}", self.exports.join("\n"))).current_dir(directory);
        let status = shell.stdin(Stdio::null()).stdout(log.reopen().expect("the file exists")).status();
        let mut output = String::from_utf8_lossy(&fs::read(log.path()).expect("the file exists")).into_owned();
        for (real, shown) in self.addresses.iter().zip(SHOWN_ADDRESSES) {
            output = output.replace(real.as_str(), shown);
        }
        (status.ok().and_then(|status| status.code()).unwrap_or(-1), output)
    }

    fn shell(&self) -> Command {
        let mut shell = Command::new("timeout");
        shell.arg("--kill-after=10").arg(self.timeout().to_string()).args(["sh", "-c"]);
        for (name, value) in binary::command().get_envs() {
            match value {
                Some(value) => shell.env(name, value),
                None => shell.env_remove(name),
            };
        }
        let home = self.home.path();
        let mut path = vec![home.to_owned()];
        if self.toolchain == Some(Toolchain::Python) {
            let python = env::var_os("TOPOLOGY_TEST_PYTHON").expect("`cargo xtask test` sets TOPOLOGY_TEST_PYTHON");
            path.push(Path::new(&python).with_file_name(""));
        }
        path.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
        shell.env("PATH", env::join_paths(path).expect("no directory has a colon"));
        shell.env("TOPOLOGY_CLUSTER_DATA", home.join("cluster")).env("GIT_CONFIG_GLOBAL", home.join("gitconfig"));
        shell.env("TOPOLOGY_ANY_PORT", "1").env("CARGO_TARGET_DIR", binary::target());
        shell.env("REPOSITORY", manual::root());
        shell
    }

    fn timeout(&self) -> u64 {
        if self.toolchain.is_some() { BUILD_TIMEOUT } else { TIMEOUT }
    }

    fn with_real_addresses(&self, text: &str) -> String {
        let addresses = self.addresses.iter().zip(SHOWN_ADDRESSES);
        addresses.fold(text.to_owned(), |text, (real, shown)| text.replace(shown, real))
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        for (directory, command) in &self.cleanup {
            self.run(command, directory);
        }
    }
}

/// Repeats an attempt until it succeeds. A timeout is returned, so that the test can report all mismatches together.
fn retry(attempt: impl Fn() -> Result<(), String>) -> Result<(), String> {
    let start = std::time::Instant::now();
    poll::until("the output matches", 2 * TIMEOUT, || match attempt() {
        Err(problem) if start.elapsed().as_secs() < TIMEOUT => Err(problem),
        result => Ok(result),
    })
}
