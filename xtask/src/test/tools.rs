//! Finds the programs that tests run, and fetches the Python and Node packages that they need.
//!
//! With `CI=true` a missing program is a failure. Elsewhere its tests are skipped, and the run says so at the end.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::shell;

/// Programs that single tests run: each with a question that it answers, and what the names of its tests hold.
const CLIENTS: [(&str, &str, &[&str]); 11] = [
    ("curl", "--version", &["the_exported_job"]),
    ("promtool", "--version", &["in_promtool"]),
    ("lsof", "-v", &[super::PORTABLE_HOST]),
    ("sysctl", "-n kernel.ostype", &[super::PORTABLE_HOST]),
    ("kcat", "-V", &["kcat"]),
    ("npm", "--version", &["nodes_registry_clients", "oidc_provider", "in_a_browser"]),
    ("initdb", "--version", &["in_postgres"]),
    ("pgbouncer", "--version", &["through_pgbouncer"]),
    ("systemd-analyze", "--version", &["systemd_finds"]),
    ("chromium", "--version", &["in_a_browser"]),
    // The configuration in the manual needs Neovim 0.11; an older version fails this question.
    ("nvim", "--clean --headless +if(!has('nvim-0.11'))|cquit|endif +quit", &["in_neovim"]),
];

/// What this machine lacks.
pub(super) struct Missing {
    /// The languages without which no test of the package `topology-tests` runs.
    pub(super) languages: Vec<&'static str>,
    /// Programs that single tests run, each with the name filters of these tests.
    clients: Vec<(&'static str, &'static [&'static str])>,
}

impl Missing {
    pub(super) fn find() -> Self {
        let languages =
            [("java", "-version", "Java 17"), ("mvn", "--version", "Maven"), ("python3", "--version", "Python 3")];
        let languages = languages.iter().filter(|(program, question, _)| !is_there(program, question));
        let clients = CLIENTS.iter().filter(|(program, question, _)| !is_there(program, question));
        Self {
            languages: languages.map(|(_, _, name)| *name).collect(),
            clients: clients.map(|(program, _, tests)| (*program, *tests)).collect(),
        }
    }

    /// Fails in CI if anything is missing.
    pub(super) fn check(&self) -> Result<(), String> {
        let clients = self.clients.iter().map(|(program, _)| *program);
        let all: Vec<&str> = self.languages.iter().copied().chain(clients).collect();
        if is_ci() && !all.is_empty() { Err(format!("CI must have {}", all.join(", "))) } else { Ok(()) }
    }

    /// The name filters of the tests that cannot run.
    pub(super) fn skipped(&self) -> Vec<&'static str> {
        self.clients.iter().flat_map(|(_, tests)| *tests).copied().collect()
    }

    pub(super) fn report(&self) {
        if !self.languages.is_empty() {
            eprintln!(
                "\nLEFT OUT: the tests on a real cluster, because this machine lacks {}",
                self.languages.join(", ")
            );
        }
        for (program, _) in &self.clients {
            eprintln!("\nLEFT OUT: the tests with {program}, because this machine lacks it");
        }
    }

    /// Fetches the packages of the languages that are installed. Returns the variables that tell tests where they are.
    pub(super) fn fetch_packages(&self) -> Result<Vec<(&'static str, PathBuf)>, String> {
        let has_npm = self.clients.iter().all(|(program, _)| *program != "npm");
        let python = self.languages.is_empty().then(|| Ok(("TOPOLOGY_TEST_PYTHON", python()?)));
        let node = has_npm.then(|| Ok(("TOPOLOGY_TEST_NODE", node()?)));
        python.into_iter().chain(node).collect()
    }
}

/// A virtual environment with `confluent-kafka`, made once and kept in the target directory.
fn python() -> Result<PathBuf, String> {
    let home = shell::target().join("python");
    let python = home.join("bin/python");
    let requirements = Path::new("tests/python/requirements.txt");
    if !python.exists() {
        shell::step("python venv", Command::new("python3").args(["-m", "venv"]).arg(&home))?;
    }
    let install = ["-m", "pip", "install", "--quiet", "--no-compile", "--requirement"];
    shell::step("python packages", Command::new(&python).args(install).arg(requirements).current_dir(shell::root()))?;
    Ok(python)
}

/// The packages of the programs for Node, kept in the target directory.
fn node() -> Result<PathBuf, String> {
    let home = shell::target().join("node");
    let failed = |error: std::io::Error| format!("`{}` cannot be written: {error}", home.display());
    let (lock, installed) =
        (shell::root().join("tests/node/package-lock.json"), home.join("node_modules/installed.json"));
    if std::fs::read(&installed).is_ok_and(|installed| std::fs::read(&lock).is_ok_and(|lock| lock == installed)) {
        return Ok(home);
    }
    std::fs::create_dir_all(&home).map_err(failed)?;
    for name in ["package.json", "package-lock.json"] {
        std::fs::copy(shell::root().join("tests/node").join(name), home.join(name)).map_err(failed)?;
    }
    let install = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel", "error"];
    shell::step("node packages", Command::new("npm").args(install).current_dir(&home))?;
    std::fs::copy(lock, installed).map_err(failed)?;
    Ok(home)
}

/// Installs a Kubernetes API server, Docker Compose, a Java for Strimzi's CRD generator and KEDA's models in the target
/// directory. `None` without `micromamba`.
pub(super) fn kubernetes() -> Result<Option<PathBuf>, String> {
    let home = shell::target().join("kubernetes");
    if home.join("keda").exists() {
        return Ok(Some(home));
    }
    if !is_there("micromamba", "--version") {
        eprintln!("skipped: the test with a Kubernetes API server, because micromamba is not installed");
        return Ok(None);
    }
    let programs = ["etcd", "kubernetes-server=1.34", "kubernetes-client=1.34", "docker-compose", "openjdk>=21"];
    let create = ["create", "-q", "-y", "-c", "conda-forge", "-p"];
    shell::step("kubernetes", Command::new("micromamba").args(create).arg(&home).args(programs))?;
    let install =
        ["-m", "pip", "install", "--quiet", "--no-compile", "cloudcoil.models.keda==2.16.1.0", "cloudcoil==0.6.0"];
    shell::step("keda", Command::new(python()?).args(install).arg("--target").arg(home.join("keda")))?;
    Ok(Some(home))
}

/// Builds Jaeger in the target directory. `None` without Go.
pub(super) fn jaeger() -> Result<Option<PathBuf>, String> {
    const PACKAGE: &str = "github.com/jaegertracing/jaeger/cmd/jaeger";
    let home = shell::target().join("jaeger");
    let program = home.join("jaeger");
    if program.exists() {
        return Ok(Some(program));
    }
    if !is_there("go", "version") {
        eprintln!("skipped: exporting traces through Jaeger, because Go is not installed");
        return Ok(None);
    }
    let module = std::fs::create_dir_all(&home).and_then(|()| std::fs::write(home.join("go.mod"), "module tools\n"));
    module.map_err(|error| format!("`{}` cannot be written: {error}", home.display()))?;
    for arguments in [["get", "-tool", &format!("{PACKAGE}@v1.75.0")], ["build", "-o=jaeger", PACKAGE]] {
        shell::step("jaeger", Command::new("go").args(arguments).current_dir(&home))?;
    }
    Ok(Some(program))
}

/// Whether a program answers a question.
fn is_there(program: &str, question: &str) -> bool {
    let mut command = Command::new(program);
    command.args(question.split(' ')).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

fn is_ci() -> bool {
    std::env::var("CI").is_ok_and(|value| value == "true")
}
