//! Starts and restarts the instances of a processor with a `key_by`, and checks who has its stateful tasks.

use std::fs;
use std::path::Path;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::{Offset, TopicPartitionList};
use topology_tests::binary::assert_contains;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project, released};

use super::cluster;
use super::rollbacks::{expect_totals, good};
use super::rollouts::under_traffic;
use crate::admin::{self, Servers};
use crate::evolution::Version;
use crate::fleet::SHORT_SESSION;
use crate::previous_release;
use crate::process::Service;

const REPARTITION: &str = "till-summed-shops-repartition";
const CONSUMER_PROTOCOL: [(&str, &str); 1] = [("TOPOLOGY_KAFKA_GROUP_PROTOCOL", "consumer")];

fn start(program: &Path, cluster: &dyn Servers, number: usize, variables: &[(&str, &str)]) -> Service {
    let instance =
        Service::start_program(program, cluster, &[&[("TOPOLOGY_INSTANCE", &*number.to_string())], variables].concat());
    instance.wait_ready();
    instance
}

/// The number of partitions whose state an instance has.
fn share(instance: &Service) -> usize {
    instance.get("/metrics").unwrap_or_default().lines().filter(|line| line.starts_with("topology_state_keys{")).count()
}

#[track_caller]
pub(super) fn expect_shares(instances: &[Service], each: usize) {
    poll::until("the instances have equal shares of the state", 90, || {
        let shares: Vec<usize> = instances.iter().map(share).collect();
        let log = || instances.iter().map(Service::output).collect::<Vec<_>>().join("\n");
        if shares.iter().all(|share| *share == each) { Ok(()) } else { Err(format!("{shares:?}\n{}", log())) }
    });
}

/// Replaces the instances one at a time.
fn roll(instances: &mut Vec<Service>, start: impl Fn(usize) -> Service) {
    for number in (0..instances.len()).rev() {
        instances.remove(number).stop();
        instances.insert(number, start(number));
    }
}

fn scale_and_restart(cluster: &dyn Servers, variables: &[(&str, &str)]) {
    let program = good().program("summed");
    good().apply(cluster);
    let (instances, sales) = under_traffic(cluster, || {
        let mut instances: Vec<_> = (0..2).map(|number| start(&program, cluster, number, variables)).collect();
        expect_shares(&instances, 2);
        roll(&mut instances, |number| start(&program, cluster, number, variables));
        expect_shares(&instances, 2);
        instances.extend((2..4).map(|number| start(&program, cluster, number, variables)));
        expect_shares(&instances, 1);
        instances.drain(1..3).for_each(|instance| drop(instance.stop()));
        expect_shares(&instances, 2);
        instances
    });
    expect_totals(cluster, (sales, sales), &Vec::from_iter(&instances));
    for instance in instances {
        instance.stop();
    }
}

pub(crate) fn state_is_shared_equally() {
    scale_and_restart(&cluster(), &SHORT_SESSION);
}

pub(crate) fn state_is_shared_equally_under_the_consumer_protocol() {
    scale_and_restart(&cluster(), &CONSUMER_PROTOCOL);
}

pub(crate) fn state_is_shared_equally_on_apache_kafka() {
    drop(good());
    for variables in [&SHORT_SESSION[..], &CONSUMER_PROTOCOL] {
        scale_and_restart(&Kafka::shared_exclusively(SharedCluster::Single), variables);
    }
}

/// Brokers convert a group of this client only in the first generation of its members.
pub(crate) fn no_task_has_two_owners_during_a_change_of_protocol() {
    let (program, cluster) = (good().program("summed"), cluster());
    good().apply(&cluster);
    let (instances, sales) = under_traffic(&cluster, || {
        let classic = [start(&program, &cluster, 0, &SHORT_SESSION)];
        expect_shares(&classic, 4);
        let instances = [start(&program, &cluster, 1, &CONSUMER_PROTOCOL)];
        expect_shares(&instances, 4);
        assert_eq!(share(&classic[0]), 0);
        drop(classic.map(Service::stop));
        instances
    });
    expect_totals(&cluster, (sales, sales), &instances.each_ref());
}

pub(crate) fn brokers_without_the_range_assignor_are_accepted() {
    let cluster = admin::cluster_with(&[("group.consumer.assignors", "uniform")]);
    good().apply(&cluster);
    expect_shares(&[start(&good().program("summed"), &cluster, 0, &CONSUMER_PROTOCOL)], 4);
}

