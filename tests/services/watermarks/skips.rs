//! Skips failed records of a topic that is processed in event-time order, with the commands that the errors print.

use rdkafka::producer::{BaseRecord, Producer as _};
use topology_tests::poll;

use super::{Project, WRITE_TIMEOUT, producer, rows};
use crate::admin::{self, Servers};
use crate::process::Service;

const AMOUNTS: std::ops::Range<i32> = 1000..1600;
/// Each of these amounts is followed by one that overflows the sum. The first two share a partition.
const BEFORE_POISON: [i32; 3] = [1200, 1206, 1301];

pub(crate) fn the_printed_command_skips_one_record_of_a_pack() {
    skip_failed_records("auto");
}

pub(crate) fn the_printed_command_skips_a_record_ahead_of_the_committed_offset() {
    skip_failed_records("plain");
}

fn skip_failed_records(write_format: &str) {
    let cluster = admin::cluster();
    let project = Project::at(Project::shared().folder.clone(), "large-sales");
    project.apply(&cluster);
    write_amounts(&cluster);
    let environment = [
        ("TOPOLOGY_SETTING_UNIT", "0"),
        ("TOPOLOGY_MAX_PRODUCER_DELAY", "300ms"),
        ("TOPOLOGY_WRITE_FORMAT", write_format),
    ];
    for _ in BEFORE_POISON {
        let mut service = project.start(&cluster, &environment);
        assert_eq!(service.wait_exit(), 1);
        let command = format!("{} --bootstrap-servers {}", printed_command(&mut service), cluster.servers());
        let skipped = project.run(&command.split(' ').collect::<Vec<_>>()).expect_code(0);
        assert!(skipped.stdout.starts_with("large-sales will skip"), "{}", skipped.transcript());
    }
    let instances = ["1", "2"]
        .map(|number| project.start(&cluster, &[&environment[..], &[("TOPOLOGY_INSTANCE", number)]].concat()));
    let expected: Vec<i64> = AMOUNTS.map(i64::from).collect();
    poll::until("every other amount is added once", 90, || {
        let added = added_amounts(&cluster);
        if added == expected { Ok(()) } else { Err(format!("{added:?}\n{}", instances[0].output())) }
    });
    drop(instances.map(Service::stop));
}

fn write_amounts(cluster: &dyn Servers) {
    let producer = producer(cluster);
    for amount in AMOUNTS {
        let poison = BEFORE_POISON.contains(&amount).then_some(i64::MAX);
        for value in std::iter::once(i64::from(amount)).chain(poison).map(i64::to_be_bytes) {
            let record = BaseRecord::to("amounts").partition(amount % 6).key("ada").payload(&value);
            producer.send(record).expect("the queue has room");
        }
    }
    producer.flush(WRITE_TIMEOUT).expect("the records are written");
}

/// The arguments of the `offsets skip` command in the error of a service that has exited.
fn printed_command(service: &mut Service) -> String {
    let log = service.final_output();
    let command = log.split('`').find_map(|quoted| quoted.strip_prefix("topology offsets skip "));
    format!("offsets skip {}", command.unwrap_or_else(|| panic!("the error has no command: {log}")))
}

/// The differences between consecutive totals, sorted.
fn added_amounts(cluster: &dyn Servers) -> Vec<i64> {
    let mut totals: Vec<i64> = rows(cluster, "totals").into_iter().map(|(.., total)| total).chain([0]).collect();
    totals.sort_unstable();
    let mut added: Vec<i64> = totals.windows(2).map(|pair| pair[1] - pair[0]).collect();
    added.sort_unstable();
    added
}
