//! Undoes a release of `tests/fixtures/rollback` that fails on one sale, with the commands that the product prints.

use std::collections::BTreeMap;

use rdkafka::Offset;
use rustix::process::Signal;
use topology_tests::binary::assert_contains;
use topology_tests::network::{Delays, Network};
use topology_tests::{poll, project};

use super::balance::expect_shares;
use super::rollouts::{AUTO_MIGRATE, RETIRED, SHOPS, under_traffic};
use super::{MIDNIGHT, Version, cluster, expect_refusal, send};
use crate::admin::{self, Servers};
use crate::conformance::tampering::{Tampering, TamperingRelay};
use crate::executables::build;
use crate::fleet::SHORT_SESSION;
use crate::process::Service;

/// The new fields surround the kept ones, and have accumulators of different lengths.
const BAD_RELEASE: [(&str, &str); 4] = [
    (
        "{ total: sum(event), rows: count() }",
        "{ share: sum(100 / event), seen: count_distinct(event), total: sum(event), mean: avg(event), \
         latest: last(key.to_string()), rows: count() }",
    ),
    ("sum(event + 0)", "sum(event + 0 / i64::from(event < 1000))"),
    ("tumbling: 10s", "tumbling: 1m"),
    ("{ total: sum(event), opens", "{ share: sum(100 / event), total: sum(event), opens"),
];
const CHANGELOG: &str = "till-summed-totals-changelog";
const DELETED: &str = "summed.totals.latest,summed.totals.mean,summed.totals.seen,summed.totals.share";

fn version(name: &str, edits: &[(&str, &str)]) -> Version {
    let name = format!("services-rollback-{name}");
    Version(project::once(&name, || {
        let folder = project::fixture("rollback", &name);
        for (old, new) in edits {
            project::edit(&folder.join("topology.yaml"), old, new);
        }
        build(folder, &["summed", "grouped", "slotted"])
    }))
}

pub(crate) fn versions() -> [Version; 2] {
    [good(), bad()]
}

pub(super) fn good() -> Version {
    version("good", &[])
}

pub(super) fn bad() -> Version {
    version("bad", &BAD_RELEASE)
}

fn start(version: &Version, name: &str, cluster: &dyn Servers, instance: &str) -> Service {
    let variables = [AUTO_MIGRATE, ("TOPOLOGY_INSTANCE", instance), SHORT_SESSION[0], SHORT_SESSION[1]];
    Service::start_program(&version.program(name), cluster, &variables)
}

/// Runs the `topology apply` command in a log, and returns its messages.
fn run_printed(log: &str, version: &Version, cluster: &dyn Servers) -> String {
    let command = log.split('`').rfind(|text| text.starts_with("topology apply")).expect(log);
    let servers = cluster.servers();
    let words: Vec<&str> = command.split(' ').skip(1).chain(["--yes", "--bootstrap-servers", &servers]).collect();
    version.run(&words).expect_code(0).stderr
}

/// Waits until each shop has this sum and this count.
#[track_caller]
pub(super) fn expect_totals(cluster: &dyn Servers, (total, rows): (usize, usize), instances: &[&Service]) {
    poll::until("every sale is counted once", 90, || {
        let found = BTreeMap::from_iter(admin::committed_pairs(cluster, "till-totals"));
        let found: Vec<_> = found.values().map(|row| String::from_utf8_lossy(row)).collect();
        let log = || instances.iter().map(|instance| instance.output()).collect::<String>();
        if found == SHOPS.map(|_| format!("{total} {rows}")) {
            Ok(())
        } else {
            Err(format!("{total} {rows}: {found:?}\n{}", log()))
        }
    });
}

/// Has each shop sell nothing, on which the bad release fails, and then something, which stays in flight.
fn send_poison(cluster: &dyn Servers, second: i64) {
    send(
        cluster,
        "till-sales",
        SHOPS.iter().flat_map(|shop| [(*shop, 0, second), (*shop, 2, second), (*shop, 3, second + 15)]),
    );
}

/// Runs a version until a record stops it, and deletes the source records that it has read.
fn crash(version: &Version, name: &str, cluster: &dyn Servers) {
    let mut instance = start(version, name, cluster, "0");
    assert_eq!(instance.wait_exit(), 1, "{}", instance.output());
    for partition in 0..4 {
        let read = admin::committed_offset(cluster, &format!("till-{name}"), "till-sales", partition);
        admin::truncate(cluster, "till-sales", partition, Offset::Offset(read.unwrap_or_default()));
    }
}

