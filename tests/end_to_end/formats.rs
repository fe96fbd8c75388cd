//! The `parcels` example: our services exchange Avro, Protobuf and JSON Schema records with Python's client.

use serde_json::{Value, json};
use topology_tests::project::{edit, example};
use topology_tests::{binary, poll};

use crate::audit::python;
use crate::faults::failed_attempts;
use crate::scenario::{PARCELS, Scenario, start_up};

pub(crate) fn every_format_is_exchanged_with_the_python_client(scenario: &mut Scenario) {
    assert_round_trip(scenario.parcels(), &["first"]);
}

pub(crate) fn undecodable_records_are_skipped_and_counted(scenario: &mut Scenario) {
    let parcels = scenario.parcels();
    let metrics = ["helpdesk", "desk"].map(|service| parcels.http(service) + "/metrics");
    let before = metrics.each_ref().map(|metrics| failed_attempts(metrics));
    let sent = python(parcels, "parcels.py", &["poison"]);
    assert_eq!(sent["errors"], json!([null, null, null, null, null]), "the broker accepts their schema ids");
    poll::until("poison records of each format are counted", 90, || {
        let now = metrics.each_ref().map(|metrics| failed_attempts(metrics));
        let counted = [now[0] - before[0], now[1] - before[1]];
        if counted[0] >= 3.0 && counted[1] >= 2.0 { Ok(()) } else { Err(format!("{counted:?}")) }
    });
    assert_round_trip(parcels, &["after-poison"]);
}

pub(crate) fn the_broker_rejects_records_with_a_wrong_schema(scenario: &mut Scenario) {
    let refused = python(scenario.parcels(), "parcels.py", &["refused"]);
    assert_eq!(refused["errors"], json!(vec!["INVALID_RECORD"; 5]));
}

pub(crate) fn services_read_records_with_a_newer_schema(scenario: &mut Scenario) {
    let parcels = scenario.parcels();
    let evolved = python(parcels, "parcels.py", &["evolve"]);
    assert_eq!(evolved["versions"], json!([2, 2, 2]));
    assert_round_trip(parcels, &["newer", "2"]);
}

pub(crate) fn services_read_records_with_an_older_schema(scenario: &mut Scenario) {
    let parcels = scenario.parcels();
    let schemas = parcels.shop().join("schemas");
    edit(&schemas.join("dispatch.proto"), "  oneof contact {", "  bool insured = 8;\n  oneof contact {");
    edit(&schemas.join("complaint.json"), "\"value\":", "\"photo\": { \"type\": \"string\" },\n    \"value\":");
    edit(
        &schemas.join("sent.avsc"),
        "    {\"name\": \"at\",",
        "    {\"name\": \"weight\", \"type\": \"double\", \"default\": 0.0},\n    {\"name\": \"at\",",
    );
    let counter = parcels.shop().join("services/counter/src/main.rs");
    edit(&counter, "        speed: speed.into(),", "        speed: speed.into(),\n        insured: true,");
    edit(&counter, "        message: \"it", "        photo: None,\n        message: \"it");
    let manifest = parcels.shop().join("topology.yaml");
    edit(&manifest, "          city: to.as_ref()", "          weight: \"0.5\"\n          city: to.as_ref()");
    parcels.run(&["up"]).expect_code(0);
    assert_round_trip(parcels, &["older", "1"]);
    assert_round_trip(parcels, &["same", "2"]);
    let mut up = parcels.take_up();
    up.stop();
}

pub(crate) fn every_format_is_exchanged_on_apache_kafka(_: &mut Scenario) {
    let folder = example("parcels", PARCELS);
    let mut parcels = Scenario::new(folder.clone(), start_up(&folder, &["--env", "kafka"]));
    assert_round_trip(&mut parcels, &["first"]);
    let mut up = parcels.take_up();
    up.stop();
    binary::run(&folder, &["down", "--purge", "--env", "kafka"]).expect_code(0);
}

/// Sends a parcel from Python's client, and asserts that the services produce every derived record, and that the client
/// decodes them all. `arguments` are the parcel's number and, optionally, the schema version to write.
fn assert_round_trip(parcels: &mut Scenario, arguments: &[&str]) {
    let number = arguments[0];
    let sent = python(parcels, "parcels.py", &[&["send"], arguments].concat());
    assert_eq!(sent["errors"], json!([]), "{sent}");
    let found = poll::until("the services have produced every derived record", 60, || {
        let found = python(parcels, "parcels.py", &["read", number]);
        let counts = ["tracking", "notifications", "claims"].map(|topic| found[topic].as_array().map(Vec::len));
        if counts == [Some(3), Some(1), Some(1)] { Ok(found) } else { Err(format!("{found:#}")) }
    });
    let note = json!({ "parcel": number, "customer": "python", "channel": "text", "text": format!("your parcel {number} is on its way") });
    assert_eq!(found["notifications"][0], note);
    let claim = json!({
        "customer": "python", "cents": 700, "currency": "EUR", "state": 1, "payout": "voucher", "voucher": false,
    });
    assert_eq!(found["claims"][0], claim);
    let tracking = found["tracking"].as_array().expect("the field is an array");
    let has = |name: &str, value: Value| tracking.iter().any(|event| event[name] == value);
    assert!(has("city", "Graz".into()) && has("city", "Linz".into()), "{found:#}");
    assert!(has("reason", format!("where is {number}").into()), "{found:#}");
    assert_eq!(found["dispatches"][0]["city"], "Graz");
    poll::until("the consumer has handled every derived record", 90, || {
        let log = parcels.run(&["logs", "helpdesk", "-n", "100000"]).stdout;
        let expected = [
            format!("parcel {number} was sent to Linz"),
            format!("parcel {number} was sent to Graz"),
            format!("parcel {number} was lost: where is {number}"),
            format!("parcel {number}: python was told by Text"),
            format!("parcel {number}: python gets 700 cents EUR"),
        ];
        let missing: Vec<&String> = expected.iter().filter(|line| !log.contains(*line)).collect();
        if missing.is_empty() { Ok(()) } else { Err(format!("{missing:#?}")) }
    });
}
