//! The polling thread, which owns the consumer: it joins the group, polls until the service shuts down, and leaves.

use std::sync::Arc;
use std::sync::mpsc::channel;
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::Authenticated;
use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaError;
use tokio::sync::oneshot;
use tokio::task::block_in_place;

use super::{Client, Member, Membership, REQUEST_TIMEOUT, broadcast};
use crate::client::config;
use crate::client::prefetch::Prefetch;
use crate::client::standalone::StandaloneConsumer;
use crate::engine::Route;
use crate::engine::group::balance::{Balance, consumer_protocol};
use crate::engine::group::co_partitioning::CoPartitioning;
use crate::engine::group::fetch_watch::FetchWatch;
use crate::engine::group::handle::GroupHandle;
use crate::engine::group::owner_watch::OwnerWatch;
use crate::engine::group::purge::Purge;
use crate::engine::group::recreated::RecreationWatch;
use crate::engine::group::start;
use crate::engine::policy::Assignor;
use crate::librdkafka::GroupMetadata;
use crate::service::group_protocol::GroupProtocol;
use crate::service::readiness::Need;
use crate::service::{Service, ServiceError, Shutdown};

/// The maximum time that the thread blocks in one poll.
pub(super) const POLL_TIMEOUT: Duration = Duration::from_millis(100);
/// How often the tasks' offsets are stored in the client, which commits them every second.
const STORE_INTERVAL: Duration = Duration::from_millis(100);
/// How often committed offsets are committed again. Brokers expire offsets some days after their last commit (7 by
/// default), some even while the group is active, and an idle partition has no other commits.
const RENEW_INTERVAL: Duration = Duration::from_hours(1);
/// How often end offsets are requested for partitions whose fetching is suspended.
pub(super) const END_OFFSETS_INTERVAL: Duration = Duration::from_secs(2);
const ASSIGNOR: &str = "partition.assignment.strategy";
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Joins the group and processes records until the service shuts down.
pub(crate) async fn run(
    service: &Service,
    membership: Membership,
    mut routes: Vec<Arc<dyn Route>>,
) -> Result<(), ServiceError> {
    let Membership { group, start, is_broadcast, .. } = membership;
    let names = |routes: &[Arc<dyn Route>]| routes.iter().map(|route| route.schemas().topic).collect();
    let sources: Vec<&'static str> = names(&routes);
    if let Some(failure_router) = &membership.failure_router {
        routes.extend(failure_router.routes(&routes));
    }
    let topics: Vec<&'static str> = names(&routes);
    let mut config = config::consumer_config(service, group);
    // The consumer protocol has no such property.
    if config.get(ASSIGNOR).is_some() && !config::is_overridden(service, ASSIGNOR) {
        config.set(ASSIGNOR, membership.assignor.as_str());
    }
    if service.settings().reads_uncommitted() {
        config.set("isolation.level", "read_uncommitted");
    }
    let co_partitioning = CoPartitioning::of(&routes);
    if !co_partitioning.is_empty() {
        config = config::for_group_member(config, service);
    }
    if is_broadcast || !co_partitioning.is_empty() || routes.iter().any(|route| route.needs_ends()) {
        // Catching up, merging partitions, watermarks and the idle timeout need to know when a partition is at its end.
        config.set("enable.partition.eof", "true");
    }
    let leading_topics: Vec<&'static str> =
        topics.iter().copied().filter(|topic| !co_partitioning.has(topic)).collect();
    let (transactions, handle) = (membership.transactions.clone(), Arc::clone(&membership.hooks.handle));
    if transactions.is_some() || is_broadcast {
        config.set("enable.auto.commit", "false");
    }
    let protocol = GroupProtocol::of(service.settings());
    let needs_balance = membership.hooks.checkpointer.is_some() && leading_topics.len() > 1;
    let mut probe = None;
    if needs_balance && protocol == GroupProtocol::Consumer {
        while membership.hooks.savepoint.as_ref().is_some_and(|it| it.is_absent()) && !service.shutdown().is_set() {
            service.pause(POLL_TIMEOUT).await;
        }
        let plain = config::client_config(service);
        probe = block_in_place(|| consumer_protocol::prepare(&mut config, &plain, service.shutdown()));
    }
    let prefetch = Prefetch::for_member(&mut config, service);
    let member = Member { co_partitioning, prefetch, ..Member::new(service, membership, routes) };
    let client = Arc::new(config.create_with_context::<_, Client>(member).map_err(ServiceError::client)?);
    client.context().client.set(Arc::downgrade(&client)).expect("this is the only place that sets it");
    if let Some(transactions) = transactions {
        transactions.of(GroupHandle(Arc::downgrade(&client)));
    }
    handle.set(GroupHandle(Arc::downgrade(&client))).ok();
    let probing = Arc::clone(&client);
    let state = move |topic: &str| {
        let state = config::topic_state(probing.client(), topic);
        // Poll here, because no other thread does yet, and a failed login is reported only as an event.
        let deadline = Instant::now() + POLL_TIMEOUT;
        while state != config::TopicState::Exists && Instant::now() < deadline {
            probing.poll(POLL_TIMEOUT);
        }
        state
    };
    config::await_topics(service, topics.clone(), state).await?;
    if is_broadcast {
        service.set_waiting_quietly(Need::Group, "fetching the offsets of the partitions");
        service.readiness().started();
        return on_own_thread(move || {
            let outcome = broadcast::poll_until_shutdown(&client, &topics, start);
            close(client);
            outcome
        })
        .await;
    }
    start::position(service, &client, start, &sources).await?;
    let member = client.context();
    let is_cooperative = config.get(ASSIGNOR) == Some(Assignor::CooperativeSticky.as_str());
    let balance = || Balance::of(&client, &leading_topics, &member.own_topics, config::client_config(service));
    if let Some(balance) = (needs_balance && is_cooperative).then(|| block_in_place(balance)).flatten() {
        member.balance.set(balance).ok();
    }
    service.set_waiting_quietly(Need::Group, &format!("joining group `{group}`"));
    service.readiness().started();
    let (shutdown, is_static) = (service.shutdown().clone(), config.get("group.instance.id").is_some());
    let owners = OwnerWatch::new(config::client_config(service));
    on_own_thread(move || {
        let outcome = poll_until_shutdown(&client, &leading_topics, &topics, (owners, probe), &shutdown);
        // Leave the group, or just close a static member, before reporting the outcome to the service.
        if is_static {
            close(client)
        } else {
            leave(client)
        }
        outcome
    })
    .await
}

