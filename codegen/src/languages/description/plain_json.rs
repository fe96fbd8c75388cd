//! Finds the topics whose values are typed JSON without a schema id. The released `Codec` describes them as strings.

use std::collections::BTreeMap;

use topology::Topology;
use topology::ir::{Payload, Side, Topic};

use super::Description;

/// Whether the Python and Java packages give the plain JSON of this topic its generated type.
///
/// Programs of 0.2.0 bind such a topic as strings. That release had neither `package` nor a Python or Java service on
/// the topic, so either of them selects the type.
pub(crate) fn is_typed(topology: &Topology, topic: &Topic) -> bool {
    let package = topology.package();
    let services = topology.services.iter().filter(|service| topology.package_language(service).is_some());
    let mut used = services.flat_map(|service| service.reads().chain(service.writes()));
    topic.is_unframed(Side::Value)
        && (package.python.is_some()
            || package.java.is_some()
            || used.any(|it| topology[it.value].name.as_str() == topic.name.as_str()))
}

/// For the name of each such topic, an index into [`Description::schemas`].
pub(crate) fn schemas(topology: &Topology, description: &Description<'_>) -> BTreeMap<String, usize> {
    let entries = topology.topics.iter().filter(|topic| is_typed(topology, topic)).filter_map(|topic| {
        let Payload::Schema(id) = topic.value.value else { return None };
        Some((topic.name.as_str().to_owned(), super::topics::position(topology, id, &description.schemas)?))
    });
    entries.collect()
}
