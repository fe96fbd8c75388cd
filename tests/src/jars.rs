//! Java libraries from Maven Central.

use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

use crate::binary::{repository, target};
use crate::file_lock;

/// The lock for all downloads: two Maven processes must not write to one local repository or output directory.
pub(crate) const MAVEN_LOCK: &str = "maven";

/// The folder with what `tests/peers/java/pom.xml` names, fetched once and again when that file changes.
///
/// # Panics
///
/// If Maven cannot fetch them.
pub fn folder() -> PathBuf {
    static JARS: OnceLock<PathBuf> = OnceLock::new();
    JARS.get_or_init(|| fetch("tests/peers/java/pom.xml", "java-libraries")).clone()
}

/// The same of `tests/peers/java/strimzi/pom.xml`, whose libraries are of other versions.
///
/// # Panics
///
/// If Maven cannot fetch them.
pub fn strimzi() -> PathBuf {
    fetch("tests/peers/java/strimzi/pom.xml", "strimzi-libraries")
}

/// Fetches what a `pom.xml` of the repository names into a folder of the target directory, unless it is there.
///
/// # Panics
///
/// If Maven cannot fetch them.
pub fn fetch(pom: &str, folder: &str) -> PathBuf {
    let (pom, folder) = (repository().join(pom), PathBuf::from(target()).join(folder));
    let wanted = std::fs::read_to_string(&pom).expect("the repository has it");
    let complete = folder.join("complete");
    let _lock = file_lock::acquire(MAVEN_LOCK);
    if std::fs::read_to_string(&complete).ok().as_ref() != Some(&wanted) {
        let output = Command::new("mvn")
            .args(["-B", "-q", "-ntp", "dependency:copy-dependencies", "-DincludeScope=runtime", "-f"])
            .arg(&pom)
            .arg(format!("-DoutputDirectory={}", folder.display()))
            .output()
            .expect("Maven is needed to fetch the libraries of the Java programs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
        std::fs::write(&complete, wanted).expect("the target folder is writable");
    }
    folder
}
