//! Checks that external topics declared as strings contain no records in the Schema Registry wire format.
//!
//! Such records often decode as UTF-8 without an error. Looking for a subject is not enough: the environment may have
//! no registry, or the subject may not be named after the topic.

use provision::internal::Observed;
use provision::plan::Problem;
use provision::{Connection, Plan};
use records::Record;
use topology::internal::ir::{Payload, Side, Topic, Topology};

use super::sample;

/// Adds a problem for each string key or value that starts with a schema id in all recent records.
pub(super) async fn check(topology: &Topology, observed: &Observed, connection: &Connection, plan: &mut Plan) {
    let external = topology.existing_topics().filter(|topic| topic.external.is_some());
    let sides = external.flat_map(|topic| [(topic, Side::Key), (topic, Side::Value)]);
    let strings: Vec<(&Topic, Side)> =
        sides.filter(|(topic, side)| topic.payload(*side).value == Payload::String).collect();
    let mut names: Vec<&str> = strings.iter().map(|(topic, _)| topic.name.as_str()).collect();
    names.dedup();
    // Planning rarely has access to another team's records, so ignore the notice about a missing Read ACL.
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
