//! Prepares a local Kafka Connect worker: its plugins, its configuration files and its process specification.
//!
//! The worker runs in distributed mode, as in production. It stores connectors and offsets in the cluster, so they
//! survive restarts and are purged with the cluster's data.

use std::collections::BTreeMap;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use worktree::Files;

use super::{jvm, port, properties, with_fingerprint, write};
pub use crate::distribution::plugin::{Artifact, Plugin};
use crate::distribution::plugin::{Installed, Installer};
use crate::distribution::{Distribution, KafkaVersion, Lookup};
use crate::folder::{EnvironmentFolder, create_folder};
use crate::proc::identity::RunId;
use crate::supervisor::{Kind, Probe, ProcessSpec, Restart};
use crate::{Error, Progress};

/// The default version of Apache Kafka for a worker. It works with all brokers that `up` can start.
pub const DEFAULT_VERSION: &str = "4.3.1";

/// The logging configuration in [`EnvironmentFolder::connect`].
pub const LOGGING_FILE: &str = "log4j2.properties";

const PROPERTIES_FILE: &str = "worker.properties";

/// The property that limits the variables of `${env:NAME}`. It is generated, unless the user sets it.
pub const ALLOWED_VARIABLES: &str = "config.providers.env.param.allowlist.pattern";

/// Kafka's own config providers, by their customary names.
const PROVIDERS: [(&str, &str); 3] =
    [("env", "EnvVarConfigProvider"), ("file", "FileConfigProvider"), ("directory", "DirectoryConfigProvider")];

/// Settings for a single worker that recovers quickly.
const SMALL_WORKER: &[(&str, &str)] = &[
    ("key.converter", "org.apache.kafka.connect.json.JsonConverter"),
    ("value.converter", "org.apache.kafka.connect.json.JsonConverter"),
    // The default of the brokers, which suits their number.
    ("config.storage.replication.factor", "-1"),
    ("offset.storage.replication.factor", "-1"),
    ("status.storage.replication.factor", "-1"),
    ("offset.storage.partitions", "1"),
    ("status.storage.partitions", "1"),
    // The lag of a sink is measured from its committed offsets, which are a minute old by default.
    ("offset.flush.interval.ms", "1000"),
    // After a crash, the groups wait for the sessions of the dead process, and the leader for its return.
    ("session.timeout.ms", "6000"),
    ("heartbeat.interval.ms", "2000"),
    ("consumer.session.timeout.ms", "6000"),
    ("consumer.heartbeat.interval.ms", "2000"),
    ("scheduled.rebalance.max.delay.ms", "0"),
];

/// At the level `info`, a worker prints configurations after their references to secrets are resolved.
const LOGGING: &str = "\
status=error
appender.stdout.type=Console
appender.stdout.name=stdout
appender.stdout.layout.type=PatternLayout
appender.stdout.layout.pattern=%d{ISO8601} %-5p %X{connector.context}%m (%c{1})%n%throwable
rootLogger.level=warn
rootLogger.appenderRef.stdout.ref=stdout
logger.connect.name=org.apache.kafka.connect.runtime.Connect
logger.connect.level=info
";

/// A worker to be run locally.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "its properties and variables may be secrets")]
pub struct WorkerSpec {
    /// The name of its process. Only one named `connect` is reported as a worker.
    pub name: String,
    /// The version of Apache Kafka.
    pub version: KafkaVersion,
    /// The brokers, in the format of `bootstrap.servers`.
    pub bootstrap_servers: String,
    /// The port of its REST API on 127.0.0.1.
    pub port: u16,
    /// Its `group.id`.
    pub group: String,
    /// Its topics for configurations, offsets and statuses.
    pub topics: [String; 3],
    /// Its plugins.
    pub plugins: Vec<Plugin>,
    /// Properties that override the defaults.
    pub config: BTreeMap<String, String>,
    /// The only environment variables that `${env:NAME}` can read.
    pub variables: BTreeMap<String, String>,
}

/// Whether every local worker has a config provider of this name.
pub fn has_provider(name: &str) -> bool {
    PROVIDERS.iter().any(|(known, _)| *known == name)
}

/// Whether a variable is among the [`WorkerSpec::variables`] of the worker that was last prepared for an environment.
pub fn has_variable(folder: &EnvironmentFolder, name: &str) -> bool {
    let properties = Files::NAMED.read_text(folder.connect().join(PROPERTIES_FILE));
    properties.is_ok_and(|text| text.contains(&properties::escaped(&quoted(name))))
}

