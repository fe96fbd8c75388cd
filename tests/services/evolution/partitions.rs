//! Adds partitions to the source of a stateful processor, and moves the state into them.

use std::fs;

use broker::{Fault, FaultEffect, RequestFault};
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project};

use super::{GROUP, Version, Visits, cluster, versions};
use crate::admin::{self, Servers};
use crate::fleet::Fleet;
use crate::kills::number;

/// The manifest of the new version, with `count` partitions in the source.
fn with_partitions(name: &str, count: u32) -> Version {
    let version = Version::of(&format!("{name}-{count}"), super::OPTIONAL_FIELD);
    project::edit(
        &version.0.join("topology.yaml"),
        r#""Visitors, by page.","#,
        &format!(r#""Visitors.", partitions: {count},"#),
    );
    // `plan` refuses to add partitions while a processor has unread records, so the processor that this test does not
    // run starts at `latest`.
    let idle = if name == "live" { "  tracker:\n" } else { "  counter:\n" };
    project::edit(&version.0.join("topology.yaml"), idle, &format!("{idle}    start: latest\n"));
    fs::hard_link(versions()[1].program("tracker"), version.program("tracker")).expect("the directory is writable");
    version
}

fn wait_until_stopped(cluster: &dyn Servers, version: &Version, arguments: &[&str]) -> (i32, String) {
    poll::until("the killed instances have left the group", 60, || {
        let (code, output) = version.try_admin(cluster, "tracker", arguments);
        if output.contains("has active members") { Err(output) } else { Ok((code, output)) }
    })
}

/// From 4 to 8 to 24 partitions, with state in two schemas. `TOPOLOGY_TEST_KILLS` makes the run longer.
pub(crate) fn state_follows_its_keys_into_added_partitions_on_apache_kafka() {
    let ([old, new], kills) = (versions(), number("TOPOLOGY_TEST_KILLS", 3));
    let (kafka, mut visits) = (Kafka::shared_exclusively(SharedCluster::Single), Visits::new());
    old.apply(&kafka);
    let mut fleet = Fleet::start_program(&old.program("tracker"), 2, &kafka);
    let refused = |version: &Version| {
        let outcome = version.run(&["plan", "--bootstrap-servers", &kafka.servers()]);
        assert_ne!(outcome.code, 0, "{}", outcome.transcript());
        outcome.transcript()
    };
    for count in [8, 24] {
        visits.write_with_kills(&kafka, &mut fleet, kills / 3, |_| new.program("tracker"));
        admin::wait_caught_up(&kafka, GROUP, "visits");
        let grown = with_partitions("split", count);
        assert!(refused(&with_partitions("split", count + 1)).contains("cannot move from"));
        assert!(refused(&grown).contains("`tracker` is running"));
        fleet.kill_all();
        poll::until("the plan names the command", 60, || {
            let plan = grown.run(&["plan", "--bootstrap-servers", &kafka.servers()]);
            let is_named = plan.code == 0 && plan.stdout.contains("run `topology processors repartition tracker`");
            if is_named { Ok(()) } else { Err(plan.transcript()) }
        });
        grown.apply(&kafka);
        // Producers use the new count before the state has moved.
        visits.write(&kafka, 2000);
        let (code, output) = wait_until_stopped(&kafka, &grown, &["repartition"]);
        assert!(code == 0 && output.contains(&format!("to {count} partitions")), "{output}");
        assert!(!grown.admin(&kafka, "tracker", &["repartition"]).contains("entries"), "a second run moves nothing");
        fleet.resume(2);
    }
    visits.write_with_kills(&kafka, &mut fleet, kills - kills / 3 * 2, |_| new.program("tracker"));
    fleet.kill_all();
    let (code, output) = new.try_admin(&kafka, "tracker", &["replay", "--dry-run"]);
    assert!(code == 3 && output.contains("has records from before it got more partitions"), "{output}");
}

/// Clients are anonymous, and every operation on a resource is allowed until the resource has an ACL.
pub(crate) fn the_derived_acls_suffice_to_move_state() {
    let cluster = admin::cluster_with(&[
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("allow.everyone.if.no.acl.found", "true"),
        ("group.min.session.timeout.ms", "1000"),
    ]);
    let (mut visits, grown) = (Visits::new(), with_partitions("acls", 8));
    versions()[1].apply(&cluster);
    let fleet = Fleet::start_program(&grown.program("tracker"), 1, &cluster);
    visits.write(&cluster, 1000);
    visits.expect_results(&cluster, || fleet.output_tails());
    admin::wait_caught_up(&cluster, GROUP, "visits");
    fleet.stop();
    grown.apply(&cluster);
    let manifest = grown.0.join("topology.yaml");
    project::edit(&manifest, "standby: true", "standby: true\n    principal: User:ANONYMOUS");
    project::edit(&manifest, "\naggregates:", "\naccess: {}\naggregates:");
    grown.apply(&cluster);
    let (code, output) = wait_until_stopped(&cluster, &grown, &["repartition"]);
    assert!(code == 0 && output.contains("to 8 partitions"), "{output}");
    let (code, output) = grown.try_admin(&cluster, "tracker", &["replay", "--dry-run"]);
    assert!(code == 3 && output.contains("not authorized to read topic"), "the ACLs are not enforced: {output}");
}

pub(crate) fn nothing_is_processed_without_its_state() {
    let (cluster, mut visits, grown) = (cluster(), Visits::new(), with_partitions("refusals", 8));
    versions()[1].apply(&cluster);
    let mut fleet = Fleet::start_program(&grown.program("tracker"), 1, &cluster);
    visits.write(&cluster, 1000);
    visits.expect_results(&cluster, || fleet.output_tails());

    // Another tool adds partitions to the source, but not to the changelogs.
    admin::increase_partitions(&cluster, "visits", 8);
    fleet.instance(0).wait_for("topic `visits` has 8 partitions, but its state is in 4", 1);
    fleet.kill_all();
    let (code, output) = wait_until_stopped(&cluster, &grown, &["repartition"]);
    assert!(code == 3 && output.contains("run `topology apply` first"), "{output}");

    // By murmur2, `ada` belongs in partition 1 of 4 and in 5 of 8. The processor cannot catch up now, so the plan must not require it.
    admin::write_keyed(&cluster, "visits", 1, "ada", "1");
    grown.apply(&cluster);
    let skip_refused_record = |partition: i32| {
        let (code, output) = grown.try_admin(&cluster, "tracker", &["repartition", "--dry-run"]);
        let refusal = format!("partition {partition} of `visits` needs state that would move to partition 5");
        assert!(code == 3 && output.contains(&refusal), "{output}");
        grown
            .run(&["offsets", "reset", "tracker", "--to", "latest", "--bootstrap-servers", &cluster.servers()])
            .expect_code(0);
    };
    skip_refused_record(1);
    // If partitions are added twice, an added partition can have such misplaced records too.
    admin::write_keyed(&cluster, "visits", 6, "ada", "1");
    skip_refused_record(6);
    grown.admin(&cluster, "tracker", &["repartition"]);

    fleet.resume(1);
    visits.write(&cluster, 1000);
    visits.expect_results(&cluster, || fleet.output_tails());
    admin::write_keyed(&cluster, "visits", 1, "ada", "1");
    fleet.instance(0).wait_for("the state of its key has moved to partition 5", 1);

    // That record stays unread, and would be stranded by more partitions.
    fleet.kill_all();
    let wider = with_partitions("refusals", 16);
    poll::until("the plan refuses the backlog", 60, || {
        let plan = wider.run(&["plan", "--bootstrap-servers", &cluster.servers()]);
        let is_refused = plan.code != 0 && plan.transcript().contains("`tracker` has unread records");
        if is_refused { Ok(()) } else { Err(plan.transcript()) }
    });
}

pub(crate) fn state_without_a_recorded_partition_count_cannot_grow() {
    let cluster = cluster();
    versions()[1].apply(&cluster);
    // As in release 0.1.0, no checkpoint follows the value.
    admin::write_keyed(&cluster, "site-counter-totals-changelog", 1, "ada", "1");
    let plan = with_partitions("unrecorded", 8).run(&["plan", "--bootstrap-servers", &cluster.servers()]);
    let refusal = "the state of `counter` is from release 0.1.0";
    assert!(plan.code == 1 && plan.transcript().contains(refusal), "{}", plan.transcript());
}

pub(crate) fn a_count_keeps_running_while_partitions_are_added() {
    let ([_, new], cluster, mut visits, grown) = (versions(), cluster(), Visits::new(), with_partitions("live", 12));
    new.apply(&cluster);
    let mut fleet = Fleet::start_program(&new.program("counter"), 2, &cluster);
    visits.write(&cluster, 2000);
    admin::wait_caught_up(&cluster, "site-counter", "visits");
    // These records are partitioned by the old count, and are still unread when the partitions are added.
    fleet.kill_all();
    visits.write(&cluster, 2000);
    grown.apply(&cluster);
    visits.write(&cluster, 2000);
    let run = |version: &Version, arguments: &[&str]| {
        version.run(&[arguments, &["--bootstrap-servers", &cluster.servers()]].concat())
    };
    let again = run(&with_partitions("live", 24), &["plan"]);
    assert!(again.code != 0 && again.transcript().contains("`counter` has unread records"), "{}", again.transcript());

    fleet.resume(1);
    fleet.instance(0).wait_for("waits for its state: run `topology processors repartition counter`", 1);
    poll::until("the old partitions are processed", 60, || {
        let (code, output) = new.try_admin(&cluster, "counter", &["repartition", "--dry-run"]);
        if code == 0 { Ok(()) } else { Err(output) }
    });
    assert_eq!(admin::committed_offset(&cluster, "site-counter", "visits", 4), None);
    fleet.kill_all();
    // The first partition's commit is sent twice, so the other partitions need a new producer epoch.
    let lost = RequestFault::api("EndTxn", FaultEffect::LoseAnswer).times(1);
    cluster.inject(Fault::Requests(lost)).expect("a fault can be injected");
    // The command builds the services, and runs one from the target directory.
    let lock = project::build_lock();
    let moved = poll::until("the instance has left the group", 120, || {
        let outcome = run(&grown, &["processors", "repartition", "counter"]);
        assert!(!outcome.stderr.contains("cannot move the state"), "{}", outcome.transcript());
        if outcome.code == 0 { Ok(outcome.stdout) } else { Err(outcome.transcript()) }
    });
    drop(lock);
    assert!(moved.contains("site-counter-totals-changelog  4 -> 12"), "{moved}");
    let reset = run(&grown, &["processors", "reset", "counter", "--dry-run"]);
    assert!(reset.code == 3 && reset.transcript().contains("would split the state"), "{}", reset.transcript());
    run(&grown, &["processors", "reset", "counter", "--to", "latest", "--dry-run"]).expect_code(0);
    fleet.resume(2);
    visits.write(&cluster, 2000);
    visits.expect(&cluster, ("totals", |all| Some(all.len())), || fleet.output_tails());
}
