//! Runs an exactly-once word count in two Kafka Streams instances, and kills one of them while records arrive.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Child, Stdio};

use broker::Cluster;
use topology_tests::poll;

use crate::java::{run, run_with_input, split, streams_command};

const LINES: usize = 300;

#[test]
fn a_word_count_stays_exact_when_an_instance_is_killed() {
    let cluster = Cluster::builder().brokers(3).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    for topic in ["lines", "counts"] {
        let create = ["--bootstrap-server", &servers, "--create", "--topic", topic, "--partitions", "4"];
        run("org.apache.kafka.tools.TopicCommand", &create).expect_success();
    }
    let folder = tempfile::tempdir().expect("a temporary directory");
    let mut first = start(&servers, &folder.path().join("first"));
    let mut second = start(&servers, &folder.path().join("second"));
    produce(&servers, 0..LINES / 2);
    wait_for_counts(&servers, LINES / 2);
    first.kill().expect("the process is running");
    first.wait().expect("the process exits");
    produce(&servers, LINES / 2..LINES);
    let mut third = start(&servers, &folder.path().join("third"));
    wait_for_counts(&servers, LINES);
    for instance in [&mut second, &mut third] {
        drop(instance.stdin.take());
        assert!(instance.wait().expect("the process exits").success());
    }
    let topics =
        run("org.apache.kafka.tools.TopicCommand", &["--bootstrap-server", &servers, "--list"]).expect_success();
    topics.expect_output("words-KSTREAM-AGGREGATE-STATE-STORE-0000000003-changelog").expect_output("-repartition");
}

fn start(servers: &str, state: &Path) -> Child {
    let mut command = streams_command();
    command.args([servers, "words"]).arg(state).args(["lines", "counts"]);
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("java starts")
}

/// Produces lines that each contain the word `every`, and either `odd` or `even`.
fn produce(servers: &str, lines: std::ops::Range<usize>) {
    let text: String = lines.map(|n| format!("k{n}:every {}\n", if n % 2 == 0 { "even" } else { "odd" })).collect();
    let args = format!("--bootstrap-server {servers} --topic lines");
    let args = [split(&args), split("--reader-property parse.key=true --reader-property key.separator=:")].concat();
    run_with_input("org.apache.kafka.tools.ConsoleProducer", &args, &text).expect_success();
}

/// Waits until the committed counts cover this many lines. Asserts that counts only grow, and that each count is
/// emitted once.
fn wait_for_counts(servers: &str, lines: usize) {
    let expected = BTreeMap::from([("even", lines.div_ceil(2)), ("every", lines), ("odd", lines / 2)]);
    poll::until("the counts", 300, || {
        // The timeout includes joining the group, which takes a JVM seconds on a busy machine.
        let args = format!(
            "--bootstrap-server {servers} --topic counts --from-beginning --isolation-level read_committed \
             --timeout-ms 15000 --formatter-property print.key=true \
             --formatter-property value.deserializer=org.apache.kafka.common.serialization.LongDeserializer"
        );
        let output = run("org.apache.kafka.tools.consumer.ConsoleConsumer", &split(&args)).text;
        let mut counts: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (word, count) in output.lines().filter_map(|line| line.split_once('\t')) {
            counts.entry(word).or_default().push(count.parse().map_err(|_| output.clone())?);
        }
        for (word, values) in &counts {
            let steps: Vec<usize> = (1..=values.len()).collect();
            assert_eq!(*values, steps, "each count of `{word}` is emitted once, in order");
        }
        let last: BTreeMap<&str, usize> = counts.iter().map(|(word, values)| (*word, values.len())).collect();
        if last == expected { Ok(()) } else { Err(format!("{last:?}")) }
    });
}
