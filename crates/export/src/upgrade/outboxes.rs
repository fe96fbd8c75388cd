//! Records which services have `outbox: postgres`, because an export does not otherwise show that, and finds the
//! outboxes that must be drained.

use topology::internal::ir::{Database, ServiceKind, Topology};

use super::Steps;
use super::inventory::MARKER;
use crate::File;

/// The comment lines to append to a YAML file or a unit.
pub(crate) fn comment(topology: &Topology) -> String {
    let start = line_start(topology);
    services(topology).flat_map(|name| [&start, name, "\n"]).collect()
}

/// A step to drain each outbox of the previous export that no service relays any more.
pub(crate) fn drain(topology: &Topology, previous: &[File]) -> Steps {
    let (start, mut steps) = (line_start(topology), Steps::default());
    let recorded = previous.iter().flat_map(|file| file.text.lines()).filter_map(|line| line.strip_prefix(&start));
    for name in recorded.filter(|name| services(topology).all(|own| own != *name)) {
        steps.manual(format!(
            "Stop the writes to the PostgreSQL outbox of `{}`, and wait until the metric topology_outbox_seconds is 0.",
            name.escape_default()
        ));
    }
    steps
}

/// The start of each line. It names the topology, because a directory of units can hold several topologies.
fn line_start(topology: &Topology) -> String {
    format!("{MARKER}outbox {} ", topology.name.value)
}

fn services(topology: &Topology) -> impl Iterator<Item = &str> {
    topology.deployed_services().filter_map(|service| match &service.kind {
        ServiceKind::Producer(producer) if producer.outbox == Some(Database::Postgres) => Some(service.name.as_str()),
        _ => None,
    })
}