pub(crate) fn a_release_that_crashes_is_undone() {
    let (good, bad, cluster) = (good(), bad(), cluster());
    good.apply(&cluster);
    let (instances, sales) = under_traffic(&cluster, || {
        let [first, second] = ["0", "1"].map(|instance| start(&good, "summed", &cluster, instance));
        second.wait_ready();
        poll::until("the flow has results", 60, || {
            admin::committed_values(&cluster, "till-totals").pop().ok_or_else(String::new)
        });

        // The last of two applies decides, and the running version continues.
        bad.apply(&cluster);
        good.apply(&cluster);
        second.stop();
        let mut second = start(&bad, "summed", &cluster, "1");
        second.wait_for("`topology apply` has recorded another flow", 1);
        first.wait_ready();
        assert_contains(&run_printed(&second.output(), &bad, &cluster), &["migrates during the rollout"]);
        first.wait_for(RETIRED, 1);
        second.wait_ready();
        second.wait_for("restored state", 1);

        send_poison(&cluster, 0);
        assert_eq!(second.wait_exit(), 1, "{}", second.output());
        crash(&bad, "summed", &cluster);

        // `--yes` is no consent to delete values.
        let second = start(&good, "summed", &cluster, "1");
        second.wait_for("has recorded another flow", 1);
        assert_contains(&run_printed("`topology apply`", &good, &cluster), &["will wait", DELETED]);
        second.wait_for("the migration deletes stored values", 1);
        let misspelt = ["apply", "--delete-values", "summed.totals.shar", "--bootstrap-servers", &cluster.servers()];
        assert_contains(&good.run(&misspelt).expect_code(2).stderr, &["does not delete", DELETED]);
        run_printed(&second.output(), &good, &cluster);
        // The rollout never replaced the first instance, which returns by itself.
        second.wait_ready();
        first.wait_ready();

        let late = start(&bad, "summed", &cluster, "2");
        late.wait_for("has recorded another flow", 1);
        [first, second]
    });
    expect_totals(&cluster, (sales + 5, sales + 3), &instances.each_ref());
    let changelog = admin::committed_values(&cluster, CHANGELOG);
    assert!(changelog.iter().any(|value| value.contains("earlier partial aggregates")), "none was in flight");
}

/// The brokers are 40 ms away. They stop between `apply` and the rollout, and compact the changelog before each step.
pub(crate) fn a_remote_rollout_outlasts_an_outage_and_compaction() {
    let (good, bad, cluster) = (good(), bad(), cluster());
    let network = Network::new(Delays::round_trip_ms(40));
    let remote = network.kafka(&cluster.servers());
    // Call this under traffic, which supersedes records.
    let compact = || {
        poll::until("the changelog is compacted", 60, || {
            let before = admin::committed_pairs(&cluster, CHANGELOG).len();
            cluster.clean().expect("the cluster runs");
            let after = admin::committed_pairs(&cluster, CHANGELOG).len();
            (after < before).then_some(()).ok_or_else(|| format!("{before} records, then {after}"))
        });
    };
    good.apply(&cluster);
    let mut instances = ["0", "1"].map(|instance| start(&good, "summed", &remote, instance));
    let mut sales = 0;
    for (wanted, replaced) in [(&bad, &good), (&good, &bad)] {
        let ((), sold) = under_traffic(&cluster, || {
            expect_shares(&instances, 2);
            compact();
        });
        sales += sold;
        expect_totals(&cluster, (sales, sales), &instances.each_ref());
        run_printed(&format!("`topology apply --delete-values {DELETED}`"), wanted, &cluster);
        cluster.broker(1).stop().expect("the broker runs");
        for instance in &instances {
            instance.wait_for("no broker can be reached", 1);
        }
        cluster.broker(1).start().expect("the broker is stopped");
        let (new, sold) = under_traffic(&cluster, || {
            let new = [0, 1].map(|number| {
                instances[number].signal(Signal::TERM);
                instances[number].wait_exit();
                let instance = start(wanted, "summed", &remote, &number.to_string());
                instance.wait_ready();
                instance
            });
            expect_shares(&new, 2);
            compact();
            new
        });
        (instances, sales) = (new, sales + sold);
        start(replaced, "summed", &remote, "2").wait_for("has recorded another flow", 1);
    }
    expect_totals(&cluster, (sales, sales), &instances.each_ref());
}

/// The flow that a replay has replaced would otherwise still be the wanted one, and migrate back.
pub(crate) fn an_operators_replay_ends_the_wanted_flow() {
    let (good, bad, cluster) = (good(), bad(), cluster());
    good.apply(&cluster);
    send(&cluster, "till-sales", SHOPS.map(|shop| (shop, 1, 0)));
    let instance = start(&good, "summed", &cluster, "0");
    expect_totals(&cluster, (1, 1), &[&instance]);
    instance.stop();
    run_printed(&format!("`topology apply --delete-values {DELETED}`"), &good, &cluster);
    bad.admin(&cluster, "summed", &["replay", "--yes"]);
    start(&good, "summed", &cluster, "0").wait_for("the migration deletes stored values", 1);
}

pub(crate) fn an_unreadable_batch_ends_a_command() {
    let (good, cluster) = (good(), cluster());
    good.apply(&cluster);
    send(&cluster, "till-sales", SHOPS.map(|shop| (shop, 1, 0)));
    let partition = (0..4).find(|it| admin::end_offset(&cluster, "till-sales", *it) > 0).expect("there are sales");
    let relay = TamperingRelay::start(cluster.servers(), Tampering::Corrupt { partition, offset: 0 });
    let refusal = format!("cannot read till-sales[{partition}] at offset 0");
    expect_refusal(good.try_admin(&relay.address, "summed", &["replay", "--yes"]), &refusal);
}

