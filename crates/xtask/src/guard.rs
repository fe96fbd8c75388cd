//! Checks the rules of the architecture.
//!
//! It checks the allowed dependencies between crates against Cargo's dependency graph, that the examples lock the same
//! versions of third-party crates as the workspace, and that each test belongs to exactly one tier.

mod commands;
mod dependencies;
mod layers;
mod portability;

use std::collections::BTreeSet;
use std::fs;

use crate::{features, shell, test};

/// The projects in `examples` whose generated code and lock file are committed.
pub(crate) const EXAMPLES: [&str; 6] = ["shop", "parcels", "warehouse", "bank", "storefront", "revenue"];

/// Each rule has a crate, the crates that it must not depend on even transitively, and the reason.
const RULES: &[(&str, &[&str], &str)] = &[
    ("topology-schema", &["topology-runtime", "topology-codec"], "the compiler must not depend on the runtime"),
    ("topology-schema", NETWORK, "the schema engine does no I/O"),
    ("topology", NETWORK, "the IR does no I/O"),
    ("topology", &["topology-runtime", "topology-codegen"], "the IR must not depend on its consumers"),
    ("topology-codegen", NETWORK, "code generation is pure"),
    ("topology-export", NETWORK, "exports are pure"),
    (
        "topology-runtime",
        &["topology-schema", "topology", "topology-codegen", "granit-parser"],
        "services must not link the compiler",
    ),
    ("topology-codec", &["serde", "tokio", "rdkafka", "apache-avro"], "event types must not pull in dependencies"),
    (
        "topology-provision",
        &["topology-launch", "topology-codegen", "rdkafka"],
        "crates of the same layer are independent",
    ),
    (
        "topology-launch",
        &["topology-provision", "topology-codegen", "krafka", "rdkafka"],
        "launch only starts processes",
    ),
    (
        "topology-broker",
        &[
            "topology-schema",
            "topology",
            "topology-codec",
            "topology-codegen",
            "topology-provision",
            "topology-registry",
            "topology-records",
            "topology-launch",
            "topology-runtime",
            "rdkafka",
            "rdkafka-sys",
            "krafka",
        ],
        "the embedded cluster must be independent of every client and of the code that it tests",
    ),
    ("topology-database", &["topology", "rdkafka", "krafka"], "catalogs are independent of manifests and Kafka"),
    ("topology-launch", &["topology-broker"], "launch starts the cluster as a process"),
    (
        "topology-console",
        &["topology-codegen", "topology-registry", "topology-records", "topology-broker", "rdkafka"],
        "the console gets all its data from its caller",
    ),
    (
        "topology-operate",
        &["topology-registry", "topology-broker", "topology-runtime", "clap", "indicatif"],
        "operations neither parse arguments nor print, and work on any cluster",
    ),
    ("topology-operate", &["topology-console", "axum"], "operations return data and serve no pages"),
    ("topology-runtime", &["topology-broker", "topology-records"], "services must work with any cluster"),
    (
        "topology-records",
        &["topology", "topology-provision", "topology-registry", "topology-launch", "topology-runtime", "krafka"],
        "record and offset tools are independent of manifests and the registry server",
    ),
    (
        "topology-registry",
        &["topology-provision", "topology-launch", "topology-runtime"],
        "the registry is a standalone server",
    ),
];

const NETWORK: &[&str] = &["tokio", "mio", "rdkafka", "rdkafka-sys", "krafka", "hyper", "ureq", "rustls", "socket2"];

/// Runs all checks. This builds the tests, in order to list them.
pub(crate) fn run() -> Result<(), String> {
    check_sources().and_then(|()| test::check_tiers())
}

/// Runs the checks that need no build.
pub(crate) fn check_sources() -> Result<(), String> {
    let mut violations = layers::violations()?;
    violations.extend(commands::violations()?);
    violations.extend(dependencies::violations()?);
    violations.extend(portability::violations()?);
    violations.extend(features::violation()?);
    violations.extend(test::core::violations()?);
    for (name, banned, why) in RULES {
        let arguments = ["tree", "--package", name, "--edges", "normal", "--prefix", "none", "--format", "{p}"];
        let tree = shell::output(shell::cargo().args(arguments))?;
        let reached: Vec<&str> = tree.lines().skip(1).filter_map(|line| line.split(' ').next()).collect();
        for other in banned.iter().filter(|other| reached.contains(other)) {
            violations.push(format!("`{name}` depends on `{other}`, but {why}"));
        }
    }
    let own = locked("Cargo.lock")?;
    let names: BTreeSet<&str> = own.iter().map(|(name, _)| name.as_str()).collect();
    for example in EXAMPLES {
        let path = format!("examples/{example}/Cargo.lock");
        let others = locked(&path)?.into_iter().filter(|package| names.contains(&*package.0) && !own.contains(package));
        violations.extend(others.map(|(name, version)| {
            format!(
                "`{path}` has {name} {version}, which the workspace does not, so tests build it and its dependents twice\n  \
                 help: copy `Cargo.lock` there and run `cargo metadata` in that directory to remove the unused entries"
            )
        }));
    }
    if violations.is_empty() { Ok(()) } else { Err(violations.join("\n")) }
}

/// The name and version of each package in a lock file.
fn locked(path: &str) -> Result<BTreeSet<(String, String)>, String> {
    let text = fs::read_to_string(shell::root().join(path)).map_err(|error| format!("`{path}`: {error}"))?;
    let value = |line: &str, key: &str| Some(line.strip_prefix(key)?.strip_prefix(" = ")?.trim_matches('"').to_owned());
    let lines: Vec<&str> = text.lines().collect();
    Ok(lines.windows(2).filter_map(|pair| Some((value(pair[0], "name")?, value(pair[1], "version")?))).collect())
}
