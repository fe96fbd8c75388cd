//! Tests the embedded cluster with kcat, as Debian packages it.

use std::process::Command;

use broker::Cluster;

use crate::java::Run;

fn kcat(arguments: &[&str], input: &str) -> Run {
    Run::with_input(Command::new("kcat").args(arguments), input)
}

#[test]
fn kcat_lists_writes_reads_and_joins_a_group() {
    let cluster =
        Cluster::builder().brokers(3).config("auto.create.topics.enable", "true").start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    kcat(&["-b", &servers, "-L"], "").expect_success().expect_output("3 brokers:");
    for codec in ["none", "gzip", "snappy", "lz4"] {
        let text: String = (0..100).map(|n| format!("{codec}-{n}:value {n}\n")).collect();
        kcat(&["-b", &servers, "-P", "-t", "orders", "-K:", "-z", codec], &text).expect_success();
    }
    let read = kcat(&["-b", &servers, "-C", "-t", "orders", "-o", "beginning", "-e", "-q", "-K:"], "");
    let read = read.expect_success();
    assert_eq!(read.text.lines().count(), 400, "{}", read.text);
    let joined =
        kcat(&["-b", &servers, "-G", "billing", "-c", "400", "-q", "-X", "auto.offset.reset=earliest", "orders"], "");
    assert_eq!(joined.expect_success().text.lines().count(), 400);
    let offsets = kcat(&["-b", &servers, "-Q", "-t", "orders:0:-1"], "").expect_success();
    offsets.expect_output("orders [0] offset");
}
