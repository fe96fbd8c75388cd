//! The entry point of the library: builds, starts and stops an in-process cluster, and injects faults into it.

pub(crate) mod broker;
pub(crate) mod listener;
pub(crate) mod ports;
pub(crate) mod running;

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::sync::oneshot;

pub use broker::BrokerHandle;
pub use listener::{Listener, Protocol};
pub use running::Started;

use crate::api::fault::{Action, Coordinator, Fault, FaultInForce, inject};
use crate::api::status::Status;
use crate::error::{Error, FaultError};
use crate::server::net::shared::Shared;
use crate::storage::config::secret::Secret;

/// Configures and starts a [`Cluster`].
#[derive(Clone)]
pub struct Builder {
    pub(crate) brokers: u16,
    pub(crate) port: Option<u16>,
    pub(crate) ports: Vec<u16>,
    pub(crate) folder: Option<PathBuf>,
    pub(crate) configs: BTreeMap<String, String>,
    pub(crate) listeners: Vec<Listener>,
    pub(crate) users: BTreeMap<String, Secret>,
    pub(crate) copy_time: Duration,
    pub(crate) control: Option<PathBuf>,
}

impl Builder {
    /// Sets the number of brokers. Default: 3. Each broker has its own port and its own rack: `az-1`, `az-2` and so on.
    pub fn brokers(mut self, brokers: u16) -> Self {
        self.brokers = brokers.max(1);
        self
    }

    /// Sets the port of the first broker; the other brokers use the following ports. Default: free ports, which are
    /// saved in the data directory and reused after a restart.
    pub fn port(mut self, port: u16) -> Self {
        self.port = Some(port);
        self
    }

    /// Sets the port of each broker, and with that the number of brokers. Default: see [`port`](Self::port).
    pub fn ports(mut self, ports: impl IntoIterator<Item = u16>) -> Self {
        self.ports = ports.into_iter().collect();
        self.brokers = u16::try_from(self.ports.len()).unwrap_or(u16::MAX).max(1);
        self
    }

    /// Sets the data directory. Default: none, so all data is held in memory.
    pub fn folder(mut self, folder: impl AsRef<Path>) -> Self {
        self.folder = Some(folder.as_ref().to_owned());
        self
    }

    /// Sets a static broker config, as in `server.properties`. [`start`](Self::start) fails if the name is unknown or
    /// if Kafka would reject the value.
    pub fn config(mut self, key: &str, value: &str) -> Self {
        self.configs.insert(key.to_owned(), value.to_owned());
        self
    }

    /// Adds a listener to every broker. Added listeners replace the default `PLAINTEXT` listener. The first listener
    /// uses the builder's ports unless it has its own, and [`Cluster::bootstrap_servers`] returns its addresses.
    pub fn listener(mut self, listener: Listener) -> Self {
        self.listeners.push(listener);
        self
    }

    /// Adds a SASL user for PLAIN, and for SCRAM unless the user already has a SCRAM credential. As in Kafka, you can
    /// also declare users in `sasl.jaas.config`, and create SCRAM users through the admin API.
    pub fn user(mut self, name: &str, password: &str) -> Self {
        self.users.insert(name.to_owned(), Secret(password.to_owned()));
        self
    }

    /// Sets how long a partition reassignment stays in progress before its new replicas join the ISR. Default: 300 ms.
    pub fn copy_time(mut self, time: Duration) -> Self {
        self.copy_time = time;
        self
    }

    /// Opens a Unix socket at `path`, through which other processes control the cluster with a
    /// [`remote::Client`](crate::remote::Client). Default: none, but [`serve`](crate::serve) always opens one.
    pub fn control_socket(mut self, path: impl AsRef<Path>) -> Self {
        self.control = Some(path.as_ref().to_owned());
        self
    }

    /// Starts the cluster on its own threads, and returns once every broker accepts requests, which takes milliseconds.
    /// The cluster stops when it is dropped. This method can also be called inside an async runtime.
    ///
    /// # Errors
    ///
    /// Fails if a port cannot be bound, the data directory cannot be used, or a config is invalid.
    pub fn start(self) -> Result<Cluster, Error> {
        let (started, ready) = mpsc::channel();
        let (stop, stopped) = oneshot::channel::<()>();
        let failed = started.clone();
        let run = move || {
            let ready = |running: &running::Running| {
                // `start` blocks until it receives this message.
                drop(started.send(Ok((Arc::clone(&running.shared), running.started.clone()))));
            };
            let until = async { drop(stopped.await) };
            if let Err(error) = running::run(&self, ready, until) {
                drop(failed.send(Err(error)));
            }
        };
        let thread = std::thread::Builder::new().name("kafka-cluster".to_owned()).spawn(run).map_err(Error::Threads)?;
        let ended = |_| Error::Threads(std::io::Error::other("the cluster thread exited before the cluster was ready"));
        let (shared, started) = ready.recv().map_err(ended)??;
        Ok(Cluster { shared, started, stop: Some(stop), thread: Some(thread) })
    }
}

impl fmt::Debug for Builder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Builder")
            .field("brokers", &self.brokers)
            .field("folder", &self.folder)
            .field("configs", &self.configs.keys())
            .field("listeners", &self.listeners)
            .finish_non_exhaustive()
    }
}

