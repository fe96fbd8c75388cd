//! The lifecycle of a cluster: opens its storage, starts its listeners and its timer, and shuts it down cleanly.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::Builder;
use super::listener::{self, Listener, Protocol};
use super::ports::Ports;
use crate::api::admin::versions::FEATURES;
use crate::api::machine::Machine;
use crate::error::Error;
use crate::server::net::acceptor::{self, Acceptor};
use crate::server::net::shared::{Shared, now};
use crate::storage::config::Settings;
use crate::storage::data_dir::{self, DataDir, Recovery, Storage};
use crate::storage::metadata::change::Change;
use crate::storage::metadata::{Broker, ConfigResource};

/// Describes a cluster that has just started.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Started {
    /// The cluster's id.
    pub cluster_id: String,
    /// The `host:port` of each broker on the first listener, by broker id.
    pub addresses: BTreeMap<i32, String>,
    /// The `host:port` of each broker, by listener name and broker id.
    pub listeners: BTreeMap<String, BTreeMap<i32, String>>,
    /// The path of the control socket, if the cluster has one.
    pub control: Option<PathBuf>,
    /// The repairs that were needed to open the data directory.
    pub recovery: Recovery,
    /// The time from the start until every broker accepted requests.
    pub took: Duration,
}

impl Started {
    /// Returns the value for a client's `bootstrap.servers`: the address of every broker, comma-separated.
    pub fn bootstrap_servers(&self) -> String {
        self.addresses.values().cloned().collect::<Vec<_>>().join(",")
    }
}

#[derive(Debug)]
pub(crate) struct Running {
    pub(crate) shared: Arc<Shared>,
    pub(crate) started: Started,
    folder: Option<DataDir>,
    tasks: JoinSet<()>,
    /// The task of the control socket. It closes last, because a client that stops the cluster waits for it to close.
    control: JoinSet<()>,
}

/// Runs a cluster on this thread and two workers, until `stop` completes or a control client requests a shutdown.
///
/// # Errors
///
/// Fails if the cluster cannot start, in which case `ready` is not called.
pub(crate) fn run(
    builder: &Builder,
    ready: impl FnOnce(&Running),
    stop: impl Future<Output = ()>,
) -> Result<(), Error> {
    run_dynamic(builder, Box::new(ready), pin!(stop))
}

/// Not generic, so that the cluster is compiled once, in this crate and with its optimisation level.
fn run_dynamic(
    builder: &Builder,
    ready: Box<dyn FnOnce(&Running) + '_>,
    stop: Pin<&mut dyn Future<Output = ()>>,
) -> Result<(), Error> {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
    let runtime = runtime.map_err(Error::Threads)?;
    runtime.block_on(async {
        let running = Running::start(builder).await?;
        ready(&running);
        tokio::select! {
            () = stop => {}
            () = running.shared.stop_requested() => {}
        }
        running.stop().await;
        Ok(())
    })
}

impl Running {
    async fn start(builder: &Builder) -> Result<Self, Error> {
        let began = Instant::now();
        crate::storage::config::embedded::check(&builder.configs).map_err(Error::Setting)?;
        let opened = builder.folder.as_deref().map(|folder| data_dir::open(folder, now())).transpose()?;
        let listeners = declared(builder);
        listener::check(&listeners)?;
        let sockets = listen(builder, &listeners).await?;
        let (mut machine, folder, recovery) = open(builder, &listeners, opened.unwrap_or_default())?;
        let mut addresses: BTreeMap<String, BTreeMap<i32, String>> = BTreeMap::new();
        for id in 1..=i32::from(builder.brokers) {
            let broker = Broker { id, rack: Some(format!("az-{id}")), endpoints: BTreeMap::new(), alive: true };
            machine.metadata.brokers.insert(id, broker);
        }
        for (broker, acceptor, socket) in &sockets {
            let port = socket.local_addr().map_err(Error::Threads)?.port();
            addresses.entry(acceptor.listener.clone()).or_default().insert(*broker, format!("127.0.0.1:{port}"));
            if let Some(broker) = machine.metadata.brokers.get_mut(broker) {
                broker.endpoints.insert(acceptor.listener.clone(), ("127.0.0.1".to_owned(), port));
            }
        }
        machine.recover();
        let cluster_id = machine.metadata.cluster_id.clone();
        let shared = Arc::new(Shared::new(machine));
        let mut tasks = JoinSet::new();
        let mut control = JoinSet::new();
        if let Some(path) = &builder.control {
            control.spawn(crate::server::remote::control_socket::open(Arc::clone(&shared), path)?);
        }
        tasks.spawn(Arc::clone(&shared).run_timer());
        for (broker, acceptor, socket) in sockets {
            tasks.spawn(acceptor::run(Arc::clone(&shared), broker, acceptor, socket));
        }
        let first = listeners.first().and_then(|listener| addresses.get(&listener.name)).cloned().unwrap_or_default();
        let control_socket = builder.control.clone();
        let started = Started {
            cluster_id,
            addresses: first,
            listeners: addresses,
            control: control_socket,
            recovery,
            took: began.elapsed(),
        };
        Ok(Self { shared, started, folder, tasks, control })
    }

