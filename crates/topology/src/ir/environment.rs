//! Environments: the clusters and registries that a topology can run on.

use std::num::NonZeroU32;
use std::sync::Arc;

use super::{Authentication, Connect, KubernetesSettings, Overrides, Setting, SettingKind};
use crate::kafka::SaslMechanism;
use crate::name::EnvironmentName;
use crate::platform::Platform;
use crate::secret::has_password;
use crate::source::{Location, Spanned};
use crate::template::Template;

/// A cluster and a registry that the topology can run on.
#[derive(Clone, Debug)]
pub struct Environment {
    /// Its name.
    pub name: EnvironmentName,
    /// The location of its name.
    pub declared: Location,
    /// The platform of the cluster, if declared.
    pub profile: Option<Spanned<Platform>>,
    /// The cluster.
    pub cluster: Cluster,
    /// The schema registry.
    pub registry: Registry,
    /// The Kafka Connect cluster.
    pub connect: Connect,
    /// The client certificates and tokens for the cluster and the registry.
    pub authentication: Authentication,
    /// The defaults for the workloads of the Kubernetes export.
    pub kubernetes: KubernetesSettings,
    /// The values of service settings in this environment.
    pub settings: Vec<EnvironmentSetting>,
    /// The topic and service values that this environment overrides.
    pub overrides: Arc<Overrides>,
}

/// The value of a service's setting in an environment.
#[derive(Clone, Debug, PartialEq)]
pub struct EnvironmentSetting {
    /// The name of the service, as it is written.
    pub service: String,
    /// The name of the setting, as it is written.
    pub setting: String,
    /// Its value.
    pub value: Template,
    /// The location of its name.
    pub declared: Location,
}

/// A Kafka cluster.
#[derive(Clone, Debug, PartialEq)]
pub enum Cluster {
    /// The embedded development cluster, which `up` starts as one process.
    Embedded(EmbeddedCluster),
    /// Apache Kafka on this machine, started by `up`.
    Kafka(KafkaCluster),
    /// An externally managed cluster.
    External(ExternalCluster),
}

/// The embedded cluster: one process that acts as all brokers, each in its own rack.
#[derive(Clone, Debug, PartialEq)]
pub struct EmbeddedCluster {
    /// The number of brokers. Default: 3.
    pub brokers: Spanned<NonZeroU32>,
    /// Whether its data is only in memory, and is lost when it stops. Default: false.
    pub ephemeral: bool,
}

/// Apache Kafka on this machine.
#[derive(Clone, Debug, PartialEq)]
pub struct KafkaCluster {
    /// The version, such as `4.3.1`.
    pub version: Spanned<String>,
    /// The number of brokers. Default: 3.
    pub brokers: Spanned<NonZeroU32>,
    /// The coordination mode. Default: KRaft.
    pub coordination: Spanned<Coordination>,
}

/// The coordination mode of a local cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coordination {
    /// A Raft quorum of the brokers themselves (KIP-500).
    Kraft,
    /// A ZooKeeper ensemble of three; Kafka 3.x only.
    Zookeeper,
}

/// An externally managed cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct ExternalCluster {
    /// `host:port` of at least one broker, as written: an entry may contain `${VARIABLE}`s.
    pub bootstrap_servers: Spanned<Vec<String>>,
    /// The security settings.
    pub security: Security,
    /// The number of brokers, if declared (`brokers`), for checking replication factors.
    pub brokers: Option<Spanned<NonZeroU32>>,
}

/// The security settings of clients.
#[derive(Clone, Debug, PartialEq)]
pub struct Security {
    /// `security.protocol`. Default: plaintext.
    pub protocol: SecurityProtocol,
    /// The SASL mechanism and credentials, if the mechanism uses a password. Tokens are in [`Environment::authentication`].
    pub sasl: Option<Sasl>,
    /// A PEM file of certificate authorities; the system's if absent. The path may contain `${VARIABLE}`s.
    pub ca_file: Option<String>,
}

/// Kafka's `security.protocol`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecurityProtocol {
    /// No encryption, no authentication.
    Plaintext,
    /// TLS.
    Ssl,
    /// SASL without encryption.
    SaslPlaintext,
    /// SASL over TLS.
    SaslSsl,
}

/// Kafka's `sasl.mechanism` and its credentials.
#[derive(Clone, Debug, PartialEq)]
pub struct Sasl {
    /// The mechanism.
    pub mechanism: SaslMechanism,
    /// The user name.
    pub username: Template,
    /// The password.
    pub password: Template,
}

/// A schema registry.
#[derive(Clone, Debug, PartialEq)]
pub enum Registry {
    /// The built-in registry, which `up` starts on the environment's cluster.
    Local,
    /// An externally managed registry.
    External {
        /// Its base URL, which may contain `${VARIABLE}`s. A user name and password in the URL are moved to
        /// `credentials`.
        url: Spanned<String>,
        /// Basic authentication.
        credentials: Option<(Template, Template)>,
    },
    /// No registry. Valid only if no record has a schema id.
    Absent,
}

impl EnvironmentSetting {
    /// Whether the value must never be shown: its setting is a secret, or it is a URL with a password.
    pub fn is_secret(&self, setting: &Setting) -> bool {
        setting.kind == SettingKind::Secret || has_password(self.value.written())
    }
}

impl ExternalCluster {
    /// Whether a string is `host:port`.
    pub fn is_address(text: &str) -> bool {
        text.rsplit_once(':')
            .is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0))
    }

    /// The bootstrap servers as one comma-separated string, which may contain variables.
    pub fn servers(&self) -> Template {
        Template::new(self.bootstrap_servers.value.join(","), self.bootstrap_servers.location)
    }
}

impl Registry {
    /// Whether a string is an HTTP or HTTPS URL.
    pub fn is_url(text: &str) -> bool {
        let host = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
        host.is_some_and(|host| !host.is_empty() && !host.starts_with('/'))
    }
}