/// A cluster that runs inside this process. Dropping it stops every broker, closes the data directory cleanly, and
/// blocks until the ports are free.
///
/// ```
/// use topology_broker::{Cluster, Fault, FaultEffect, RequestFault};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let cluster = Cluster::builder().brokers(3).start()?;
/// // Any Kafka client can connect to these addresses.
/// let bootstrap_servers = cluster.bootstrap_servers();
/// assert_eq!(bootstrap_servers.split(',').count(), 3);
///
/// // Broker 2 stops, its partitions get new leaders, and it restarts on the same port.
/// cluster.broker(2).stop()?;
/// assert_eq!(cluster.status().brokers.iter().filter(|broker| broker.is_up()).count(), 2);
/// cluster.broker(2).start()?;
///
/// // The next two Produce requests fail, from any client.
/// let fails = FaultEffect::Fail { error: "NOT_ENOUGH_REPLICAS".to_owned() };
/// cluster.inject(Fault::Requests(RequestFault::api("Produce", fails).times(2)))?;
/// cluster.lift_all()?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Cluster {
    shared: Arc<Shared>,
    started: Started,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Cluster {
    /// Returns a builder for three brokers on free loopback ports, with all data in memory.
    pub fn builder() -> Builder {
        Builder {
            brokers: 3,
            port: None,
            ports: Vec::new(),
            folder: None,
            configs: BTreeMap::new(),
            listeners: Vec::new(),
            users: BTreeMap::new(),
            copy_time: Duration::from_millis(300),
            control: None,
        }
    }

    /// Returns the value for a client's `bootstrap.servers`: the address of every broker, comma-separated.
    pub fn bootstrap_servers(&self) -> String {
        self.started.bootstrap_servers()
    }

    /// Returns the bootstrap servers of the named listener, or an empty string if there is no such listener.
    pub fn bootstrap_servers_of(&self, listener: &str) -> String {
        let of = self.started.listeners.get(listener);
        of.map_or_default(|addresses| addresses.values().cloned().collect::<Vec<_>>().join(","))
    }

    /// Returns the `host:port` of each broker, by broker id.
    pub fn addresses(&self) -> &BTreeMap<i32, String> {
        &self.started.addresses
    }

    /// Returns the cluster's id, its addresses, and the result of log recovery at startup.
    pub fn started(&self) -> &Started {
        &self.started
    }

    /// Returns a handle to stop, freeze or isolate one broker. Broker ids start at 1.
    pub fn broker(&self, id: i32) -> BrokerHandle<'_> {
        BrokerHandle { shared: &self.shared, id }
    }

    /// Whether the cluster has stopped, which a client of the control socket can request.
    pub fn has_ended(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Returns the current status of the cluster.
    pub fn status(&self) -> Status {
        self.shared.status()
    }

    /// Activates a fault until it is lifted, and returns the fault's id.
    ///
    /// # Errors
    ///
    /// Fails if the fault names an unknown broker, API or error code, or is already active.
    pub fn inject(&self, fault: Fault) -> Result<u32, FaultError> {
        self.shared.fault(|machine| inject::inject(machine, fault))
    }

    /// Deactivates a fault.
    ///
    /// # Errors
    ///
    /// Fails if the fault is not active.
    pub fn lift(&self, fault: &Fault) -> Result<(), FaultError> {
        self.shared.fault(|machine| inject::lift(machine, fault))
    }

    /// Deactivates every fault. A shifted clock stays shifted.
    ///
    /// # Errors
    ///
    /// Fails if the metadata journal cannot be written.
    pub fn lift_all(&self) -> Result<(), FaultError> {
        self.shared.fault(inject::clear_all)
    }

    /// Returns the active faults.
    pub fn faults(&self) -> Vec<FaultInForce> {
        self.shared.with(|machine| machine.faults.list())
    }

    /// Moves the leadership of a partition to broker `to`, or by default to the next in-sync replica.
    ///
    /// # Errors
    ///
    /// Fails if the partition does not exist, or the broker is not a live in-sync replica.
    pub fn move_leader(&self, topic: &str, partition: i32, to: Option<i32>) -> Result<(), FaultError> {
        self.perform(Action::MoveLeader { topic: topic.to_owned(), partition, to })
    }

    /// Makes the coordinator of a group or transactional id discard its state and reload it from the internal topic.
    ///
    /// # Errors
    ///
    /// Fails if the metadata journal cannot be written.
    pub fn forget_coordinator(&self, coordinator: Coordinator, key: &str) -> Result<(), FaultError> {
        self.perform(Action::ForgetCoordinator { coordinator, key: key.to_owned() })
    }

    /// Advances the cluster's clock, which triggers retention, session timeouts and all other timers that become due.
    pub fn shift_clock(&self, by: Duration) {
        let millis = i64::try_from(by.as_millis()).unwrap_or(i64::MAX);
        self.shared.fault(|machine| machine.shift_clock(millis));
    }

    /// Runs retention and compaction now.
    ///
    /// # Errors
    ///
    /// Fails if a log cannot be written.
    pub fn clean(&self) -> Result<(), FaultError> {
        self.perform(Action::Clean)
    }

    /// Performs a one-time action.
    ///
    /// # Errors
    ///
    /// Fails if the action names an unknown partition or broker, or is impossible in the cluster's current state.
    pub fn perform(&self, action: Action) -> Result<(), FaultError> {
        self.shared.fault(|machine| inject::perform(machine, action))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        drop(self.stop.take());
        if let Some(thread) = self.thread.take() {
            // The panic hook has already reported a panic of the cluster thread.
            drop(thread.join());
        }
    }
}
