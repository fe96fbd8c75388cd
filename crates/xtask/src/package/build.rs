//! Builds the binary of the packages, with OpenSSL and zlib linked statically.
//!
//! OpenSSL is the static library of this machine's installation. Compiling it through the feature `vendored` would take
//! minutes, and would need Perl.

use std::env;
use std::path::PathBuf;
use std::process::Command;

use crate::shell;

const DEPLOYMENT_TARGET: &str = "MACOSX_DEPLOYMENT_TARGET";

/// Builds `topology` with this cargo profile, and returns its path.
pub(super) fn binary(profile: &str) -> Result<PathBuf, String> {
    let mut cargo = shell::cargo();
    cargo.args(["build", "--locked", "--package", "topology-cli", "--profile", profile]);
    cargo.envs([("OPENSSL_STATIC", "1"), ("LIBZ_SYS_STATIC", "1")]);
    if cfg!(target_os = "macos") {
        cargo.env(DEPLOYMENT_TARGET, env::var(DEPLOYMENT_TARGET).or_else(|_| macos_version())?);
    } else if ["OPENSSL_DIR", "OPENSSL_LIB_DIR"].iter().all(|name| env::var_os(name).is_none()) {
        // Without these variables `openssl-sys` uses the crate `pkg-config`, which links nothing in `/usr` statically.
        cargo.env("OPENSSL_LIB_DIR", openssl_directory("libdir", "libssl.a")?);
        cargo.env("OPENSSL_INCLUDE_DIR", openssl_directory("includedir", "openssl/ssl.h")?);
    }
    shell::step("build", &mut cargo)?;
    // Cargo writes the profile `dev` to `target/debug`.
    Ok(shell::target().join(if profile == "dev" { "debug" } else { profile }).join("topology"))
}

/// The major version of this Mac. Homebrew's OpenSSL is compiled for it, so the binary must not claim an older one.
fn macos_version() -> Result<String, String> {
    let version = shell::output(Command::new("sw_vers").arg("-productVersion"))?;
    Ok(format!("{}.0", version.trim().split('.').next().unwrap_or_default()))
}

/// The directory in this variable of `openssl.pc`, which must contain `file`.
fn openssl_directory(variable: &str, file: &str) -> Result<PathBuf, String> {
    let output = shell::output(Command::new("pkg-config").args(["--variable", variable, "openssl"]));
    let directory = output.ok().map(|line| PathBuf::from(line.trim()));
    directory.filter(|directory| directory.join(file).exists()).ok_or_else(|| {
        format!(
            "the packages link OpenSSL statically, but pkg-config finds no `{file}`\n  help: install it (Debian: \
             libssl-dev pkg-config), or set OPENSSL_DIR to an installation with static libraries"
        )
    })
}
