//! Writes the files and runs the commands of one section of the guide, in an empty directory.
//!
//! The files are exactly those on the page. The servers take their port and the lifetime of their workers from their own
//! variables, so only the address in the commands is replaced.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use serde_json::Value;
use topology_tests::{binary, poll, ports};

use super::TIMEOUT;
use crate::docs::examples::write_file;
use crate::docs::manual::{Block, Page};

/// A recipe that runs under `topology up`. Dropping it stops the system.
pub(super) struct Recipe {
    pub(super) root: PathBuf,
    /// The address of the web server.
    pub(super) address: SocketAddr,
    /// The bootstrap servers.
    pub(super) servers: String,
    variables: Vec<(&'static str, String)>,
}

impl Recipe {
    pub(super) fn follow(section: &str, variables: &[(&'static str, &str)]) -> Self {
        let root = binary::repository().join(format!("target/it-recipe-{}", section.to_lowercase()));
        if root.exists() {
            fs::remove_dir_all(&root).expect("the previous run can be removed");
        }
        fs::create_dir_all(root.join("bin")).expect("the target directory is writable");
        std::os::unix::fs::symlink(binary::path(), root.join("bin/topology")).expect("the directory is writable");
        let versions = binary::repository().join("tests/peers/python/frameworks.txt");
        fs::copy(versions, root.join("constraints.txt")).expect("the directory is writable");

        let variables = variables.iter().map(|&(name, value)| (name, value.to_owned())).collect();
        let mut recipe = Self { root, address: ports::free_address(), servers: String::new(), variables };
        for block in Page::read("docs/guides/python-applications.md").blocks {
            if ["Starting a recipe", section].contains(&block.section.as_str()) {
                recipe.apply(&block);
            }
        }
        let status = recipe.status();
        status["endpoints"]["bootstrap_servers"].as_str().expect("`up` is running").clone_into(&mut recipe.servers);
        recipe
    }

    fn apply(&self, block: &Block) {
        if block.language == "sh" {
            self.run(&block.text.replace("localhost:8000", &self.address.to_string()));
        } else {
            let file = self.root.join(block.introduction.rsplit('`').nth(1).expect("the introduction names a file"));
            fs::create_dir_all(file.with_file_name("")).expect("the directory is writable");
            write_file(&self.root, block);
        }
    }

    /// Runs a script that must succeed, and returns its stdout.
    pub(super) fn run(&self, script: &str) -> String {
        let output = self.shell(script).output().expect("the shell starts");
        let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(output.status.success(), "{script}\n{stdout}{}", String::from_utf8_lossy(&output.stderr));
        stdout
    }

    pub(super) fn shell(&self, script: &str) -> Command {
        let python = env::var_os("TOPOLOGY_TEST_PYTHON").expect("`cargo xtask test` sets TOPOLOGY_TEST_PYTHON");
        let mut path = vec![self.root.join("bin")];
        path.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
        // This environment has uv.
        path.push(Path::new(&python).with_file_name(""));

        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(&self.root).stdin(Stdio::null()).env_clear();
        let is_inherited = |name: &str| !name.starts_with("TOPOLOGY_") && !name.starts_with("CELERY_");
        shell.envs(env::vars_os().filter(|(name, _)| is_inherited(&name.to_string_lossy())));
        shell.env("PATH", env::join_paths(path).expect("no directory has a colon")).env("TOPOLOGY_PYTHON", python);
        shell.envs([
            ("TOPOLOGY_ANY_PORT", "1"),
            ("TOPOLOGY_NO_CONSOLE", "1"),
            ("PIP_CONSTRAINT", "constraints.txt"),
            ("GUNICORN_CMD_ARGS", format!("--bind {} --max-requests 40 --no-control-socket", self.address).as_str()),
            ("UVICORN_PORT", self.address.port().to_string().as_str()),
            ("UVICORN_LIMIT_MAX_REQUESTS", "200"),
        ]);
        shell.envs(self.variables.clone());
        shell
    }

    /// The id of the process that `up` has started for a service.
    pub(super) fn pid(&self, service: &str) -> u32 {
        serde_json::from_value(self.process(service)["identity"]["pid"].clone()).expect("the service is running")
    }

    /// The URL at which `up` probes a service, without a path.
    pub(super) fn probes(&self, service: &str) -> String {
        format!("http://127.0.0.1:{}", self.process(service)["ports"][0]["number"])
    }

    /// Waits until `up` sees every process ready.
    pub(super) fn expect_ready(&self) {
        poll::until("every process is ready", TIMEOUT, || {
            let unready = self.processes().into_iter().find(|process| process["phase"] != "ready");
            unready.map_or(Ok(()), |process| Err(process.to_string()))
        });
    }

    fn process(&self, name: &str) -> Value {
        self.processes().into_iter().find(|process| process["name"] == name).expect("the service has a process")
    }

    fn processes(&self) -> Vec<Value> {
        self.status()["processes"].as_array().expect("`up` is running").clone()
    }

    pub(super) fn status(&self) -> Value {
        binary::run(&self.root, &["status", "--format", "json"]).json()
    }
}

impl Drop for Recipe {
    fn drop(&mut self) {
        if std::thread::panicking() {
            drop(binary::command().arg("logs").current_dir(&self.root).status());
        }
        binary::run(&self.root, &["down", "--quiet"]);
    }
}
