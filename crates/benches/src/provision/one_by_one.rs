//! The baseline: `OneByOne.java` uses Kafka's Java client to send one request per topic or ACL, with ten in flight.
//!
//! This is a lower bound for a tool that manages one resource at a time, such as Terraform. Most such tools send
//! further requests before and after each change.

use std::fmt::Write as _;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;
use topology_bench::cli;
use topology_bench::cluster::ClusterUnderTest;
use topology_tests::{binary, kafka};

/// Converts the manifest's plan to the input of `OneByOne.java`: one line per topic or ACL.
pub(crate) fn work(folder: &Path) -> String {
    let output = cli::command().args(["plan", "--format", "json"]).current_dir(folder).output();
    let output = output.expect("the binary starts");
    let plan: Value = serde_json::from_slice(&output.stdout).expect("a plan is JSON");
    plan["steps"].as_array().expect("a plan has steps").iter().fold(String::new(), |lines, step| {
        let text = |key: &str| step[key].as_str().unwrap_or_default();
        let mut words = match text("kind") {
            "create_topic" => {
                format!("topic\t{}\t{}\t{}", text("topic"), step["partitions"], step["replication_factor"])
            }
            "grant_right" => {
                ["acl", text("principal"), text("resource"), text("name"), text("pattern"), text("operation")]
                    .join("\t")
            }
            other => panic!("unexpected step `{other}`; the plan should only create topics and ACLs"),
        };
        for (key, value) in step["config"].as_object().into_iter().flatten() {
            write!(words, "\t{key}={}", value.as_str().unwrap_or_default()).expect("writing to a String cannot fail");
        }
        lines + &words + "\n"
    })
}

/// Creates the resources on an empty cluster. Returns the time in seconds, excluding the JVM's startup.
pub(crate) fn apply(work: &str, cluster: &ClusterUnderTest) -> f64 {
    let distribution = kafka::distribution();
    let mut java = Command::new(&distribution.java.program);
    java.args(["-cp", &distribution.class_path()]).arg(binary::repository().join("crates/benches/java/OneByOne.java"));
    let mut java =
        java.arg(&cluster.servers).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("Java starts");
    java.stdin.take().expect("stdin is piped").write_all(work.as_bytes()).expect("Java reads its input");
    let output = java.wait_with_output().expect("Java exits");
    let stdout = String::from_utf8_lossy(&output.stdout);
    stdout.trim().parse().unwrap_or_else(|_| panic!("{}: {stdout}", output.status))
}
