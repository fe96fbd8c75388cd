//! State that was copied from another cluster.

use std::process::Command;

use rdkafka::message::{Message as _, OwnedMessage};
use topology_tests::poll;

use super::{CHANGELOG, COMPACT, Counter, GROUP, PARTITIONS, delete_group, expect_stop};
use crate::admin::{self, Servers};
use crate::counts::BY_CUSTOMER;
use crate::mirror;
use crate::process::{ROLE, Service};

const REMEDY: &str = "`topology processors adopt counter --to latest`";

pub(crate) fn mirrored_state_is_refused_until_it_is_adopted_at_stated_offsets() {
    let old = admin::cluster();
    let new = admin::cluster();
    let counter = Counter::stopped(&old);
    create_topics(&new);
    expect_admin(&new, "counter", "adopt --to latest", (3, "has no checkpoint on this cluster"));
    mirror::records(&old, &new, |_| true);
    let mut counter = Counter { cluster: &new, ..counter };
    counter.write_round();
    let cause = format!("was copied from cluster `{}`", old.started().cluster_id);
    expect_stop(counter.start("counter"), &cause, REMEDY);
    mirror::offsets(&old, &new, GROUP, "orders");
    for (arguments, expected) in [
        ("adopt", (2, "`adopt` needs")),
        ("adopt --offset orders", (2, "takes TOPIC:PARTITION:OFFSET")),
        ("adopt --offset orders:0:20 --dry-run", (3, "no offset is given for `orders[1]`")),
        ("adopt --to latest --offset orders:2:0 --dry-run", (3, "is not a source partition")),
        ("adopt --to latest --offset orders:0:41 --dry-run", (3, "from 0 to 40")),
        ("adopt --to latest", (3, "`orders:1:20` is newer than the last commit")),
        ("adopt --to latest --force --dry-run", (0, "offset 40 of 40 (20 on the old cluster)")),
        ("repartition --dry-run", (3, REMEDY)),
    ] {
        expect_admin(&new, "counter", arguments, expected);
    }
    expect_admin(&new, "counter without rates", "adopt --to latest --dry-run", (3, "other state stores"));
    expect_stop(counter.start("counter"), &cause, REMEDY);

    expect_admin(&new, "counter", "adopt --to latest --offset orders:0:20 --offset orders:1:20", (0, "adopted"));
    expect_admin(&new, "counter", "adopt --to latest --force", (0, "already belongs to this cluster"));
    delete_group(&new, GROUP);
    let running = counter.count_round("counter");
    expect_admin(&new, "counter", "adopt --to latest", (3, "has active members"));
    running.stop();
}

pub(crate) fn mirrored_state_without_a_cluster_id_is_refused_and_its_keys_are_counted() {
    let old = admin::cluster();
    let new = admin::cluster();
    let counter = Counter { cluster: &new, ..Counter::stopped(&old) };
    create_topics(&new);
    let has_prefix = |record: &OwnedMessage, prefix: &[u8]| record.key().is_some_and(|key| key.starts_with(prefix));
    mirror::records(&old, &new, |record| {
        let is_lost = record.topic() == CHANGELOG && record.partition() == 1 && !has_prefix(record, b"\xff");
        !is_lost && !has_prefix(record, b"\xff\xfftopology-offsets-cluster")
    });
    expect_stop(counter.start("counter"), "was copied from another cluster", REMEDY);
    expect_admin(&new, "counter", "adopt --to latest", (0, "adopted"));
    expect_stop(counter.start("counter"), "without that state", "`topology replay counter`");
}

pub(crate) fn mirrored_state_that_is_incomplete_is_replaced_by_a_replay() {
    let old = admin::cluster();
    let new = admin::cluster();
    let mut counter = Counter { cluster: &new, ..Counter::stopped(&old) };
    create_topics(&new);
    mirror::records(&old, &new, |record| record.topic() != CHANGELOG || record.partition() == 0);
    expect_admin(&new, "counter", "adopt --to latest", (3, "were copied up to different commits"));
    let replay = Service::start("counter", &new, &[("TOPOLOGY_REPLAY", r#"{"tables":[],"swap":true}"#)]);
    expect_stop(replay, "was copied from cluster", REMEDY);
    expect_admin(&new, "counter", "adopt --to latest --force", (0, "adopted"));
    counter.replay();
    delete_group(&new, GROUP);
    counter.count_round("counter").stop();
}

pub(crate) fn mirrored_aggregates_execute_no_command_twice() {
    let clusters = [admin::cluster(), admin::cluster()];
    for cluster in &clusters {
        admin::create_all(cluster, &["account-commands", "account-events"], 1, &[]);
        admin::create(cluster, "accounts-state-changelog", 1, COMPACT);
    }
    let [old, new] = &clusters;
    let deposit = |cluster: &dyn Servers, version: i64| {
        let account = Service::start("account", cluster, &[]);
        account.wait_ready();
        let (status, response) = account.post("/commands?key=ada", &"deposit 1".into());
        assert_eq!((status, &response["version"]), (200, &version.into()), "{response}\n{}", account.output());
        account.stop();
    };
    admin::write_keyed(old, "account-commands", 0, "ada", "deposit 1");
    deposit(old, 2);
    poll::until("the events can be read", 60, || match admin::committed_pairs(old, "account-events").len() {
        2 => Ok(()),
        count => Err(count.to_string()),
    });
    mirror::records(old, new, |_| true);
    let remedy = "`topology processors adopt account --to latest`";
    expect_stop(Service::start("account", new, &[]), "was copied from cluster", remedy);
    mirror::offsets(old, new, "accounts", "account-commands");
    expect_stop(Service::start("account", new, &[]), "was copied from cluster", remedy);
    expect_admin(new, "account", "rebuild", (3, remedy));

    admin::write_keyed(new, "account-commands", 0, "ada", "deposit 100");
    expect_admin(new, "account", "adopt --to latest --force", (0, "warning: the record at `account-commands:0:2`"));
    deposit(new, 3);
    expect_admin(new, "account", "verify", (0, "matches their"));
    expect_admin(new, "account", "rebuild", (0, "from 3 events"));
}

fn create_topics(cluster: &dyn Servers) {
    admin::create_all(cluster, &["orders", "counts", "rates", BY_CUSTOMER.name()], PARTITIONS, &[]);
    admin::create_all(cluster, &["counters-rates-changelog", CHANGELOG], PARTITIONS, COMPACT);
}

#[track_caller]
fn expect_admin(cluster: &dyn Servers, role: &str, arguments: &str, (code, text): (i32, &str)) {
    let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
    let mut process = Service::start_command(command.arg("admin").args(arguments.split(' ')), cluster, &[(ROLE, role)]);
    let found = process.wait_exit();
    let output = process.final_output();
    assert!(found == code && output.contains(text), "`{arguments}` exited with {found}:\n{output}");
}
