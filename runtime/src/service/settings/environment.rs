//! Parses and validates environment variables, and collects their problems.
//!
//! A variable that is never looked up is either unrelated or misspelt.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::time::Duration;

use auth::{Credentials, Server, Url};
use ureq::http::Uri;

use super::{
    OnGap, Problem, RegistrySettings, Secret, Security, StateAccess, WriteFormat, log_filter, properties, suggest,
};
use crate::schema::{key_version, prefix};
use crate::service::logging::LogFormat;
use crate::service::token::HttpTokens;

const PREFIX: &str = "TOPOLOGY_";
/// The prefix of variables that set a librdkafka property, in upper case and with underscores for dots.
const KAFKA_PREFIX: &str = "TOPOLOGY_KAFKA_";
/// The default time that a handler may process one record before it counts as stuck.
const DEFAULT_STUCK_AFTER: Duration = Duration::from_mins(1);

/// The unread variables, and the problems found so far.
#[derive(Default)]
pub(super) struct Environment {
    variables: BTreeMap<String, String>,
    /// The names of the variables that do not start with `TOPOLOGY_`, in case that prefix is misspelt.
    others: Vec<String>,
    /// The names looked up so far. After all settings are read, these are all known names.
    read_names: Vec<String>,
    /// The names that an application has set in code.
    explicit: Vec<String>,
    problems: Vec<Problem>,
}

impl Environment {
    pub(super) fn new(variables: impl Iterator<Item = (OsString, OsString)>) -> Self {
        let mut env = Self::default();
        for (name, value) in variables {
            let Ok(name) = name.into_string() else { continue };
            if name.starts_with(crate::service::own_settings::PREFIX) {
                // Read by `own_settings`.
            } else if !name.starts_with(PREFIX) {
                env.others.push(name);
            } else if let Ok(value) = value.into_string() {
                env.variables.insert(name, value);
            } else {
                env.problem(&name, "the value is not UTF-8");
            }
        }
        env
    }

    #[cfg(test)]
    pub(super) fn of(variables: &[(&str, &str)]) -> Self {
        Self::new(variables.iter().map(|(name, value)| (name.into(), value.into())))
    }

    /// Sets the names that are reported if they are unknown, even if they resemble no known name.
    pub(super) fn with_explicit(self, explicit: Vec<String>) -> Self {
        Self { explicit, ..self }
    }

    /// Returns all problems, including misspelt names.
    pub(super) fn into_problems(mut self) -> Vec<Problem> {
        let unread = std::mem::take(&mut self.variables).into_keys().chain(std::mem::take(&mut self.others));
        let read_names = std::mem::take(&mut self.read_names);
        let known: Vec<&str> = read_names.iter().map(String::as_str).collect();
        for name in unread.filter(|name| !read_names.contains(name)) {
            if let Some(suggest) = suggest::suggest(&name, &known, KAFKA_PREFIX) {
                self.problem(&name, format!("unknown variable; did you mean `{suggest}`?"));
            } else if self.explicit.contains(&name) {
                self.problem(&name, "unknown variable");
            }
        }
        self.problems
    }

    /// A variable's value; an empty one counts as not set, as in shells and Compose files.
    pub(super) fn take(&mut self, name: &str) -> Option<String> {
        self.read_names.push(name.to_owned());
        self.variables.get(name).filter(|value| !value.is_empty()).cloned()
    }

    fn problem(&mut self, variable: &str, what: impl Into<String>) {
        self.problems.push(Problem { variable: variable.to_owned(), what: what.into() });
    }

    pub(super) fn bootstrap_servers(&mut self) -> String {
        const SERVERS: &str = "TOPOLOGY_BOOTSTRAP_SERVERS";
        let Some(servers) = self.take(SERVERS) else {
            self.problem(SERVERS, "not set; expected the bootstrap brokers as host:port,...");
            return String::new();
        };
        if let Some(server) = servers.split(',').map(str::trim).find(|server| !is_server(server)) {
            self.problem(SERVERS, format!("expected host:port,..., found `{server}`"));
        }
        servers
    }

