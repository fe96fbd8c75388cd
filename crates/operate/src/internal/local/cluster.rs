//! Builds the process specifications of the brokers and the registry.

use std::collections::BTreeMap;
use std::time::Duration;

use launch::distribution::Distribution;
use launch::folder::EnvironmentFolder;
use launch::kafka::{self, ClusterSpec};
use launch::ports::PortPlan;
use launch::proc::identity::RunId;
use launch::supervisor::{Check, Port, Probe};
use launch::{Kind, ProcessSpec};
use provision::{Connection, connection};
use topology::internal::ir::{Cluster, Coordination, Environment, Registry, Topology};

use crate::failure::Failure;
use crate::internal::connect;
use crate::internal::local::{Endpoints, REGISTRY, embedded};
use crate::operations::processes::failed;

/// How long running brokers may take to discover each other.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The Apache Kafka cluster that `up` starts for an environment; `None` for any other provider.
pub(super) fn spec(environment: &Environment) -> Result<Option<ClusterSpec>, launch::Error> {
    let Cluster::Kafka(cluster) = &environment.cluster else {
        return Ok(None);
    };
    let coordination = match cluster.coordination.value {
        Coordination::Kraft => kafka::Coordination::Kraft,
        Coordination::Zookeeper => kafka::Coordination::ZooKeeper,
    };
    let brokers = u8::try_from(cluster.brokers.value.get()).unwrap_or(u8::MAX);
    let version = cluster.version.value.parse()?;
    Ok(Some(ClusterSpec { version, brokers, coordination, config: BTreeMap::new() }))
}

/// The authorizer config. Local clients are anonymous, and are super users.
fn authorizer(coordination: kafka::Coordination) -> BTreeMap<String, String> {
    let class = match coordination {
        kafka::Coordination::Kraft => "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        kafka::Coordination::ZooKeeper => "kafka.security.authorizer.AclAuthorizer",
    };
    let settings = [("authorizer.class.name", class), ("super.users", "User:ANONYMOUS")];
    settings.map(|(key, value)| (key.to_owned(), value.to_owned())).into()
}

/// The processes that services depend on, and their addresses.
#[derive(Clone, Debug)]
pub struct Infrastructure {
    pub processes: Vec<ProcessSpec>,
    pub endpoints: Endpoints,
}

/// Prepares the cluster, and builds the process specifications of the brokers and the registry. `progress` reports the
/// preparation of Apache Kafka.
pub async fn prepare(
    (topology, environment): (&Topology, &Environment),
    folder: &EnvironmentFolder,
    run: &RunId,
    ports: &PortPlan,
    progress: launch::Progress<'_>,
) -> Result<Infrastructure, Failure> {
    let mut processes = Vec::new();
    let mut bootstrap_servers = Vec::new();
    let cannot = |error: launch::Error| failed("Apache Kafka could not be prepared", &error);
    if let Some(mut spec) = spec(environment).map_err(cannot)? {
        if topology.access.is_some() {
            spec.config = authorizer(spec.coordination);
        }

        let distribution = Distribution::find(&spec.version, run, progress).await.map_err(cannot)?;
        let setup = kafka::Setup { folder, run, spec: &spec, distribution: &distribution, ports, progress };
        let cluster = kafka::prepare(&setup).await.map_err(cannot)?;
        bootstrap_servers = cluster.brokers().iter().map(|broker| broker.address.clone()).collect();
        processes = cluster.processes(|broker| probe(&broker.address));
    }
    match &environment.cluster {
        Cluster::Embedded(cluster) => {
            bootstrap_servers = embedded::addresses(cluster, ports);
            processes.push(embedded::process(cluster, folder, ports)?);
        }
        Cluster::Kafka(_) => {}
        Cluster::External(cluster) => bootstrap_servers = connection::bootstrap_servers(cluster, connect::lookup)?,
    }
    let registry_url = registry_url(environment, ports)?;
    let endpoints = Endpoints { bootstrap_servers, registry_url };
    if let (Registry::Local, Some(port)) = (&environment.registry, ports.get(REGISTRY)) {
        let brokers = processes.iter().filter(|process| process.kind == Kind::Broker);
        let depends_on = brokers.map(|process| process.name.clone()).collect();
        processes.push(registry_process(&endpoints.bootstrap_servers, port, depends_on)?);
    }
    Ok(Infrastructure { processes, endpoints })
}

/// A readiness probe that succeeds once the cluster reports a controller and one broker for each address. The
/// comma-separated `addresses` are also the probe's label.
pub(super) fn probe(addresses: &str) -> Probe {
    let servers: Vec<String> = addresses.split(',').map(str::to_owned).collect();
    let count = servers.len();
    let connection = Connection::local(servers, None);
    Probe::custom(addresses, move || {
        let connection = connection.clone();
        async move { provision::probe(&connection, count).await }
    })
}

/// Waits until every broker has discovered all the others, which happens shortly after each one is ready.
pub async fn wait_for_discovery(endpoints: &Endpoints) -> Result<(), Failure> {
    let connection = connect::local(endpoints);
    let deadline = tokio::time::Instant::now() + DISCOVERY_TIMEOUT;
    loop {
        match provision::probe(&connection, endpoints.bootstrap_servers.len()).await {
            Ok(()) => return Ok(()),
            Err(reason) if tokio::time::Instant::now() >= deadline => {
                return Err(Failure::environment(format!("the brokers do not form one cluster: {reason}"))
                    .help("`topology logs` shows the broker logs"));
            }
            Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

/// Recreates a broker's probe from its label, because a closure cannot be sent over the control socket.
pub fn rebuild_probe(label: &str) -> Option<Check> {
    match probe(label) {
        Probe::Custom(custom) => Some(custom.check),
        _ => None,
    }
}

fn registry_url(environment: &Environment, ports: &PortPlan) -> Result<Option<String>, Failure> {
    Ok(match &environment.registry {
        Registry::Local => ports.get(REGISTRY).map(|port| format!("http://127.0.0.1:{port}")),
        Registry::External { url, .. } => Some(connection::registry_url(url, connect::lookup)?),
        Registry::Absent => None,
    })
}

/// The path of this executable, which also runs the registry and the embedded cluster.
pub fn current_executable() -> Result<std::path::PathBuf, Failure> {
    std::env::current_exe()
        .map_err(|error| Failure::environment("the path of this executable could not be determined").because(&error))
}

fn registry_process(servers: &[String], port: u16, depends_on: Vec<String>) -> Result<ProcessSpec, Failure> {
    let program = current_executable()?;
    let listen = format!("127.0.0.1:{port}");
    let mut spec = ProcessSpec::new(REGISTRY, Kind::Registry, program);
    spec.args = ["registry", "serve", "--bootstrap-servers", &servers.join(","), "--listen", &listen]
        .map(str::to_owned)
        .to_vec();
    spec.env = BTreeMap::from([("NO_COLOR".to_owned(), "1".to_owned())]);
    spec.probe = Probe::Http { url: format!("http://{listen}/health/ready") };
    spec.ports = vec![Port { label: "http".to_owned(), number: port }];
    spec.depends_on = depends_on;
    spec.fingerprint = format!("{} {}", env!("CARGO_PKG_VERSION"), spec.args.join(" "));
    Ok(spec)
}
