//! Migrates running instances without the CLI: under traffic, with derived ACLs, several at once, and with bad input.

use std::fs;
use std::process::Command;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use kafka_protocol::messages::CreateAclsRequest;
use kafka_protocol::messages::create_acls_request::AclCreation;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::{Offset, TopicPartitionList};
use rustix::process::Signal;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project, protocol};

use super::{Version, cluster, expect_refusal, send, versions};
use crate::admin::{self, Servers};
use crate::fleet::SHORT_SESSION;
use crate::process::Service;

pub(super) const SHOPS: [&str; 6] = ["ash", "beech", "cedar", "elm", "fir", "oak"];
pub(super) const AUTO_MIGRATE: (&str, &str) = ("TOPOLOGY_AUTO_MIGRATE", "on");
const REPARTITION: &str = "till-lifetime-shops-repartition";
const MESSAGES: &str = "till-lifetime.savepoint";
const CHANGELOG: &str = "till-lifetime-totals-changelog";
const ABSENT: &str = "waiting outside the group";
pub(super) const RETIRED: &str = "has stopped processing";
const PAUSING: &str = "pausing the sources";
const AUTHORIZER: [(&str, &str); 3] = [
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("allow.everyone.if.no.acl.found", "true"),
    ("group.min.session.timeout.ms", "1000"),
];

/// The old flow, and a flow with another field, which needs no consent.
pub(super) fn flows() -> [Version; 2] {
    let [old, _] = versions();
    let edit = ("values: count_distinct(event),", "rows: count(), values: count_distinct(event),");
    [old, super::version("services-migrator-added", &[edit])]
}

fn start(version: &Version, cluster: &dyn Servers, instance: &str, more: &[(&str, &str)]) -> Service {
    let own = [("TOPOLOGY_INSTANCE", instance), ("TOPOLOGY_MAX_PRODUCER_DELAY", "1s")];
    Service::start_program(&version.program("lifetime"), cluster, &[&own[..], more].concat())
}

fn start_two(version: &Version, cluster: &dyn Servers, prefix: &str, more: &[(&str, &str)]) -> [Service; 2] {
    let instances = [0, 1].map(|number| start(version, cluster, &format!("{prefix}{number}"), more));
    instances.iter().for_each(Service::wait_ready);
    poll::until("the flow has results", 60, || {
        admin::committed_values(cluster, "till-totals").pop().ok_or_else(String::new)
    });
    instances
}

fn start_migration(version: &Version, cluster: &dyn Servers) -> Service {
    let mut command = Command::new(version.program("lifetime"));
    Service::start_command(command.args(["admin", "migrate", "--yes"]), cluster, &[])
}

/// Sends sales of one cent during `work`, and returns its result with the number of sales of each shop.
pub(super) fn under_traffic<T>(cluster: &dyn Servers, work: impl FnOnce() -> T) -> (T, usize) {
    let servers = cluster.servers();
    let (stop, stopped) = mpsc::channel::<()>();
    let traffic = thread::spawn(move || {
        let ticks = std::iter::repeat_with(|| stopped.recv_timeout(Duration::from_millis(50)));
        let mut rounds = 0;
        let sales =
            ticks.take_while(|tick| *tick == Err(RecvTimeoutError::Timeout)).zip(0..).flat_map(|(_, second)| {
                rounds += 1;
                SHOPS.map(|shop| (shop, 1, second))
            });
        send(&servers, "till-sales", sales);
        rounds
    });
    let result = work();
    drop(stop);
    (result, traffic.join().expect("the records are written"))
}

#[track_caller]
fn expect_totals(cluster: &dyn Servers, sales: usize, instances: &[Service]) {
    poll::until("every sale is counted once", 90, || {
        let rows = admin::committed_pairs(cluster, "till-totals");
        let last = |shop: &str| Some(String::from_utf8_lossy(&rows.iter().rfind(|row| row.0 == shop.as_bytes())?.1));
        let found = SHOPS.map(|shop| last(shop).unwrap_or_default());
        if found.iter().all(|row| row.starts_with(&format!("{sales} 1 {sales} |"))) {
            return Ok(());
        }
        let written = admin::committed_pairs(cluster, "till-sales").len();
        let log: String = instances.iter().map(Service::output).collect();
        Err(format!("{sales} sales for each shop, {written} source records: {found:?}\n{log}"))
    });
}

