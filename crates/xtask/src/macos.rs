//! Type-checks the workspace for macOS on Apple silicon, from Linux. Nothing is linked or run, and no C code is compiled.

use std::path::PathBuf;

use crate::shell;

const TARGET: &str = "aarch64-apple-darwin";

/// The variable that names another Rust installation, for when the pinned one lacks the target's standard library.
const SYSROOT: &str = "TOPOLOGY_MACOS_SYSROOT";

/// The `links` names of the crates whose build scripts need Apple's SDK. Overriding their output makes Cargo skip these
/// scripts.
const SKIPPED: [&str; 5] = ["mimalloc", "rdkafka", "ring_core_0_17_14_", "z", "zstd"];

/// The `cfg` flags of `openssl-sys` for OpenSSL 3.0.
const OPENSSL_3: &[&str] = &[
    "openssl", "ossl101", "ossl102", "ossl102f", "ossl102h", "ossl110", "ossl110f", "ossl110g", "ossl110h", "ossl111",
    "ossl111b", "ossl111c", "ossl111d", "ossl300",
];

/// Checks every library and binary with all features.
pub(crate) fn check() -> Result<(), String> {
    let mut cargo = shell::cargo();
    if let Some(programs) = std::env::var_os(SYSROOT).map(|sysroot| PathBuf::from(sysroot).join("bin")) {
        cargo = shell::command(programs.join("cargo"));
        cargo.env("RUSTC", programs.join("rustc"));
    }
    cargo.args(["check", "--workspace", "--all-features", "--locked", "--keep-going", "--target", TARGET]);
    cargo.args(["--exclude", "topology-bench*", "--exclude", "topology-tests", "--exclude", "xtask"]);
    cargo.args(["--exclude", crate::features::PACKAGE]);
    cargo.arg("--target-dir").arg(shell::target().join("macos"));
    for library in SKIPPED {
        cargo.arg("--config").arg(format!("target.{TARGET}.{library}.rustc-link-lib=[]"));
    }
    // The OpenSSL bindings need the version that their build script would have detected.
    cargo.arg("--config").arg(format!("target.{TARGET}.openssl.rustc-cfg={OPENSSL_3:?}"));
    cargo.arg("--config").arg(format!("target.{TARGET}.openssl.version_number='30000000'"));
    // SQLite's build script must run, to provide the bindings. With this variable, it compiles no C code.
    cargo.env("LIBSQLITE3_SYS_USE_PKG_CONFIG", "1");
    shell::step("macos", &mut cargo).map_err(|reason| {
        format!("{reason}\n  help: if `core` is missing, run `rustup target add {TARGET}`, or set {SYSROOT}")
    })
}
