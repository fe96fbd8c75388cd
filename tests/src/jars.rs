//! Downloads Java libraries from Maven Central.

use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

use crate::binary::{repository, target};
use crate::file_lock;

/// The lock for all downloads: two Maven processes must not write to one local repository or output directory.
pub(crate) const MAVEN_LOCK: &str = "maven";

/// The directory with the dependencies of `tests/peers/java/pom.xml`. They are downloaded again when that file changes.
pub fn folder() -> PathBuf {
    static JARS: OnceLock<PathBuf> = OnceLock::new();
    JARS.get_or_init(|| fetch("tests/peers/java/pom.xml", "java-libraries")).clone()
}

/// The directory with the dependencies of `tests/peers/java/strimzi/pom.xml`, which needs other versions.
pub fn strimzi() -> PathBuf {
    fetch("tests/peers/java/strimzi/pom.xml", "strimzi-libraries")
}

/// Downloads the dependencies of a `pom.xml` in the repository into a subdirectory of the target directory, unless they
/// are up to date.
pub fn fetch(pom: &str, folder: &str) -> PathBuf {
    fetch_scope(pom, folder, "runtime")
}

/// As [`fetch`], for the dependencies of a Maven scope.
pub fn fetch_scope(pom: &str, folder: &str, scope: &str) -> PathBuf {
    let (pom, folder) = (repository().join(pom), PathBuf::from(target()).join(folder));
    let contents = std::fs::read_to_string(&pom).expect("the POM is in the repository");
    let complete = folder.join("complete");
    let _lock = file_lock::acquire(MAVEN_LOCK);
    if std::fs::read_to_string(&complete).ok().as_ref() != Some(&contents) {
        // Libraries of earlier versions would stay on the class path.
        std::fs::remove_dir_all(&folder).ok();
        let output = Command::new("mvn")
            .args(["-B", "-q", "-ntp", "dependency:copy-dependencies", &format!("-DincludeScope={scope}"), "-f"])
            .arg(&pom)
            .arg(format!("-DoutputDirectory={}", folder.display()))
            .output()
            .expect("Maven is needed to fetch the libraries of the Java programs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
        std::fs::write(&complete, contents).expect("the target directory is writable");
    }
    folder
}