    pub(super) fn registry(&mut self) -> Option<RegistrySettings> {
        const URL: &str = "TOPOLOGY_SCHEMA_REGISTRY_URL";
        let username = self.take("TOPOLOGY_SCHEMA_REGISTRY_USERNAME");
        let password = self.take("TOPOLOGY_SCHEMA_REGISTRY_PASSWORD");
        let authentication = self.credentials(Server::Registry).unwrap_or_default();
        let written = Url::from(self.take(URL)?.as_str());
        let url = written.address().trim_end_matches('/').to_owned();
        if !(url.starts_with("http://") || url.starts_with("https://")) {
            self.problem(URL, "expected a URL that begins with http:// or https://");
        } else if url.parse::<Uri>().is_err() {
            self.problem(URL, "expected one URL, such as http://registry:8081");
        }
        if url.starts_with("https://") && !cfg!(feature = "tls") {
            self.problem(URL, "https needs the cargo feature `tls` of topology-runtime");
        }
        let login = username.map(|name| (name, password.unwrap_or_default())).or_else(|| written.reveal_login());
        let credentials = login.map(|(name, password)| (name, Secret::new(password)));
        if authentication.has_certificate() && url.starts_with("http://") {
            self.problem(URL, "a client certificate needs an https:// URL");
        }
        Some(RegistrySettings { url, credentials, authentication })
    }

    fn credentials(&mut self, server: Server) -> Option<Credentials> {
        Credentials::read(server, |name| self.take(name))
            .map_err(|error| self.problem(&error.variable, error.problem))
            .ok()
    }

    pub(super) fn security(&mut self, kafka: &BTreeMap<String, Secret>) -> Security {
        const PROTOCOL: &str = "TOPOLOGY_SECURITY_PROTOCOL";
        const MECHANISM: &str = "TOPOLOGY_SASL_MECHANISM";
        let credentials = self.credentials(Server::Brokers);
        // librdkafka can also obtain a token itself, through its `oauthbearer` properties.
        let lacks_token = credentials.as_ref().is_some_and(|read| !read.has_token())
            && !kafka.keys().any(|name| name.contains("oauthbearer"));
        let security = Security {
            protocol: self.take(PROTOCOL).map(|protocol| protocol.to_ascii_lowercase()),
            mechanism: self.take(MECHANISM).map(|mechanism| mechanism.to_ascii_uppercase()),
            username: self.take("TOPOLOGY_SASL_USERNAME"),
            password: self.take("TOPOLOGY_SASL_PASSWORD").map(Secret::new),
            credentials: credentials.unwrap_or_default(),
        };
        match security.protocol.as_deref() {
            None | Some("plaintext" | "ssl") if security.credentials.has_token() => {
                self.problem(PROTOCOL, "tokens are sent only with sasl_ssl or sasl_plaintext");
            }
            None | Some("plaintext" | "sasl_plaintext") if security.credentials.has_certificate() => {
                self.problem(PROTOCOL, "a client certificate is sent only with ssl or sasl_ssl");
            }
            None | Some("plaintext") => {}
            Some("ssl" | "sasl_plaintext" | "sasl_ssl") if cfg!(feature = "tls") => {}
            Some(protocol @ ("ssl" | "sasl_plaintext" | "sasl_ssl")) => {
                self.problem(PROTOCOL, format!("`{protocol}` needs the cargo feature `tls` of topology-runtime"));
            }
            Some(other) => {
                self.problem(PROTOCOL, format!("expected plaintext, ssl, sasl_plaintext or sasl_ssl, found `{other}`"));
            }
        }
        match security.mechanism.as_deref() {
            Some("OAUTHBEARER")
                if lacks_token && security.protocol.as_ref().is_some_and(|it| it.starts_with("sasl")) =>
            {
                self.problem(
                    MECHANISM,
                    "`OAUTHBEARER` needs TOPOLOGY_OAUTH_TOKEN_ENDPOINT, _TOKEN_FILE, _TOKEN_COMMAND or _TOKEN",
                );
            }
            Some("GSSAPI") if properties::fault("builtin.features", "sasl_gssapi").is_some() => {
                self.problem(MECHANISM, "this build of librdkafka has no Kerberos (`GSSAPI`); use SCRAM, OAUTHBEARER or a client certificate");
            }
            None
            | Some(
                "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512" | "OAUTHBEARER" | "AWS_MSK_IAM" | "AWS-MSK-IAM" | "GSSAPI",
            ) => {}
            Some(other) => {
                self.problem(
                    MECHANISM,
                    format!(
                        "expected OAUTHBEARER, AWS_MSK_IAM, PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, found `{other}`"
                    ),
                );
            }
        }
        security
    }

