//! Checks that the programs of each tier are installed, and prevents the default tier from using any others.

use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Stdio;

use super::install;
use super::tiers::Tier;
use crate::shell;

pub(super) type Environment = Vec<(&'static str, OsString)>;

/// Each required program: the first tier that needs it, a shell command that detects it, and its Debian package.
const PROGRAMS: [(Tier, &str, &str); 22] = [
    (Tier::Default, "${CC:-cc} --version", "gcc"),
    (Tier::Default, "make --version", "make"),
    (Tier::Default, "git --version", "git"),
    (
        Tier::Extended,
        "[ -n \"$OPENSSL_DIR\" ] || pkg-config openssl || echo '#include <openssl/ssl.h>' | cc -E -",
        "libssl-dev",
    ),
    (Tier::Extended, "[ -n \"$OPENSSL_DIR\" ] || command -v pkg-config", "pkg-config"),
    (Tier::Interop, "javac --release 25 -version", "openjdk-25-jdk-headless"),
    (Tier::Interop, "command -v mvn", "maven"),
    (Tier::Interop, "python3 -c 'import ensurepip'", "python3-venv"),
    (Tier::Interop, "command -v npm", "npm"),
    (Tier::Interop, "command -v curl", "curl"),
    (Tier::Interop, "command -v openssl", "openssl"),
    (Tier::Interop, "command -v lsof", "lsof"),
    (Tier::Interop, "command -v sysctl", "procps"),
    (Tier::Interop, "command -v kcat", "kcat"),
    (Tier::Interop, "command -v chromium", "chromium"),
    (Tier::Interop, "command -v initdb", "postgresql"),
    (Tier::Interop, "command -v pgbouncer", "pgbouncer"),
    (Tier::Interop, "command -v systemd-analyze", "systemd"),
    (Tier::Interop, "command -v promtool || command -v apt-get", "prometheus"),
    (Tier::Soak, "command -v mariadbd", "mariadb-server"),
    (Tier::Soak, "command -v buildah", "buildah"),
    (Tier::Soak, "command -v debootstrap", "debootstrap"),
];

/// The programs that tests of the default tier must not run, so that the tier passes on a machine without them.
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

/// Fails if programs that a tier needs are missing, and names their packages.
pub(super) fn require(tier: Tier) -> Result<(), String> {
    let (missing, mut problems) = (missing_packages(tier), Vec::new());
    if !missing.is_empty() {
        problems.push(format!(
            "the {tier} tests need programs or headers that are not installed\n  \
             help: on Debian or Ubuntu, run `sudo apt-get install {}`",
            missing.join(" ")
        ));
    }
    problems.extend(install::unobtainable(tier));
    if problems.is_empty() { Ok(()) } else { Err(problems.join("\n")) }
}

/// The Debian packages that a tier needs and this machine lacks.
pub(crate) fn missing_packages(tier: Tier) -> Vec<&'static str> {
    let needed = PROGRAMS.iter().filter(|(first, ..)| *first <= tier);
    needed.filter(|(_, probe, _)| !succeeds(probe)).map(|(.., package)| *package).collect()
}

/// Whether a shell command succeeds with the `PATH` of the interoperability tests.
pub(super) fn succeeds(probe: &str) -> bool {
    let mut command = shell::command("sh");
    command.args(["-c", probe]).env("PATH", path(&install::bin()));
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}

/// The variables that tell the tests of a tier where their programs are.
pub(super) fn environment(tier: Tier) -> Result<Environment, String> {
    if tier >= Tier::Interop {
        return Ok([vec![("PATH", path(&install::bin()))], install::environment(tier)].concat());
    }
    let directory = shell::target().join("blocked-programs");
    for program in BLOCKED {
        let script = format!(
            "#!/bin/sh\necho 'a test that runs {program} belongs in the interop tier; see tests/tiers.txt' >&2\nexit 127\n"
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
