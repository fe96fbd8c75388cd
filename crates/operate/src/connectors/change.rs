//! Plans and runs an operation on a connector.

use std::sync::LazyLock;

use provision::connect::{ConnectClient, ConnectorOffset, ConnectorState, ConnectorStatus, reset_risk};
use provision::internal::{LOST_DELETIONS, SERVER_LOCK, SnapshotScope, captures_changes, locks_server};
use serde::{Deserialize, Serialize};
use topology::internal::ir::{ConfigText, ConnectorKind, Start};

use super::control::{OwnedConnector, is_paused, missing};
use super::{ConnectorHealth, ConnectorOperation, snapshot, sorted_offsets};
use crate::FORMAT_VERSION;
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::operations::context::ClusterContext;

const SKIP_RISK: &str = "It continues at the end of its topics, because its `auto.offset.reset` is `latest`. The records \
                         that it has not read yet are skipped.";
const SNAPSHOT_RISK: &str = "It takes a new snapshot of all its tables. Consumers get every row again, and a tombstone for \
                             each deleted row, but not the changes in between.";
static LOCK_RISK: LazyLock<String> = LazyLock::new(|| format!("{LOST_DELETIONS} {SERVER_LOCK}"));

const MOVE_RISK: &str = "It continues from the new offsets. Later ones skip changes, which its topics then lack. Earlier \
                         ones repeat changes, as far as its source still has them.";

/// Another way to run a [`ConnectorOperation`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OperationVariant {
    /// A pause that also removes the tasks, which closes their connections.
    Stop,
    /// A restart that includes what is running.
    RestartAll,
    /// A reset of some partitions of a source to these offsets.
    SetOffsets(Vec<ConnectorOffset>),
}

/// An operation on a connector that the manifest owns.
#[derive(Debug)]
pub struct ConnectorChange<'c> {
    context: &'c ClusterContext,
    connector: OwnedConnector<'c>,
    operation: ConnectorOperation,
    variant: Option<OperationVariant>,
    risk: Option<&'static str>,
}

/// What an operation has done, or would do.
#[derive(Debug, Serialize)]
pub struct ConnectorChangeReport {
    format_version: u32,
    /// The name of the connector.
    pub connector: String,
    /// The operation.
    #[serde(skip)]
    pub operation: ConnectorOperation,
    /// Its variant, if any.
    #[serde(skip)]
    pub variant: Option<OperationVariant>,
    /// Whether the change was only planned.
    pub dry_run: bool,
    /// Whether there was anything to do.
    pub changed: bool,
    /// The status afterwards; in a dry run, the current one.
    pub status: ConnectorHealth,
    /// The consequences of a reset, in full sentences.
    pub risk: Option<&'static str>,
    /// The offsets before a reset.
    pub offsets: Vec<ConnectorOffset>,
}

impl OperationVariant {
    /// Parses the JSON of `topology connectors offsets`, or that of a worker. `source` names the input in messages.
    pub fn set_offsets(source: &str, json: &[u8]) -> Result<Self, Failure> {
        #[derive(Deserialize)]
        struct Document {
            offsets: Vec<ConnectorOffset>,
        }
        let refusal = |why: &str| {
            Failure::usage(format!("cannot read offsets from {source}: {why}"))
                .help("edit the output of `topology connectors offsets CONNECTOR --format json`; nothing was changed")
        };
        let Document { offsets } = serde_json::from_slice(json).map_err(|error| refusal(&error.to_string()))?;
        if offsets.is_empty() {
            return Err(refusal("`offsets` is empty"));
        }
        if !offsets.iter().flat_map(|it| [&it.partition, &it.offset]).all(|it| it.is_object() || it.is_null()) {
            return Err(refusal("each `partition` and `offset` must be an object or null"));
        }
        Ok(Self::SetOffsets(offsets))
    }
}

impl<'c> ConnectorChange<'c> {
    /// Fails unless the manifest declares and owns the connector, and the workers have it.
    pub fn new(context: &'c ClusterContext, name: &str, operation: ConnectorOperation) -> Result<Self, Failure> {
        let connector = OwnedConnector::find(context, name)?.ok_or_else(|| missing(name))?;
        let manifest = super::manifest(context)?;
        let config = manifest.connector_config(connector.declared);
        let risk = match (connector.declared.kind, manifest.sink_start(connector.declared)) {
            (ConnectorKind::Sink, Start::Latest) => SKIP_RISK,
            _ if connector.declared.capture.is_some() => SNAPSHOT_RISK,
            _ if locks_server(|key| config.get(key).map(ConfigText::written)) => LOCK_RISK.as_str(),
            (ConnectorKind::Source, _) if captures_changes(&connector.declared.class.value) => LOST_DELETIONS,
            (kind, _) => reset_risk(kind),
        };
        Ok(Self {
            context,
            connector,
            operation,
            variant: None,
            risk: (operation == ConnectorOperation::Reset).then_some(risk),
        })
    }

