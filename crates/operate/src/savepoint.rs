//! Brings a running processor to a savepoint: its instances stop reading their sources, and drain their internal topics.
//!
//! `codec::internal::savepoint` has the algorithm, which services share.
//!
//! * [`clients`]: its access to the cluster.

pub(crate) mod clients;

use std::sync::atomic::Ordering;

pub(crate) use codec::internal::savepoint::Drain;
use codec::internal::savepoint::{self, Lease, SavepointError};
use codec::state_identity::StateIdentity;
use topology::internal::ir::{Environment, Service, Topology};

use self::clients::GroupClient;
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::interrupt;
use crate::operations::context::{ClusterContext, Group};
use crate::operations::program::ServiceProgram;

/// Keeps the instances from processing, and other commands from taking a savepoint. Dropping it lets them continue.
#[derive(Debug, Default)]
pub(crate) struct Savepoint {
    lease: Option<Lease>,
    is_group_empty: bool,
}

/// Blocks until the processor is at a savepoint, and its instances have left their group. Also succeeds if it does not
/// run, or if it is idle and does not answer, as with 0.2.0. After a failure, the processor continues.
pub(crate) fn reach(
    context: &ClusterContext,
    name: &str,
    need: Drain,
    observer: &dyn Observer,
) -> Result<Savepoint, Failure> {
    let group = context.group(name)?;
    take(context, &group, observer, |savepoint, client| {
        savepoint.is_group_empty = savepoint::empty_group(savepoint.lease.as_ref(), client, need)?;
        Ok(savepoint.is_group_empty)
    })
}

/// Like [`reach`], but the instances stay in their group. Drop the result after they have stopped, and before others start.
pub(crate) fn pause(context: &ClusterContext, name: &str, observer: &dyn Observer) -> Result<Savepoint, Failure> {
    let group = context.group(name)?;
    if group.status.consumers.is_empty() {
        return Ok(Savepoint::default());
    }
    take(context, &group, observer, |savepoint, client| savepoint.drain(client))
}

/// Acquires the lease and runs `direct`, which returns whether all instances have followed.
fn take(
    context: &ClusterContext,
    group: &Group,
    observer: &dyn Observer,
    direct: impl FnOnce(&mut Savepoint, &GroupClient<'_>) -> Result<bool, SavepointError> + Send,
) -> Result<Savepoint, Failure> {
    let name = group.name();
    let notify = |text: String| {
        if !group.status.consumers.is_empty() {
            observer.notify(Event::Notice(&text));
        }
    };
    let (outcome, signal) = interrupt::orderly(observer, |stop| {
        notify(savepoint::pausing_notice(name));
        let is_interrupted = || stop.load(Ordering::Relaxed);
        let client = GroupClient::connect(context, group, &is_interrupted)?;
        let mut savepoint = Savepoint::claim(&client)?;
        let is_reached = direct(&mut savepoint, &client)?;
        notify(if is_reached {
            savepoint::paused_notice(name)
        } else {
            savepoint::unanswered_notice(name, group.id())
        });
        Ok::<_, SavepointError>(savepoint)
    })?;
    match signal {
        Some(signal) => Err(Failure::interrupt(signal)),
        None => outcome.map_err(|error| Failure::environment(error.message(name)).help(error.help(group.id()))),
    }
}

impl Savepoint {
    /// Whether all instances have left their group. Otherwise they have to be stopped.
    pub(crate) fn is_group_empty(&self) -> bool {
        self.is_group_empty
    }

    /// Tells the instances that their flow was replaced, so that they never process again.
    pub(crate) fn retire(self) {
        if let Some(lease) = self.lease {
            lease.retire(None);
        }
    }

    /// Like [`retire`](Self::retire), but instances that already have the flow of `program` continue.
    pub(crate) fn retire_other_flows(self, program: &ServiceProgram<'_>) {
        self.retire_all_but(program.topology, program.service, Some(program.environment));
    }

    /// Like [`retire_other_flows`](Self::retire_other_flows), for a service that has not been built.
    pub(crate) fn retire_all_but(self, topology: &Topology, service: &Service, environment: Option<&Environment>) {
        let Some(lease) = self.lease else { return };
        let identities = topology.state_identities(service, environment);
        let identities = identities.values().map(StateIdentity::to_bytes).collect();
        let topics = topology.flow_topics(service);
        let internal = topics.iter().filter(|it| !it.role.is_changelog()).map(|it| it.name.as_str()).collect();
        let flow = topology.flow_records().remove(&service.name);
        lease.retire(flow.map(|flow| savepoint::flow_digest(&flow, identities, internal)));
    }

    pub(crate) fn claim(client: &GroupClient<'_>) -> Result<Self, SavepointError> {
        let messages = clients::messages(&client.context.cluster, savepoint::group(client.group.id()))?;
        Ok(Self { lease: Lease::acquire(messages, client)?, is_group_empty: false })
    }

    pub(crate) fn drain(&self, client: &GroupClient<'_>) -> Result<bool, SavepointError> {
        self.lease.as_ref().map_or(Ok(false), |lease| savepoint::drain(lease, client))
    }
}