    /// Closes the listeners and connections, then the data directory, and finally the control socket.
    async fn stop(mut self) {
        self.tasks.shutdown().await;
        self.shared.with(Machine::close);
        if let Some(Err(error)) = self.folder.take().map(DataDir::close) {
            tracing::warn!(%error, "cannot close the data directory cleanly; it is checked at the next start");
        }
        self.control.shutdown().await;
    }
}

/// Returns the configured listeners, or the default one. The first listener uses the builder's ports by default.
fn declared(builder: &Builder) -> Vec<Listener> {
    let mut listeners = builder.listeners.clone();
    if listeners.is_empty() {
        listeners.push(Listener::new(Protocol::Plaintext));
    }
    if let Some(first) = listeners.first_mut().filter(|first| first.ports.is_empty() && first.port.is_none()) {
        (first.port, first.ports) = (builder.port, builder.ports.clone());
    }
    listeners
}

/// Binds every listener of every broker.
async fn listen(builder: &Builder, listeners: &[Listener]) -> Result<Vec<(i32, Arc<Acceptor>, TcpListener)>, Error> {
    let mut ports = Ports::load(builder.folder.as_deref());
    let mut sockets = Vec::new();
    for listener in listeners {
        let acceptor = Arc::new(Acceptor { listener: listener.name.clone(), tls: listener.acceptor()? });
        for index in 0..builder.brokers {
            let broker = i32::from(index) + 1;
            let socket = ports.listen(broker, &listener.name, listener.port_at(index)).await?;
            sockets.push((broker, Arc::clone(&acceptor), socket));
        }
    }
    ports.save()?;
    Ok(sockets)
}

/// Creates the state machine from the opened storage, and initializes the metadata if the cluster is new.
fn open(
    builder: &Builder,
    listeners: &[Listener],
    opened: Storage,
) -> Result<(Machine, Option<DataDir>, Recovery), Error> {
    let Storage { folder, metadata, journal, logs, recovery } = opened;
    let with_sasl = listeners.iter().filter(|listener| listener.protocol.has_sasl());
    let settings = Settings {
        folder: builder.folder.clone(),
        configs: crate::storage::config::embedded::configs(builder.brokers, builder.configs.clone()),
        copy_time: i64::try_from(builder.copy_time.as_millis()).unwrap_or(i64::MAX),
        sasl_listeners: with_sasl.map(|listener| listener.name.clone()).collect(),
        users: builder.users.clone(),
    };
    let mut machine = Machine::new(settings, metadata, journal, logs, now());
    let failed = |source| Error::Folder { folder: builder.folder.clone().unwrap_or_default(), source };
    if machine.metadata.cluster_id.is_empty() {
        let bootstrap_changes = bootstrap_changes(&machine);
        machine.commit(bootstrap_changes).map_err(failed)?;
    }
    let users = crate::api::security::scram::of_users(&machine);
    machine.commit(users).map_err(failed)?;
    Ok((machine, folder, recovery))
}

/// Returns the initial metadata changes of a new cluster.
fn bootstrap_changes(machine: &Machine) -> Vec<Change> {
    let cluster_id = URL_SAFE_NO_PAD.encode(uuid::Uuid::new_v4().as_bytes());
    let features =
        FEATURES.iter().map(|(name, _, level)| Change::FeatureChanged { name: (*name).to_owned(), level: *level });
    // Eligible leader replicas need a cluster-wide `min.insync.replicas`, so Kafka writes one when it enables them.
    let in_sync = Change::ConfigChanged {
        resource: ConfigResource { kind: ConfigResource::BROKER, name: String::new() },
        key: "min.insync.replicas".to_owned(),
        value: Some(machine.config().broker_i64("min.insync.replicas").to_string()),
    };
    std::iter::once(Change::ClusterCreated { cluster_id }).chain(features).chain([in_sync]).collect()
}
