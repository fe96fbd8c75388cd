//! Installs those prerequisites of the tests that need no root, into the target directory.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use super::kafka;
use super::programs::{self, Environment, Needs};
use crate::shell;

/// Programs that Debian lacks: the name, a shell command that succeeds if it is installed, and the conda-forge package.
const FROM_CONDA: [(&str, &str, &str); 2] = [
    // The configuration in the manual needs Neovim 0.11.
    ("nvim", "nvim --clean --headless \"+if(!has('nvim-0.11'))|cquit|endif\" +quit", "nvim>=0.11"),
    ("actionlint", "command -v actionlint", "actionlint"),
];

type Step = fn() -> Result<(), String>;

/// The servers that are installed only for tests with the option `needs=NAME`.
pub(super) const SERVERS: [(&str, Step); 5] =
    [("jaeger", jaeger), ("java-17", oldest_java), ("kubernetes", kubernetes), ("mysql", mysql), ("redis", redis)];

/// The directory with links to the installed programs. The packages' own `bin` directories are kept off `PATH`, because
/// they contain other programs that would shadow the system's.
pub(super) fn bin() -> PathBuf {
    install_path("tools/bin")
}

/// The variables that tell tests where the packages are.
pub(super) fn environment(needs: Needs) -> Environment {
    let mut paths = vec![
        ("TOPOLOGY_TEST_PYTHON", "python/bin/python"),
        ("TOPOLOGY_TEST_NODE", "node"),
        // Python caches compiled libraries here.
        ("PYTHONPYCACHEPREFIX", "python-bytecode"),
        ("TOPOLOGY_TEST_KUBERNETES", "kubernetes"),
        ("TOPOLOGY_TEST_JAEGER", "jaeger/jaeger"),
        ("TOPOLOGY_TEST_MYSQL", "mysql"),
        ("TOPOLOGY_TEST_OLDEST_JAVA", "java-17/bin"),
    ];
    // The class archive of Apache Kafka pays off only if many nodes start.
    paths.extend((needs >= Needs::Tools).then_some(("TOPOLOGY_TEST_CLASS_ARCHIVE", "kafka.jsa")));
    let paths = paths.into_iter().map(|(name, path)| (name, install_path(path).into()));
    paths.chain([("PYTHONDONTWRITEBYTECODE", OsString::new())]).collect()
}

/// Returns a message for each missing program that neither Debian nor this module can install.
pub(super) fn unobtainable(needs: Needs) -> Vec<String> {
    let programs = [
        (Needs::Tools, "command -v micromamba", "micromamba"),
        (Needs::Tools, "go version | grep -E 'go1[.](2[7-9]|[3-9][0-9])'", "Go 1.27 or later"),
    ];
    let missing = programs.into_iter().filter(|(first, probe, _)| *first <= needs && !programs::succeeds(probe));
    missing.map(|(.., program)| format!("these tests need {program} on the PATH")).collect()
}

/// Installs one of the [`SERVERS`], or what the tests of a level of [`Needs`] have in common.
pub(crate) fn run(name: &str) -> Result<(), String> {
    let steps: Vec<Step> = match name {
        "peers" => vec![python, || java(Needs::Peers)],
        "tools" => vec![|| java(Needs::Tools), node, conda_programs, promtool],
        _ => SERVERS.iter().filter(|(server, _)| *server == name).map(|(_, step)| *step).collect(),
    };
    thread::scope(|scope| {
        let steps: Vec<_> = steps.into_iter().map(|step| scope.spawn(step)).collect();
        steps.into_iter().try_for_each(|step| step.join().expect("an install step does not panic"))
    })
}

fn install_path(name: &str) -> PathBuf {
    shell::target().join(name)
}

/// Runs `install`, unless it has already succeeded and the package list in the file `list` is unchanged.
fn unless_installed(directory: &Path, list: &str, install: impl FnOnce() -> Result<(), String>) -> Result<(), String> {
    let (list, stamp) = (shell::read(&shell::root().join(list))?, directory.join("installed"));
    if shell::read(&stamp).is_ok_and(|installed| installed == list) {
        return Ok(());
    }
    install().and_then(|()| shell::write(&stamp, &list))
}

fn pip() -> Command {
    let mut pip = shell::command(install_path("python/bin/python"));
    pip.args(["-m", "pip", "install", "--quiet", "--no-compile"]);
    pip
}

fn python() -> Result<(), String> {
    let (directory, requirements) = (install_path("python"), "tests/peers/python/requirements.txt");
    unless_installed(&directory, requirements, || {
        shell::step("python venv", shell::command("python3").args(["-m", "venv"]).arg(&directory))?;
        shell::step("python packages", pip().args(["--requirement", requirements]))
    })
}

