//! Migrates the path to a count, which must include every record of topic `a` exactly once.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use codec::flow_record::KEY;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::{Offset, TopicPartitionList};
use topology_tests::binary::{Outcome, assert_contains};
use topology_tests::poll;

use super::{COPY, COUNT, Declaration, Shop, acls, processor, with};
use crate::admin;
use crate::process::Service;

const KEYS: usize = 6;
const CHANGELOG: &str = "shop-p-middle-changelog";
const MIGRATE: &[&str] = &["migrate", "--yes"];

fn direct() -> [Declaration; 1] {
    [processor("p", "a", COUNT, "x")]
}

fn chained() -> [Declaration; 2] {
    [processor("q", "a", COPY, "y"), processor("p", "y", COUNT, "x")]
}

#[track_caller]
fn expect_error(outcome: Outcome, code: i32, parts: &[&str]) {
    assert_contains(&outcome.expect_code(code).stderr.split_whitespace().collect::<Vec<_>>().join(" "), parts);
}

impl Shop {
    fn start_all(&self, names: &[&str]) -> Vec<Service> {
        let start = |(number, name): (usize, &&str)| self.start_instance(name, &number.to_string(), &[]);
        let services: Vec<Service> = names.iter().enumerate().map(start).collect();
        services.iter().for_each(Service::wait_ready);
        services
    }

    fn migrate_under_traffic(&self) -> Outcome {
        let producer: BaseProducer = admin::client(&self.cluster, &[("partitioner", "murmur2")]);
        thread::scope(|scope| {
            let folder = self.folder.path();
            let command = scope.spawn(move || topology_tests::binary::run(folder, MIGRATE));
            for key in (0..KEYS).cycle().take_while(|_| !command.is_finished()).map(|key| key.to_string()) {
                producer.send(BaseRecord::to("a").key(&key).payload(&1_i64.to_be_bytes())).expect("the queue has room");
                producer.flush(Duration::from_mins(1)).expect("the record is written");
                producer.poll(Duration::from_millis(40));
            }
            command.join().expect("the command is not killed")
        })
    }

    /// Writes more records, and compares the counts once these groups have read these topics.
    #[track_caller]
    fn expect_exact_counts(&self, inputs: &[(&str, &str)]) {
        self.write("a", KEYS);
        let mut expected = BTreeMap::<_, i64>::new();
        for (key, _) in admin::committed_pairs(&self.cluster, "a") {
            *expected.entry(key).or_default() += 1;
        }
        poll::until("each record is counted once", 60, || {
            inputs.iter().try_for_each(|(group, topic)| admin::check_caught_up(&self.cluster, group, topic))?;
            let counts = admin::committed_pairs(&self.cluster, "x").into_iter();
            let counts: BTreeMap<_, _> =
                counts.map(|(key, count)| (key, i64::from_be_bytes(count.try_into().unwrap_or_default()))).collect();
            (counts == expected).then_some(()).ok_or_else(|| format!("{counts:?} instead of {expected:?}"))
        });
    }

    #[track_caller]
    fn expect_exact_chain(&self) {
        let services = self.start_all(&["q", "p"]);
        self.expect_exact_counts(&[("shop-q", "a"), ("shop-p", "y")]);
        stop(services);
    }

    fn commit_marked(&self, (group, topic): (&str, &str), offset: i64, successor: &str) {
        let mut offsets = TopicPartitionList::new();
        let mut element = offsets.add_partition(topic, 0);
        element.set_offset(Offset::Offset(offset)).expect("the offset is valid");
        element.set_metadata(format!(" changelogs1= replaced1={successor}"));
        let consumer: BaseConsumer = admin::client(&self.cluster, &[("group.id", group)]);
        consumer.commit(&offsets, CommitMode::Sync).expect("the group has no members");
    }
}

fn stop(services: Vec<Service>) {
    for service in services {
        service.stop();
    }
}

