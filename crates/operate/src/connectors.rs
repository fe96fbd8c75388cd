//! Shows and operates the connectors of Kafka Connect. Creating and changing them is the job of `apply`.
//!
//! * `control`: a connector that the manifest owns, and waiting for its state.
//! * `change`: pausing, stopping, resuming and restarting it, and changing its offsets.
//! * `progress`: when the offsets of a source last moved.
//! * `snapshot`: copying the tables of a source again.

mod control;
mod change;
mod progress;
pub(crate) mod snapshot;

use provision::Connection;
use provision::connect::{ConnectClient, ConnectorStatus};
use schema::suggest::nearest;
use serde::Serialize;
use topology::internal::ir::{Connector, ConnectorKind, Topology};

use crate::FORMAT_VERSION;
use crate::failure::Failure;
use crate::operations::context::ClusterContext;

pub use monitoring::connectors::{ConnectorHealth, ConnectorOperation, ConnectorSummary};
pub use provision::connect::{ConnectorOffset, ConnectorState};

pub use self::change::{ConnectorChange, ConnectorChangeReport, OperationVariant};
pub(crate) use self::control::OwnedConnector;
pub(crate) use self::progress::SourceProgress;
pub use self::progress::add_progress;

const NAME_TAKEN: &str = "the workers have another connector of this name; rename yours, or run `topology adopt` \
                          and `topology apply` if it is yours";

/// The report of `topology connectors status`.
#[derive(Debug, Serialize)]
pub struct ConnectorListing {
    format_version: u32,
    /// The declared connectors in the order of the manifest, followed by the others by name.
    pub connectors: Vec<ConnectorSummary>,
}

/// The report of `topology connectors offsets`.
#[derive(Debug, Serialize)]
pub struct ConnectorOffsets {
    format_version: u32,
    /// The name of the connector.
    pub connector: String,
    /// Its offset in each partition of its source or its topics.
    pub offsets: Vec<ConnectorOffset>,
}

/// Reads the status of the named connector, or else of all.
pub fn list(context: &ClusterContext, name: Option<&str>) -> Result<ConnectorListing, Failure> {
    let named = name.map(|name| find(context, name)).transpose()?;
    let topology = manifest(context)?;
    let mut connectors = summaries(&client(&context.connection)?, topology)?;
    connectors.retain(|summary| named.is_none_or(|named| named.name.as_str() == summary.name));
    add_progress(&context.connection, topology, &mut connectors)?;
    Ok(ConnectorListing { format_version: FORMAT_VERSION, connectors })
}

/// Reads the offsets that a connector has committed.
pub fn offsets(context: &ClusterContext, name: &str) -> Result<ConnectorOffsets, Failure> {
    let connector = find(context, name)?.name.to_string();
    let client = client(&context.connection)?;
    if provision::internal::connector_statuses(&client, manifest(context)?)?
        .get(&connector)
        .is_some_and(Option::is_none)
    {
        return Err(Failure::findings(format!("cannot show the offsets of `{connector}`: {NAME_TAKEN}")));
    }
    let offsets = sorted_offsets(&client, &connector)?;
    Ok(ConnectorOffsets { format_version: FORMAT_VERSION, connector, offsets })
}

/// A client for the workers of a connection.
pub fn client(connection: &Connection) -> Result<ConnectClient, Failure> {
    ConnectClient::of(connection)?.ok_or_else(|| {
        Failure::environment("the address of Kafka Connect is not known").help(
            "start a local worker with `topology up`, or set `connect.url` in the environment; with `--login-from-env`, \
             set TOPOLOGY_CONNECT_URL",
        )
    })
}

/// The status of every connector, from one request.
pub fn summaries(client: &ConnectClient, topology: &Topology) -> Result<Vec<ConnectorSummary>, Failure> {
    let (mut statuses, mut summaries) = (provision::internal::connector_statuses(client, topology)?, Vec::new());
    for declared in topology.existing_connectors() {
        let listed = statuses.remove(declared.name.as_str());
        let is_taken = matches!(listed, Some(None));
        let mut own = summary(declared, listed.flatten());
        if is_taken {
            (own.failure, own.group) = (Some(NAME_TAKEN.to_owned()), None);
        }
        summaries.push(own);
    }
    summaries.extend(statuses.into_iter().filter_map(|(name, status)| {
        let mut status = status?;
        // The secrets of an undeclared connector are unknown, so its traces cannot be redacted.
        [&mut status.connector].into_iter().chain(&mut status.tasks).for_each(|instance| instance.trace = None);
        Some(ConnectorSummary::new(name, Some(status)))
    }));
    Ok(summaries)
}

fn summary(connector: &Connector, status: Option<ConnectorStatus>) -> ConnectorSummary {
    let mut summary = ConnectorSummary::new(connector.name.to_string(), status);
    summary.kind = String::from(if connector.kind == ConnectorKind::Source { "source" } else { "sink" });
    summary.is_declared = true;
    summary.group = connector.consumer_group().map(|group| group.to_string());
    summary
}

fn sorted_offsets(client: &ConnectClient, name: &str) -> Result<Vec<ConnectorOffset>, Failure> {
    let mut offsets = client.offsets(name)?;
    offsets.sort_by_cached_key(|ConnectorOffset { partition, .. }| {
        (partition["kafka_topic"].to_string(), partition["kafka_partition"].as_i64(), partition.to_string())
    });
    Ok(offsets)
}

/// The manifest, if it has connectors in the selected environment.
fn manifest(context: &ClusterContext) -> Result<&Topology, Failure> {
    let topology = context.manifest().ok_or_else(|| {
        Failure::usage("cannot find connectors without a manifest")
            .help("run the command in the project directory, or pass `--manifest`")
    })?;
    if topology.existing_connectors().next().is_none() {
        return Err(Failure::usage("the manifest has no connectors in the selected environment")
            .help("declare one under `connectors`, or select another environment with `--env`"));
    }
    Ok(topology)
}

fn find<'c>(context: &'c ClusterContext, name: &str) -> Result<&'c Connector, Failure> {
    let topology = manifest(context)?;
    topology.connector(name).ok_or_else(|| {
        let names: Vec<&str> = topology.existing_connectors().map(|connector| connector.name.as_str()).collect();
        let help = match nearest(&format!("{}{name}", topology.prefix()), &names) {
            Some(near) => format!("did you mean `{near}`?"),
            None => "`topology connectors status` lists them".to_owned(),
        };
        Failure::usage(format!("the manifest has no connector `{name}` in the selected environment")).help(help)
    })
}
