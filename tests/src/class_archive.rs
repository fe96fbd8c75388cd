//! Speeds up the start of Apache Kafka with a class data sharing archive, which holds its classes already parsed and verified.
//!
//! The first cluster, normally that of [`kafka::prepare`], lists the classes that it loads, and the archive is created when it
//! stops. A JVM ignores an archive that does not match its version or class path.
//!
//! `cargo xtask test` names the file; benchmarks do not, and measure an ordinary JVM.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use launch::distribution::Distribution;

use crate::{file_lock, kafka};

/// The JVM option that uses the archive or, while there is none, writes the list of loaded classes.
pub(crate) fn option(distribution: &Distribution, list: &Path) -> Option<String> {
    let archive = path().filter(|_| distribution.version == kafka::distribution().version)?;
    Some(if archive.exists() {
        format!("-XX:SharedArchiveFile={}", archive.display())
    } else {
        format!("-XX:DumpLoadedClassList={}", list.display())
    })
}

/// Creates the archive from the list of a node that has stopped, unless it exists. After a failure, nodes start without it.
pub(crate) fn create(list: &Path) {
    let Some(archive) = path().filter(|_| list.exists()) else { return };
    let _lock = file_lock::acquire("class-archive");
    if archive.exists() {
        return;
    }
    let Some(Ok(directory)) = archive.parent().map(tempfile::tempdir_in) else { return };
    let (distribution, partial) = (kafka::distribution(), directory.path().join("partial"));
    let mut java = Command::new(&distribution.java.program);
    java.args(["-Xshare:dump", "-XX:+UseSerialGC", "-Xmx256m", "-cp", &distribution.class_path()]);
    java.arg(format!("-XX:SharedClassListFile={}", list.display()));
    java.arg(format!("-XX:SharedArchiveFile={}", partial.display()));
    if java.output().is_ok_and(|output| output.status.success()) {
        drop(fs::rename(partial, archive));
    }
}

pub(crate) fn path() -> Option<PathBuf> {
    std::env::var_os("TOPOLOGY_TEST_CLASS_ARCHIVE").map(PathBuf::from)
}
