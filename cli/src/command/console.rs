//! `console`: serves a web interface for a running system, with data from `operate`.

mod acls;
mod actions;
mod changes;
mod listener;
mod manifest;
mod reassignment;
mod services;

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use console::messages::{DlqErrors, DlqQuery, ScanReport, ScanRequest};
use console::{Actor, Coming, Comparison, Letters, Now, Question, Records, Subject, System, Told, Versions, Wanted};
use launch::state::State;
use launch::status::Status;
use operate::monitor::{self, LagHistory};
use provision::observed::ObservedTopic;
use provision::{BrokerFollower, ClusterLiveness, Follower, Layout};
use serde_json::Value;
use tokio::runtime::{Builder, Runtime};
use topology::Topology;

use self::manifest::Loaded;
use self::reassignment::Reassignment;
use crate::args::{ConsoleArgs, Endpoints, Global};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::session::Session;

const WRITES_NOTICE: &str = "anyone with access can reset offsets, reassign partitions, restart services, \
                             produce records, replay dead letters and elect leaders";

pub(crate) fn run(args: &ConsoleArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    release_memory_eagerly();
    let access = listener::access(args)?;
    let Endpoints { bootstrap_servers, registry_url } = args.endpoints.clone();
    let is_named = |address: &String| !address.is_empty();
    let endpoints = Endpoints {
        bootstrap_servers: bootstrap_servers.filter(is_named),
        registry_url: registry_url.filter(|url| !url.address().is_empty()),
    };
    let open = if args.login_from_env { Session::open_as_service } else { Session::open };
    let loaded = Loaded::new(open(scope, &endpoints)?, &scope.global)?;
    let service_addresses = services::addresses(&args.services, loaded.session.context.topology())?;
    let allows_writes = args.allow_writes;
    let client_runtime = client_runtime()?;
    let actions: Arc<RwLock<()>> = Arc::default();
    let served = interrupt::block_on(async {
        let listener = listener::listen(args.listen, args.port).await?;
        let address = listener
            .local_addr()
            .map_err(|error| Failure::environment("cannot read the listening address").because(&error))?;
        let scheme = if access.tls.is_some() { "https" } else { "http" };
        scope.terminal.result(&format!("{scheme}://{address}\n"));
        let whom = if access.token.is_some() { "clients with the token" } else { "this machine only" };
        scope.terminal.step("Serving", &format!("the console to {whom}; press Ctrl-C to stop"));
        if access.tls.is_none() && !args.listen.is_loopback() {
            scope.terminal.report("warning: without `--tls-cert`, the token is sent unencrypted");
        }
        if allows_writes {
            scope.terminal.info(WRITES_NOTICE);
        }
        let backend = Backend {
            follower: Arc::new(Follower::new(&loaded.session.context.connection)),
            brokers: Arc::new(tokio::sync::Mutex::new(BrokerFollower::new(&loaded.session.context.connection))),
            loaded: Mutex::new(Arc::new(loaded)),
            global: scope.global.clone(),
            endpoints,
            service_addresses,
            allows_writes,
            client_runtime,
            replay: Mutex::default(),
            reassignment: Mutex::default(),
            applies: Mutex::default(),
            actions: Arc::clone(&actions),
        };
        let served = console::serve(listener, access, backend).await;
        served.map_err(|error| Failure::environment("the console server failed").because(&error))
    });
    // An action that has stopped a service must start it again before the process exits.
    drop(actions.write());
    match served {
        // Ctrl-C is the normal way to stop.
        Err(failure) if !failure.is_interrupt() => Err(failure),
        _ => Ok(ExitStatus::Clean),
    }
}

/// Makes the allocator return freed memory at once. By default it returns it during a later allocation, so an idle
/// console would keep the memory of its last poll.
fn release_memory_eagerly() {
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 0);
}

/// The runtime that owns the cluster connections for the lifetime of the process. It has one thread, because responses
/// about thousands of topics are large and each thread retains its peak memory.
fn client_runtime() -> Result<&'static Runtime, Failure> {
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.map_err(|error| Failure::environment("cannot start the async runtime").because(&error))?;
    Ok(Box::leak(Box::new(runtime)))
}

/// The reason why a process is unavailable.
const UP_EXITED: &str = "`topology up` is not running";

