//! Finds the topics whose keys or values are typed JSON without a schema id. The released `Codec` has them as strings.

use std::collections::BTreeMap;

use topology::Topology;
use topology::ir::{Payload, Side, Topic};

use super::Description;

/// Whether the Python and Java packages give the plain JSON values of this topic their generated type.
///
/// Programs of 0.2.0 bind such a topic as strings. That release had no `package`, no `key_framing` and no Python or Java
/// service on the topic, so each of them selects the type.
pub(crate) fn is_typed(topology: &Topology, topic: &Topic) -> bool {
    let package = topology.package();
    let services = topology.services.iter().filter(|service| topology.package_language(service).is_some());
    let mut used = services.flat_map(|service| service.reads().chain(service.writes()));
    topic.is_unframed(Side::Value)
        && (package.python.is_some()
            || topology.is_unframed(topic, Side::Key)
            || package.java.is_some()
            || used.any(|it| topology[it.value].name.as_str() == topic.name.as_str()))
}

/// For the name of each such topic, an index into [`Description::schemas`].
#[derive(Debug)]
pub(crate) struct PlainSchemas {
    pub(crate) keys: BTreeMap<String, usize>,
    pub(crate) values: BTreeMap<String, usize>,
}

pub(crate) fn schemas(topology: &Topology, description: &Description<'_>) -> PlainSchemas {
    let entry = |topic: &Topic, side| {
        let Payload::Schema(id) = topic.payload(side).value else { return None };
        Some((topic.name.as_str().to_owned(), super::topics::position(topology, id, &description.schemas)?))
    };
    let keys = topology.topics.iter().filter(|topic| topology.is_unframed(topic, Side::Key));
    let values = topology.topics.iter().filter(|topic| is_typed(topology, topic));
    PlainSchemas {
        keys: keys.filter_map(|topic| entry(topic, Side::Key)).collect(),
        values: values.filter_map(|topic| entry(topic, Side::Value)).collect(),
    }
}
