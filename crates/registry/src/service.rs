//! Reads, writes, write forwarding and leader election, as the HTTP layer uses them.
//!
//! # Several registries on one topic
//!
//! The registry with the last claim in the log is the leader, and followers forward their writes to it. The election
//! needs no votes or leases: a registry that cannot reach the leader opens a session, which fences the leader. If the
//! old leader was only slow, its next write fails before it commits anything, and it becomes a follower. Two registries
//! that cannot reach each other therefore slow each other down, but never corrupt the log.

mod election_backoff;
mod forward_attempts;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::Mutex;
use tokio::time::{sleep, timeout, timeout_at};

use crate::core::decide::Decision;
use crate::core::error::ApiError;
use crate::core::state::State;
use crate::forward::{ForwardError, ForwardedRequest, Forwarder, LeaderResponse};
use crate::log::claim::{Claim, Instance};
use crate::log::commit::Committer;
use crate::log::reader::{LeaderState, Replica};
use crate::log::writer::Failure;
use crate::service::election_backoff::ElectionBackoff;
use crate::service::forward_attempts::{ForwardAttempts, NextStep, Trust};
use crate::{Error, ServerConfig};

/// How often a follower probes its leader, and how often a registry without a leader tries to become the leader.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The backoff before retrying a forwarded request or a claim.
const RETRY_BACKOFF: Duration = Duration::from_millis(20);

/// How long a write waits for a leader to appear. A registry serves reads shortly before it has claimed leadership.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);

/// How long to keep waiting for the response of a leader that has been replaced.
const LATE_RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);

/// The registry behind the HTTP layer.
#[derive(Debug)]
pub(crate) struct Service {
    pub(crate) replica: Arc<Replica>,
    committer: Committer,
    me: Instance,
    leader_eligible: bool,
    forwarder: Forwarder,
    /// Serializes elections, so that concurrent requests share the result of one election.
    election: Mutex<()>,
    write_timeout: Duration,
    pub(crate) counters: Counters,
}

/// The numbers of writes since startup.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) writes: AtomicU64,
    pub(crate) failed_writes: AtomicU64,
}

/// Whether this instance is the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum InstanceRole {
    Leader,
    /// Holds the leader's URL, if it is known.
    Follower(Option<Box<str>>),
}

/// The result of forwarding a write.
#[derive(Debug)]
pub(crate) enum ForwardOutcome {
    /// This registry has become the leader, and must handle the request itself.
    HandleLocally,
    /// The leader handled the request, and the write is visible on this registry.
    Forwarded(LeaderResponse),
}

enum Leader {
    /// This registry. If it has just taken over, `takeover_reason` says why it did not follow the previous leader.
    Me {
        takeover_reason: Option<String>,
    },
    Other(Claim),
}

impl Service {
    /// Starts the writer thread, and creates the HTTP client for forwarding. Fails if either cannot be created.
    pub(crate) fn new(config: &ServerConfig, url: &str) -> Result<Self, Error> {
        let (replica, me) = (Arc::new(Replica::default()), Instance::new(url));
        Ok(Self {
            committer: Committer::start(config, &me, &replica)?,
            replica,
            me,
            leader_eligible: config.leader_eligible,
            forwarder: Forwarder::new(config.authorities.as_deref())?,
            election: Mutex::new(()),
            write_timeout: config.write_timeout,
            counters: Counters::default(),
        })
    }

    /// Runs `query` on a snapshot of the state, so that a slow query never blocks the log reader.
    pub(crate) fn read<T>(&self, query: impl FnOnce(&State) -> T) -> T {
        query(&self.replica.snapshot())
    }

    /// The id with which this process claims the leadership.
    pub(crate) fn instance_id(&self) -> &str {
        &self.me.id
    }

    pub(crate) fn role(&self) -> InstanceRole {
        if self.committer.leads() {
            return InstanceRole::Leader;
        }
        let others = self.replica.claim().filter(|claim| claim.instance != self.me);
        InstanceRole::Follower(others.map(|claim| claim.instance.url))
    }