    /// Checks the variables that [`prefix`] and [`key_version`] have read from the process. Must run before [`Self::kafka_properties`].
    pub(super) fn check_prefix(&mut self) {
        const MISTAKEN: &str = "TOPOLOGY_PREFIX";
        if self.variables.remove(MISTAKEN).is_some_and(|value| !value.is_empty()) {
            self.problem(MISTAKEN, format!("unknown variable; did you mean `{}`?", prefix::PREFIX_VARIABLE));
        }
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        let given = [
            (prefix::PREFIX_VARIABLE, self.variables.remove(prefix::PREFIX_VARIABLE), &*prefix::PREFIX),
            (prefix::UNPREFIXED_VARIABLE, self.take(prefix::UNPREFIXED_VARIABLE), &*prefix::UNPREFIXED),
            (key_version::VARIABLE, self.take(key_version::VARIABLE), &*key_version::OVERRIDES),
        ];
        for (variable, value, applied) in given {
            let Some(value) = value else { continue };
            if variable == prefix::PREFIX_VARIABLE && !value.chars().all(is_allowed) {
                self.problem(variable, format!("expected letters, digits, `.`, `_` and `-`, found `{value}`"));
            } else if variable == key_version::VARIABLE && key_version::parse(&value).is_none() {
                self.problem(
                    variable,
                    format!("expected topics with versions, as in `guests=2,rooms=1`, found `{value}`"),
                );
            } else if value != *applied {
                self.problem(
                    variable,
                    "applies to all services of a process; set it in the environment of the process",
                );
            }
        }
    }

    /// The librdkafka properties, by canonical name.
    pub(super) fn kafka_properties(&mut self) -> BTreeMap<String, Secret> {
        let names: Vec<String> = self.variables.keys().filter(|name| name.starts_with(KAFKA_PREFIX)).cloned().collect();
        let mut properties: BTreeMap<String, (Secret, String)> = BTreeMap::new();
        for variable in names {
            let written = variable[KAFKA_PREFIX.len()..].to_ascii_lowercase().replace('_', ".");
            let Some(value) = self.variables.remove(&variable).filter(|value| !value.is_empty()) else { continue };
            let property = properties::canonical(&written);
            if let Some(why) = properties::refusal(property, &value) {
                self.problem(&variable, format!("`{written}` cannot be changed: {why}"));
            } else if let Some(why) = properties::fault(&written, &value) {
                self.problem(&variable, why);
            } else if let Some((_, other)) = properties.get(property) {
                let what = format!("sets the same property as {other} (`{property}`); set only one of them");
                self.problem(&variable, what);
            } else {
                properties.insert(property.to_owned(), (Secret::new(value), variable));
            }
        }
        properties.into_iter().map(|(property, (value, _))| (property, value)).collect()
    }

    pub(super) fn http_listen(&mut self) -> String {
        const LISTEN: &str = "TOPOLOGY_HTTP_LISTEN";
        let listen = self.take(LISTEN).unwrap_or_else(|| "127.0.0.1:0".to_owned());
        let port = listen.rsplit_once(':').map(|(_, port)| port);
        if port.is_none_or(|port| port.parse::<u16>().is_err()) {
            self.problem(LISTEN, format!("expected host:port, found `{listen}`"));
        }
        listen
    }

    pub(super) fn http_state(&mut self) -> StateAccess {
        const STATE: &str = "TOPOLOGY_HTTP_STATE";
        match self.take(STATE) {
            None => StateAccess::Local,
            Some(text) if text == "on" => StateAccess::On(None),
            Some(text) if text == "off" => StateAccess::Off,
            Some(text) => {
                if text.rsplit_once(':').is_none_or(|(host, port)| host.is_empty() || port.parse::<u16>().is_err()) {
                    self.problem(STATE, format!("expected on, off or host:port, found `{text}`"));
                }
                StateAccess::On(Some(text))
            }
        }
    }

    /// Unlike other variables, this one must not be empty: an empty Kubernetes Secret must not disable authentication.
    pub(super) fn http_tokens(&mut self) -> HttpTokens {
        const TOKEN: &str = "TOPOLOGY_HTTP_TOKEN";
        self.read_names.push(TOKEN.to_owned());
        let Some(list) = self.variables.remove(TOKEN) else { return HttpTokens::default() };
        HttpTokens::parse(&list).map_err(|expected| self.problem(TOKEN, expected)).unwrap_or_default()
    }

    pub(super) fn rejoin_within(&mut self) -> Option<Duration> {
        const WITHIN: &str = "TOPOLOGY_REJOIN_WITHIN";
        // The range of session timeouts that brokers accept by default.
        let possible = Duration::from_secs(6)..=Duration::from_mins(30);
        let text = self.take(WITHIN)?;
        let time = duration(&text).filter(|time| possible.contains(time));
        if time.is_none() {
            self.problem(WITHIN, format!("expected a duration from 6s to 30m, such as 2m, found `{text}`"));
        }
        time
    }