/// The data source of the console.
struct Backend {
    loaded: Mutex<Arc<Loaded>>,
    /// The selected manifest and environment.
    global: Global,
    /// The cluster and the registry, if they override those of the environment.
    endpoints: Endpoints,
    /// The addresses of `--service`.
    service_addresses: Vec<monitor::ServiceAddress>,
    /// Whether actions are enabled.
    allows_writes: bool,
    /// Each running action holds this for reading.
    actions: Arc<RwLock<()>>,
    /// Replays run one at a time, because each skips only the dead letters that earlier ones have recorded.
    replay: Mutex<()>,
    client_runtime: &'static Runtime,
    follower: Arc<Follower>,
    brokers: Arc<tokio::sync::Mutex<BrokerFollower>>,
    reassignment: Mutex<Reassignment>,
    applies: Mutex<Option<changes::CachedApplies>>,
}

impl Backend {
    fn loaded(&self) -> Arc<Loaded> {
        Arc::clone(&lock(&self.loaded))
    }

    /// Reloads the manifest. On failure, the previous version stays in use.
    fn reload(&self) -> Result<(), Failure> {
        if let Some(loaded) = self.loaded().reload(&self.global)? {
            *lock(&self.loaded) = Arc::new(loaded);
        }
        Ok(())
    }

    fn is_overridden(&self) -> bool {
        self.endpoints.bootstrap_servers.is_some()
    }

    /// The state of `topology up`, if it runs this environment.
    fn state(&self) -> Option<State> {
        let loaded = self.loaded();
        let environment = loaded.environment.as_ref().filter(|_| !self.is_overridden())?;
        let state = operate::local::state(loaded.session.context.folder.as_ref()?).ok()??;
        (state.environment == environment.name.as_str()).then_some(state)
    }

