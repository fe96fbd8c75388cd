//! Measures the time from `topology new` until the last service logs its first event, and counts the lines before it.
//!
//! Dependencies are downloaded first. The first Rust project fills the user's cache, and the second uses it.

use std::io::{self, BufRead as _, BufReader};
use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use topology_bench::cli;
use topology_bench::process::{self, Process};

use crate::up::STOP_TIMEOUT;

const TIMEOUT: Duration = Duration::from_mins(15);

pub(super) fn run(language: &str) {
    // Inside this repository, its Cargo configuration would apply.
    let home = tempfile::tempdir().expect("a temporary directory can be created");
    Bench { language, home: home.path() }.run();
}

struct Bench<'a> {
    language: &'a str,
    home: &'a Path,
}

impl Bench<'_> {
    fn run(&self) {
        self.create("downloads");
        if self.language == "rust" {
            process::run(self.command("downloads").arg("generate"));
            process::run(
                Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
                    .arg("fetch")
                    .current_dir(self.home.join("downloads")),
            );
        } else {
            process::run(self.command("downloads").arg("build"));
        }
        println!("\n`new --language {}` to the first event:", self.language);
        self.measure("first");
        self.measure("second");
    }

    fn measure(&self, project: &str) {
        let started = Instant::now();
        self.create(project);
        let (reader, stdout) = io::pipe().expect("a pipe can be created");
        let stderr = stdout.try_clone().expect("a pipe can be cloned");
        let up = Process::spawn(self.command(project).arg("up").stdout(stdout).stderr(stderr)).with_grace(STOP_TIMEOUT);
        let (sender, receiver) = mpsc::channel();
        std::thread::spawn(move || {
            BufReader::new(reader).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        let mut lines = Vec::new();
        let elapsed = loop {
            match receiver.recv_timeout(TIMEOUT.saturating_sub(started.elapsed())) {
                Ok(line) if line.contains("billing") && line.contains("order_id") => break Some(started.elapsed()),
                Ok(line) => lines.push(line),
                Err(_) => break None,
            }
        };
        drop(up);
        let elapsed = elapsed.unwrap_or_else(|| panic!("`billing` has logged no event:\n{}", lines.join("\n")));
        println!("  {project} project: {:.1} s, after {} lines of `up`", elapsed.as_secs_f64(), lines.len());
    }

    fn create(&self, project: &str) {
        process::run(self.command(".").args(["new", project, "--language", self.language]));
    }

    fn command(&self, folder: &str) -> Command {
        let mut command = cli::command();
        command.current_dir(self.home.join(folder)).env("XDG_CACHE_HOME", self.home.join("cache"));
        command.env("NO_COLOR", "1").env("TOPOLOGY_ANY_PORT", "1");
        for inherited in ["CARGO_TARGET_DIR", "CARGO_BUILD_BUILD_DIR", "MAKEFILES", "TOPOLOGY_VENV"] {
            command.env_remove(inherited);
        }
        command
    }
}
