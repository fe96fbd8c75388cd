//! Balances the sub-topologies under the consumer protocol, by asking the brokers for their `range` assignor.
//!
//! A probe joins the group first, without topics. It finds out whether the brokers have that assignor, which is fatal for
//! a client otherwise. It also converts a classic group, so that its members revoke their [followers](super) before the
//! group assigns those to this member.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::consumer::Consumer as _;

use crate::client::group_description;
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::librdkafka::{GroupDescription, GroupMetadata};
use crate::service::Shutdown;

const ASSIGNOR: &str = "group.remote.assignor";
/// A pattern that matches no topic.
const NO_TOPICS: &str = "^ $";
/// A classic member that has not rejoined by then has lost its session.
const TIMEOUT: Duration = Duration::from_mins(1);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const DESCRIBE_INTERVAL: Duration = Duration::from_millis(500);

/// Sets the assignor in `config`. Returns the probe, which must stay until the member has joined. `plain` has no consumer
/// properties. Blocks.
pub(in crate::engine::group) fn prepare(
    config: &mut ClientConfig,
    plain: &ClientConfig,
    shutdown: &Shutdown,
) -> Option<StandaloneConsumer> {
    let deadline = Instant::now() + TIMEOUT;
    let is_waiting = || Instant::now() < deadline && !shutdown.is_set();
    let group = config.get("group.id")?.to_owned();
    let mut probe = None;
    if config.get(ASSIGNOR).is_none() {
        probe = join(config.set(ASSIGNOR, "range"), is_waiting);
        if probe.is_none() {
            tracing::info!(
                "the brokers do not accept the assignor `range`, so instances can get unequal shares of the state"
            );
            config.remove(ASSIGNOR);
        }
    }
    let probe = probe.or_else(|| join(config, is_waiting))?;
    while is_waiting() && !group_description::describe(plain, &group).is_ok_and(|group| has_no_followers(&group)) {
        probe.poll(DESCRIBE_INTERVAL);
    }
    Some(probe)
}

/// `None` if the brokers refuse the member.
fn join(config: &ClientConfig, is_waiting: impl Fn() -> bool) -> Option<StandaloneConsumer> {
    let mut config = config.clone();
    config.set("statistics.interval.ms", "0").remove("group.instance.id");
    let client = QuietContext::consumer(&config).ok()?;
    client.subscribe(&[NO_TOPICS]).ok()?;
    let has_joined = || GroupMetadata::of(&client).is_some_and(|metadata| metadata.has_joined());
    while is_waiting() && !has_joined() && client.client().fatal_error().is_none() {
        client.poll(POLL_INTERVAL);
    }
    client.client().fatal_error().is_none().then_some(client)
}

/// In a stable group, every member has rejoined since the probe has.
fn has_no_followers(group: &GroupDescription) -> bool {
    let topics: BTreeSet<&String> = group.assignments.values().flatten().map(|(topic, _)| topic).collect();
    group.is_stable || topics.len() > 1
}
