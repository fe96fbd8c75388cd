//! Manual operations on a running system: scaling, import, offset resets and dead letters.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::thread;

use rustix::process::Signal;
use serde_json::Value;
use topology_tests::project::edit;
use topology_tests::{binary, poll};

use crate::audit::assert_no_order_is_lost;
use crate::clients::produce_poison;
use crate::scenario::{Scenario, phase_in, pid_in, send};

pub(crate) fn scaling_a_service_lasts_until_the_next_up(scenario: &mut Scenario) {
    let first = scenario.pid("billing");
    let shown = scenario.run(&["offsets", "show", "billing", "--format", "json"]).expect_code(0).json();
    let partitions = shown["groups"][0]["partitions"].as_array().into_iter().flatten();
    // After a retry, the group also lists the partitions of its retry topics.
    let count = partitions.filter(|partition| partition["topic"] == "payments").count() + 1;
    let scaled = scenario.run(&["scale", &format!("billing={count}")]).expect_code(0);
    assert!(scaled.stderr.contains(&format!("1 of {count} instances will be idle")), "{}", scaled.transcript());
    scenario.status_until("all instances are ready and have joined the group", 60, |status| {
        let ready = status["processes"].as_array().into_iter().flatten();
        let ready = ready.filter(|process| process["service"] == "billing" && process["phase"] == "ready").count();
        ready == count && members(status, "shop-billing") == Some(count)
    });
    scenario.run(&["scale", "billing=2"]).expect_code(0);
    assert_eq!(scenario.pid("billing"), first, "the first instance keeps running");
    scenario.run(&["up"]).expect_code(0);
    scenario.status_until("one instance is left, as the manifest says", 60, |status| {
        pid_in(status, "billing") == Some(first)
            && pid_in(status, "billing-2").is_none()
            && members(status, "shop-billing") == Some(1)
    });
    scenario.run(&["scale", "biling=2"]).expect_code(2);
    scenario.run(&["scale", "billing=0"]).expect_code(2);
    assert_no_order_is_lost(scenario);
}

pub(crate) fn members(status: &Value, group: &str) -> Option<usize> {
    let mut groups = status["groups"].as_array()?.iter();
    groups.find(|found| found["group"] == group)?["members"].as_u64()?.try_into().ok()
}

pub(crate) fn an_imported_project_has_an_empty_plan(scenario: &mut Scenario) {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let copy = folder.path().join("parcels-copy");
    let imported = scenario.parcels().run(&["import", copy.to_str().expect("the path is UTF-8")]).expect_code(0);
    assert!(imported.stderr.contains("the plan is empty"), "{}", imported.transcript());
    assert!(copy.join("schemas").is_dir(), "the schemas are imported");
}

pub(crate) fn offsets_are_reset_only_while_the_service_is_stopped(scenario: &mut Scenario) {
    scenario.status_until("billing has committed what it handled", 60, |status| {
        let groups = status["groups"].as_array().into_iter().flatten();
        let partitions =
            groups.filter(|group| group["group"] == "shop-billing").filter_map(|group| group["partitions"].as_array());
        partitions.flatten().any(|partition| partition["committed"].as_u64() > Some(0))
    });
    let before = scenario.pid("billing");
    let refused = scenario.run(&["offsets", "reset", "billing", "--to", "earliest"]).expect_code(3);
    assert!(refused.stderr.contains("billing-0 on 127.0.0.1"), "{}", refused.transcript());
    assert_eq!(scenario.pid("billing"), before, "the service was not stopped");
    let replayed = ["replay", "billing", "--from", "earliest", "--restart", "--format", "json"];
    let replayed = scenario.run(&replayed).expect_code(0).json();
    let partitions = replayed["partitions"].as_array().expect("the output lists partitions");
    assert!(!partitions.is_empty() && partitions.iter().all(|partition| partition["after"] == 0), "{replayed:#}");
    assert_ne!(scenario.pid("billing"), before);
    assert_no_order_is_lost(scenario);
}