async fn on_own_thread(poll: impl FnOnce() -> Result<(), ServiceError> + Send + 'static) -> Result<(), ServiceError> {
    let (ended, end) = oneshot::channel();
    let polling = move || drop(ended.send(poll()));
    thread::Builder::new().name("consumer".to_owned()).spawn(polling).map_err(ServiceError::Threads)?;
    end.await.unwrap_or_else(|_| Err(ServiceError::Fatal { reason: "the polling thread panicked".to_owned() }))
}

/// Leaves the group immediately. A client leaves by itself when it is dropped, but a stuck handler may still hold a
/// reference to it.
fn leave(client: Arc<Authenticated<Client>>) {
    let Err(held) = Arc::try_unwrap(client) else { return };
    held.unsubscribe();
    let deadline = Instant::now() + REQUEST_TIMEOUT;
    while held.assignment().is_ok_and(|owned| owned.count() > 0) && Instant::now() < deadline {
        held.poll(POLL_TIMEOUT);
    }
    close(held);
}

/// Drops the client on another thread, because closing waits for the brokers without a timeout and must not block the
/// shutdown. A static member keeps its membership.
fn close(client: Arc<Authenticated<Client>>) {
    let (closed_sender, closed_receiver) = channel::<()>();
    let closing = move || {
        drop(client);
        drop(closed_sender);
    };
    if thread::Builder::new().name("closing".to_owned()).spawn(closing).is_ok() {
        closed_receiver.recv_timeout(CLOSE_TIMEOUT).ok();
    }
}