/// `--force` discards only what the flow cannot read.
pub(crate) fn an_operator_undoes_it_without_a_loss() {
    let (good, bad, cluster) = (good(), bad(), cluster());
    good.apply(&cluster);
    send(&cluster, "till-sales", SHOPS.map(|shop| (shop, 1, 0)));
    let instance = start(&good, "summed", &cluster, "0");
    expect_totals(&cluster, (1, 1), &[&instance]);
    instance.stop();
    bad.apply(&cluster);
    send_poison(&cluster, 0);
    crash(&bad, "summed", &cluster);
    let output = good.admin(&cluster, "summed", &["migrate", "--force", "--yes"]);
    assert!(output.contains("share: drop") && !output.contains("discarded"), "{output}");

    // The command has replaced the wanted flow. The partial aggregates also outlast a second pair of migrations.
    start(&bad, "summed", &cluster, "1").wait_for("has recorded another flow", 1);
    for version in [&bad, &good] {
        version.admin(&cluster, "summed", &["migrate", "--yes"]);
    }
    let instance = start(&good, "summed", &cluster, "0");
    expect_totals(&cluster, (6, 4), &[&instance]);
    instance.stop();

    admin::write_keyed(&cluster, "till-summed-shops-repartition", 0, "stray", "not a number");
    expect_refusal(bad.try_admin(&cluster, "summed", &["migrate"]), "the new flow cannot read offset");
}

pub(crate) fn derived_results_skip_the_updates_in_flight() {
    let (good, bad, cluster) = (good(), bad(), cluster());
    let expect = |cents: i64, instance: &Service| {
        let mut expected = BTreeMap::new();
        for shop in SHOPS {
            *expected.entry(shop.len().to_string().into_bytes()).or_insert(0) += cents;
        }
        poll::until("the sums equal those of the shops", 60, || {
            let rows = admin::committed_pairs(&cluster, "till-lengths").into_iter();
            let found: BTreeMap<_, _> =
                rows.map(|(key, sum)| (key, sum.try_into().map_or(0, i64::from_be_bytes))).collect();
            if found == expected { Ok(()) } else { Err(format!("{found:?}\n{}", instance.output())) }
        });
    };
    good.apply(&cluster);
    send(&cluster, "till-sales", SHOPS.map(|shop| (shop, 1, 0)));
    let instance = start(&good, "grouped", &cluster, "0");
    expect(1, &instance);
    instance.stop();
    bad.admin(&cluster, "grouped", &["migrate", "--yes"]);
    send(&cluster, "till-sales", SHOPS.iter().flat_map(|shop| [(*shop, 1000, 1), (*shop, 1, 2)]));
    crash(&bad, "grouped", &cluster);
    good.admin(&cluster, "grouped", &["migrate", "--yes"]);
    send(&cluster, "till-sales", SHOPS.map(|shop| (shop, 1, 3)));
    expect(1003, &start(&good, "grouped", &cluster, "0"));
}

pub(crate) fn partial_aggregates_in_flight_keep_their_windows() {
    let (good, bad, cluster) = (good(), bad(), cluster());
    let sell = |second| send(&cluster, "till-sales", SHOPS.map(|shop| (shop, 1, second)));
    good.apply(&cluster);
    sell(1);
    let instance = start(&good, "slotted", &cluster, "0");
    admin::wait_caught_up(&cluster, "till-slotted", "till-sales");
    assert!(instance.stop().contains("stopping at a savepoint"));
    bad.admin(&cluster, "slotted", &["migrate"]);
    // The last two sales are combined by minute, and belong to different windows of the good flow.
    send_poison(&cluster, 125);
    crash(&bad, "slotted", &cluster);
    good.admin(&cluster, "slotted", &["migrate", "--yes"]);
    sell(200);
    let instance = start(&good, "slotted", &cluster, "0");
    admin::wait_caught_up(&cluster, "till-slotted", "till-sales");
    sell(100_000);
    let sales = [(1, 1), (125, 2), (140, 3), (200, 1)].map(|(second, cents)| (MIDNIGHT + second * 1000, cents));
    poll::until("each window has the sales between its bounds", 60, || {
        let results = admin::committed_values(&cluster, "till-slots");
        let mut sum = 0;
        for result in &results {
            let numbers: Vec<i64> = result.split(' ').flat_map(str::parse).collect();
            let inside = sales.iter().filter(|(time, _)| (numbers[0]..numbers[1]).contains(time));
            assert_eq!(numbers[2], inside.map(|(_, cents)| cents).sum::<i64>(), "{results:?}");
            sum += numbers[2];
        }
        if sum == 7 * 6 { Ok(()) } else { Err(format!("{results:?}\n{}", instance.output())) }
    });
}