pub(crate) fn a_console_that_is_stopped_during_a_reset_restarts_the_service(scenario: &mut Scenario) {
    let before = scenario.pid("billing");
    let mut command = binary::command();
    command.args(["console", "--port", "0", "--allow-writes"]).current_dir(scenario.shop()).stdout(Stdio::piped());
    let mut console = command.spawn().expect("the binary starts");
    let mut lines = BufReader::new(console.stdout.take().expect("stdout is piped")).lines();
    let address = lines.next().and_then(Result::ok).expect("the console prints its address");
    let page = ureq::get(format!("{address}/actions/move?name=billing&to=earliest")).call();
    let page = page.and_then(|mut page| page.body_mut().read_to_string()).expect("the console responds");
    let token = page.split("name=\"token\" value=\"").nth(1).and_then(|rest| rest.split('"').next());
    let form = [("name", "billing"), ("to", "earliest"), ("token", token.expect("the form has a token"))];
    // While the service is suspended it cannot stop, which holds the action between its stop and its restart.
    send(before, Signal::STOP);
    thread::scope(|scope| {
        scope.spawn(|| drop(ureq::post(format!("{address}/actions/move")).header("Origin", &address).send_form(form)));
        scenario.status_until("billing is stopping", 30, |status| phase_in(status, "billing") == "stopping");
        send(console.id(), Signal::TERM);
        send(before, Signal::CONT);
    });
    assert!(console.wait().expect("the console is a child").success());
    scenario.status_until("billing runs again", 60, |status| {
        phase_in(status, "billing") == "ready" && pid_in(status, "billing") != Some(before)
    });
    assert_no_order_is_lost(scenario);
}

pub(crate) fn a_record_that_stops_a_service_is_skipped(scenario: &mut Scenario) {
    scenario.up();
    let manifest = scenario.shop().join("topology.yaml");
    let text = std::fs::read_to_string(&manifest).expect("the manifest can be read");
    edit(&manifest, "retry_topics: [1m, 10m], then: dead_letter }", "then: stop }");
    scenario.run(&["up"]).expect_code(0);
    produce_poison(scenario);
    let is_down = |status: &Value| ["exited", "crash-looping", "waiting"].contains(&phase_in(status, "billing"));
    scenario.status_until("a record has stopped billing", 60, is_down);
    let poison = scenario.run(&[
        "topic",
        "tail",
        "payments",
        "--until-end",
        "--format",
        "json",
        "--filter",
        "unreadable != null && offset > 0",
    ]);
    let poison: Vec<Value> = poison.stdout.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    assert!(poison.len() >= 3, "{poison:#?}");
    for record in poison {
        let position = format!("payments:{}:{}", record["partition"], record["offset"]);
        // `offsets skip` accepts only the next record of a partition, so retry until the earlier records are processed.
        poll::until("the record is skipped", 60, || {
            let skipped = scenario.run(&["offsets", "skip", "billing", &position, "--restart"]);
            if skipped.code == 0 { Ok(()) } else { Err(skipped.transcript()) }
        });
    }
    scenario.status_until("billing is ready", 60, |status| phase_in(status, "billing") == "ready");
    std::fs::write(&manifest, text).expect("the manifest is writable");
    scenario.run(&["up"]).expect_code(0);
    assert_no_order_is_lost(scenario);
}

pub(crate) fn dead_letters_are_replayed(scenario: &mut Scenario) {
    scenario.up();
    produce_poison(scenario);
    let dead_letters = wait_for_dead_letters(scenario, 3);
    assert!(
        dead_letters.iter().all(|record| record["kind"] == "poison" && record["replayed"] == false),
        "{dead_letters:#?}"
    );

    scenario.run(&["dlq", "replay", "billing"]).expect_code(0);
    // The replayed records are still poison, so the service dead-letters them again, with their original offsets.
    let again = wait_for_dead_letters(scenario, 6);
    let origins = |dead_letters: &[Value]| -> BTreeSet<String> {
        dead_letters.iter().map(|record| format!("{}:{}", record["partition"], record["offset"])).collect()
    };
    assert_eq!(origins(&again), origins(&dead_letters));
    assert!(again.iter().all(|record| record["topic"] == "payments"), "{again:#?}");
    scenario.run(&["dlq", "purge", "billing", "--yes"]).expect_code(0);
}

/// Waits until `billing` has `count` dead letters, and returns them.
pub(crate) fn wait_for_dead_letters(scenario: &mut Scenario, count: usize) -> Vec<Value> {
    poll::until("billing has dead-lettered the records", 60, || {
        let listed = scenario.run(&["dlq", "list", "billing", "--format", "json"]);
        let dead_letters: Vec<Value> =
            listed.stdout.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        if dead_letters.len() == count { Ok(dead_letters) } else { Err(listed.transcript()) }
    })
}