pub(crate) fn paths_and_their_rollbacks_are_migrated_under_traffic_with_derived_acls() {
    let shop = Shop { partitions: 3, ..Shop::empty(acls::cluster()) };
    shop.declare(&direct(), "");
    shop.run(&["apply", "--yes"]).expect_code(0);
    let mut running = shop.start_all(&["p", "p"]);
    shop.expect_exact_counts(&[("shop-p", "a")]);
    let mut deploy = |processors: &[Declaration], inputs: &[(&str, &str)]| {
        shop.declare(processors, "");
        assert_contains(&shop.run(&["plan"]).expect_code(0).stdout, &["The new path through"]);
        expect_error(shop.run(&["apply", "--yes"]), 1, &["run `topology migrate`"]);
        let log = shop.migrate_under_traffic().expect_code(0).stderr;
        // The old instances are still alive.
        let names: Vec<&str> = processors.iter().flat_map(|(name, _)| [*name; 2]).collect();
        let old = std::mem::replace(&mut running, shop.start_all(&names));
        shop.expect_exact_counts(inputs);
        stop(old);
        assert!(!shop.run(&["plan"]).expect_code(0).stdout.contains("The new path"));
        log
    };
    let [copier, count] = chained();
    deploy(&chained(), &[("shop-q", "a"), ("shop-p", "y")]);
    deploy(&[with(copier.clone(), "    group: fresh\n"), count.clone()], &[("fresh", "a"), ("shop-p", "y")]);
    deploy(&chained(), &[("shop-q", "a"), ("shop-p", "y")]);
    let longer = [processor("r", "a", COPY, "z"), processor("q", "z", COPY, "y"), count.clone()];
    deploy(&longer, &[("shop-r", "a"), ("shop-q", "z"), ("shop-p", "y")]);
    deploy(&direct(), &[("shop-p", "a")]);
    deploy(&chained(), &[("shop-q", "a"), ("shop-p", "y")]);
    // The sink moves, but its earlier writer stays.
    let moved = [processor("q", "a", COPY, "b"), processor("r", "a", COPY, "y"), count.clone()];
    assert_contains(&deploy(&moved, &[("shop-r", "a"), ("shop-p", "y")]), &["revoke its Write on `y`"]);
    assert_contains(
        &shop.run(&["apply", "--delete", "--yes"]).expect_code(0).stderr,
        &["revoke/User:shop-q may write topic y"],
    );

    // Now two groups read `a`, and cannot stop at the same offsets under traffic.
    shop.declare(&[copier, count], "");
    expect_error(shop.migrate_under_traffic(), 1, &["both read `a`", "pause the producers"]);
    shop.expect_exact_counts(&[("shop-q", "a"), ("shop-r", "a"), ("shop-p", "y")]);
    stop(running);
    shop.run(MIGRATE).expect_code(0);
    shop.expect_exact_chain();
    shop.declare(&moved, "");
    shop.expect_exit("r", &["has continued its path"]);
}

pub(crate) fn a_migration_bypasses_a_copy_under_traffic_while_its_writer_continues() {
    let shop = Shop { partitions: 3, ..Shop::empty(admin::cluster()) };
    shop.declare(&chained(), "");
    shop.run(&["apply", "--yes"]).expect_code(0);
    let old = shop.start_all(&["p", "q"]);
    shop.expect_exact_counts(&[("shop-q", "a"), ("shop-p", "y")]);
    shop.declare(&[&chained()[..1], &direct()].concat(), "");
    shop.migrate_under_traffic().expect_code(0);
    let new = shop.start_all(&["p"]);
    shop.expect_exact_counts(&[("shop-q", "a"), ("shop-p", "a")]);
    assert_eq!(admin::committed_pairs(&shop.cluster, "y").len(), admin::committed_pairs(&shop.cluster, "a").len());
    stop(old);
    stop(new);
    shop.declare(&chained(), "");
    shop.run(MIGRATE).expect_code(0);
    shop.expect_exact_chain();

    // The state of a key stays in its partition, so the new source must have the key there too.
    shop.declare(&direct(), "");
    (0..2).for_each(|partition| admin::write_keyed(&shop.cluster, "a", partition, "0", "00000001"));
    expect_error(shop.run(MIGRATE), 1, &["`a` is not partitioned by the murmur2 hash", "topology replay p"]);
    admin::increase_partitions(&shop.cluster, "a", 4);
    expect_error(shop.run(MIGRATE), 1, &["`a` has 4 partitions instead of 3"]);
}

