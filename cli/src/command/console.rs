//! `console`: the running system in a browser.

mod actions;
mod copying;
mod declared;
mod door;
mod follow;
mod letters;
mod look;
mod memory;
mod pick;
mod process;
mod schemas;
mod subjects;
mod tried;

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use console::{Actor, Coming, Comparison, Letters, Now, Question, Records, Subject, System, Told, Versions, Wanted};
use launch::state::State;
use launch::status::Status;
use provision::{BrokerFollower, Follower, Layout, Pulse};
use serde_json::Value;
use tikv_jemalloc_ctl::{Access as _, AsName as _};
use tokio::runtime::{Builder, Runtime};
use topology::Topology;

use crate::args::{ConsoleArgs, Endpoints, Global};
use crate::command::Scope;
use crate::connect;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::local::running;
use crate::site::Site;
use copying::Copying;
use declared::Declared;
use memory::Memory;

pub(crate) use door::TOKEN;

const ACTIONS: &str =
    "whoever sees its pages can move groups and partitions, restart services, replay dead letters and elect leaders";

pub(crate) fn run(args: &ConsoleArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    give_room_back_at_once();
    let access = door::access(args)?;
    let Endpoints { bootstrap_servers, registry_url } = args.endpoints.clone();
    let is_named = |address: &String| !address.is_empty();
    let endpoints = Endpoints {
        bootstrap_servers: bootstrap_servers.filter(is_named),
        registry_url: registry_url.filter(is_named),
    };
    let declared = Declared::of(Site::find(scope, &endpoints)?, &scope.global)?;
    let allows_writes = args.allow_writes;
    let questions = questions()?;
    let served = interrupt::block_on(async {
        let listener = door::listen(args.listen, args.port).await?;
        let address = listener.local_addr().map_err(|error| Failure::world("the port is gone").because(&error))?;
        let scheme = if access.tls.is_some() { "https" } else { "http" };
        scope.terminal.result(&format!("{scheme}://{address}\n"));
        let whom = if access.token.is_some() { "whoever has the token" } else { "this machine only" };
        scope.terminal.step("Serving", &format!("the console, to {whom}; Ctrl-C ends"));
        if access.tls.is_none() && !args.listen.is_loopback() {
            scope.terminal.report("attention: without `--tls-cert`, the token can be read on its way");
        }
        if allows_writes {
            scope.terminal.say(ACTIONS);
        }
        let running = Running {
            follower: Arc::new(Follower::new(&declared.site.connection)),
            brokers: Arc::new(tokio::sync::Mutex::new(BrokerFollower::new(&declared.site.connection))),
            declared: Mutex::new(Arc::new(declared)),
            global: scope.global.clone(),
            endpoints,
            allows_writes,
            questions,
            copying: Mutex::default(),
        };
        let served = console::serve(listener, access, running).await;
        served.map_err(|error| Failure::world("the console cannot be served any more").because(&error))
    });
    match served {
        // Ctrl-C is how it ends.
        Err(failure) if !failure.is_interrupt() => Err(failure),
        _ => Ok(ExitStatus::Clean),
    }
}

/// The allocator keeps what was freed for ten seconds, and by then the next look has come: beside 10,000 topics, that is 25 MB.
///
/// The first setting is for threads that are not there yet, the second for this one. A console works without them too.
fn give_room_back_at_once() {
    for setting in ["arenas.dirty_decay_ms\0", "arena.0.dirty_decay_ms\0"] {
        setting.name().write(0_isize).unwrap_or_default();
    }
}

/// Where the cluster is asked, for as long as the process lasts: connections live there, which outlast single questions.
///
/// It has one thread. Answers about thousands of topics are large, and what a thread has once needed for them, it keeps.
fn questions() -> Result<&'static Runtime, Failure> {
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
    let runtime = runtime.map_err(|error| Failure::world("no threads can be started").because(&error))?;
    Ok(Box::leak(Box::new(runtime)))
}

/// Why a process says nothing any more.
const GONE: &str = "`topology up` has ended";

/// The system that the console shows.
struct Running {
    declared: Mutex<Arc<Declared>>,
    /// Which manifest and environment were asked for.
    global: Global,
    /// The cluster and the registry, where they are others than those of the environment.
    endpoints: Endpoints,
    /// Whether pages can do more than show.
    allows_writes: bool,
    questions: &'static Runtime,
    follower: Arc<Follower>,
    brokers: Arc<tokio::sync::Mutex<BrokerFollower>>,
    copying: Mutex<Copying>,
}

impl Running {
    fn declared(&self) -> Arc<Declared> {
        Arc::clone(&lock(&self.declared))
    }

    /// Takes the manifest as it is now; or says why the earlier one remains.
    fn read_again(&self) -> Result<(), Failure> {
        if let Some(declared) = self.declared().again(&self.global)? {
            *lock(&self.declared) = Arc::new(declared);
        }
        Ok(())
    }

