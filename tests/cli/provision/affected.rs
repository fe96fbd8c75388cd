//! A plan names the other manifests that a schema change affects.

use serde_json::json;
use topology_tests::registry::Registry;
use topology_tests::team::Team;

use super::cluster_with_authorizer;

/// The Avro record `Reading`, with these required fields.
pub(super) fn record(fields: &[&str]) -> String {
    let fields: Vec<_> = fields.iter().map(|name| json!({ "name": name, "type": "long" })).collect();
    json!({ "type": "record", "name": "Reading", "fields": fields }).to_string()
}

#[test]
fn a_change_of_a_shared_type_names_its_users_and_the_readers_that_it_breaks() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let registry = Registry::start(&servers);
    let applied = |name: &'static str, declared: &str, fields: &[&str]| {
        let team = Team::with_registry(name, &servers, &registry.url, declared);
        team.write("a.avsc", &record(fields));
        team.write("b.avsc", r#"{"type":"record","name":"Meter","fields":[{"name":"last","type":"Reading"}]}"#);
        team.expect(&["apply", "--yes"], 0, &[]);
        team
    };
    let owned = "schemas: { Reading: a.avsc, Meter: { file: b.avsc, references: { Reading: Reading } } }\n\
                 topics: { meters: { value: Meter } }\n";
    let read = owned.replace("value:", "external: true, value:");
    let both = ["kwh", "volts"];
    let owner = applied("grid", owned, &both);
    let billing = applied("billing", &read, &both);
    applied("audit", &read, &["kwh"]);
    applied("archive", "topics: { meters: { external: true, value: bytes } }", &both);
    applied("solar", &owned.replace("meters", "panels"), &both);
    applied(
        "wind",
        &owned.replace("meters", "rotors").replace("a.avsc", "{ file: a.avsc, subject: Reading, external: true }"),
        &both,
    );
    owner.write("a.avsc", &record(&["kwh"]));
    for format in ["human", "markdown"] {
        let expected = [
            "This schema breaks manifest `billing`",
            "Breaks manifest billing",
            "Does not break manifest audit",
            "May break manifest archive",
            "manifest solar also declares: Reading",
            "manifest wind also declares: Reading",
        ];
        owner.expect(&["plan", "--format", format], 0, &expected);
    }
    billing.write("a.avsc", &record(&["kwh"]));
    billing.expect(&["apply", "--yes"], 0, &[]);
    owner.expect(&["plan"], 0, &["Does not break manifest billing"]);
}
