//! Follows the guide to moving to another cluster, with open windows, timers and joins.

use std::fs;
use std::process::Command;

use rdkafka::Offset;
use rdkafka::producer::{BaseProducer, Producer as _};
use topology_tests::binary::repository;
use topology_tests::{jars, poll, project};

use super::batch::{Input, MINUTE, SECOND, START};
use super::{Project, REPARTITION_TOPICS, WRITE_TIMEOUT, expect_results, producer, write};
use crate::admin::{self, Servers};
use crate::checkpoints::expect_stop;
use crate::mirror;
use crate::process::Service;

const MOVE_TIME: i64 = START + 10 * MINUTE + 30 * SECOND;
const SHORT_DELAY: (&str, &str) = ("TOPOLOGY_MAX_PRODUCER_DELAY", "1s");

pub(crate) fn a_move_to_another_cluster_changes_no_result() {
    move_with(
        |old, new| mirror::records(old, new, |_| true),
        |new| {
            let mut command = Command::new(&Project::shared().program);
            let mut adopt = Service::start_command(command.args(["admin", "adopt", "--to", "latest"]), new, &[]);
            assert_eq!(adopt.wait_exit(), 0, "{}", adopt.final_output());
        },
    );
}

pub(crate) fn a_move_with_mirror_maker_and_the_cli_changes_no_result() {
    move_with(run_mirror_maker, |new| {
        let _lock = project::build_lock();
        let line = format!("processors adopt tally --to latest --format json --bootstrap-servers {}", new.servers());
        let report = Project::shared().run(&line.split(' ').collect::<Vec<_>>()).expect_code(0).json();
        assert_eq!(report["partitions"].as_array().map(Vec::len), Some(12), "{report}");
    });
}

fn move_with(copy: fn(&dyn Servers, &dyn Servers), adopt: fn(&dyn Servers)) {
    let project = Project::shared();
    let old = admin::cluster();
    let new = admin::cluster();
    project.apply(&old);
    project.apply(&new);
    let input = Input::generate(20 * MINUTE, 5 * SECOND, 12).closed();
    let first = input.during(&(..MOVE_TIME));
    // Aborted and deleted records give the copies other offsets.
    let aborting: BaseProducer = admin::client(&old, &[("transactional.id", "aborting")]);
    aborting
        .init_transactions(WRITE_TIMEOUT)
        .and_then(|()| aborting.begin_transaction())
        .expect("a transaction begins");
    write(&aborting, &first);
    aborting.abort_transaction(WRITE_TIMEOUT).expect("the transaction is aborted");
    write(&producer(&old), &first);
    let instance = project.start(&old, &[SHORT_DELAY]);
    poll::until("the old cluster has no lag", 120, || check_no_lag(&old));
    instance.stop();
    admin::truncate(&old, "orders", 1, Offset::End);

    copy(&old, &new);
    expect_stop(project.start(&new, &[]), "was copied from cluster", "`topology processors adopt tally --to latest`");
    adopt(&new);
    write(&producer(&new), &input.during(&(MOVE_TIME..)));
    let instances = ["a", "b"].map(|name| project.start(&new, &[SHORT_DELAY, ("TOPOLOGY_INSTANCE", name)]));
    expect_results(&new, &input, || instances.iter().map(Service::output).collect());
}

fn check_no_lag(cluster: &dyn Servers) -> Result<(), String> {
    let arguments = ["offsets", "show", "tally", "--format", "json", "--bootstrap-servers", &cluster.servers()];
    let report = Project::shared().run(&arguments).expect_code(0).json();
    let partitions = report["groups"][0]["partitions"].as_array().ok_or("the group has no partitions")?;
    let is_listed = |topic: &&str| partitions.iter().any(|partition| partition["topic"] == *topic);
    let is_done = REPARTITION_TOPICS.iter().all(is_listed) && partitions.iter().all(|partition| partition["lag"] == 0);
    if is_done { Ok(()) } else { Err(report.to_string()) }
}

/// Runs `MirrorMaker` with the properties of the guide, until it has copied every committed record.
fn run_mirror_maker(old: &dyn Servers, new: &dyn Servers) {
    let guide = fs::read_to_string(repository().join("docs/guides/moving-to-another-cluster.md")).expect("it exists");
    let block = guide.split("```").find_map(|block| block.strip_prefix("properties")).expect("it has properties");
    let factors = [
        "",
        "checkpoints.topic.",
        "heartbeats.topic.",
        "offset-syncs.topic.",
        "config.storage.",
        "offset.storage.",
        "status.storage.",
    ];
    let properties = block.replace("old:9092", &old.servers()).replace("new:9092", &new.servers())
        + "plugin.discovery = service_load\n"
        + &factors.map(|prefix| format!("{prefix}replication.factor = 1\n")).concat();
    let file = tempfile::NamedTempFile::new().expect("a temporary file can be created");
    fs::write(&file, properties).expect("the file is writable");
    let topics: Vec<String> = mirror::topics(old).collect();
    let mut java = Command::new("java");
    java.args(project::JVM_OPTIONS.split(' ')).arg("-cp");
    java.arg(jars::fetch("tests/peers/java/mirror/pom.xml", "mirror-libraries").join("*"));
    java.arg("org.apache.kafka.connect.mirror.MirrorMaker").arg(file.path());
    let process = Service::start_command(&mut java, new, &[]);
    for topic in topics {
        let expected = admin::committed_messages(old, &topic).len();
        poll::until(&format!("`{topic}` has {expected} records"), 400, || {
            let found = admin::committed_messages(new, &topic).len();
            if found == expected { Ok(()) } else { Err(format!("{found}\n{}", process.output())) }
        });
    }
    process.kill();
}