    /// Runs a write, and returns once it is visible to reads. Returns immediately if the decision has no records.
    ///
    /// A follower fails with [`ApiError::UnknownLeader`]: see [`Service::forward`]. A write that has started completes
    /// even if the client disconnects.
    pub(crate) async fn write<T: Send + 'static>(
        &self,
        decide: impl Fn(&State) -> Result<Decision<T>, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let decided = self.read(&decide);
        match decided {
            Ok(decision) if decision.records.is_empty() => Ok(decision.response),
            // A follower's state may be stale, so the leader may accept a request that the follower would reject.
            _ if !self.committer.leads() => Err(unknown_leader()),
            Err(error) => Err(error),
            Ok(_) => self.commit(decide).await,
        }
    }

    /// Like [`Service::write`], for a request that has already had its dry run. Only the writer thread calls `decide`.
    pub(crate) async fn commit<T: Send + 'static>(
        &self,
        decide: impl Fn(&State) -> Result<Decision<T>, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        if !self.committer.leads() {
            return Err(unknown_leader());
        }
        let timed_out = || ApiError::Timeout("earlier writes are still waiting for the Kafka cluster".to_owned());
        let written = timeout(self.write_timeout, self.committer.write(decide)).await;
        let written = written.unwrap_or_else(|_| Err(timed_out()));
        if !matches!(written, Err(ApiError::UnknownLeader(_))) {
            let counter = if written.is_ok() { &self.counters.writes } else { &self.counters.failed_writes };
            counter.fetch_add(1, Ordering::Relaxed);
        }
        written
    }

    /// Forwards a write that failed with [`ApiError::UnknownLeader`], and waits until this registry has applied the
    /// leader's records. If there is no leader, this registry becomes the leader.
    pub(crate) async fn forward(&self, request: &ForwardedRequest) -> Result<ForwardOutcome, ApiError> {
        let started = Instant::now();
        let deadline = started + self.write_timeout;
        let mut attempts = ForwardAttempts::default();
        loop {
            let remaining = deadline.saturating_duration_since(Instant::now());
            let timed_out = |_| ApiError::UnknownLeader("no leader was found in time".to_owned());
            let claim = match timeout(remaining, self.leader(attempts.trust())).await.map_err(timed_out)? {
                Ok(Leader::Me { .. }) => return Ok(ForwardOutcome::HandleLocally),
                Ok(Leader::Other(claim)) => claim,
                Err(ApiError::UnknownLeader(_)) if started.elapsed() < ELECTION_TIMEOUT => {
                    sleep(RETRY_BACKOFF).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            let remaining = deadline.saturating_duration_since(Instant::now());
            let response = tokio::select! {
                response = self.forwarder.send(&claim.instance, request, remaining) => response,
                () = self.replaced(&claim.instance) => Err(ForwardError::NoResponse("the leader has changed".to_owned())),
            };
            match attempts.record(&claim, request, response, Instant::now()) {
                NextStep::Respond(response) => return Ok(self.catch_up(response, deadline).await),
                NextStep::Fail(error) => return Err(error),
                NextStep::Retry(reason) if Instant::now() >= deadline => return Err(attempts.timeout_error(reason)),
                NextStep::Retry(_) => sleep(RETRY_BACKOFF).await,
            }
        }
    }

    /// Waits until another registry has replaced `leader`, plus a grace period for a late response.
    ///
    /// A paused leader process accepts a request but does not respond. Once a newer claim has been read, the old
    /// leader's records either precede that claim in the log or will never be committed.
    async fn replaced(&self, leader: &Instance) {
        let is_another =
            |leader_state: &LeaderState| leader_state.claim.as_ref().is_some_and(|claim| claim.instance != *leader);
        // This cannot fail, because the replica owns the sender.
        drop(self.replica.watch_leader_state().wait_for(is_another).await);
        sleep(LATE_RESPONSE_TIMEOUT).await;
    }

    /// Waits until the local reader has applied the leader's write, so that the client can read its own write.
    async fn catch_up(&self, response: LeaderResponse, deadline: Instant) -> ForwardOutcome {
        if let Some(log_offset) = response.log_offset
            && timeout_at(deadline.into(), self.replica.applied(log_offset - 1)).await.is_err()
        {
            tracing::warn!("this registry did not catch up with the leader's write in time");
        }
        ForwardOutcome::Forwarded(response)
    }

    /// Finds the leader. If there is none, tries to make this registry the leader.
    async fn leader(&self, trust: Trust) -> Result<Leader, ApiError> {
        let _guard = self.election.lock().await;
        loop {
            if self.committer.leads() {
                return Ok(Leader::Me { takeover_reason: None });
            }
            let claim = self.replica.claim();
            let mut takeover_reason = None;
            if let Some(claim) = claim.as_ref().filter(|claim| claim.instance != self.me) {
                match self.verify_claim(claim, trust).await {
                    Ok(()) => return Ok(Leader::Other(claim.clone())),
                    Err(reason) => takeover_reason = Some(reason),
                }
            }
            if !self.leader_eligible {
                let reason = takeover_reason.map_or_default(|reason| format!(": {reason}"));
                return Err(ApiError::UnknownLeader(format!("no leader-eligible registry is reachable{reason}")));
            }
            match self.committer.claim(claim.map(|claim| claim.offset)).await {
                Ok(()) => return Ok(Leader::Me { takeover_reason }),
                // Another registry won the race. Its claim has been read, or soon will be.
                Err(Failure::Fenced) => sleep(RETRY_BACKOFF).await,
                Err(failure) => return Err(failure.into_api_error()),
            }
        }
    }

    /// Checks that another registry's claim is still valid, and returns the reason if it is not.
    async fn verify_claim(&self, claim: &Claim, trust: Trust) -> Result<(), String> {
        let url = &claim.instance.url;
        match trust {
            Trust::Denied(offset) if offset == claim.offset => Err(format!("{url} reports that it is not the leader")),
            // The claim has this registry's own URL, so it was written by the previous process at this address.
            _ if *url == self.me.url => Err(format!("{url} is this registry's own address")),
            Trust::Doubted(offset) if offset == claim.offset => {
                self.forwarder.probe(url).await.map_err(|reason| format!("{url}: {reason}"))
            }
            _ => Ok(()),
        }
    }

    /// Waits until the writer thread exits.
    pub(crate) async fn writer_failure(&self) {
        self.committer.failure().await;
    }

    /// Keeps a leader elected in the background, so that the next write does not wait for an election.
    pub(crate) async fn maintain_leader(&self) {
        let mut leader_state = self.replica.watch_leader_state();
        // This cannot fail, because the replica owns the sender.
        drop(leader_state.wait_for(|leader_state| leader_state.caught_up).await);
        let (mut followed, mut warned, mut backoff) = (None, None, ElectionBackoff::default());
        loop {
            let was_leader = self.committer.leads();
            if !was_leader {
                sleep(backoff.remaining(Instant::now())).await;
            }
            let claim = leader_state.borrow_and_update().claim.clone();
            let trust = claim.as_ref().map_or(Trust::Full, |claim| Trust::Doubted(claim.offset));
            match self.leader(trust).await {
                Ok(Leader::Me { takeover_reason }) => {
                    if !was_leader && backoff.record(Instant::now()) {
                        self.warn_about_flapping(claim.as_ref(), &takeover_reason.unwrap_or_default());
                    }
                    (followed, warned) = (None, None);
                }
                Ok(Leader::Other(claim)) => {
                    if followed.as_ref() != Some(&claim) {
                        tracing::info!(leader = %claim.instance.url, "this registry is now a follower");
                    }
                    (followed, warned) = (Some(claim), None);
                }
                Err(error) if warned.as_ref() != Some(&error) => {
                    tracing::warn!("there is no leader: {error}");
                    warned = Some(error);
                }
                Err(_) => {}
            }
            drop(timeout(LEADER_CHECK_INTERVAL, leader_state.changed()).await);
        }
    }

    /// Warns about the likely cause of repeated leader changes, and how to fix it.
    fn warn_about_flapping(&self, claim: Option<&Claim>, takeover_reason: &str) {
        let Some(Claim { instance: Instance { url, id }, .. }) = claim.filter(|claim| claim.instance != self.me) else {
            return;
        };
        if *url == self.me.url {
            tracing::warn!(
                %url, instance = %id,
                "another registry on the same topic advertises this registry's address: start each with its own \
                 --advertise"
            );
        } else {
            tracing::warn!(
                %url, instance = %id,
                "this registry took leadership back from an unreachable registry ({takeover_reason}): if that registry is \
                 running, start it with --advertise and an address that is reachable from here"
            );
        }
    }
}

fn unknown_leader() -> ApiError {
    ApiError::UnknownLeader("this registry is not the leader".to_owned())
}