#[track_caller]
fn expect_no_messages(cluster: &dyn Servers) {
    poll::until("monitors see no offset of the savepoint's group", 60, || {
        let found = ["till-sales", REPARTITION, CHANGELOG].map(|it| admin::committed_offset(cluster, MESSAGES, it, 0));
        if found == [None; 3] { Ok(()) } else { Err(format!("{found:?}")) }
    });
}

/// Adds an ACL on the group of the messages, from the codes of an operation and a permission.
fn add_acl(cluster: &dyn Servers, operation: i8, permission: i8) {
    // The codes stand for a group and a literal name.
    let acl = AclCreation::default().with_resource_type(3).with_resource_pattern_type(3);
    let acl = acl.with_operation(operation).with_permission_type(permission).with_resource_name(MESSAGES.into());
    let acl = acl.with_principal("User:ANONYMOUS".into()).with_host("*".into());
    let request = CreateAclsRequest::default().with_creations(vec![acl]);
    assert_eq!(protocol::request(&cluster.servers(), 1, &request).results[0].error_code, 0);
}

/// A cluster on which the processor has only its derived ACLs in its groups and internal topics.
fn cluster_with_acls(name: &str) -> broker::Cluster {
    let cluster = admin::cluster_with(&AUTHORIZER);
    let project = Version(project::fixture("migrator", name));
    project.apply(&cluster);
    let manifest = project.0.join("topology.yaml");
    project::edit(&manifest, "standby: true", "standby: true\n    principal: User:ANONYMOUS");
    let clients = "producers: { till: { topics: [till-sales], principal: 'User:ANONYMOUS' } }\n\
                   consumers: { test: { topics: [till-totals], principal: 'User:ANONYMOUS' } }";
    let text = fs::read_to_string(&manifest).expect("the fixture has a manifest");
    fs::write(manifest, format!("{text}\n{clients}\naccess: {{}}\n")).expect("the copy is writable");
    project.apply(&cluster);
    cluster
}

pub(crate) fn a_rollout_migrates_with_derived_acls() {
    roll_out(&flows(), &cluster_with_acls("services-migrator-acls"));
}

pub(crate) fn a_rollout_migrates_on_apache_kafka() {
    let flows = flows();
    let cluster = Kafka::shared_exclusively(SharedCluster::Single);
    flows[0].apply(&cluster);
    roll_out(&flows, &cluster);
}

fn roll_out([old, new]: &[Version; 2], cluster: &dyn Servers) {
    let (instances, sales) = under_traffic(cluster, || {
        let first = start_two(old, cluster, "a", &[AUTO_MIGRATE, ("TOPOLOGY_REJOIN_WITHIN", "5m")]);
        assert!(old.admin(cluster, "lifetime", &["migrate"]).contains("no store needs a migration"));
        assert!(!first[0].output().contains(PAUSING), "{}", first[0].output());

        // Both new instances try to migrate, beside the old ones.
        let second = start_two(new, cluster, "b", &[AUTO_MIGRATE]);
        let log: String = second.iter().map(Service::output).collect();
        assert_eq!(log.matches("rows: from now").count(), 1, "{log}");
        for instance in first {
            instance.wait_for(RETIRED, 1);
            instance.stop();
        }
        expect_no_messages(cluster);

        // An old instance that restarts does not migrate back, and one that would drop a field needs consent.
        let waiting = start(old, cluster, "a0", &[AUTO_MIGRATE]);
        waiting.wait_for("a migration has replaced this flow", 1);
        let lossy = start(&versions()[1], cluster, "c", &[AUTO_MIGRATE]);
        lossy.wait_for("`admin migrate --yes`", 1);
        lossy.stop();
        second.iter().for_each(Service::wait_ready);
        for instance in &second {
            instance.signal(Signal::TERM);
        }
        let log = second.map(|mut instance| (instance.wait_exit(), instance.final_output()));
        assert!(log.iter().all(|(code, _)| *code == 0), "{log:?}");
        assert_eq!(log.iter().filter(|(_, log)| log.contains("stopping at a savepoint")).count(), 1, "{log:?}");
        for mut migration in [(); 2].map(|()| start_migration(old, cluster)) {
            assert_eq!(migration.wait_exit(), 0, "{}", migration.output());
        }
        waiting.wait_ready();
        [waiting]
    });
    expect_totals(cluster, sales, &instances);
}

