//! Reads, writes, write forwarding and leader election, as the HTTP layer uses them.
//!
//! # Several registries on one topic
//!
//! The registry with the last claim in the log is the leader, and followers forward their writes to it. The election
//! needs no votes or leases: a registry that cannot reach the leader opens a session, which fences the leader. If the
//! old leader was only slow, its next write fails before it commits anything, and it becomes a follower. Two registries
//! that cannot reach each other therefore slow each other down, but never corrupt the log.

mod restraint;
mod search;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::Mutex;
use tokio::time::{sleep, timeout, timeout_at};

use crate::core::decide::Decision;
use crate::core::refusal::Refusal;
use crate::core::state::State;
use crate::forward::{Answer, Forwarded, Forwarder, Silence};
use crate::log::claim::{Claim, Instance};
use crate::log::commit::Committer;
use crate::log::reader::{Replica, Standing};
use crate::log::writer::Failure;
use crate::service::restraint::Restraint;
use crate::service::search::{Heard, Search, Trust};
use crate::{Error, ServerConfig};

/// How often a follower probes its leader, and how often a registry without a leader tries to become the leader.
const WATCH: Duration = Duration::from_secs(2);

/// The backoff before retrying a forwarded request or a claim.
const PAUSE: Duration = Duration::from_millis(20);

/// How long a write waits for a leader to appear. A registry serves reads shortly before it has claimed leadership.
const INTERREGNUM: Duration = Duration::from_secs(2);

/// How long to keep waiting for the response of a leader that has been replaced.
const LAST_WORDS: Duration = Duration::from_millis(500);

/// The registry behind the HTTP layer.
#[derive(Debug)]
pub(crate) struct Service {
    pub(crate) replica: Arc<Replica>,
    committer: Committer,
    me: Instance,
    may_lead: bool,
    forwarder: Forwarder,
    /// Serializes elections, so that concurrent requests share the result of one election.
    search: Mutex<()>,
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
pub(crate) enum Role {
    Leader,
    /// Holds the leader's URL, if it is known.
    Follower(Option<Box<str>>),
}

/// The result of forwarding a write.
#[derive(Debug)]
pub(crate) enum Turn {
    /// This registry has become the leader, and must handle the request itself.
    Here,
    /// The leader handled the request, and the write is visible on this registry.
    Done(Answer),
}

enum Leader {
    /// This registry. If it has just taken over, `takeover_reason` says why it did not follow the previous leader.
    Me {
        unheard: Option<String>,
    },
    Other(Claim),
}

impl Service {
    /// Starts the writer thread, and creates the HTTP client for forwarding.
    ///
    /// # Errors
    ///
    /// Fails if either cannot be created.
    pub(crate) fn new(config: &ServerConfig, url: &str) -> Result<Self, Error> {
        let (replica, me) = (Arc::new(Replica::default()), Instance::new(url));
        Ok(Self {
            committer: Committer::start(config, &me, &replica)?,
            replica,
            me,
            may_lead: config.leader_eligible,
            forwarder: Forwarder::new(config.authorities.as_deref())?,
            search: Mutex::new(()),
            write_timeout: config.write_timeout,
            counters: Counters::default(),
        })
    }

    /// Runs `query` on a snapshot of the state, so that a slow query never blocks the log reader.
    pub(crate) fn read<T>(&self, question: impl FnOnce(&State) -> T) -> T {
        question(&self.replica.snapshot())
    }

    /// Whether this registry is the leader or a follower.
    pub(crate) fn role(&self) -> Role {
        if self.committer.leads() {
            return Role::Leader;
        }
        let others = self.replica.claim().filter(|claim| claim.instance != self.me);
        Role::Follower(others.map(|claim| claim.instance.url))
    }

