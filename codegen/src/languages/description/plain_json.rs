//! Decides whether JSON values without a schema id get their generated type.

use topology::internal::ir::{Side, Topic, Topology};

/// Whether the Python and Java packages give the plain JSON values of this topic their generated type.
///
/// Programs of 0.2.0 bind such a topic as strings. That release had no `package`, no `key_framing`, no plain Protobuf and
/// no Python or Java service on the topic, so each of them selects the type.
pub(crate) fn is_typed(topology: &Topology, topic: &Topic) -> bool {
    let package = topology.package();
    let services = topology.services.iter().filter(|service| service.package_language().is_some());
    let mut used = services.flat_map(|service| service.reads().chain(service.writes()));
    topic.is_unframed(Side::Value)
        && (package.python.is_some()
            || topic.is_unframed(Side::Key)
            || topic.has_double_values
            || topology.plain_message(topic).is_some()
            || package.java.is_some()
            || used.any(|it| topology[it.value].name.as_str() == topic.name.as_str()))
}
