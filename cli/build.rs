//! Tells Cargo about the embedded sources, and how to link a debug build.

use std::env;

fn main() {
    // `include_dir!` cannot make Cargo rebuild when a file changes.
    for folder in ["../runtime", "../runtime/auth", "../codec"] {
        println!("cargo::rerun-if-changed={folder}/src");
        println!("cargo::rerun-if-changed={folder}/Cargo.toml");
    }
    // An unoptimised position-independent executable spends half of a short command on its 700,000 relocations.
    let is = |name: &str, value: &str| env::var(name).is_ok_and(|found| found == value);
    if is("PROFILE", "debug") && is("CARGO_CFG_TARGET_OS", "linux") && is("CARGO_CFG_TARGET_ENV", "gnu") {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}
