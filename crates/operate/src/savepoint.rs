//! Brings a running processor to a savepoint: its instances stop reading their sources, and drain their internal topics.
//!
//! `codec::internal::savepoint` has the steps, which services share.
//!
//! * [`clients`]: their access to the cluster.
//! * [`instances`]: stops the instances that do not follow.

pub(crate) mod clients;
mod instances;

use std::sync::atomic::Ordering;
use std::time::Duration;

use codec::internal::savepoint::{self, Claimed, ProcessorGroup, SavepointError};
pub(crate) use codec::internal::savepoint::{Drain, Drained, Paused};
use codec::state_identity::StateIdentity;
use topology::internal::ir::{Environment, Service, Topology};

use self::clients::GroupClient;
pub(crate) use self::instances::ProcessorInstances;
use crate::event::Observer;
use crate::failure::Failure;
use crate::interrupt;
use crate::operations::context::{ClusterContext, Group};

/// Blocks until the processor is at a savepoint, and its instances have left their group. Also succeeds if it does not
/// run, or if it is idle and does not answer, as with 0.2.0. After a failure, the processor continues.
pub(crate) fn reach(
    context: &ClusterContext,
    name: &str,
    need: Drain,
    observer: &dyn Observer,
) -> Result<Drained, Failure> {
    claim_and(context, &context.group(name)?, observer, |claimed, group| claimed.empty_group(group, need))
}

/// Like [`reach`], but the instances stay in their group.
pub(crate) fn drain(context: &ClusterContext, name: &str, observer: &dyn Observer) -> Result<Drained, Failure> {
    let group = context.group(name)?;
    if group.status.consumers.is_empty() {
        return Ok(Drained::default());
    }
    claim_and(context, &group, observer, Claimed::drain)
}

/// The digest by which the instances of a service recognise its flow, without a build.
pub(crate) fn flow_digest(topology: &Topology, service: &Service, environment: Option<&Environment>) -> Option<u32> {
    let identities = topology.state_identities(service, environment);
    let identities = identities.values().map(StateIdentity::to_bytes).collect();
    let topics = topology.flow_topics(service);
    let internal = topics.iter().filter(|it| !it.role.is_changelog()).map(|it| it.name.as_str()).collect();
    let flow = topology.flow_records().remove(&service.name)?;
    Some(savepoint::flow_digest(&flow, identities, internal))
}

/// Claims the savepoint and runs `step`. A signal ends both.
fn claim_and(
    context: &ClusterContext,
    group: &Group,
    observer: &dyn Observer,
    step: impl FnOnce(Claimed, &dyn ProcessorGroup) -> Result<Drained, SavepointError> + Send,
) -> Result<Drained, Failure> {
    let (outcome, signal) = interrupt::orderly(observer, |stop| {
        let is_interrupted = || stop.load(Ordering::Relaxed);
        let client = GroupClient::connect(context, group, observer, &is_interrupted)?;
        step(Claimed::new(&client, Duration::ZERO)?, &client)
    })?;
    match signal {
        Some(signal) => Err(Failure::interrupt(signal)),
        None => outcome.map_err(|error| Failure::environment(error.message(group.name())).help(error.help(group.id()))),
    }
}