    /// Like [`Self::new`], for a variant of an operation.
    pub fn of_variant(context: &'c ClusterContext, name: &str, variant: OperationVariant) -> Result<Self, Failure> {
        let (operation, risk) = match variant {
            OperationVariant::Stop => (ConnectorOperation::Pause, None),
            OperationVariant::RestartAll => (ConnectorOperation::Restart, None),
            OperationVariant::SetOffsets(_) if super::find(context, name)?.kind == ConnectorKind::Sink => {
                return Err(Failure::usage(format!(
                    "`{name}` is a sink, whose offsets are those of its consumer group"
                ))
                .help(format!("move them with `topology offsets reset {name} --to POINT --restart`")));
            }
            OperationVariant::SetOffsets(_) => (ConnectorOperation::Reset, Some(MOVE_RISK)),
        };
        Ok(Self { variant: Some(variant), risk, ..Self::new(context, name, operation)? })
    }

    /// Reports what the operation would do.
    pub fn plan(&self) -> Result<ConnectorChangeReport, Failure> {
        let status = self.connector.status()?;
        let is_reset = self.operation == ConnectorOperation::Reset;
        Ok(ConnectorChangeReport {
            format_version: FORMAT_VERSION,
            connector: self.connector.name().to_owned(),
            operation: self.operation,
            variant: self.variant.clone(),
            dry_run: true,
            changed: self.has_effect(&status)?,
            status: ConnectorHealth::of(Some(&status)),
            risk: self.risk,
            offsets: if is_reset { self.offsets()? } else { Vec::new() },
        })
    }

    /// Runs the operation, and waits until it has taken effect.
    pub fn apply(&self, observer: &dyn Observer) -> Result<ConnectorChangeReport, Failure> {
        let (connector, mut report) = (&self.connector, ConnectorChangeReport { dry_run: false, ..self.plan()? });
        if report.changed && connector.status()?.is_unassigned() {
            observer.notify(Event::Warning("a task has no worker; its reassignment can take 5 minutes"));
        }
        match self.operation {
            _ if !report.changed => return Ok(report),
            _ if self.variant == Some(OperationVariant::Stop) => connector.stop()?,
            _ if self.variant == Some(OperationVariant::RestartAll) => connector.restart(ConnectClient::restart_all)?,
            ConnectorOperation::Pause => connector.pause()?,
            ConnectorOperation::Resume => connector.resume()?,
            ConnectorOperation::Restart => connector.restart(ConnectClient::restart_failed)?,
            ConnectorOperation::Reset
                if self.variant.is_none()
                    && connector.declared.capture.is_some()
                    && !connector.status()?.is_suspended() =>
            {
                snapshot::take(self.context, connector.declared, SnapshotScope::Reset, observer)?;
            }
            ConnectorOperation::Reset => {
                snapshot::require(self.context, connector.declared, observer)?;
                report.offsets = connector.while_stopped(observer, || {
                    // Stopping has committed the latest offsets.
                    let offsets = self.offsets()?;
                    match &self.variant {
                        Some(OperationVariant::SetOffsets(new)) => {
                            connector.client.set_offsets(connector.name(), new)?;
                        }
                        _ => connector.client.reset_offsets(connector.name())?,
                    }
                    Ok(offsets)
                })?;
            }
        }
        Ok(ConnectorChangeReport { status: ConnectorHealth::of(Some(&connector.status()?)), ..report })
    }

    /// Whether the operation changes a connector with this status. Fails if the workers would accept it without effect.
    fn has_effect(&self, status: &ConnectorStatus) -> Result<bool, Failure> {
        let (name, state) = (self.connector.name(), status.connector.state);
        let is_suspended = |state| matches!(state, ConnectorState::Paused | ConnectorState::Stopped);
        let is_blocked = match self.operation {
            _ if matches!(self.variant, Some(OperationVariant::Stop | OperationVariant::RestartAll)) => {
                return Ok(ConnectorHealth::of(Some(status)) != ConnectorHealth::Stopped);
            }
            ConnectorOperation::Restart => return Ok(status.failure().is_some()),
            ConnectorOperation::Reset => return Ok(true),
            ConnectorOperation::Pause => state == ConnectorState::Failed,
            ConnectorOperation::Resume => !is_suspended(state),
        };
        if let Some(failure) = status.failure().filter(|_| is_blocked) {
            return Err(Failure::usage(format!("cannot {} connector `{name}`: {failure}", self.operation.as_str()))
                .help(format!("fix the cause, and run `topology connectors restart {name}`; nothing was changed")));
        }
        Ok(if self.operation == ConnectorOperation::Pause { !is_paused(status) } else { !status.is_running() })
    }

    fn offsets(&self) -> Result<Vec<ConnectorOffset>, Failure> {
        sorted_offsets(&self.connector.client, self.connector.name())
    }
}