fn node() -> Result<(), String> {
    let directory = install_path("node");
    unless_installed(&directory, "tests/peers/node/package-lock.json", || {
        for name in ["package.json", "package-lock.json"] {
            shell::write(&directory.join(name), &shell::read(&shell::root().join("tests/peers/node").join(name))?)?;
        }
        let install = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel", "error"];
        shell::step("node packages", shell::command("npm").args(install).current_dir(&directory))
    })
}

fn java(needs: Needs) -> Result<(), String> {
    let mut prepare = kafka::program(&Vec::new());
    prepare.arg("prepare").env_remove("TOPOLOGY_TEST_CLASS_ARCHIVE").envs(environment(needs));
    shell::step("Apache Kafka and Java libraries", &mut prepare)
}

fn conda(name: &str, packages: &[&str]) -> Result<(), String> {
    let create = ["create", "-q", "-y", "-c", "conda-forge", "-p"];
    shell::step(name, shell::command("micromamba").args(create).arg(install_path(name)).args(packages))
}

fn conda_programs() -> Result<(), String> {
    for (program, _, package) in FROM_CONDA.iter().filter(|(_, probe, _)| !programs::succeeds(probe)) {
        conda(&format!("tools/{program}"), &[package])?;
        link(program, &format!("../{program}/bin/{program}"))?;
    }
    Ok(())
}

/// Unpacks `promtool` from Debian's package. Installing the package would start a Prometheus server.
fn promtool() -> Result<(), String> {
    if programs::succeeds("command -v promtool") {
        return Ok(());
    }
    let script = "mkdir -p \"$0\" && cd \"$0\" && \
                  { apt-get -qq download promtool 2>/dev/null || apt-get -qq download prometheus; } && dpkg -x ./*.deb .";
    let unpacked =
        shell::step("promtool", shell::command("sh").args(["-c", script]).arg(install_path("tools/promtool")));
    unpacked.map_err(|reason| format!("{reason}\n  help: run `sudo apt-get update`, or put `promtool` on the PATH"))?;
    link("promtool", "../promtool/usr/bin/promtool")
}

fn link(program: &str, target: &str) -> Result<(), String> {
    let link = bin().join(program);
    drop(fs::remove_file(&link));
    let linked = fs::create_dir_all(bin()).and_then(|()| std::os::unix::fs::symlink(target, &link));
    linked.map_err(|error| format!("`{}` cannot be created: {error}", link.display()))
}

/// Installs a Kubernetes API server, Prometheus, Docker Compose, a JDK for Strimzi's CRD generator, and KEDA's models.
fn kubernetes() -> Result<(), String> {
    let keda = install_path("kubernetes/keda");
    if keda.exists() && install_path("kubernetes/bin/prometheus").exists() {
        return Ok(());
    }
    conda(
        "kubernetes",
        &["etcd", "kubernetes-server=1.34", "kubernetes-client=1.34", "prometheus", "docker-compose", "openjdk>=21"],
    )?;
    shell::step("keda", pip().args(["cloudcoil.models.keda==2.16.1.0", "cloudcoil==0.6.0", "--target"]).arg(keda))
}

/// Installs Redis, the broker of Celery. Installing Debian's package would start a server.
fn redis() -> Result<(), String> {
    if programs::succeeds("command -v redis-server") {
        return Ok(());
    }
    conda("tools/redis", &["redis-server"])?;
    link("redis-server", "../redis/bin/redis-server")
}

/// Installs MySQL 8, which Debian lacks. It stays off `PATH`, where MariaDB has programs of the same names.
fn mysql() -> Result<(), String> {
    if install_path("mysql/bin/mysqld").exists() {
        return Ok(());
    }
    conda("mysql", &["mysql-server=8.4", "mysql-client=8.4"])
}

/// Installs the oldest JDK that generated libraries support. It stays off `PATH`.
fn oldest_java() -> Result<(), String> {
    if install_path("java-17/bin/javac").exists() {
        return Ok(());
    }
    conda("java-17", &["openjdk=17"])
}

fn jaeger() -> Result<(), String> {
    const PACKAGE: &str = "github.com/jaegertracing/jaeger/cmd/jaeger";
    let directory = install_path("jaeger");
    if directory.join("jaeger").exists() {
        return Ok(());
    }
    shell::write(&directory.join("go.mod"), "module tools\n")?;
    for arguments in [["get", "-tool", &format!("{PACKAGE}@v1.75.0")], ["build", "-o=jaeger", PACKAGE]] {
        shell::step("jaeger", shell::command("go").args(arguments).current_dir(&directory))?;
    }
    Ok(())
}
