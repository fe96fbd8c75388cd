//! Reads the data of the console and runs its actions, on connections that stay open.
//!
//! This crate does not depend on `console`, so the command line implements that crate's traits by calling [`Backend`].
//!
//! * `manifest`: reloads the manifest.
//! * `changes`: the plan, the drift and the runs; `acls`: the ACLs; `services`: the instances of services;
//!   `connectors`: their status.
//! * `actions`: the operations that change something; `reassignment`: one that continues in the background.

mod manifest;
mod changes;
mod acls;
mod services;
mod connectors;
mod actions;
mod reassignment;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use launch::state::State;
use launch::status::Status;
use monitoring::{DlqSummary, Sample};
use provision::connect::ConnectClient;
use provision::lag::LagReport;
use provision::observed::{EffectiveSetting, ObservedTopic};
use provision::{ClusterLiveness, ClusterPoller, Layout, LivenessPoller, Target};
use tokio::runtime::{Builder, Runtime};

pub use self::actions::{ActionTracker, Mode, invalid, parse};
pub use self::changes::Comparison;
pub use self::manifest::Loaded;
use self::reassignment::Reassignment;
use crate::failure::Failure;
use crate::log::lag::observe_backlogs;
use crate::operations::connectors::SourceProgress;
use crate::operations::monitor::{DlqCounts, LagHistory, ServiceAddress};

/// The error message for a request that needs `topology up` while it is not running.
const UP_EXITED: &str = "`topology up` is not running";

/// The configuration of a [`Backend`].
#[derive(Debug)]
pub struct Config {
    /// The target to record in plans.
    pub target: Target,
    /// Whether the bootstrap servers override those of the environment.
    pub is_overridden: bool,
    /// The addresses passed with `--service`.
    pub service_addresses: Vec<ServiceAddress>,
    pub actions: ActionTracker,
}

/// The data source of the console.
#[expect(missing_debug_implementations, reason = "it holds connections and caches")]
pub struct Backend {
    config: Config,
    loaded: Mutex<Arc<Loaded>>,
    /// Serializes replays. Concurrent replays would not see each other's progress, and would send dead letters twice.
    replay: Mutex<()>,
    client_runtime: &'static Runtime,
    poller: Arc<ClusterPoller>,
    brokers: Arc<tokio::sync::Mutex<LivenessPoller>>,
    reassignment: Mutex<Reassignment>,
    applies: Mutex<Option<changes::CachedApplies>>,
    dead_letters: Mutex<DlqCounts>,
    /// Created by the first poll of the connectors, and reused with its connections and its token.
    connect: Mutex<Option<ConnectClient>>,
    progress: Mutex<SourceProgress>,
}

impl Backend {
    pub fn new(loaded: Loaded, config: Config) -> Result<Self, Failure> {
        let connection = &loaded.context.connection;
        Ok(Self {
            config,
            replay: Mutex::default(),
            client_runtime: client_runtime()?,
            poller: Arc::new(ClusterPoller::new(connection)),
            brokers: Arc::new(tokio::sync::Mutex::new(LivenessPoller::new(connection))),
            reassignment: Mutex::default(),
            applies: Mutex::default(),
            dead_letters: Mutex::default(),
            connect: Mutex::default(),
            progress: Mutex::new(SourceProgress::new(connection)),
            loaded: Mutex::new(Arc::new(loaded)),
        })
    }

    /// The cluster, with the last valid version of the manifest.
    pub fn loaded(&self) -> Arc<Loaded> {
        Arc::clone(&lock(&self.loaded))
    }

    /// The names of the topology and its environment, or else the bootstrap servers.
    pub fn place(&self) -> String {
        let loaded = self.loaded();
        match (loaded.context.manifest(), &loaded.environment) {
            (Some(topology), Some(environment)) if !self.config.is_overridden => {
                format!("{} on {}", topology.name, environment.name)
            }
            _ => loaded.context.connection.bootstrap_servers.join(", "),
        }
    }

    /// Like [`Self::place`], but with at most one address.
    pub fn title(&self) -> String {
        let loaded = self.loaded();
        let first = loaded.context.connection.bootstrap_servers.first().and_then(|servers| servers.split(',').next());
        match (loaded.context.manifest(), first) {
            (None, Some(server)) => format!("Kafka on {server}"),
            (Some(topology), Some(server)) if self.config.is_overridden => format!("{} on {server}", topology.name),
            _ => self.place(),
        }
    }

