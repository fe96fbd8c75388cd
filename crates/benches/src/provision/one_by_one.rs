//! The same work by `OneByOne.java`: Kafka's own client with a request for each topic and each right, ten at a time.
//!
//! That is what a tool does at least that knows one resource at a time, as Terraform does; most ask for more before and after.

use std::fmt::Write as _;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;
use topology_bench::cli;
use topology_bench::contender::Contender;
use topology_tests::{binary, kafka};

/// What a cluster lacks of a manifest, as a plan lists it: a line for each topic and right.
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
                ["right", text("principal"), text("resource"), text("name"), text("pattern"), text("operation")]
                    .join("\t")
            }
            other => panic!("a new cluster lacks topics and rights, and not `{other}`"),
        };
        for (key, value) in step["config"].as_object().into_iter().flatten() {
            write!(words, "\t{key}={}", value.as_str().unwrap_or_default()).expect("a String takes every write");
        }
        lines + &words + "\n"
    })
}

/// Does it on a cluster that has nothing yet; in seconds, without the start of Java.
pub(crate) fn apply(work: &str, cluster: &Contender) -> f64 {
    let distribution = kafka::distribution();
    let mut java = Command::new(&distribution.java.program);
    java.args(["-cp", &distribution.class_path()]).arg(binary::repository().join("crates/benches/java/OneByOne.java"));
    let mut java =
        java.arg(&cluster.servers).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("Java starts");
    java.stdin.take().expect("it is piped").write_all(work.as_bytes()).expect("Java reads it");
    let output = java.wait_with_output().expect("Java ends");
    let said = String::from_utf8_lossy(&output.stdout);
    said.trim().parse().unwrap_or_else(|_| panic!("{}: {said}", output.status))
}