    /// Runs a write, and returns once it is visible to reads. Returns immediately if the decision has no records.
    ///
    /// A follower fails with [`ApiError::UnknownLeader`]: see [`Service::forward`]. A write that has started completes
    /// even if the client disconnects.
    pub(crate) async fn write<T: Send + 'static>(
        &self,
        decide: impl Fn(&State) -> Result<Decision<T>, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        let decided = self.read(&decide);
        match decided {
            Ok(decision) if decision.records.is_empty() => Ok(decision.answer),
            // A follower's state may be stale, so the leader may accept a request that the follower would reject.
            _ if !self.committer.leads() => Err(unknown_leader()),
            Err(refusal) => Err(refusal),
            Ok(_) => self.commit(decide).await,
        }
    }

    /// Like [`Service::write`], for a request that has already had its dry run. Only the writer thread calls `decide`.
    pub(crate) async fn commit<T: Send + 'static>(
        &self,
        decide: impl Fn(&State) -> Result<Decision<T>, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        if !self.committer.leads() {
            return Err(unknown_leader());
        }
        let late = || Refusal::Timeout("earlier writes are still waiting for the Kafka cluster".to_owned());
        let written = timeout(self.write_timeout, self.committer.write(decide)).await;
        let written = written.unwrap_or_else(|_| Err(late()));
        if !matches!(written, Err(Refusal::UnknownLeader(_))) {
            let counter = if written.is_ok() { &self.counters.writes } else { &self.counters.failed_writes };
            counter.fetch_add(1, Ordering::Relaxed);
        }
        written
    }

    /// Forwards a write that failed with [`ApiError::UnknownLeader`], and waits until this registry has applied the
    /// leader's records. If there is no leader, this registry becomes the leader.
    pub(crate) async fn forward(&self, request: &Forwarded) -> Result<Turn, Refusal> {
        let begun = Instant::now();
        let deadline = begun + self.write_timeout;
        let mut search = Search::default();
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let late = |_| Refusal::UnknownLeader("no leader was found in time".to_owned());
            let claim = match timeout(left, self.leader(search.trust())).await.map_err(late)? {
                Ok(Leader::Me { .. }) => return Ok(Turn::Here),
                Ok(Leader::Other(claim)) => claim,
                Err(Refusal::UnknownLeader(_)) if begun.elapsed() < INTERREGNUM => {
                    sleep(PAUSE).await;
                    continue;
                }
                Err(refusal) => return Err(refusal),
            };
            let left = deadline.saturating_duration_since(Instant::now());
            let answer = tokio::select! {
                answer = self.forwarder.send(&claim.instance.url, request, left) => answer,
                () = self.replaced(&claim.instance) => Err(Silence::Lost("the leader has changed".to_owned())),
            };
            match search.hear(&claim, request, answer, Instant::now()) {
                Heard::Answer(answer) => return Ok(self.known_here(answer, deadline).await),
                Heard::Refusal(refusal) => return Err(refusal),
                Heard::Nothing(reason) if Instant::now() >= deadline => return Err(search.in_vain(reason)),
                Heard::Nothing(_) => sleep(PAUSE).await,
            }
        }
    }

    /// Waits until another registry has replaced `leader`, plus a grace period for a late response.
    ///
    /// A paused leader process accepts a request but does not respond. Once a newer claim has been read, the old
    /// leader's records either precede that claim in the log or will never be committed.
    async fn replaced(&self, leader: &Instance) {
        let is_another = |standing: &Standing| standing.claim.as_ref().is_some_and(|claim| claim.instance != *leader);
        // This cannot fail, because the replica owns the sender.
        drop(self.replica.standing().wait_for(is_another).await);
        sleep(LAST_WORDS).await;
    }

    /// Waits until the local reader has applied the leader's write, so that the client can read its own write.
    async fn known_here(&self, answer: Answer, deadline: Instant) -> Turn {
        if let Some(applied) = answer.applied
            && timeout_at(deadline.into(), self.replica.applied(applied - 1)).await.is_err()
        {
            tracing::warn!("this registry did not catch up with the leader's write in time");
        }
        Turn::Done(answer)
    }

    /// Finds the leader. If there is none, tries to make this registry the leader.
    async fn leader(&self, trust: Trust) -> Result<Leader, Refusal> {
        let _turn = self.search.lock().await;
        loop {
            if self.committer.leads() {
                return Ok(Leader::Me { unheard: None });
            }
            let claim = self.replica.claim();
            let mut unheard = None;
            if let Some(claim) = claim.as_ref().filter(|claim| claim.instance != self.me) {
                match self.is_believed(claim, trust).await {
                    Ok(()) => return Ok(Leader::Other(claim.clone())),
                    Err(why) => unheard = Some(why),
                }
            }
            if !self.may_lead {
                let why = unheard.map(|why| format!(": {why}")).unwrap_or_default();
                return Err(Refusal::UnknownLeader(format!("no leader-eligible registry is reachable{why}")));
            }
            match self.committer.claim(claim.map(|claim| claim.offset)).await {
                Ok(()) => return Ok(Leader::Me { unheard }),
                // Another registry won the race. Its claim has been read, or soon will be.
                Err(Failure::Fenced) => sleep(PAUSE).await,
                Err(failure) => return Err(failure.into_refusal()),
            }
        }
    }

    /// Checks that another registry's claim is still valid, and returns the reason if it is not.
    async fn is_believed(&self, claim: &Claim, trust: Trust) -> Result<(), String> {
        let url = &claim.instance.url;
        match trust {
            Trust::Denied(offset) if offset == claim.offset => Err(format!("{url} reports that it is not the leader")),
            // The claim has this registry's own URL, so it was written by the previous process at this address.
            _ if *url == self.me.url => Err(format!("{url} is this registry's own address")),
            Trust::Doubted(offset) if offset == claim.offset => {
                self.forwarder.probe(url).await.map_err(|why| format!("{url}: {why}"))
            }
            _ => Ok(()),
        }
    }

    /// Waits until the writer thread exits.
    pub(crate) async fn writer_failure(&self) {
        self.committer.failure().await;
    }

    /// Keeps a leader elected in the background, so that the next write does not wait for an election.
    pub(crate) async fn keep_a_leader(&self) {
        let mut standing = self.replica.standing();
        // This cannot fail, because the replica owns the sender.
        drop(standing.wait_for(|standing| standing.caught_up).await);
        let (mut said, mut warned, mut restraint) = (None, None, Restraint::default());
        loop {
            let led = self.committer.leads();
            if !led {
                sleep(restraint.left(Instant::now())).await;
            }
            let claim = standing.borrow_and_update().claim.clone();
            let trust = claim.as_ref().map_or(Trust::Full, |claim| Trust::Doubted(claim.offset));
            match self.leader(trust).await {
                Ok(Leader::Me { unheard }) => {
                    if !led && restraint.note(Instant::now()) {
                        self.warn_of_a_rival(claim.as_ref(), &unheard.unwrap_or_default());
                    }
                    (said, warned) = (None, None);
                }
                Ok(Leader::Other(claim)) => {
                    if said.as_ref() != Some(&claim) {
                        tracing::info!(leader = %claim.instance.url, "this registry is now a follower");
                    }
                    (said, warned) = (Some(claim), None);
                }
                Err(refusal) if warned.as_ref() != Some(&refusal) => {
                    tracing::warn!("there is no leader: {refusal}");
                    warned = Some(refusal);
                }
                Err(_) => {}
            }
            drop(timeout(WATCH, standing.changed()).await);
        }
    }

    /// Warns about the likely cause of repeated leader changes, and how to fix it.
    fn warn_of_a_rival(&self, claim: Option<&Claim>, unheard: &str) {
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
                "this registry took leadership back from an unreachable registry ({unheard}): if that registry is \
                 running, start it with --advertise and an address that is reachable from here"
            );
        }
    }
}

fn unknown_leader() -> Refusal {
    Refusal::UnknownLeader("this registry is not the leader".to_owned())
}
