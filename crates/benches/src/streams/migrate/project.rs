//! Edits the flow of `migrate/topology.yaml`, builds it, and migrates it with the CLI.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use topology_bench::meter::{Cost, Meter};
use topology_bench::node::Node;
use topology_bench::process::Process;
use topology_bench::{cli, generated};
use topology_tests::binary::repository;

use crate::runner::Service;

const SERVICE: &str = "summary";

pub(super) struct Project<'n> {
    pub(super) node: &'n Node,
    directory: PathBuf,
    manifest: String,
}

impl<'n> Project<'n> {
    pub(super) fn new(node: &'n Node) -> Self {
        let directory = repository().join("target/bench-migrate");
        fs::remove_dir_all(&directory).ok();
        fs::create_dir_all(&directory).expect("the target directory is writable");
        for (folder, file) in [("crates/benches/migrate", "total.avsc"), ("examples/shop", "Cargo.lock")] {
            fs::copy(repository().join(folder).join(file), directory.join(file)).expect("the file can be copied");
        }
        let manifest = include_str!("../../../migrate/topology.yaml").replace("127.0.0.1:9092", &node.server);
        Self { node, directory, manifest }
    }

    /// Enables the lines with this mark, builds the service, and creates its topics.
    pub(super) fn edit(&mut self, mark: &str) {
        self.manifest = self.manifest.replace(&format!("#{mark} "), "");
        fs::write(self.directory.join("topology.yaml"), &self.manifest).expect("the target directory is writable");
        for args in [["build", "--release"], ["apply", "--yes"]] {
            assert!(self.topology(&args).wait().is_ok_and(|status| status.success()), "{}", self.log());
        }
    }

    pub(super) fn start(&self) -> Service {
        let mut command = Command::new(generated::executable(SERVICE));
        command.env("TOPOLOGY_STATE_DIR", self.node.folder().join("state"));
        Service::spawn(self.node, SERVICE, command)
    }

    /// Returns the cost of the process that has written the new state. Its wall time starts at the savepoint.
    pub(super) fn migrate(&self) -> Cost {
        let mut command = self.topology(&["migrate", "--release", "--yes"]);
        let mut migrator: Option<Meter> = None;
        let mut cost = None;
        loop {
            if let Some(status) = command.try_wait().expect("the command was started") {
                assert!(status.success(), "{}", self.log());
                return cost.expect("the command reaches a savepoint");
            }
            if migrator.is_none() && self.log().contains("is paused at a savepoint") {
                migrator = child_service(command.id()).map(Meter::with_earlier_cpu);
            }
            cost = migrator.as_ref().and_then(Meter::try_end).or(cost);
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    fn topology(&self, args: &[&str]) -> Process {
        let log = File::create(self.directory.join("log")).expect("the target directory is writable");
        let mut command = cli::command();
        generated::configure(&mut command, &self.directory);
        Process::spawn(command.args(args).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log))
    }

    fn log(&self) -> String {
        fs::read_to_string(self.directory.join("log")).unwrap_or_default()
    }
}

/// The process of the service that `parent` has started, if one is running.
fn child_service(parent: u32) -> Option<u32> {
    let processes = fs::read_dir("/proc").ok()?.flatten();
    processes.filter_map(|process| process.file_name().to_str()?.parse().ok()).find(|pid: &u32| {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
        let fields = stat.split_once(&format!("({SERVICE}) "));
        fields.and_then(|(_, fields)| fields.split(' ').nth(1)?.parse().ok()) == Some(parent)
    })
}
