//! Manual operations on a running system: scaling, import, offset resets and dead letters.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::thread;

use rustix::process::Signal;
use serde_json::Value;
use topology_tests::project::edit;
use topology_tests::{binary, poll};

use crate::audit::nothing_is_lost;
use crate::clients::produce_poison;
use crate::scenario::{Scenario, phase_in, pid_in, send};

pub(crate) fn a_service_has_more_instances_until_the_next_up(scenario: &mut Scenario) {
    let first = scenario.pid("billing");
    let shown = scenario.run(&["offsets", "show", "billing", "--format", "json"]).expect_code(0).stdout;
    let shown: Value = serde_json::from_str(&shown).expect("it is JSON");
    let partitions = shown["groups"][0]["partitions"].as_array().into_iter().flatten();
    // After a retry, the group also lists the partitions of its retry topics.
    let count = partitions.filter(|partition| partition["topic"] == "payments").count() + 1;
    let said = scenario.run(&["scale", &format!("billing={count}")]).expect_code(0);
    assert!(said.stderr.contains(&format!("1 of {count} instances will be idle")), "{}", said.transcript());
    scenario.status_until("all instances are ready and read", 60, |status| {
        let ready = status["processes"].as_array().into_iter().flatten();
        let ready = ready.filter(|process| process["service"] == "billing" && process["phase"] == "ready").count();
        ready == count && members(status, "shop-billing") == Some(count)
    });
    scenario.run(&["scale", "billing=2"]).expect_code(0);
    assert_eq!(scenario.pid("billing"), first, "the first one goes on");
    scenario.run(&["up"]).expect_code(0);
    scenario.status_until("one instance is left, as the manifest says", 60, |status| {
        pid_in(status, "billing") == Some(first)
            && pid_in(status, "billing-2").is_none()
            && members(status, "shop-billing") == Some(1)
    });
    scenario.run(&["scale", "biling=2"]).expect_code(2);
    scenario.run(&["scale", "billing=0"]).expect_code(2);
    nothing_is_lost(scenario);
}

/// The number of members of a consumer group.
pub(crate) fn members(status: &Value, group: &str) -> Option<usize> {
    let mut groups = status["groups"].as_array()?.iter();
    groups.find(|found| found["group"] == group)?["members"].as_u64()?.try_into().ok()
}

pub(crate) fn a_system_becomes_a_project_whose_plan_is_empty(scenario: &mut Scenario) {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let copy = folder.path().join("parcels-copy");
    let imported = scenario.parcels().run(&["import", copy.to_str().expect("it is text")]).expect_code(0);
    assert!(imported.stderr.contains("the plan is empty"), "{}", imported.transcript());
    assert!(copy.join("schemas").is_dir(), "the schemas are there");
}

pub(crate) fn a_service_is_moved_while_it_is_down(scenario: &mut Scenario) {
    scenario.status_until("billing has committed what it handled", 60, |status| {
        let groups = status["groups"].as_array().into_iter().flatten();
        let partitions =
            groups.filter(|group| group["group"] == "shop-billing").filter_map(|group| group["partitions"].as_array());
        partitions.flatten().any(|partition| partition["committed"].as_u64() > Some(0))
    });
    let before = scenario.pid("billing");
    let refused = scenario.run(&["offsets", "reset", "billing", "--to", "earliest"]).expect_code(3);
    assert!(refused.stderr.contains("billing-0 on 127.0.0.1"), "{}", refused.transcript());
    assert_eq!(scenario.pid("billing"), before, "it was not stopped");
    let moved = ["replay", "billing", "--from", "earliest", "--restart", "--format", "json"];
    let moved = scenario.run(&moved).expect_code(0).stdout;
    let moved: Value = serde_json::from_str(&moved).expect("it is JSON");
    let partitions = moved["partitions"].as_array().expect("it lists partitions");
    assert!(!partitions.is_empty() && partitions.iter().all(|partition| partition["after"] == 0), "{moved:#}");
    assert_ne!(scenario.pid("billing"), before);
    nothing_is_lost(scenario);
}

pub(crate) fn a_console_that_is_stopped_during_a_reset_restarts_the_service(scenario: &mut Scenario) {
    let before = scenario.pid("billing");
    let mut command = binary::command();
    command.args(["console", "--port", "0", "--allow-writes"]).current_dir(scenario.shop()).stdout(Stdio::piped());
    let mut console = command.spawn().expect("the binary starts");
    let mut lines = BufReader::new(console.stdout.take().expect("stdout is piped")).lines();
    let address = lines.next().and_then(Result::ok).expect("it prints its address");
    let page = ureq::get(format!("{address}/actions/move?name=billing&to=earliest")).call();
    let page = page.and_then(|mut page| page.body_mut().read_to_string()).expect("the console answers");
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
    nothing_is_lost(scenario);
}

pub(crate) fn a_record_that_stops_a_service_is_skipped(scenario: &mut Scenario) {
    scenario.up();
    let manifest = scenario.shop().join("topology.yaml");
    let text = std::fs::read_to_string(&manifest).expect("the manifest is there");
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
        let place = format!("payments:{}:{}", record["partition"], record["offset"]);
        // `offsets skip` accepts only the next record of a partition, so retry until the earlier records are processed.
        poll::until("the record is skipped", 60, || {
            let skipped = scenario.run(&["offsets", "skip", "billing", &place, "--restart"]);
            if skipped.code == 0 { Ok(()) } else { Err(skipped.transcript()) }
        });
    }
    scenario.status_until("billing is ready", 60, |status| phase_in(status, "billing") == "ready");
    std::fs::write(&manifest, text).expect("the manifest is writable");
    scenario.run(&["up"]).expect_code(0);
    nothing_is_lost(scenario);
}

pub(crate) fn dead_letters_go_back(scenario: &mut Scenario) {
    scenario.up();
    produce_poison(scenario);
    let letters = letters_until(scenario, 3);
    assert!(letters.iter().all(|letter| letter["kind"] == "poison" && letter["replayed"] == false), "{letters:#?}");

    scenario.run(&["dlq", "replay", "billing"]).expect_code(0);
    // The replayed records are still poison, so the service dead-letters them again, with their original offsets.
    let again = letters_until(scenario, 6);
    let origins = |letters: &[Value]| -> BTreeSet<String> {
        letters.iter().map(|letter| format!("{}:{}", letter["partition"], letter["offset"])).collect()
    };
    assert_eq!(origins(&again), origins(&letters));
    assert!(again.iter().all(|letter| letter["topic"] == "payments"), "{again:#?}");
    scenario.run(&["dlq", "purge", "billing", "--yes"]).expect_code(0);
}

/// Waits until `billing` has `count` dead letters, and returns them.
pub(crate) fn letters_until(scenario: &mut Scenario, count: usize) -> Vec<Value> {
    poll::until("billing has given them up", 60, || {
        let listed = scenario.run(&["dlq", "list", "billing", "--format", "json"]);
        let letters: Vec<Value> = listed.stdout.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        if letters.len() == count { Ok(letters) } else { Err(listed.transcript()) }
    })
}