    fn is_elsewhere(&self) -> bool {
        self.endpoints.bootstrap_servers.is_some()
    }

    /// What `up` runs, if it runs this.
    fn state(&self) -> Option<State> {
        let declared = self.declared();
        let environment = declared.environment.as_ref().filter(|_| !self.is_elsewhere())?;
        let state = running::state(declared.site.project()?).ok()??;
        (state.environment == environment.name.as_str()).then_some(state)
    }

    /// Waits for what is asked on the thread for questions.
    fn ask<T: Send + 'static>(&self, question: impl Future<Output = T> + Send + 'static) -> T {
        let answer = self.questions.block_on(self.questions.spawn(question));
        answer.expect("nobody cancels a question, and one that panics takes this thread with it")
    }

    /// What earlier consoles of this environment knew.
    fn memory(&self) -> Option<Memory> {
        let declared = self.declared();
        let environment = declared.environment.as_ref().filter(|_| !self.is_elsewhere())?;
        Some(Memory::new(running::folder(declared.site.project()?), environment.name.as_str()))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl System for Running {
    fn topology(&self) -> Option<Arc<Topology>> {
        self.declared().topology.clone()
    }

    fn place(&self) -> String {
        let declared = self.declared();
        match (&declared.topology, &declared.environment) {
            (Some(topology), Some(environment)) if !self.is_elsewhere() => {
                format!("{} on {}", topology.name, environment.name)
            }
            _ => declared.site.connection.bootstrap_servers.join(", "),
        }
    }

    fn actor(&self) -> Option<&dyn Actor> {
        self.allows_writes.then_some(self as &dyn Actor)
    }

    fn now(&self) -> Now {
        let (topology, state, follower) = (self.topology(), self.state(), self.follower.clone());
        let failure = lock(&self.copying).failure();
        self.ask(async move {
            let processes = async { Some(Status::observe(state?).await) };
            let (processes, now) = tokio::join!(processes, look::look(&follower, topology.as_deref()));
            Now { processes, failure, ..now }
        })
    }

    fn pulse(&self) -> Pulse {
        let brokers = self.brokers.clone();
        self.ask(async move { brokers.lock().await.look().await })
    }

    fn remember(&self, line: &str) {
        if let Some(memory) = self.memory() {
            memory.remember(line);
        }
    }

    fn recall(&self, each: &mut dyn FnMut(&str)) {
        if let Some(memory) = self.memory() {
            memory.recall(each);
        }
    }

    fn compare(&self) -> Result<Comparison, String> {
        let manifest_problem = self.read_again().err().map(|failure| failure.sentence());
        let (desired, follower) = (self.declared().desired(), self.follower.clone());
        let answers = self.ask(async move {
            let observed = follower.observe(&desired).await?;
            Ok((desired, observed, follower.controllers().await))
        });
        let sentence = |error| connect::failed(&error).sentence();
        let (mut desired, (observed, registry_problem), controllers) = answers.map_err(sentence)?;
        if registry_problem.is_some() {
            desired.subjects.clear();
        }
        let (plan, registry_problem) = (provision::plan(&desired, &observed), registry_problem.map(sentence));
        Ok(Comparison { desired, observed, plan, registry_problem, manifest_problem, controllers })
    }

    fn records(&self, topic: &str, wanted: &Wanted) -> Result<Records, String> {
        pick::records(&self.declared().site, topic, wanted)
    }

    fn follow(
        &self,
        topic: &str,
        wanted: &Wanted,
        each: &mut dyn FnMut(Coming) -> ControlFlow<()>,
    ) -> Result<(), String> {
        follow::follow(&self.declared().site, topic, wanted, each)
    }

    fn dead_letters(&self) -> Result<Vec<Letters>, String> {
        letters::letters(&self.declared().site).map_err(|failure| failure.sentence())
    }

    fn subjects(&self) -> Result<Vec<Subject>, String> {
        subjects::subjects(&self.declared().site.connection).map_err(|failure| failure.sentence())
    }

    fn versions(&self, subject: &str, old: Option<u32>, new: Option<u32>) -> Result<Versions, String> {
        subjects::versions(&self.declared().site.connection, subject, old, new).map_err(|failure| failure.sentence())
    }

    fn layout(&self) -> Result<Layout, String> {
        let follower = self.follower.clone();
        let layout = self.ask(async move { follower.layout().await });
        layout.map_err(|error| connect::failed(&error).sentence())
    }

    fn told(&self, process: &str) -> Told {
        match self.state().zip(self.declared().site.project()) {
            Some((state, project)) => {
                process::told(&state, &running::folder(project).environment(&state.environment), process)
            }
            None => Told { log: Err(GONE.to_owned()), metrics: Err(GONE.to_owned()) },
        }
    }

    fn kept(&self, service: &str, question: &Question) -> Result<Value, String> {
        process::kept(&self.state().ok_or(GONE)?, service, question)
    }
}
