//! Checks that external topics that are declared with strings hold no records in the Schema Registry wire format.
//!
//! Such records often decode as UTF-8 without an error. The registry reveals them only if the environment has a
//! registry and the subject is named after the topic.

use provision::plan::Problem;
use provision::{Connection, Observed, Plan};
use records::Record;
use topology::Topology;
use topology::ir::{Payload, Side, Topic};

use super::sample;

/// Adds a problem for each such key or value whose recent records all start with a schema id.
pub(super) async fn check(topology: &Topology, observed: &Observed, connection: &Connection, plan: &mut Plan) {
    let external = topology.existing_topics().filter(|topic| topic.external.is_some());
    let sides = external.flat_map(|topic| [(topic, Side::Key), (topic, Side::Value)]);
    let strings: Vec<(&Topic, Side)> =
        sides.filter(|(topic, side)| topic.payload(*side).value == Payload::String).collect();
    let mut names: Vec<&str> = strings.iter().map(|(topic, _)| topic.name.as_str()).collect();
    names.dedup();
    // The principal of a plan can rarely read another team's records, so a denial gets no notice.
    let (latest, _) = sample::records(names.into_iter(), observed, connection).await;
    for (topic, side) in strings {
        let records = latest.get(topic.name.as_str()).into_iter().flat_map(|partitions| partitions.values().flatten());
        let framed = records.filter_map(|record| bytes(record, side)).map(has_schema_id).reduce(|all, one| all && one);
        let evidence = "its recent records start with a schema id";
        let problem = Problem::undeclared_schema(topic.name.as_str(), side.as_str(), evidence);
        if framed == Some(true) && plan.problems.iter().all(|known| known.about != problem.about) {
            plan.problems.push(problem);
        }
    }
}

fn bytes(record: &Record, side: Side) -> Option<&[u8]> {
    match side {
        Side::Key => record.key.as_deref(),
        Side::Value => record.value.as_deref(),
    }
}

/// Whether bytes start with the magic byte and a 32-bit id.
fn has_schema_id(bytes: &[u8]) -> bool {
    matches!(bytes, [0, _, _, _, _, ..])
}
