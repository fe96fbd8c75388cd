//! Checks that the programs that tests need are installed, and prevents the other tests from using them.

use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Stdio;

use super::install;
use super::tiers::{Module, Tier};
use crate::shell;

pub(super) type Environment = Vec<(&'static str, OsString)>;

/// What tests need on the machine. Each level includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Needs {
    Compiler,
    /// For the build with all features.
    OpenSsl,
    /// Apache Kafka, PostgreSQL, and the clients in Java and Python.
    Peers,
    /// Browsers, editors, validators, and other clients and servers.
    Tools,
    /// Root, Go and other systems.
    Systems,
}

impl Needs {
    pub(super) fn of(module: &Module) -> Self {
        let has_no_peers = module.has("no-peers") || module.tier == Tier::Ci && !module.has("peers");
        if has_no_peers { Self::OpenSsl } else { module.tier.into() }
    }

    /// The arguments of `cargo xtask install`.
    pub(super) fn installs(self) -> &'static [&'static str] {
        match self {
            Self::Compiler | Self::OpenSsl => &[],
            Self::Peers => &["peers"],
            Self::Tools | Self::Systems => &["peers", "tools"],
        }
    }
}

impl From<Tier> for Needs {
    fn from(tier: Tier) -> Self {
        match tier {
            Tier::Core => Self::Compiler,
            Tier::Ci => Self::Peers,
            Tier::Full => Self::Tools,
            Tier::Soak => Self::Systems,
        }
    }
}

/// Each required program: the first level that needs it, a shell command that detects it, and its Debian package.
const PROGRAMS: [(Needs, &str, &str); 22] = [
    (Needs::Compiler, "${CC:-cc} --version", "gcc"),
    (Needs::Compiler, "make --version", "make"),
    (Needs::Compiler, "git --version", "git"),
    (
        Needs::OpenSsl,
        "[ -n \"$OPENSSL_DIR\" ] || pkg-config openssl || echo '#include <openssl/ssl.h>' | cc -E -",
        "libssl-dev",
    ),
    (Needs::OpenSsl, "[ -n \"$OPENSSL_DIR\" ] || command -v pkg-config", "pkg-config"),
    (Needs::Peers, "javac --release 25 -version", "openjdk-25-jdk-headless"),
    (Needs::Peers, "command -v mvn", "maven"),
    (Needs::Peers, "python3 -c 'import ensurepip'", "python3-venv"),
    (Needs::Peers, "command -v initdb", "postgresql"),
    (Needs::Tools, "command -v npm", "npm"),
    (Needs::Tools, "command -v curl", "curl"),
    (Needs::Tools, "command -v openssl", "openssl"),
    (Needs::Tools, "command -v lsof", "lsof"),
    (Needs::Tools, "command -v sysctl", "procps"),
    (Needs::Tools, "command -v kcat", "kcat"),
    (Needs::Tools, "command -v chromium", "chromium"),
    (Needs::Tools, "command -v pgbouncer", "pgbouncer"),
    (Needs::Tools, "command -v systemd-analyze", "systemd"),
    (Needs::Tools, "command -v promtool || command -v apt-get", "prometheus"),
    (Needs::Tools, "command -v mariadbd", "mariadb-server"),
    (Needs::Systems, "command -v buildah", "buildah"),
    (Needs::Systems, "command -v debootstrap", "debootstrap"),
];

/// The programs that tests below [`Needs::Peers`] must not run, so that they pass on a machine without them.
const BLOCKED: [&str; 19] = [
    "actionlint",
    "chromium",
    "curl",
    "docker",
    "initdb",
    "java",
    "javac",
    "kcat",
    "lsof",
    "mvn",
    "node",
    "npm",
    "nvim",
    "openssl",
    "pgbouncer",
    "promtool",
    "python3",
    "sysctl",
    "systemd-analyze",
];

/// Fails if programs are missing, and names their packages.
pub(super) fn require(needs: Needs) -> Result<(), String> {
    let (missing, mut problems) = (missing_packages(needs), Vec::new());
    if !missing.is_empty() {
        problems.push(format!(
            "these tests need programs or headers that are not installed\n  \
             help: on Debian or Ubuntu, run `sudo apt-get install {}`",
            missing.join(" ")
        ));
    }
    problems.extend(install::unobtainable(needs));
    if problems.is_empty() { Ok(()) } else { Err(problems.join("\n")) }
}

/// The Debian packages that this machine lacks.
pub(crate) fn missing_packages(needs: Needs) -> Vec<&'static str> {
    let needed = PROGRAMS.iter().filter(|(first, ..)| *first <= needs);
    needed.filter(|(_, probe, _)| !succeeds(probe)).map(|(.., package)| *package).collect()
}

/// Whether a shell command succeeds with the `PATH` of the tests that may use all programs.
pub(super) fn succeeds(probe: &str) -> bool {
    let mut command = shell::command("sh");
    command.args(["-c", probe]).env("PATH", path(&install::bin()));
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// The variables that tell tests where their programs are.
pub(super) fn environment(needs: Needs) -> Result<Environment, String> {
    if needs >= Needs::Peers {
        return Ok([vec![("PATH", path(&install::bin()))], install::environment(needs)].concat());
    }
    let directory = shell::target().join("blocked-programs");
    for program in BLOCKED {
        let script = format!(
            "#!/bin/sh\necho 'a test that runs {program} needs the option peers, or the tier full; see tests/tiers.txt' >&2\nexit 127\n"
        );
        let file = directory.join(program);
        shell::write(&file, &script)?;
        fs::set_permissions(&file, fs::Permissions::from_mode(0o755)).map_err(|error| format!("{program}: {error}"))?;
    }
    Ok(vec![("PATH", path(&directory)), ("JAVA_HOME", OsString::new())])
}

/// The user's `PATH`, with `first` prepended. Also appends the directories where Debian installs `pgbouncer` and the
/// PostgreSQL server.
fn path(first: &std::path::Path) -> OsString {
    let postgres = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let postgres = postgres.max_by_key(|entry| entry.file_name().to_string_lossy().parse::<u32>().ok());
    let mut directories = vec![first.to_owned()];
    directories.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    directories.extend([PathBuf::from("/usr/sbin")].into_iter().chain(postgres.map(|entry| entry.path().join("bin"))));
    std::env::join_paths(directories).unwrap_or_default()
}
