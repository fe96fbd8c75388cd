//! Reads the environment variables that configure a service, and reports all problems together.
//!
//! Secrets never reach a log: the types that hold them do not print them. In reading order:
//!
//! * [`environment`]: parses and validates each variable.
//! * [`properties`]: variables that set a librdkafka property.
//! * [`log_filter`]: validates the log filter.
//! * [`suggest`]: suggestions for misspelt names.

mod environment;
mod log_filter;
pub(crate) mod suggest;
pub(crate) mod properties;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tracing_subscriber::EnvFilter;

use super::group_protocol::GroupProtocol;
use super::logging::LogFormat;
use super::token::HttpTokens;
use environment::Environment;

pub(crate) use crate::record::secret::Secret;
pub(crate) use crate::schema::registry::RegistrySettings;
pub(crate) use environment::duration;

#[derive(Debug)]
pub(crate) struct Settings {
    bootstrap_servers: String,
    registry: Option<RegistrySettings>,
    security: Security,
    kafka: BTreeMap<String, Secret>,
    reads_uncommitted: bool,
    http_listen: String,
    http_state: StateAccess,
    http_tokens: HttpTokens,
    instance: String,
    rejoin_within: Option<Duration>,
    stuck_after: Option<Duration>,
    on_gap: OnGap,
    auto_migrates: bool,
    write_format: WriteFormat,
    max_producer_delay: Option<Duration>,
    state_dir: Option<PathBuf>,
    state_memory: usize,
    log: String,
    log_format: LogFormat,
}

/// What a service does when input records were deleted before it read them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum OnGap {
    /// The service reports the gap and continues at the first remaining record.
    #[default]
    Warn,
    /// The service stops before the first record after the gap.
    Stop,
}

/// Which formats a processor writes to its repartition topics and changelogs. It writes no new ones if it starts on an
/// offset of an earlier release.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum WriteFormat {
    /// All formats, in each partition that no instance of an earlier release can read.
    #[default]
    Automatic,
    /// Only records that earlier releases can process.
    Plain,
}

/// Which clients may run interactive queries on a processor's state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum StateAccess {
    /// Only clients on this machine.
    #[default]
    Local,
    /// Any client that can reach the HTTP port. The address, if given, is advertised to other instances.
    On(Option<String>),
    /// Queries are disabled.
    Off,
}

impl StateAccess {
    /// Whether queries are allowed on a port bound to this address.
    pub(crate) fn is_open(&self, bound: SocketAddr) -> bool {
        match self {
            Self::Local => bound.ip().is_loopback(),
            Self::On(_) => true,
            Self::Off => false,
        }
    }
}

/// The security settings for broker connections, as librdkafka values.
#[derive(Debug, Default)]
pub(crate) struct Security {
    pub(crate) protocol: Option<String>,
    pub(crate) mechanism: Option<String>,
    pub(crate) username: Option<String>,
    pub(crate) password: Option<Secret>,
    pub(crate) credentials: auth::Credentials,
}

/// All problems found in the environment.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct SettingsError(Vec<Problem>);

impl SettingsError {
    pub(crate) fn add(&mut self, variable: &str, what: &str) {
        self.0.push(Problem { variable: variable.to_owned(), what: what.to_owned() });
    }

    pub(crate) fn extend(&mut self, others: Self) {
        self.0.extend(others.0);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[derive(Debug, PartialEq, Eq)]
struct Problem {
    variable: String,
    what: String,
}

impl fmt::Display for SettingsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the service's environment variables are not valid:")?;
        self.0.iter().try_for_each(|problem| write!(f, "\n  {}: {}", problem.variable, problem.what))
    }
}

impl std::error::Error for SettingsError {}

impl Settings {
    pub(crate) fn from_env() -> Result<Self, SettingsError> {
        Self::read(Environment::new(std::env::vars_os()))
    }

    /// Reads the settings from `variables`. Any unknown name in `explicit` is an error.
    pub(crate) fn of(variables: BTreeMap<OsString, OsString>, explicit: Vec<String>) -> Result<Self, SettingsError> {
        Self::read(Environment::new(variables.into_iter()).with_explicit(explicit))
    }

