//! The metrics and environment variables of services.
//!
//! No single service exposes all of them, so this test searches the runtime's source instead of running services.
//! `names.txt` lists the string literals that a release added for metrics and variables, except for the variables that
//! only tests and the CLI set. Credential variables such as `OAUTH_TOKEN` are listed as the source writes them, without
//! the prefix `TOPOLOGY_` or `TOPOLOGY_SCHEMA_REGISTRY_`.

use std::fs;
use std::path::Path;

use topology_tests::binary;

use super::released_lines;

#[test]
fn the_runtime_still_has_every_released_metric_and_variable() {
    let source = ["runtime/src", "runtime/auth/src"].map(|path| source(&binary::repository().join(path))).concat();
    let mut missing = released_lines("names.txt");
    missing.retain(|name| {
        // The Prometheus encoder may add the prefix of a metric and the suffix of a counter.
        let short = name.trim_start_matches("topology_");
        let spellings = [name.as_str(), short].into_iter().flat_map(|name| [name, name.trim_end_matches("_total")]);
        !spellings.into_iter().any(|spelling| source.contains(&format!("\"{spelling}\"")))
    });
    assert!(missing.is_empty(), "released, but now missing: {missing:?}");
}

/// The concatenated Rust source under `path`, without unit tests.
fn source(path: &Path) -> String {
    if path.file_stem().is_some_and(|stem| stem == "tests") {
        return String::new();
    }
    if let Ok(entries) = fs::read_dir(path) {
        return entries.map(|entry| source(&entry.expect("the directory can be listed").path())).collect();
    }
    let text = fs::read_to_string(path).unwrap_or_default();
    text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default().to_owned()
}