    pub(super) fn max_producer_delay(&mut self) -> Option<Duration> {
        const DELAY: &str = "TOPOLOGY_MAX_PRODUCER_DELAY";
        let text = self.take(DELAY)?;
        let time = duration(&text).filter(|time| (Duration::from_millis(1)..=Duration::from_hours(1)).contains(time));
        if time.is_none() {
            self.problem(DELAY, format!("expected a duration from 1ms to 1h, such as 10s, found `{text}`"));
        }
        time
    }

    pub(super) fn stuck_after(&mut self) -> Option<Duration> {
        const AFTER: &str = "TOPOLOGY_STUCK_AFTER";
        match self.take(AFTER).as_deref() {
            None => Some(DEFAULT_STUCK_AFTER),
            Some("off") => None,
            Some(text) => {
                let time = duration(text);
                if time.is_none() {
                    self.problem(AFTER, format!("expected a duration such as 90s or 5m, or off, found `{text}`"));
                }
                time
            }
        }
    }

    pub(super) fn state_memory(&mut self) -> usize {
        const MEMORY: &str = "TOPOLOGY_STATE_MEMORY";
        const DEFAULT: usize = 128 << 20;
        let Some(text) = self.take(MEMORY) else { return DEFAULT };
        let bytes = [("MiB", 1 << 20), ("GiB", 1 << 30)]
            .into_iter()
            .find_map(|(unit, size)| text.strip_suffix(unit)?.parse::<usize>().ok()?.checked_mul(size));
        bytes.filter(|bytes| *bytes > 0).unwrap_or_else(|| {
            self.problem(MEMORY, format!("expected a size of at least 1MiB, such as 512MiB or 2GiB, found `{text}`"));
            DEFAULT
        })
    }

    pub(super) fn write_format(&mut self) -> WriteFormat {
        const FORMAT: &str = "TOPOLOGY_WRITE_FORMAT";
        match self.take(FORMAT).map(|text| text.to_ascii_lowercase()).as_deref() {
            None | Some("auto") => WriteFormat::Automatic,
            Some("plain") => WriteFormat::Plain,
            Some(other) => {
                self.problem(FORMAT, format!("expected auto or plain, found `{other}`"));
                WriteFormat::Automatic
            }
        }
    }

    pub(super) fn auto_migrates(&mut self) -> bool {
        const AUTO_MIGRATE: &str = "TOPOLOGY_AUTO_MIGRATE";
        let value = self.take(AUTO_MIGRATE).unwrap_or_default().to_ascii_lowercase();
        if !matches!(value.as_str(), "" | "on" | "off") {
            self.problem(AUTO_MIGRATE, format!("expected on or off, found `{value}`"));
        }
        value == "on"
    }

    pub(super) fn on_gap(&mut self) -> OnGap {
        const ON_GAP: &str = "TOPOLOGY_ON_GAP";
        match self.take(ON_GAP).map(|text| text.to_ascii_lowercase()).as_deref() {
            None | Some("warn") => OnGap::Warn,
            Some("stop") => OnGap::Stop,
            Some(other) => {
                self.problem(ON_GAP, format!("expected warn or stop, found `{other}`"));
                OnGap::Warn
            }
        }
    }

    pub(super) fn log(&mut self) -> String {
        const LOG: &str = "TOPOLOGY_LOG";
        let log = self.take(LOG).unwrap_or_else(|| "info".to_owned());
        if let Some(why) = log_filter::fault(&log) {
            self.problem(LOG, why);
        }
        log
    }

    pub(super) fn log_format(&mut self) -> LogFormat {
        const FORMAT: &str = "TOPOLOGY_LOG_FORMAT";
        match self.take(FORMAT).as_deref() {
            None | Some("text") => LogFormat::Text,
            Some("json") => LogFormat::Json,
            Some(other) => {
                self.problem(FORMAT, format!("expected text or json, found `{other}`"));
                LogFormat::Text
            }
        }
    }
}

/// Whether `text` is a broker address for librdkafka: a host, with an optional protocol and port.
fn is_server(text: &str) -> bool {
    let address = text.split_once("://").map_or(text, |(_, address)| address);
    let (host, port) = match address.rsplit_once(':') {
        // An IPv6 address has a port only if the address is in brackets.
        Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, Some(port)),
        _ => (address, None),
    };
    !host.is_empty() && !host.contains(char::is_whitespace) && port.is_none_or(|port| port.parse::<u16>().is_ok())
}

/// Parses a duration in the manifest's syntax, such as `1h30m`. Zero is rejected.
pub(crate) fn duration(text: &str) -> Option<Duration> {
    topology_codec::duration::parse(text).ok().filter(|duration| !duration.is_zero())
}