    /// Runs a request on the client runtime and waits for it.
    fn request<T: Send + 'static>(&self, question: impl Future<Output = T> + Send + 'static) -> T {
        let answer = self.client_runtime.block_on(self.client_runtime.spawn(question));
        answer.expect("the request is not cancelled and does not panic")
    }

    /// The lag history of this environment.
    fn history(&self) -> Option<LagHistory> {
        let loaded = self.loaded();
        let environment = loaded.environment.as_ref().filter(|_| !self.is_overridden())?;
        Some(LagHistory::new(loaded.session.context.folder.clone()?, environment.name.as_str()))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl System for Backend {
    fn topology(&self) -> Option<Arc<Topology>> {
        self.loaded().session.context.topology.clone()
    }

    fn place(&self) -> String {
        let loaded = self.loaded();
        match (loaded.session.context.topology(), &loaded.environment) {
            (Some(topology), Some(environment)) if !self.is_overridden() => {
                format!("{} on {}", topology.name, environment.name)
            }
            _ => loaded.session.context.connection.bootstrap_servers.join(", "),
        }
    }

    fn actor(&self) -> Option<&dyn Actor> {
        self.allows_writes.then_some(self as &dyn Actor)
    }

    fn now(&self) -> Now {
        let (topology, state, follower) = (self.topology(), self.state(), self.follower.clone());
        let failure = lock(&self.reassignment).failure();
        self.request(async move {
            let processes = async { Some(Status::observe(state?).await) };
            let (processes, now) = tokio::join!(processes, monitor::observe_lag(&follower, topology.as_deref()));
            Now { processes, failure, ..now }
        })
    }

    fn pulse(&self) -> ClusterLiveness {
        let brokers = self.brokers.clone();
        self.request(async move { brokers.lock().await.look().await })
    }

    fn remember(&self, line: &str) {
        if let Some(history) = self.history() {
            history.append(line);
        }
    }

    fn recall(&self, each: &mut dyn FnMut(&str)) {
        if let Some(history) = self.history() {
            history.read(each);
        }
    }

    fn compare(&self) -> Result<Comparison, String> {
        let manifest_problem = self.reload().err().map(|failure| failure.sentence());
        let (desired, follower) = (self.loaded().desired(), self.follower.clone());
        let answers = self.request(async move {
            let observed = follower.observe(&desired).await?;
            Ok((desired, observed, follower.controllers().await))
        });
        let sentence = |error: provision::Error| Failure::from(error).sentence();
        let (mut desired, (observed, registry_problem), controllers) = answers.map_err(sentence)?;
        if registry_problem.is_some() {
            desired.subjects.clear();
        }
        let (plan, registry_problem) = (provision::plan(&desired, &observed), registry_problem.map(sentence));
        Ok(Comparison { desired, observed, plan, registry_problem, manifest_problem, controllers })
    }

    fn plan(&self) -> Result<provision::Plan, String> {
        self.full_plan().map_err(|failure| failure.sentence())
    }

    fn drift(&self) -> Result<provision::Drift, String> {
        self.detect_drift().map_err(|failure| failure.sentence())
    }

    fn runs(&self) -> Result<provision::runs::Runs, String> {
        self.run_history().map_err(|failure| failure.sentence())
    }

    fn applies(&self) -> Result<Vec<console::Apply>, String> {
        self.recorded_applies().map_err(|failure| failure.sentence())
    }

    fn acls(&self) -> console::AclReport {
        self.acl_report()
    }

    fn records(&self, topic: &str, wanted: &Wanted) -> Result<Records, String> {
        monitor::search(&self.loaded().session.context, topic, wanted)
    }

    fn follow(
        &self,
        topic: &str,
        wanted: &Wanted,
        each: &mut dyn FnMut(Coming) -> ControlFlow<()>,
    ) -> Result<(), String> {
        monitor::tail(&self.loaded().session.context, topic, wanted, each)
    }

    fn dead_letters(&self) -> Result<Vec<Letters>, String> {
        monitor::dead_letters(&self.loaded().session.context).map_err(|failure| failure.sentence())
    }

    fn dead_letters_by_error(&self, query: &DlqQuery) -> Result<Vec<DlqErrors>, String> {
        monitor::dead_letters_by_error(&self.loaded().session.context, query).map_err(|failure| failure.sentence())
    }

    fn scan(&self, request: &ScanRequest, each: &mut dyn FnMut(ScanReport) -> ControlFlow<()>) -> Result<(), String> {
        monitor::scan(&self.loaded().session.context, request, each)
    }

    fn command_line(&self, action: &console::Action) -> Option<String> {
        Some(self.command(action))
    }

    fn subjects(&self) -> Result<Vec<Subject>, String> {
        monitor::subjects(&self.loaded().session.context.connection).map_err(|failure| failure.sentence())
    }

    fn versions(&self, subject: &str, old: Option<u32>, new: Option<u32>) -> Result<Versions, String> {
        monitor::versions(&self.loaded().session.context.connection, subject, old, new)
            .map_err(|failure| failure.sentence())
    }

    fn schema_fields(&self, subject: &str, version: u32) -> Result<console::SchemaFields, String> {
        monitor::schema_fields(&self.loaded().session.context.connection, subject, version)
            .map_err(|failure| failure.sentence())
    }

    fn describe_topic(&self, name: &str, topic: ObservedTopic) -> Result<ObservedTopic, String> {
        let (follower, name) = (self.follower.clone(), name.to_owned());
        let described = self.request(async move { follower.describe(&name, topic).await });
        described.map_err(|error| Failure::from(error).sentence())
    }

    fn layout(&self) -> Result<Layout, String> {
        let follower = self.follower.clone();
        let layout = self.request(async move { follower.layout().await });
        layout.map_err(|error: provision::Error| Failure::from(error).sentence())
    }

    fn told(&self, process: &str) -> Told {
        match self.state().zip(self.loaded().session.context.folder.as_ref()) {
            Some((state, folder)) => monitor::process_details(&state, &folder.environment(&state.environment), process),
            None => Told { log: Err(UP_EXITED.to_owned()), metrics: Err(UP_EXITED.to_owned()) },
        }
    }

    fn kept(&self, service: &str, question: &Question) -> Result<Value, String> {
        self.query_instance(service, question)
    }

    fn log(&self, process: &str) -> Result<Vec<String>, String> {
        self.read_log(process)
    }

    fn scrape(&self) -> Vec<console::system::InstanceScrape> {
        self.scrape_instances()
    }

    fn entity_history(&self, aggregate: &str, id: &str) -> Result<console::system::EntityHistory, String> {
        self.read_entity(aggregate, id)
    }
}
