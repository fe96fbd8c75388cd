//! Measures the time from `topology new` until the last service logs its first event, and counts the lines before it.
//!
//! Dependencies are downloaded first. The first Rust project finds no librdkafka in the user's cache; the second does.

use std::io::{self, BufRead as _, BufReader};
use std::path::Path;
use std::process::Command;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::shell;

const TIMEOUT: Duration = Duration::from_mins(15);

pub(super) fn run(topology: &Path, language: &str) -> Result<(), String> {
    // Inside this repository, its Cargo configuration would apply.
    let home = std::env::temp_dir().join(format!("topology-bench-{}", std::process::id()));
    shell::recreate(&home)?;
    let result = Bench { topology, language, home: &home }.run();
    result.and(std::fs::remove_dir_all(&home).map_err(|error| format!("{}: {error}", home.display())))
}

struct Bench<'a> {
    topology: &'a Path,
    language: &'a str,
    home: &'a Path,
}

impl Bench<'_> {
    fn run(&self) -> Result<(), String> {
        self.create("downloads")?;
        if self.language == "rust" {
            shell::output(self.command("downloads").arg("generate"))?;
            shell::output(shell::cargo().arg("fetch").current_dir(self.home.join("downloads")))?;
        } else {
            shell::output(self.command("downloads").arg("build"))?;
        }
        println!("\n`new --language {}` to the first event:", self.language);
        ["first", "second"].into_iter().try_for_each(|project| self.measure(project))
    }

    fn measure(&self, project: &str) -> Result<(), String> {
        let failed = |error: io::Error| format!("`topology up` in the {project} project: {error}");
        let started = Instant::now();
        self.create(project)?;
        let (reader, stdout) = io::pipe().map_err(failed)?;
        let stderr = stdout.try_clone().map_err(failed)?;
        let mut up = self.command(project).arg("up").stdout(stdout).stderr(stderr).spawn().map_err(failed)?;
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
        kill(Pid::from_raw(up.id().cast_signed()), Signal::SIGINT).map_err(|error| error.to_string())?;
        up.wait().map_err(failed)?;
        let elapsed = elapsed.ok_or_else(|| format!("`billing` has logged no event:\n{}", lines.join("\n")))?;
        println!("  {project} project: {:.1} s, after {} lines of `up`", elapsed.as_secs_f64(), lines.len());
        Ok(())
    }

    fn create(&self, project: &str) -> Result<(), String> {
        shell::output(self.command(".").args(["new", project, "--language", self.language])).map(drop)
    }

    fn command(&self, folder: &str) -> Command {
        let mut command = Command::new(self.topology);
        command.current_dir(self.home.join(folder)).env("XDG_CACHE_HOME", self.home.join("cache"));
        command.env("NO_COLOR", "1").env("TOPOLOGY_ANY_PORT", "1");
        for inherited in ["CARGO_TARGET_DIR", "CARGO_BUILD_BUILD_DIR", "MAKEFILES", "TOPOLOGY_VENV"] {
            command.env_remove(inherited);
        }
        command
    }
}