/// Finds or downloads Apache Kafka and the plugins, writes the worker's files, and returns its process.
///
/// This is idempotent and fast when repeated. The working directory of the worker is that of the project.
///
/// # Errors
///
/// [`Error::Plugin`] if a plugin cannot be installed, and [`Error::Specification`] if `config` has a property that
/// follows from the other fields.
pub async fn prepare(
    spec: &WorkerSpec,
    (folder, lookup): (&EnvironmentFolder, &Lookup),
    run: &RunId,
    progress: Progress<'_>,
) -> Result<ProcessSpec, Error> {
    let fixed = fixed_settings(spec)?;
    let distribution = distribution(&spec.version, lookup, run, progress).await?;
    let (project, directory) = (folder.project_directory(), folder.connect());
    let relative = |path: &Path| path.strip_prefix(project).unwrap_or(path).to_string_lossy().into_owned();
    let installer = Installer { lookup, project, copies: &directory.join("plugins"), run, progress };
    create_folder(installer.copies)?;
    // The properties may contain secrets.
    let private = Permissions::from_mode(0o700);
    Files::NAMED.set_permissions(&directory, private).map_err(Error::file("protect", &directory))?;
    let mut plugins = Vec::new();
    for plugin in &spec.plugins {
        let installed = installer.install(plugin).await?;
        if relative(&installed.directory).contains(',') {
            let reason = format!("`plugin.path` cannot have the comma in `{}`", installed.directory.display());
            return Err(plugin.error(&reason, "set XDG_CACHE_HOME to a directory without a comma"));
        }
        plugins.push(installed);
    }
    remove_other_copies(installer.copies, &plugins)?;

    let mut settings = settings(spec, &plugins);
    let path: Vec<String> = plugins.iter().map(|plugin| relative(&plugin.directory)).collect();
    settings.extend((!path.is_empty()).then(|| ("plugin.path".to_owned(), path.join(","))));
    settings.extend(fixed);
    let (text, config, logging) =
        (properties::render(&settings), directory.join(PROPERTIES_FILE), directory.join(LOGGING_FILE));
    write(&config, &text)?;
    write(&logging, LOGGING)?;

    let mut process = ProcessSpec::new(&spec.name, Kind::Service, &distribution.java.program);
    process.restart = Restart::Always;
    process.args = jvm::worker(&distribution, &config, &relative(&logging));
    process.env.clone_from(&spec.variables);
    process.probe = Probe::Http { url: format!("http://127.0.0.1:{}/health", spec.port) };
    process.ports = vec![port("http", spec.port)];
    Ok(with_fingerprint(process, project, &format!("{text}{:?}", spec.variables)))
}

async fn distribution(
    version: &KafkaVersion,
    lookup: &Lookup,
    run: &RunId,
    progress: Progress<'_>,
) -> Result<Distribution, Error> {
    if version.major() < 4 {
        return Err(Error::Specification(format!(
            "a local Connect worker needs Apache Kafka 4 or later, not {version}"
        )));
    }
    let distribution = match Distribution::find_in(lookup, version, run, progress).await {
        // `KAFKA_HOME` may have the version of the brokers.
        Err(Error::KafkaHome { .. }) => {
            Distribution::find_in(&Lookup { kafka_home: None, ..lookup.clone() }, version, run, progress).await?
        }
        found => found?,
    };
    let runtime = format!("connect-runtime-{version}.jar");
    if distribution.jars.iter().any(|jar| jar.ends_with(&runtime)) {
        Ok(distribution)
    } else {
        Err(Error::Incomplete { version: version.to_string(), missing: runtime })
    }
}

/// The defaults, overridden by the user's properties.
fn settings(spec: &WorkerSpec, plugins: &[Installed]) -> BTreeMap<String, String> {
    let mut settings: BTreeMap<String, String> =
        SMALL_WORKER.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    // Scanning triples the time that a worker needs to start.
    let discovery = if plugins.iter().all(|plugin| plugin.has_manifests) { "service_load" } else { "hybrid_warn" };
    settings.insert("plugin.discovery".to_owned(), discovery.to_owned());
    for (name, class) in PROVIDERS {
        let class = format!("org.apache.kafka.common.config.provider.{class}");
        settings.insert(format!("config.providers.{name}.class"), class);
    }
    // Every local user can reach the REST API, and the worker inherits all variables of `up`.
    let allowed: Vec<String> = spec.variables.keys().map(|name| quoted(name)).collect();
    settings.insert(ALLOWED_VARIABLES.to_owned(), format!("({})", allowed.join("|")));
    settings.extend(spec.config.clone());
    let own = spec.config.get("config.providers").into_iter().flat_map(|names| names.split(',')).map(str::trim);
    let own = own.filter(|name| !name.is_empty() && !has_provider(name));
    let providers: Vec<&str> = PROVIDERS.iter().map(|(name, _)| *name).chain(own).collect();
    settings.insert("config.providers".to_owned(), providers.join(","));
    settings
}

/// A regular expression of Java that matches exactly this text.
fn quoted(text: &str) -> String {
    format!(r"\Q{text}\E")
}

/// The settings that the user cannot override.
fn fixed_settings(spec: &WorkerSpec) -> Result<BTreeMap<String, String>, Error> {
    let [configs, offsets, statuses] = spec.topics.clone();
    let settings = [
        ("bootstrap.servers", spec.bootstrap_servers.clone()),
        ("listeners", format!("http://127.0.0.1:{}", spec.port)),
        ("group.id", spec.group.clone()),
        ("config.storage.topic", configs),
        ("offset.storage.topic", offsets),
        ("status.storage.topic", statuses),
    ];
    let mut reserved = settings.iter().map(|(key, _)| *key).chain(["plugin.path"]);
    match reserved.find(|key| spec.config.contains_key(*key)) {
        Some(key) => {
            Err(Error::Specification(format!("`{key}` of a local worker is derived; remove it from `config`")))
        }
        None => Ok(settings.map(|(key, value)| (key.to_owned(), value)).into()),
    }
}

/// Deletes the copies of earlier builds of local plugins. A worker that still uses one is about to be restarted.
fn remove_other_copies(copies: &Path, plugins: &[Installed]) -> Result<(), Error> {
    let entries = Files::TRUSTED.list(copies).map_err(Error::file("read the directory", copies))?;
    let present = entries.iter().map(|entry| copies.join(&entry.name));
    let mut unused = present.filter(|copy: &PathBuf| plugins.iter().all(|plugin| plugin.directory != *copy));
    unused.try_for_each(|copy| Files::TRUSTED.remove_tree(&copy).map_err(Error::file("delete", &copy)))
}