pub(crate) fn the_old_instances_return_after_a_killed_migration() {
    let [old, new] = versions();
    // This delays the lock on the group, so the migration is killed before it commits.
    let cluster = admin::cluster_with(&[("group.initial.rebalance.delay.ms", "3000")]);
    old.apply(&cluster);
    let (instances, sales) = under_traffic(&cluster, || {
        let instances = start_two(&old, &cluster, "", &[]);
        for (signal, absences) in [(Signal::INT, 1), (Signal::KILL, 2)] {
            let migration = start_migration(&new, &cluster);
            for instance in &instances {
                instance.wait_for(ABSENT, absences);
            }
            migration.signal(signal);
            for instance in &instances {
                instance.wait_for("resuming the sources", absences);
            }
            instances.iter().for_each(Service::wait_ready);
        }
        instances
    });
    expect_totals(&cluster, sales, &instances);
    expect_no_messages(&cluster);
}

/// Repeats the last instruction of the CLI while the new flow runs, as a further migration to that flow would.
pub(crate) fn a_migration_retires_only_other_flows() {
    let [old, new] = flows();
    let cluster = admin::cluster_with(&AUTHORIZER);
    // With only Read, the messages stay.
    add_acl(&cluster, 3, 3);
    old.apply(&cluster);
    let (first, sales) = under_traffic(&cluster, || start_two(&old, &cluster, "a", &[]));
    let lock = project::build_lock();
    new.run(&["migrate", "lifetime", "--yes", "--bootstrap-servers", &cluster.servers()]).expect_code(0);
    drop(lock);
    for instance in &first {
        instance.wait_for(RETIRED, 1);
    }
    assert!(admin::committed_offset(&cluster, MESSAGES, CHANGELOG, 0) > Some(0));

    let second = start_two(&new, &cluster, "b", &[]);
    let client: BaseConsumer = admin::client(&cluster, &[("group.id", MESSAGES)]);
    let mut list = TopicPartitionList::new();
    list.add_partition_offset(CHANGELOG, 0, Offset::Offset(0)).expect("the offset is valid");
    let retirement = client.committed_offsets(list.clone(), Duration::from_mins(1)).expect("the cluster responds");
    list.elements()[0].set_metadata("leave1=1,1");
    for (instruction, answer) in [(list, ABSENT), (retirement, "resuming the sources")] {
        client.commit(&instruction, CommitMode::Sync).expect("the group has no members");
        for instance in &second {
            instance.wait_for(answer, 1);
        }
    }
    send(&cluster, "till-sales", SHOPS.map(|shop| (shop, 1, 0)));
    expect_totals(&cluster, sales + 1, &second);
    second[0].wait_for("this service needs Delete on that group", 1);
}

/// An instance of that release reads nothing else before it migrates back.
pub(crate) fn a_migration_keeps_the_answers_of_release_0_3_0() {
    let [old, new] = flows();
    let cluster = cluster();
    old.apply(&cluster);
    let client: BaseConsumer = admin::client(&cluster, &[("group.id", MESSAGES)]);
    let (first, sales) = under_traffic(&cluster, || start_two(&old, &cluster, "a", &[]));
    expect_totals(&cluster, sales, &first);
    for instance in first {
        instance.stop();
    }
    let mut answer = TopicPartitionList::new();
    answer.add_partition_offset("till-sales", 1, Offset::Offset(0)).expect("the offset is valid");
    answer.elements()[0].set_metadata("paused1=7,9,true,false,2,2000,5");
    client.commit(&answer, CommitMode::Sync).expect("the group has no members");

    let mut migration = start_migration(&new, &cluster);
    assert_eq!(migration.wait_exit(), 0, "{}", migration.output());
    assert_eq!(admin::committed_offset(&cluster, MESSAGES, "till-sales", 1), Some(0));
    let second = start(&new, &cluster, "b", &[]);
    second.wait_for("keeping group `till-lifetime.savepoint` for an hour", 1);
    assert_eq!(admin::committed_offset(&cluster, MESSAGES, "till-sales", 1), Some(0));
}

