//! Type-checks the workspace for macOS on Apple silicon, from Linux. Nothing is linked or run, and no C code is compiled.

use std::path::{Path, PathBuf};

use crate::shell;

const TARGET: &str = "aarch64-apple-darwin";

/// The variable that names another Rust installation, for when the pinned one lacks the target's standard library.
const SYSROOT: &str = "TOPOLOGY_MACOS_SYSROOT";

/// The version of Rust that is installed from conda-forge: the closest to the pinned one that has the target there.
const CONDA_RUST: &str = "1.96.0";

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
    if let Some(programs) = other_sysroot()?.map(|sysroot| sysroot.join("bin")) {
        cargo = shell::command(programs.join("cargo"));
        cargo.env("RUSTC", programs.join("rustc"));
    }
    cargo.args(["check", "--workspace", "--all-features", "--locked", "--keep-going", "--target", TARGET]);
    cargo.args(["--exclude", "topology-bench*", "--exclude", "topology-tests"]);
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
    shell::step("macos", &mut cargo)
}

/// Installs the target's standard library if necessary. Returns the Rust installation that has it, or `None` for the
/// pinned one.
fn other_sysroot() -> Result<Option<PathBuf>, String> {
    if let Some(sysroot) = std::env::var_os(SYSROOT) {
        return Ok(Some(sysroot.into()));
    }
    let has_target = |sysroot: &Path| sysroot.join("lib/rustlib").join(TARGET).exists();
    let pinned = PathBuf::from(shell::output(shell::command("rustc").args(["--print", "sysroot"]))?.trim());
    if has_target(&pinned) {
        return Ok(None);
    }
    let conda = shell::target().join(format!("tools/rust-{CONDA_RUST}"));
    let stamp = conda.join("installed");
    if stamp.exists() {
        return Ok(Some(conda));
    }
    if shell::step("rustup", shell::command("rustup").args(["target", "add", TARGET])).is_ok() && has_target(&pinned) {
        return Ok(None);
    }
    let mut micromamba = shell::command("micromamba");
    micromamba.args(["create", "-q", "-y", "-c", "conda-forge", "-p"]).arg(&conda);
    micromamba.args([format!("rust={CONDA_RUST}"), format!("rust-std-{TARGET}={CONDA_RUST}")]);
    shell::step("Rust from conda-forge", &mut micromamba).map_err(|reason| {
        format!("{reason}\n  help: install rustup or micromamba, or set {SYSROOT} to a Rust installation with {TARGET}")
    })?;
    shell::write(&stamp, "").map(|()| Some(conda))
}
