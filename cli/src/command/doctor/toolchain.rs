//! Checks the programs that `build` and `up` need. Problems are warnings, because `plan` and `apply` need none of them.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use launch::java::{Java, Places};
use launch::proc::identity::RunId;
use provision::doctor::Check;
use tokio::process::Command;
use topology::internal::ir::{Cluster, ConnectProvider, Environment, Language, Topology};

use crate::toolchain;

const RUST: &str = env!("CARGO_PKG_RUST_VERSION");
const TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn check(topology: &Topology, environment: &Environment, root: &Path) -> Vec<Check> {
    let mut checks = Vec::new();
    if topology.generated_services().next().is_some() {
        let found = |name: &'static str, version: Option<String>, fix: &str| match version {
            Some(version) => Check::ok(name, version),
            None => Check::warning(name, "not found, so services cannot be built here", fix),
        };
        let compiler = std::env::var("CC").unwrap_or_else(|_| "cc".to_owned());
        let compiler: Vec<&str> = compiler.split_whitespace().chain(["--version"]).collect();
        checks.push(cargo(root).await);
        checks.push(found("C compiler", first_line(&compiler, root).await, "install one (Debian: build-essential)"));
        checks.push(found("make", first_line(&["make", "--version"], root).await, "install it (Debian: make)"));
        if topology.environments.iter().any(codegen::internal::services::needs_tls) {
            let version =
                std::env::var("OPENSSL_DIR")
                    .ok()
                    .or(first_line(&["pkg-config", "--modversion", "openssl"], root).await);
            checks.push(found(
                "OpenSSL headers",
                version,
                "install them (Debian: libssl-dev pkg-config), or set OPENSSL_DIR",
            ));
        }
    }
    if let Ok(run) = RunId::new() {
        for language in toolchain::languages(topology) {
            let name = match language {
                Language::Python => "Python",
                Language::Java => "JDK and Maven",
            };
            checks.push(match toolchain::describe(language, root, &run).await {
                Ok(versions) => Check::ok(name, versions),
                Err(failure) => Check::warning(name, failure.problem(), failure.remedy().unwrap_or_default()),
            });
        }
    }
    if let Cluster::Kafka(cluster) = &environment.cluster {
        checks.extend(java(&cluster.version.value).await);
    } else if matches!(environment.connect.provider, ConnectProvider::Local)
        && topology.existing_connectors().next().is_some()
    {
        checks.extend(java(launch::kafka::connect::DEFAULT_VERSION).await);
    }
    checks
}

async fn cargo(root: &Path) -> Check {
    let program = std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned());
    let numbers = |version: &str| version.split('.').map_while(|part| part.parse().ok()).collect::<Vec<u32>>();
    let fix = format!("install Rust {RUST} or later with rustup");
    match first_line(&[&program, "--version"], root).await {
        Some(line) if numbers(line.split(' ').nth(1).unwrap_or_default()) >= numbers(RUST) => Check::ok("cargo", line),
        Some(line) => Check::warning("cargo", format!("{line} is too old to build services"), fix),
        None => Check::warning("cargo", "not found, so services cannot be built here", fix),
    }
}

async fn java(kafka: &str) -> Option<Check> {
    Some(match Java::find(&kafka.parse().ok()?, &Places::from_environment(), &RunId::new().ok()?).await {
        Ok(java) => Check::ok("Java", java.full_version),
        Err(error) => {
            Check::warning("Java", error.to_string(), "install that Java, and put it on the PATH or set JAVA_HOME")
        }
    })
}

/// The first line that a program prints, if it succeeds.
async fn first_line(words: &[&str], directory: &Path) -> Option<String> {
    let mut command = Command::new(words.first()?);
    command
        .args(&words[1..])
        .current_dir(directory)
        .env("RUSTUP_AUTO_INSTALL", "0")
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let output = tokio::time::timeout(TIMEOUT, command.output()).await.ok()?.ok().filter(|it| it.status.success())?;
    String::from_utf8_lossy(&output.stdout).lines().next().map(str::to_owned)
}