pub(crate) fn a_poison_record_in_a_drain_changes_nothing() {
    let [old, new] = versions();
    let cluster = cluster();
    old.apply(&cluster);
    let ([mut instance, other], sales) = under_traffic(&cluster, || start_two(&old, &cluster, "", &[]));
    other.stop();
    expect_totals(&cluster, sales, std::slice::from_ref(&instance));
    instance.signal(Signal::STOP);
    admin::write_keyed(&cluster, REPARTITION, 0, "stray", "not a number");
    let mut migration = start_migration(&new, &cluster);
    migration.wait_for(PAUSING, 1);
    instance.signal(Signal::CONT);
    assert_eq!(instance.wait_exit(), 1, "{}", instance.output());
    expect_refusal((migration.wait_exit(), migration.final_output()), "lifetime");
    assert!(old.admin(&cluster, "lifetime", &["migrate"]).contains("no store needs a migration"));

    // The instance has printed the command that skips the record.
    let log = instance.final_output();
    let remedy = log.split('`').find_map(|text| text.strip_prefix("topology offsets ")).expect(&log);
    let servers = cluster.servers();
    let words: Vec<&str> = remedy.split(' ').collect();
    old.run(&[&["offsets"], &words[..], &["--bootstrap-servers", &servers]].concat()).expect_code(0);
    let (instances, more) = under_traffic(&cluster, || start_two(&old, &cluster, "", &SHORT_SESSION));
    expect_totals(&cluster, sales + more, &instances);
}

pub(crate) fn records_in_an_abandoned_topic_prevent_a_migration() {
    const ABANDONED: &str = "till-lifetime-former-repartition";
    let [old, new] = versions();
    let cluster = cluster();
    old.apply(&cluster);
    let (instances, sales) = under_traffic(&cluster, || start_two(&old, &cluster, "", &[]));
    expect_totals(&cluster, sales, &instances);
    drop(instances.map(Service::stop));
    admin::create(&cluster, ABANDONED, 1, &[]);
    admin::write(&cluster, ABANDONED, 0, &["in flight"]);
    let client: BaseConsumer = admin::client(&cluster, &[("group.id", "till-lifetime")]);
    let migrate_at = |offset| {
        let mut list = TopicPartitionList::new();
        list.add_partition_offset(ABANDONED, 0, Offset::Offset(offset)).expect("the offset is valid");
        poll::until("the group is empty", 60, || client.commit(&list, CommitMode::Sync).map_err(|it| it.to_string()));
        new.try_admin(&cluster, "lifetime", &["migrate", "--yes"])
    };
    expect_refusal(migrate_at(0), "would never read");
    assert!(migrate_at(1).1.contains("values: drop"));
}

pub(crate) fn a_denied_savepoint_stops_no_instance() {
    let [old, new] = versions();
    let cluster = cluster_with_acls("services-migrator-denied");
    // The codes stand for all operations and Deny.
    add_acl(&cluster, 2, 2);
    let migrate = || new.try_admin(&cluster, "lifetime", &["migrate", "--yes"]);
    let (instances, sales) = under_traffic(&cluster, || {
        let instances = start_two(&old, &cluster, "", &[]);
        expect_refusal(migrate(), "Read on group `till-lifetime.savepoint`, and run the command again");
        instances
    });
    expect_totals(&cluster, sales, &instances);
    expect_refusal(migrate(), "has active members");
    assert!(!instances.map(Service::stop).concat().contains(PAUSING));
    assert!(migrate().1.contains("values: drop"));
}
