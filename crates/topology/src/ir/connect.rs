//! The Kafka Connect cluster of an environment, and the names that its workers use on the Kafka cluster.

use std::collections::BTreeSet;
use std::num::NonZeroU32;
use std::time::Duration;

use indexmap::IndexMap;

use super::{ConfigEntry, Connector, DatabaseKind, Plugin, Topology, Workload};
use crate::name::PrincipalName;
use crate::source::{Location, Spanned};
use crate::template::Template;

/// The Connect cluster of an environment. It matters only if the environment has connectors.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Connect {
    /// The location of the key `connect`, if the environment has it.
    pub declared: Option<Location>,
    /// What supplies the workers.
    pub provider: ConnectProvider,
    /// The version of Apache Kafka of the workers that `up` starts or an export deploys, if declared.
    pub version: Option<Spanned<String>>,
    /// The container image of the workers. If it is set, the exports deploy them, and their ACLs are derived.
    pub image: Option<Spanned<String>>,
    /// The number of workers that an export deploys, if declared.
    pub workers: Option<Spanned<NonZeroU32>>,
    /// The CPU and memory of each worker that an export deploys.
    pub workload: Workload,
    /// The principal of the workers, if declared; see [`Topology::worker_principal`].
    pub principal: Option<Spanned<PrincipalName>>,
    /// Worker properties. For workers that run elsewhere, they only state the defaults, such as `value.converter`.
    pub config: IndexMap<String, ConfigEntry>,
}

/// What supplies the workers of an environment.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum ConnectProvider {
    /// One worker that `up` starts. The default on a local cluster.
    #[default]
    Local,
    /// Workers that run elsewhere. Their certificates and tokens are in [`Authentication`](super::Authentication).
    External {
        /// The base URL of their REST API, which may contain `${VARIABLE}`s.
        url: Spanned<String>,
        /// Basic authentication.
        credentials: Option<(Template, Template)>,
    },
    /// No workers. The default on an external cluster, and valid only without connectors.
    Absent,
}

impl Connect {
    /// The name of the local worker's process. No service of a manifest with connectors has this name.
    pub const PROCESS: &str = "connect";
}

impl Topology {
    /// The plugins of the connectors that exist in the selected environment.
    pub fn plugins(&self) -> BTreeSet<&Plugin> {
        self.existing_connectors().flat_map(|connector| &connector.plugins).map(|plugin| &plugin.value).collect()
    }

    /// The `group.id` of the workers that `up` starts or an export deploys.
    pub fn worker_group(&self) -> String {
        format!("{}-{}", self.prefixed_name(), Connect::PROCESS)
    }

    /// The topics in which those workers store configurations, offsets and statuses, in this order. The workers create them.
    pub fn worker_topics(&self) -> [String; 3] {
        ["configs", "offsets", "status"].map(|content| format!("{}-{content}", self.worker_group()))
    }

    /// The principal of the workers of the selected environment. Default: `User:<topology>-connect`.
    ///
    /// # Panics
    ///
    /// Never: the name of a topology always forms a valid principal.
    pub fn worker_principal(&self) -> PrincipalName {
        let by_default = || format!("User:{}-{}", self.name.value, Connect::PROCESS).parse();
        let named = self.selected_connect().and_then(|connect| Some(connect.principal.as_ref()?.value.clone()));
        named.unwrap_or_else(|| by_default().expect("letters, digits and `-` are allowed"))
    }

    /// Whether the workers write the records of every source in transactions. They must, if one source requires it.
    pub fn has_transactional_sources(&self) -> bool {
        self.worker_property("exactly.once.source.support") == Some("enabled")
            || self.existing_connectors().any(|connector| connector.setting("exactly.once.support") == Some("required"))
    }

    /// The `connect.version` of the selected environment. If it has neither that nor an `image`, the only version that the
    /// other environments declare.
    pub fn worker_image_version(&self) -> Option<&str> {
        let declared = self.environments.iter().filter_map(|environment| environment.connect.version.as_ref());
        let versions: BTreeSet<&str> = declared.map(|version| version.value.as_str()).collect();
        let own = self.selected_connect().and_then(|connect| Some(connect.version.as_ref()?.value.as_str()));
        let has_image = self.selected_connect().is_some_and(|connect| connect.image.is_some());
        own.or(versions.first().copied().filter(|_| versions.len() == 1 && !has_image))
    }

    /// The topic to which a source commits its offsets, as far as the manifest says.
    pub fn source_offset_topic(&self, source: &Connector) -> String {
        let [_, default, _] = self.worker_topics();
        let named = source.setting("offsets.storage.topic").or_else(|| self.worker_property("offset.storage.topic"));
        named.map_or(default, str::to_owned)
    }

    /// How long the offsets of a healthy source can stand still: three heartbeats and two commits, and at least a minute.
    /// `None` unless the source is known to send heartbeats while its database is idle.
    pub fn stall_timeout(&self, source: &Connector) -> Option<Duration> {
        const MINUTE: Duration = Duration::from_mins(1);
        let millis = |text: &str| text.trim().parse().ok().map(Duration::from_millis);
        let is_streaming = source.setting("snapshot.mode") != Some("initial_only");
        let mut heartbeat =
            millis(source.setting("heartbeat.interval.ms")?).filter(|it| is_streaming && !it.is_zero())?;
        if DatabaseKind::of_class(&source.class.value)? != DatabaseKind::PostgreSql {
            // Only an event of the binary log causes a heartbeat, and an idle server sends one in this interval.
            heartbeat = heartbeat.max(source.setting("connect.keep.alive.interval.ms").map_or(Some(MINUTE), millis)?);
        }
        let commit = self.worker_property("offset.flush.interval.ms").map_or(Some(MINUTE), millis)?;
        Some((heartbeat * 3 + commit * 2).max(MINUTE))
    }

    /// A worker property of the selected environment, as written.
    pub(crate) fn worker_property(&self, key: &str) -> Option<&str> {
        Some(self.selected_connect()?.config.get(key)?.value.value.written())
    }

    /// The `connect` of the selected environment; `None` if that environment overrides nothing, and so has the default.
    pub(crate) fn selected_connect(&self) -> Option<&Connect> {
        Some(&self.environments[self.selected?].connect)
    }
}
