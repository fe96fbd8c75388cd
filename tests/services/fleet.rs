//! Several instances of one service, which tests kill, freeze and restart.

use std::path::{Path, PathBuf};

use rustix::process::Signal;
use tempfile::TempDir;
use topology_tests::poll;

use crate::admin::Servers;
use crate::process::Service;

/// A short session timeout, so that the group soon notices a dead member.
pub(crate) const SHORT_SESSION: [(&str, &str); 2] =
    [("TOPOLOGY_KAFKA_SESSION_TIMEOUT_MS", "2000"), ("TOPOLOGY_KAFKA_HEARTBEAT_INTERVAL_MS", "400")];

/// The running instances of a service, and the output of those that have exited.
pub(crate) struct Fleet {
    program: Program,
    servers: String,
    variables: &'static [(&'static str, &'static str)],
    instances: Vec<Service>,
    output: String,
    /// The state directory, to which instances write snapshots on a graceful shutdown.
    state: TempDir,
}

enum Program {
    /// This binary in a role.
    Role(&'static str),
    /// The executable of a generated service.
    Generated(PathBuf),
    /// A command line, and its variables.
    Shell(String, Vec<(String, String)>),
}

impl Fleet {
    pub(crate) fn start(role: &'static str, count: usize, cluster: &dyn Servers) -> Self {
        Self::of(Program::Role(role), count, cluster)
    }

    /// Starts instances of a generated service.
    pub(crate) fn start_program(program: &Path, count: usize, cluster: &dyn Servers) -> Self {
        Self::of(Program::Generated(program.to_owned()), count, cluster)
    }

    /// Starts instances of a command line.
    pub(crate) fn start_shell(line: &str, variables: &[(&str, &str)], count: usize, cluster: &dyn Servers) -> Self {
        let variables = variables.iter().map(|&(name, value)| (name.to_owned(), value.to_owned()));
        Self::of(Program::Shell(line.to_owned(), variables.collect()), count, cluster)
    }

    fn of(program: Program, count: usize, cluster: &dyn Servers) -> Self {
        let state = tempfile::tempdir().expect("a temporary directory can be created");
        let mut fleet = Self {
            program,
            servers: cluster.servers(),
            variables: cluster.variables(),
            instances: Vec::new(),
            output: String::new(),
            state,
        };
        fleet.instances = (0..count).map(|instance| fleet.service(instance)).collect();
        fleet
    }

    pub(crate) fn count(&self) -> usize {
        self.instances.len()
    }

    pub(crate) fn instance(&self, instance: usize) -> &Service {
        &self.instances[instance]
    }

    /// The data files of each non-empty store on disk, in the state directory that all instances share.
    pub(crate) fn store_files(&self) -> Vec<Vec<PathBuf>> {
        let list = |folder: &Path| -> Vec<PathBuf> {
            std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
        };
        list(self.state.path())
            .iter()
            .map(|store| list(&store.join("tables")))
            .filter(|files| !files.is_empty())
            .collect()
    }

    /// Restarts the instances that have exited by themselves, as a supervisor does. Returns their number.
    pub(crate) fn supervise(&mut self) -> usize {
        let exited: Vec<usize> = (0..self.count()).filter(|instance| self.instances[*instance].has_exited()).collect();
        for instance in &exited {
            self.kill(*instance);
        }
        exited.len()
    }

    /// Replaces the executable that instances run from their next start on.
    pub(crate) fn deploy(&mut self, program: &Path) {
        self.program = Program::Generated(program.to_owned());
    }

    /// Kills an instance with SIGKILL, and starts it again.
    pub(crate) fn kill(&mut self, instance: usize) {
        self.replace(instance, Service::kill);
    }

    /// Shuts an instance down gracefully, and starts it again.
    pub(crate) fn restart(&mut self, instance: usize) {
        // SIGTERM would kill a process that has only just started and has no signal handler yet.
        self.instances[instance].wait_ready();
        self.replace(instance, Service::stop);
    }

    /// Suspends an instance until the others own its partitions, and then resumes it.
    pub(crate) fn freeze(&self, instance: usize) {
        let assignments = || {
            let others = self.instances.iter().enumerate().filter(|(number, _)| *number != instance);
            others.map(|(_, other)| other.output().matches(" owns ").count()).sum::<usize>()
        };
        // Suspending an instance that has not joined the group would cause no rebalance.
        self.instances[instance].wait_ready();
        let before = assignments();
        self.instances[instance].signal(Signal::STOP);
        poll::until(
            "the group rebalances",
            60,
            || {
                if assignments() > before { Ok(()) } else { Err(self.output_tails()) }
            },
        );
        self.instances[instance].signal(Signal::CONT);
    }

    /// Kills all instances. Their state directory stays.
    pub(crate) fn kill_all(&mut self) {
        self.output.extend(self.instances.drain(..).map(Service::kill));
    }

    /// Shuts all instances down gracefully. Their state directory stays.
    pub(crate) fn stop_all(&mut self) {
        self.instances.iter().for_each(Service::wait_ready);
        self.output.extend(self.instances.drain(..).map(Service::stop));
    }

    /// Starts `count` instances, after [`kill_all`](Self::kill_all) or [`stop_all`](Self::stop_all).
    pub(crate) fn resume(&mut self, count: usize) {
        self.instances = (0..count).map(|instance| self.service(instance)).collect();
    }

    /// Shuts all instances down gracefully. Returns the output of all instances, including earlier ones.
    pub(crate) fn stop(mut self) -> String {
        let output: String = self.instances.drain(..).map(Service::stop).collect();
        self.output + &output
    }

    /// The last lines of output of each instance, newest first.
    pub(crate) fn output_tails(&self) -> String {
        let output = self.instances.iter().map(Service::output);
        output.map(|output| output.lines().rev().take(12).collect::<Vec<_>>().join("\n") + "\n--\n").collect()
    }

    fn replace(&mut self, instance: usize, end: impl FnOnce(Service) -> String) {
        self.output += &end(self.instances.remove(instance));
        self.instances.insert(instance, self.service(instance));
    }

    fn service(&self, instance: usize) -> Service {
        let number = instance.to_string();
        let state = self.state.path().to_str().expect("the path is UTF-8");
        // With this budget, stores on disk write a checkpoint every few commits.
        let memory = ("TOPOLOGY_STATE_MEMORY", "1MiB");
        let own = [("TOPOLOGY_INSTANCE", number.as_str()), ("TOPOLOGY_STATE_FOLDER", state), memory];
        let environment = [&SHORT_SESSION[..], &own, self.variables].concat();
        match &self.program {
            Program::Role(role) => Service::start(role, &self.servers, &environment),
            Program::Generated(program) => Service::start_program(program, &self.servers, &environment),
            Program::Shell(line, variables) => {
                let variables = variables.iter().map(|(name, value)| (name.as_str(), value.as_str()));
                Service::start_shell(line, &self.servers, &variables.chain(environment).collect::<Vec<_>>())
            }
        }
    }
}
