//! Tests the features of the crates that generated code links. The other tests enable one fixed set of features.

use topology_codegen::File;

use crate::workspace::{Workspace, cargo, expect_success, repository};

#[test]
fn the_codec_compiles_and_passes_its_tests_with_every_feature() {
    expect_success(&cargo(&repository(), &["test", "--package", "topology-codec", "--features", &codec(), "--lib"]));
}

#[test]
fn the_codec_compiles_without_a_warning_with_every_feature() {
    let arguments =
        ["clippy", "--package", "topology-codec", "--features", &codec(), "--all-targets", "--", "-D", "warnings"];
    expect_success(&cargo(&repository(), &arguments));
}

/// Third-party crates use the shared feature set here, so that they are compiled only once.
#[test]
fn the_runtime_compiles_without_a_warning_with_each_feature_alone() {
    let workspace = Workspace::of_services();
    for feature in runtime() {
        workspace.write("services/user", &user(&feature));
        let output = workspace.cargo(&["check", "--workspace", "--quiet"]);
        expect_success(&output);
        assert_eq!(String::from_utf8_lossy(&output.stderr), "", "with [{feature}]");
    }
}

/// All features of the codec, as an argument of cargo.
fn codec() -> String {
    features("codec").iter().map(|feature| format!("topology-codec/{feature},")).collect()
}

/// Each feature of the runtime that projects enable, as the content of a TOML array.
fn runtime() -> Vec<String> {
    // `outbox` is only enabled through two other features. `default` is empty.
    let features = features("runtime").into_iter().filter(|feature| feature != "outbox");
    features.map(|feature| format!("'{feature}'")).collect()
}

fn features(directory: &str) -> Vec<String> {
    let manifest = std::fs::read_to_string(repository().join(directory).join("Cargo.toml")).expect("the crate exists");
    let manifest: toml_edit::DocumentMut = manifest.parse().expect("it is TOML");
    manifest["features"].as_table().expect("it has features").iter().map(|(name, _)| name.to_owned()).collect()
}

/// A package that depends on the runtime.
fn user(features: &str) -> [File; 2] {
    let manifest = format!(
        "[package]\nname = 'user'\nedition = '2024'\n\n[dependencies]\n\
         topology-runtime = {{ path = '{}', features = [{features}] }}\n",
        repository().join("runtime").display()
    );
    [File::scaffold("Cargo.toml", manifest), File::scaffold("src/lib.rs", "use topology_runtime as _;\n")]
}

#[cfg(test)]
mod own_dependencies {
    use super::*;

    /// Detects a third-party feature that the runtime needs, but that only another crate enables.
    #[test]
    fn the_runtime_compiles_with_only_its_own_dependencies() {
        let workspace = Workspace::of_services();
        std::fs::remove_dir_all(workspace.path("services/test-features")).expect("the workspace has it");
        for feature in runtime() {
            workspace.write("services/user", &user(&feature));
            workspace.expect_success(&["check", "--workspace"]);
        }
    }
}