/// The group assigns only `till-sales`, and still has an offset of `till-slots`, as if an earlier flow had read it.
pub(crate) fn a_plan_finds_the_consumers_of_unassigned_inputs() {
    let cluster = cluster();
    good().apply(&cluster);
    let mut former = TopicPartitionList::new();
    former.add_partition_offset("till-slots", 0, Offset::Offset(0)).expect("the offset is valid");
    let client: BaseConsumer = admin::client(&cluster, &[("group.id", "till-summed")]);
    poll::until("the offset is committed", 60, || {
        client.commit(&former, CommitMode::Sync).map_err(|it| it.to_string())
    });
    let (instances, sales) = under_traffic(&cluster, || {
        let instances = [start(&good().program("summed"), &cluster, 0, &[])];
        expect_shares(&instances, 4);
        instances
    });
    expect_totals(&cluster, (sales, sales), &instances.each_ref());

    // The topic has no unread records now, but the instance would write more before it is replaced.
    let edited = Version(project::fixture("rollback", "services-rollback-inputs"));
    let manifest = edited.0.join("topology.yaml");
    let text = fs::read_to_string(&manifest).expect("the fixture has a manifest");
    fs::write(&manifest, text.replace("shops", "stores")).expect("the manifest is writable");
    assert_contains(&edited.plan(&cluster), &[&format!("instances of processor summed use topic {REPARTITION}")]);

    let (start, _) = text.split_once("topics:\n  till-sales").expect("the fixture has this topic");
    let one_topic = format!("{start}topics: {{ till-totals: {{ key: string, value: string, cleanup: compact }} }}");
    fs::write(&manifest, one_topic).expect("the manifest is writable");
    let plan = edited.run(&["plan", "--delete", "--bootstrap-servers", &cluster.servers()]).stdout;
    let is_read = |topic: &str| plan.contains(&format!("`{topic}` cannot be deleted: it still has active consumers"));
    assert_eq!(["till-sales", REPARTITION, "till-slots"].map(is_read), [true, true, false], "{plan}");
}

/// The other member subscribes as an instance of release 0.3.0 does.
pub(crate) fn a_task_that_the_group_assigns_is_given_up() {
    let cluster = cluster();
    good().apply(&cluster);
    let (instances, sales) = under_traffic(&cluster, || {
        let instances = [start(&good().program("summed"), &cluster, 0, &SHORT_SESSION)];
        expect_shares(&instances, 4);
        let settings = [
            ("group.id", "till-summed"),
            ("partition.assignment.strategy", "cooperative-sticky"),
            ("enable.auto.commit", "false"),
        ];
        let other: BaseConsumer = admin::client(&cluster, &settings);
        other.subscribe(&["till-sales", REPARTITION]).expect("the topics are valid");
        let offsets = || {
            (0..4)
                .map(|number| admin::committed_offset(&cluster, "till-summed", REPARTITION, number))
                .collect::<Vec<_>>()
        };
        poll::until("the other member has the repartition topic", 60, || {
            other.poll(Duration::from_millis(10));
            let owned = other.assignment().map_or(0, |owned| owned.elements_for_topic(REPARTITION).len());
            if owned == 4 { Ok(()) } else { Err(format!("{owned}")) }
        });
        let before = offsets();
        expect_shares(&instances, 0);
        // Sales keep arriving, so there may be no moment without lag.
        let progress = || admin::group_progress(&cluster, "till-summed", "till-sales");
        let end = poll::until("the cluster responds", 60, || progress().map(|it| it.committed + it.lag));
        poll::until("the instance commits later sales", 120, || {
            let progress = progress()?;
            if progress.committed > end { Ok(()) } else { Err(format!("{progress:?}")) }
        });
        assert_eq!(offsets(), before, "{}", instances[0].output());
        drop(other);
        expect_shares(&instances, 4);
        instances
    });
    expect_totals(&cluster, (sales, sales), &instances.each_ref());
}

/// Rolls forward, back and forward again, under both protocols and with static members.
pub(crate) fn no_task_has_two_owners_beside_the_previous_release() {
    if released::is_recording() {
        return previous_release::record();
    }
    let (old, new) = (previous_release::fixture().join("summed"), good().program("summed"));
    for variables in [&SHORT_SESSION[..], &CONSUMER_PROTOCOL, &[("TOPOLOGY_REJOIN_WITHIN", "10s")]] {
        let cluster = cluster();
        good().apply(&cluster);
        let (instances, sales) = under_traffic(&cluster, || {
            let mut instances: Vec<_> = (0..2).map(|number| start(&old, &cluster, number, variables)).collect();
            for program in [&new, &old, &new] {
                roll(&mut instances, |number| start(program, &cluster, number, variables));
                expect_shares(&instances, 2);
            }
            instances
        });
        expect_totals(&cluster, (sales, sales), &Vec::from_iter(&instances));
    }
}
