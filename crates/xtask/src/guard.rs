//! The directions between crates that the architecture promises, checked against what cargo resolves; and that examples use the
//! versions of public crates that the project does, and that each test belongs to exactly one tier.

mod commands;
mod dependencies;
mod layers;
mod portability;

use std::collections::BTreeSet;
use std::fs;

use crate::{features, shell, test};

/// The Rust projects in `examples`.
pub(crate) const EXAMPLES: [&str; 5] = ["shop", "parcels", "warehouse", "bank", "storefront"];

/// A crate, the crates that it must never reach, and why.
const RULES: &[(&str, &[&str], &str)] = &[
    ("topology-schema", &["topology-runtime", "topology-codec"], "the compiler does not see the runtime"),
    ("topology-schema", NETWORK, "schemas are values in memory"),
    ("topology", NETWORK, "a topology is a value in memory"),
    ("topology", &["topology-runtime", "topology-codegen"], "the IR knows none of its readers"),
    ("topology-codegen", NETWORK, "generation is a function of its inputs"),
    ("topology-export", NETWORK, "an export is a function of its inputs"),
    (
        "topology-runtime",
        &["topology-schema", "topology", "topology-codegen", "granit-parser"],
        "services never compile the compiler",
    ),
    ("topology-codec", &["serde", "tokio", "rdkafka", "apache-avro"], "event types link nothing"),
    ("topology-provision", &["topology-launch", "topology-codegen", "rdkafka"], "siblings do not know each other"),
    ("topology-launch", &["topology-provision", "topology-codegen", "krafka", "rdkafka"], "launch starts processes"),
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
        "the embedded cluster is the other side: it knows no client, and none of ours",
    ),
    ("topology-launch", &["topology-broker"], "launch starts the cluster as a process"),
    (
        "topology-console",
        &["topology-codegen", "topology-registry", "topology-records", "topology-broker", "rdkafka"],
        "the console shows what it is told",
    ),
    (
        "topology-operate",
        &["topology-codegen", "topology-registry", "topology-broker", "topology-runtime", "clap", "indicatif"],
        "operations neither parse arguments nor print, and work on any cluster",
    ),
    ("topology-operate", &["topology-console", "axum"], "operations return data and serve no pages"),
    ("topology-runtime", &["topology-broker", "topology-records"], "services talk to any cluster"),
    (
        "topology-records",
        &["topology", "topology-provision", "topology-registry", "topology-launch", "topology-runtime", "krafka"],
        "records and positions know neither manifests nor registries",
    ),
    ("topology-registry", &["topology-provision", "topology-launch", "topology-runtime"], "the registry is a server"),
];

const NETWORK: &[&str] = &["tokio", "mio", "rdkafka", "rdkafka-sys", "krafka", "hyper", "ureq", "rustls", "socket2"];

/// Checks everything. It builds the tests, to list them.
pub(crate) fn run() -> Result<(), String> {
    check_sources().and_then(|()| test::check_tiers())
}

/// Checks what needs no build.
pub(crate) fn check_sources() -> Result<(), String> {
    let mut broken = layers::violations()?;
    broken.extend(commands::violations()?);
    broken.extend(dependencies::violations()?);
    broken.extend(portability::violations()?);
    broken.extend(features::violation()?);
    for (name, banned, why) in RULES {
        let arguments = ["tree", "--package", name, "--edges", "normal", "--prefix", "none", "--format", "{p}"];
        let tree = shell::output(shell::cargo().args(arguments))?;
        let reached: Vec<&str> = tree.lines().skip(1).filter_map(|line| line.split(' ').next()).collect();
        for other in banned.iter().filter(|other| reached.contains(other)) {
            broken.push(format!("`{name}` reaches `{other}`, but {why}"));
        }
    }
    let own = locked("Cargo.lock")?;
    let names: BTreeSet<&str> = own.iter().map(|(name, _)| name.as_str()).collect();
    for example in EXAMPLES {
        let path = format!("examples/{example}/Cargo.lock");
        let others = locked(&path)?.into_iter().filter(|package| names.contains(&*package.0) && !own.contains(package));
        broken.extend(others.map(|(name, version)| {
            format!(
                "`{path}` has {name} {version}, which the project has not, so tests build it and all that needs it twice\n  \
                 help: copy `Cargo.lock` there and run `cargo metadata` beside it, which removes what is not needed"
            )
        }));
    }
    if broken.is_empty() { Ok(()) } else { Err(broken.join("\n")) }
}

/// The names and versions of a lock file.
fn locked(path: &str) -> Result<BTreeSet<(String, String)>, String> {
    let text = fs::read_to_string(shell::root().join(path)).map_err(|error| format!("`{path}`: {error}"))?;
    let value = |line: &str, key: &str| Some(line.strip_prefix(key)?.strip_prefix(" = ")?.trim_matches('"').to_owned());
    let lines: Vec<&str> = text.lines().collect();
    Ok(lines.windows(2).filter_map(|pair| Some((value(pair[0], "name")?, value(pair[1], "version")?))).collect())
}
