//! Sets up the environment in which Cargo builds librdkafka, which would otherwise take most of a project's first
//! build.
//!
//! `librdkafka.mk` shortens that build, and explains how. This module passes the file to `make`.

use std::env;
use std::ffi::OsString;
use std::path::Path;

use worktree::Files;

use crate::disk;

/// The variable that lists the files that `make` reads before any other.
const MAKEFILES: &str = "MAKEFILES";

const MAKEFILE: &str = include_str!("librdkafka.mk");

/// The variables for a build in this directory. Its path must contain no space, at which `make` splits [`MAKEFILES`].
pub(super) fn environment(target: &Path) -> impl Iterator<Item = (&'static str, OsString)> {
    // librdkafka's configure script fails without a C++ compiler, although no C++ is compiled.
    let compiler = (!has_cpp_compiler()).then(|| ("CXX", env::var_os("CC").unwrap_or_else(|| "cc".into())));
    install(target).map(|makefiles| (MAKEFILES, makefiles)).into_iter().chain(compiler)
}

fn has_cpp_compiler() -> bool {
    let has_one = |directory: &Path| ["c++", "g++", "clang++"].iter().any(|name| directory.join(name).exists());
    let path = env::var_os("PATH").unwrap_or_default();
    env::var_os("CXX").is_some() || env::split_paths(&path).any(|directory| has_one(&directory))
}

/// Writes the makefile into Cargo's build directory, and returns the value of [`MAKEFILES`].
///
/// Returns `None` if the file cannot be written: Cargo reports an unwritable directory itself, and the build also works
/// without the file.
fn install(target: &Path) -> Option<OsString> {
    let path = target.join("topology-librdkafka.mk");
    if !Files::NAMED.read_text(&path).is_ok_and(|text| text == MAKEFILE) {
        disk::replace(&path, MAKEFILE).ok()?;
    }
    let mut makefiles = path.into_os_string();
    makefiles.extend(env::var_os(MAKEFILES).into_iter().flat_map(|others| [" ".into(), others]));
    Some(makefiles)
}
