//! Changes the schema of rows that an aggregation retracts and a foreign-key join reads.

use std::collections::{BTreeMap, BTreeSet};

use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::registry::Registry;
use topology_tests::{binary, poll, project};

use super::{OPTIONAL_FIELD, Version, Visits};
use crate::admin::{self, Servers};
use crate::executables::build;
use crate::fleet::Fleet;

const REGISTRY: &str = "TOPOLOGY_SCHEMA_REGISTRY_URL";

/// Bootstrap servers, and the variable with the URL of a registry.
struct WithRegistry(String, &'static [(&'static str, &'static str)]);

impl Servers for WithRegistry {
    fn servers(&self) -> String {
        self.0.clone()
    }

    fn variables(&self) -> &'static [(&'static str, &'static str)] {
        self.1
    }
}

/// Instances of both versions exchange rows. Most rows do not change afterwards, and must still be updated when the
/// rows that they refer to change.
pub(crate) fn a_rolling_upgrade_converts_retracted_and_joined_rows_on_apache_kafka() {
    let [old, new] = [("old", "["), ("new", OPTIONAL_FIELD)].map(|(name, fields)| {
        let folder = project::fixture("retractions", &format!("services-retractions-{name}"));
        project::edit(&folder.join("tally.avsc"), "[", fields);
        Version(build(folder, &["ranker"]))
    });
    let (kafka, mut visits) = (Kafka::shared_exclusively(SharedCluster::Single), Visits::new());
    let server = Registry::spawn(&kafka.servers(), &["--topic", "_schemas_retractions"]);
    server.wait_for("/subjects", 60);
    let registry: &str = server.url.clone().leak();
    let provision = |version: &Version, arguments: &[&str]| {
        let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", &*kafka.servers()), (REGISTRY, registry)];
        binary::run_with(&version.0, arguments, &variables).expect_code(0).stdout
    };
    provision(&old, &["apply", "--yes"]);
    let cluster = WithRegistry(kafka.servers(), vec![(REGISTRY, registry)].leak());
    let mut fleet = Fleet::start_program(&old.program("ranker"), 2, &cluster);
    let mut write_and_compare = |fleet: &Fleet, count| {
        visits.write(&kafka, count);
        visits.write_visits(&kafka, ["link-0", "link-1", "link-1"].map(|page| (page.to_owned(), 0)).into());
        expect_results(&visits, &kafka, fleet);
    };
    write_and_compare(&fleet, 3000);
    let plan = provision(&new, &["plan"]);
    assert!(plan.contains("Processor ranker will convert the state of stage pages to the new schema"), "{plan}");
    provision(&new, &["apply", "--yes"]);
    fleet.deploy(&new.program("ranker"));
    for instance in 0..fleet.count() {
        fleet.kill(instance);
        fleet.instance(instance).wait_ready();
        write_and_compare(&fleet, 1000);
    }
    let log = fleet.stop();
    assert!(log.contains("converting state that was written with another schema"), "{log}");
}

#[track_caller]
fn expect_results(visits: &Visits, cluster: &dyn Servers, fleet: &Fleet) {
    let (mut sums, mut links) = (BTreeMap::<String, usize>::new(), BTreeMap::new());
    for (page, visitors) in &visits.0 {
        *sums.entry((visitors.len() % 10).to_string()).or_default() += visitors.len();
        links.insert(page.clone(), visits.0[&format!("link-{}", visitors.len() % 2)].len());
    }
    let mut kinds = BTreeMap::<String, usize>::new();
    for total in visits.0.values().map(Vec::len).collect::<BTreeSet<_>>() {
        *kinds.entry((total % 10).to_string()).or_default() += 1;
    }
    for (topic, expected) in [("sums", sums), ("kinds", kinds), ("links", links)] {
        poll::until(&format!("`{topic}` has the results of the batch computation"), 90, || {
            let row = |(key, value): (Vec<u8>, Vec<u8>)| {
                (String::from_utf8_lossy(&key).into_owned(), value.try_into().map_or(0, usize::from_be_bytes))
            };
            let mut found: BTreeMap<_, _> = admin::committed_pairs(cluster, topic).into_iter().map(row).collect();
            found.retain(|_, value| *value > 0);
            let wrong = expected.iter().filter(|(key, value)| found.get(*key) != Some(value)).count();
            if found == expected { Ok(()) } else { Err(format!("{wrong} rows differ\n{}", fleet.output_tails())) }
        });
    }
}
