//! Applies connectors to two real workers, whose leader dies meanwhile.

use std::collections::BTreeMap;
use std::thread;

use topology_tests::cluster::Cluster;
use topology_tests::connect::Connect;
use topology_tests::{binary, poll};

use super::project::Project;

const CONNECTORS: usize = 30;

#[test]
fn apply_outlasts_the_leader_and_writes_each_connector_once() {
    let cluster = Cluster::start();
    let (leader, follower) = (Connect::start(&cluster.servers), Connect::start(&cluster.servers));
    let project = Project::new("shop", &cluster.servers, &format!("connect: {{ url: '{}' }}", follower.url()));
    let sink = |number| {
        format!("sink-{number}: {{ class: FileStreamSink, reads: [lines], config: {{ file: '${{HERE}}/out' }} }}")
    };
    let sinks: Vec<String> = (0..CONNECTORS).map(sink).collect();
    project.declare(&format!("topics: {{ lines: {{ value: string }} }}\nconnectors: {{ {} }}", sinks.join(", ")));
    thread::scope(|scope| {
        scope.spawn(|| {
            poll::until("a connector exists", 120, || {
                let (_, names) = leader.request("GET", "/connectors", None);
                if names[0].is_null() { Err(names.to_string()) } else { Ok(()) }
            });
            drop(leader);
        });
        project.expect("apply --yes", 0, &[&format!("{0} of {0} steps done", CONNECTORS + 1)]);
    });
    project.expect("plan --detailed-exitcode", 0, &[]);

    let tail = ["topic", "tail", "connect-configs", "--from", "earliest", "--until-end"];
    let records = binary::run(project.folder(), &tail).expect_code(0).stdout;
    let mut writes: BTreeMap<&str, usize> = BTreeMap::new();
    for key in records.split_whitespace().filter(|word| word.starts_with("connector-sink-")) {
        *writes.entry(key).or_default() += 1;
    }
    assert!(writes.len() == CONNECTORS && writes.values().all(|count| *count == 1), "{writes:?}\n{records}");
}
