//! Runs Apicurio Registry in memory.
//!
//! Its archive comes from Maven Central.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::binary::target;
use crate::process::ChildGuard;
use crate::{poll, ports, registry};

const VERSION: &str = "3.0.9";

/// A running registry, which is killed on drop.
#[derive(Debug)]
pub struct ApicurioServer {
    /// The base URL of all its APIs.
    pub url: String,
    _process: ChildGuard,
}

impl ApicurioServer {
    /// Starts a registry, and waits until it responds.
    pub fn start() -> Self {
        let [port] = ports::free();
        let install_dir = install_dir();
        let process = ChildGuard::spawn(
            Command::new("java")
                .args(["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dquarkus.http.host=127.0.0.1"])
                .args([format!("-Dquarkus.http.port={port}"), "-Dquarkus.log.level=ERROR".to_owned()])
                .arg("-jar")
                .arg(install_dir.join(format!("apicurio-registry-app-{VERSION}-runner.jar")))
                .current_dir(&install_dir)
                .stdout(Stdio::null())
                .stderr(Stdio::null()),
        );
        let url = format!("http://127.0.0.1:{port}");
        let info = format!("{url}/apis/registry/v3/system/info");
        poll::until("Apicurio Registry answers", 120, || match registry::request("GET", &info, None)? {
            (200, info) if info["version"] == VERSION => Ok(()),
            other => Err(format!("{other:?}")),
        });
        Self { url, _process: process }
    }
}

/// The directory of the unpacked archive, which is downloaded on first use.
fn install_dir() -> PathBuf {
    let install_dir = PathBuf::from(target()).join(format!("apicurio-{VERSION}"));
    let complete = install_dir.join("complete");
    if !complete.exists() {
        std::fs::create_dir_all(&install_dir).expect("the target directory is writable");
        let output = Command::new("mvn")
            .args(["-B", "-q", "-ntp", "dependency:unpack"])
            // Maven writes marker files to the current directory.
            .current_dir(&install_dir)
            .arg(format!("-Dartifact=io.apicurio:apicurio-registry-app:{VERSION}:tar.gz:all"))
            .arg(format!("-DoutputDirectory={}", install_dir.display()))
            .output()
            .expect("Maven is needed to fetch Apicurio Registry");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
        std::fs::write(complete, "").expect("the target directory is writable");
    }
    install_dir
}