pub(crate) fn an_interrupted_path_migration_lets_one_path_run_and_is_finished_by_the_next() {
    let shop = Shop::after(&direct());
    // The first run has only committed the new offsets.
    shop.commit_marked(("shop-q", "a"), 1, "a shop-p");
    shop.commit_marked(("shop-p", "y"), 0, "a shop-p");
    shop.process_record("p");
    shop.write("a", KEYS);
    shop.declare(&chained(), "");
    shop.expect_exit("q", &["has continued its path"]);
    let records = admin::committed_pairs(&shop.cluster, CHANGELOG);
    let (_, old_flow) = records.iter().rfind(|(key, _)| key == KEY).expect("the flow is recorded");
    shop.run(MIGRATE).expect_code(0);

    // The second run has done all but write the flow record, and the new path has started.
    let producer: BaseProducer = admin::client(&shop.cluster, &[]);
    producer.send(BaseRecord::to(CHANGELOG).key(KEY).payload(old_flow)).expect("the queue has room");
    producer.flush(Duration::from_mins(1)).expect("the record is written");
    shop.process_record("q");
    shop.declare(&direct(), "");
    shop.expect_exit("p", &["has continued its path"]);
    shop.declare(&chained(), "");
    assert_contains(&shop.run(MIGRATE).expect_code(0).stdout, &["migrated the path"]);
    shop.expect_exact_chain();

    // A stopped processor cannot drain its input.
    shop.process_record("q");
    shop.declare(&direct(), "");
    expect_error(shop.run(MIGRATE), 1, &["`shop-p` has unread records in `y`", "start the previous version"]);
    shop.declare(&chained(), "");
    shop.catch_up("p", "y");
    shop.declare(&direct(), "");
    shop.run(MIGRATE).expect_code(0);
    let count = shop.start_all(&["p"]);
    shop.expect_exact_counts(&[("shop-p", "a")]);
    stop(count);

    shop.expire_offsets("shop-p");
    shop.declare(&chained(), "");
    expect_error(shop.run(MIGRATE), 1, &["has no offsets in `a`", "offsets reset q --topic a"]);
}

pub(crate) fn a_path_is_migrated_after_a_part_of_it_was_deployed() {
    let shop = Shop::after(&direct());
    shop.declare(&chained(), "");
    shop.process_record("q");
    expect_error(shop.run(MIGRATE), 1, &["both read `a`", "--force"]);
    expect_error(shop.run(&["migrate", "q", "--force"]), 2, &["are 1 offsets apart", "pass `--yes`"]);
    shop.run(&["migrate", "q", "--force", "--yes"]).expect_code(0);
    shop.expect_exact_chain();

    // The store records the new group before the migration.
    let old = shop.start_all(&["q"]);
    let [copier, count] = chained();
    shop.declare(&[with(copier, "    group: fresh\n"), count], "");
    let early = shop.start_all(&["p"]);
    shop.expect_exact_counts(&[("shop-q", "a"), ("shop-p", "y")]);
    stop(old);
    stop(early);
    shop.write("a", KEYS);
    shop.run(MIGRATE).expect_code(0);
    let _new = shop.start_all(&["q", "p"]);
    shop.expect_exact_counts(&[("fresh", "a"), ("shop-p", "y")]);
}