    fn read(mut env: Environment) -> Result<Self, SettingsError> {
        env.check_prefix();
        let mut kafka = env.kafka_properties();
        let isolation_level = kafka.remove("isolation.level");
        let settings = Self {
            bootstrap_servers: env.bootstrap_servers(),
            registry: env.registry(),
            security: env.security(&kafka),
            kafka,
            reads_uncommitted: isolation_level
                .is_some_and(|level| !level.reveal().eq_ignore_ascii_case("read_committed")),
            http_listen: env.http_listen(),
            http_state: env.http_state(),
            http_tokens: env.http_tokens(),
            instance: env.take("TOPOLOGY_INSTANCE").unwrap_or_else(|| "0".to_owned()),
            rejoin_within: env.rejoin_within(),
            stuck_after: env.stuck_after(),
            on_gap: env.on_gap(),
            auto_migrates: env.auto_migrates(),
            write_format: env.write_format(),
            max_producer_delay: env.max_producer_delay(),
            state_dir: env.take("TOPOLOGY_STATE_DIR").or(env.take("TOPOLOGY_STATE_FOLDER")).map(PathBuf::from),
            state_memory: env.state_memory(),
            log: env.log(),
            log_format: env.log_format(),
        };
        let mut problems = env.into_problems();
        problems.extend(GroupProtocol::conflicts(&settings).0);
        if problems.is_empty() { Ok(settings) } else { Err(SettingsError(problems)) }
    }

    /// The session timeout for static membership: how long the group reserves the partitions of an absent instance.
    /// `None` if they are reassigned immediately.
    pub(crate) fn rejoin_within(&self) -> Option<Duration> {
        self.rejoin_within
    }

    pub(crate) fn bootstrap_servers(&self) -> &str {
        &self.bootstrap_servers
    }

    pub(crate) fn registry(&self) -> Option<&RegistrySettings> {
        self.registry.as_ref()
    }

    pub(crate) fn security(&self) -> &Security {
        &self.security
    }

    /// librdkafka properties by name; their values can be secrets.
    pub(crate) fn kafka(&self) -> impl Iterator<Item = (&str, &str)> {
        self.kafka.iter().map(|(name, value)| (name.as_str(), value.reveal()))
    }

    /// Whether input topics are read with `read_uncommitted`. [`Self::kafka`] omits that property, because it must not
    /// apply to the readers of changelogs and of an outbox's journal.
    pub(crate) fn reads_uncommitted(&self) -> bool {
        self.reads_uncommitted
    }

    /// Refuses `read_uncommitted`, for a service that is exactly-once or has state.
    pub(crate) fn require_read_committed(&self) -> Result<(), SettingsError> {
        if !self.reads_uncommitted {
            return Ok(());
        }
        let what = "a service that is exactly-once or has state must not process records of aborted transactions; \
                    remove the variable";
        Err(SettingsError(vec![Problem {
            variable: "TOPOLOGY_KAFKA_ISOLATION_LEVEL".to_owned(),
            what: what.to_owned(),
        }]))
    }

    pub(crate) fn http_listen(&self) -> &str {
        &self.http_listen
    }

    pub(crate) fn http_state(&self) -> &StateAccess {
        &self.http_state
    }

    pub(crate) fn http_tokens(&self) -> &HttpTokens {
        &self.http_tokens
    }

    pub(crate) fn instance(&self) -> &str {
        &self.instance
    }

    /// How long a handler may process one record before it counts as stuck; `None` if the check is disabled.
    pub(crate) fn stuck_after(&self) -> Option<Duration> {
        self.stuck_after
    }

    pub(crate) fn auto_migrates(&self) -> bool {
        self.auto_migrates
    }

    pub(crate) fn on_gap(&self) -> OnGap {
        self.on_gap
    }

    pub(crate) fn write_format(&self) -> WriteFormat {
        self.write_format
    }

    /// Overrides the `max_producer_delay` of a processor.
    pub(crate) fn max_producer_delay(&self) -> Option<Duration> {
        self.max_producer_delay
    }

    /// The memory budget of the state stores on disk, in bytes.
    pub(crate) fn state_memory(&self) -> usize {
        self.state_memory
    }

    pub(crate) fn state_dir(&self) -> Option<&Path> {
        self.state_dir.as_deref()
    }

    /// The log filter. It has already been validated, so the fallback is unreachable.
    pub(crate) fn log_filter(&self) -> EnvFilter {
        EnvFilter::try_new(&self.log).unwrap_or_else(|_| EnvFilter::new("info"))
    }

    pub(crate) fn log_format(&self) -> LogFormat {
        self.log_format
    }
}

#[cfg(test)]
mod tests;