/// The member subscribes to `leading_topics`, or to one of them; the other `topics` follow their assignment. `probe`
/// leaves the group once the member has joined.
fn poll_until_shutdown(
    client: &Client,
    leading_topics: &[&'static str],
    topics: &[&str],
    (mut owners, mut probe): (OwnerWatch, Option<StandaloneConsumer>),
    shutdown: &Shutdown,
) -> Result<(), ServiceError> {
    if shutdown.is_set() {
        return Ok(());
    }
    let mut is_subscribed = false;
    let member = Arc::clone(client.context());
    let (mut stored, mut renewed, mut counted) = (Instant::now(), Instant::now(), Instant::now());
    let mut purge = Purge::new(client.client());
    let (mut recreation_watch, mut fetches) = (RecreationWatch::new(client, topics), FetchWatch::new());
    while !shutdown.is_set() {
        let is_admitted = member.savepoint.as_ref().is_none_or(|savepoint| savepoint.admits_member());
        match (std::mem::replace(&mut is_subscribed, is_admitted), is_admitted) {
            (false, true) => {
                let leader = member.balance.get().and_then(Balance::leader);
                owners.topics = leader.map_or_else(|| leading_topics.to_vec(), |leader| vec![leader]);
                client.subscribe(&owners.topics).map_err(ServiceError::client)?;
                // The client joins the group meanwhile, which takes at least as long.
                member.prefetch.measure_round_trip(|| client.fetch_metadata(topics.first().copied(), REQUEST_TIMEOUT));
            }
            (true, false) => client.unsubscribe(),
            _ => {}
        }
        // Polling returns no records, because each partition has its own queue.
        if let Some(Err(error)) = client.poll(POLL_TIMEOUT) {
            member.handle_poll_error(client, &error).inspect_err(|_| member.abandon_all())?;
        }
        // A rebalance may have stopped the service because of the offset metadata, which must not be overwritten.
        if shutdown.is_set() {
            break;
        }
        if stored.elapsed() >= STORE_INTERVAL {
            stored = Instant::now();
            probe.take_if(|_| !is_admitted || GroupMetadata::of(client).is_some_and(|it| it.has_joined()));
            member.commit_recreated(client);
            member.store_progress(client);
            member.announce(client);
            member.commit_log_starts(client);
            member.report_stuck();
            recreation_watch
                .take(&member.readiness)
                .into_iter()
                .for_each(|(topic, id, probing)| member.observe(&topic, id, probing));
            member.resolve_doubts(client);
        }
        if counted.elapsed() >= END_OFFSETS_INTERVAL {
            counted = Instant::now();
            member.update_suspended_lag(client);
            member.report_empty_assignment(client);
            fetches.check(client);
            if is_subscribed
                && (owners.needs_rejoin(&member) || member.balance.get().is_some_and(Balance::needs_rejoin))
            {
                client.unsubscribe();
                is_subscribed = false;
            }
            // Wake the tasks, because only a woken task detects a trailing gap or retries a failed seek.
            member.assignment().iter().for_each(|(_, _, owned)| owned.waker.notify_one());
        }
        purge.request(|| member.internal_topic_offsets());
        purge.report(&member.metrics, &member.readiness);
        if renewed.elapsed() >= RENEW_INTERVAL {
            renewed = Instant::now();
            member.renew(client);
        }
    }
    member.revoke_all(client);
    Ok(())
}

impl Member {
    /// Handles an error from polling. Errors are transient unless the client has failed fatally.
    pub(super) fn handle_poll_error(&self, client: &Client, error: &KafkaError) -> Result<(), ServiceError> {
        if let Some((code, reason)) = client.client().fatal_error() {
            return Err(ServiceError::Fatal { reason: self.protocol.explain(code, reason) });
        }
        self.report_error(error, &error.to_string());
        Ok(())
    }
}