    /// Samples the processes, the lag and the topic sizes.
    pub fn sample(&self) -> (Sample, LagReport) {
        let (topology, state, poller) = (
            self.loaded().context.topology.as_deref().map(topology::internal::unshare).cloned(),
            self.state(),
            self.poller.clone(),
        );
        let failure = lock(&self.reassignment).failure();
        self.request(async move {
            let processes = async { Some(Status::observe(state?).await) };
            let (processes, (sample, report)) = tokio::join!(processes, observe_backlogs(&poller, topology.as_deref()));
            (Sample { processes, failure, ..sample }, report)
        })
    }

    /// The number of dead letters of each service, and the latest ones.
    pub fn dead_letters(&self) -> Result<Vec<DlqSummary>, Failure> {
        let is_compacted = |topic: &str| {
            let policy = self.topic_settings(topic).into_iter().flatten().find(|it| it.name == "cleanup.policy");
            policy.and_then(|policy| policy.value).is_none_or(|policy| policy.contains("compact"))
        };
        // The lock is released, so that a page does not wait for a poll.
        let mut counts = std::mem::take(&mut *lock(&self.dead_letters));
        let summaries = counts.summarize(&self.loaded().context, &is_compacted);
        *lock(&self.dead_letters) = counts;
        summaries
    }

    pub fn liveness(&self) -> ClusterLiveness {
        let brokers = self.brokers.clone();
        self.request(async move { brokers.lock().await.look().await })
    }

    pub fn describe_topic(&self, name: &str, topic: ObservedTopic) -> Result<ObservedTopic, Failure> {
        let (poller, name) = (self.poller.clone(), name.to_owned());
        Ok(self.request(async move { poller.describe(&name, topic).await })?)
    }

    pub fn topic_settings(&self, name: &str) -> Result<Vec<EffectiveSetting>, Failure> {
        let (poller, name) = (self.poller.clone(), name.to_owned());
        Ok(self.request(async move { poller.topic_settings(&name).await })?)
    }

    pub fn broker_settings(&self, id: i32) -> Result<Vec<EffectiveSetting>, Failure> {
        let poller = self.poller.clone();
        Ok(self.request(async move { poller.broker_settings(id).await })?)
    }

    pub fn layout(&self) -> Result<Layout, Failure> {
        let poller = self.poller.clone();
        Ok(self.request(async move { poller.layout().await })?)
    }

    /// The lag history of this environment.
    pub fn history(&self) -> Option<LagHistory> {
        let loaded = self.loaded();
        let environment = loaded.environment.as_ref().filter(|_| !self.config.is_overridden)?;
        Some(LagHistory::new(loaded.context.folder.clone()?, environment.name.as_str()))
    }

    /// Reloads the manifest. On failure, the previous version stays in use.
    fn reload(&self) -> Result<(), Failure> {
        if let Some(loaded) = self.loaded().reload()? {
            *lock(&self.loaded) = Arc::new(loaded);
        }
        Ok(())
    }

    /// The state of `topology up`, if it runs this environment.
    fn state(&self) -> Option<State> {
        let loaded = self.loaded();
        let environment = loaded.environment.as_ref().filter(|_| !self.config.is_overridden)?;
        let state = crate::operations::processes::state(loaded.context.folder.as_ref()?).ok()??;
        (state.environment == environment.name.as_str()).then_some(state)
    }

    /// Runs a request on the client runtime and waits for it.
    fn request<T: Send + 'static>(&self, request: impl Future<Output = T> + Send + 'static) -> T {
        let response = self.client_runtime.block_on(self.client_runtime.spawn(request));
        response.expect("the request is not cancelled and does not panic")
    }
}

/// The runtime that owns the cluster connections for the lifetime of the process. It has one thread, because metadata
/// responses can be large and the allocator retains each thread's peak memory.
fn client_runtime() -> Result<&'static Runtime, Failure> {
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.map_err(|error| Failure::environment("cannot start the async runtime").because(&error))?;
    Ok(Box::leak(Box::new(runtime)))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
