//! Reads a service's custom settings from `TOPOLOGY_SETTING_<NAME>`, or from the file named by
//! `TOPOLOGY_SETTING_<NAME>_FILE`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::process::ExitCode;
use std::time::Duration;

use super::embed::{Config, Error};
use super::settings::{Secret, Settings, SettingsError, duration};
use crate::service;

pub(crate) const PREFIX: &str = "TOPOLOGY_SETTING_";

/// The unread settings, and the problems found so far.
#[derive(Debug)]
pub struct OwnSettings {
    variables: BTreeMap<String, Secret>,
    problems: SettingsError,
}

/// A type that a setting can have. Implemented for the types that generated code uses.
pub trait Value: Sized {
    /// Parses a value, or returns a description of what was expected.
    #[doc(hidden)]
    fn parse(text: String) -> Result<Self, &'static str>;

    /// A placeholder for a missing or unparsable value. The service does not start in that case.
    #[doc(hidden)]
    fn absent() -> Self;
}

macro_rules! values {
    ($($type:ty: $parse:expr, $absent:expr;)*) => {$(
        impl Value for $type {
            fn parse(text: String) -> Result<Self, &'static str> {
                let parse: fn(String) -> Result<Self, &'static str> = $parse;
                parse(text)
            }

            fn absent() -> Self {
                $absent
            }
        }
    )*};
}

values! {
    String: Ok, String::new();
    i64: |text| text.trim().parse().map_err(|_| "an integer"), 0;
    f64: |text| text.trim().parse().map_err(|_| "a number"), 0.0;
    bool: |text| text.trim().parse().map_err(|_| "`true` or `false`"), false;
    Duration: |text| duration(text.trim()).ok_or("a duration such as `30s`"), Duration::ZERO;
    Secret: |text| Ok(Secret::new(text)), Secret::new(String::new());
}

impl OwnSettings {
    fn of(variables: impl Iterator<Item = (String, String)>) -> Self {
        let own = variables.filter_map(|(name, value)| Some((name.strip_prefix(PREFIX)?.to_owned(), value)));
        let own = own.filter(|(_, value)| !value.is_empty()).map(|(name, value)| (name, Secret::new(value)));
        Self { variables: own.collect(), problems: SettingsError::default() }
    }

    /// Reads a setting from its variable or its file, or else uses the default.
    pub fn take<T: Value>(&mut self, name: &str, default: Option<&str>) -> T {
        let upper = name.to_uppercase();
        let mut remove = |name: &str| self.variables.remove(name).map(|value| value.reveal().to_owned());
        let (variable, file) = (remove(&upper), remove(&format!("{upper}_FILE")));
        let text = match (variable, file) {
            (Some(_), Some(_)) => {
                self.problems.add(&format!("{PREFIX}{upper}"), "set together with its `_FILE` variable; set only one");
                return T::absent();
            }
            (None, Some(path)) => match std::fs::read_to_string(&path) {
                // A trailing newline is not part of the value.
                Ok(text) => Some(text.trim_end_matches(['\r', '\n']).to_owned()),
                Err(error) => {
                    self.problems.add(&format!("{PREFIX}{upper}_FILE"), &format!("cannot read `{path}`: {error}"));
                    return T::absent();
                }
            },
            (variable, None) => variable.or_else(|| default.map(str::to_owned)),
        };
        let Some(text) = text else {
            self.problems.add(&format!("{PREFIX}{upper}"), "not set, and the setting has no default");
            return T::absent();
        };
        T::parse(text).unwrap_or_else(|expected| {
            // Do not repeat the value, which may be a secret.
            self.problems.add(&format!("{PREFIX}{upper}"), &format!("expected {expected}"));
            T::absent()
        })
    }

    fn into_problems(mut self) -> SettingsError {
        for name in self.variables.into_keys() {
            self.problems.add(&format!("{PREFIX}{name}"), "the service has no such setting");
        }
        self.problems
    }
}

/// Reads the settings and runs the service with them, or reports the problems in the environment.
#[doc(hidden)]
pub fn read<S>(settings: impl FnOnce(&mut OwnSettings) -> S, run: impl FnOnce(S) -> ExitCode) -> ExitCode {
    let mut own = OwnSettings::of(std::env::vars_os().filter_map(as_strings));
    let settings = settings(&mut own);
    let mut problems = own.into_problems();
    if problems.is_empty() {
        return run(settings);
    }
    // Also report the problems with the runtime's variables, so that all can be fixed in one pass.
    if let Err(others) = Settings::from_env() {
        problems.extend(others);
    }
    service::failed(&problems.into())
}

/// Reads the settings of an embedded service. Unknown settings are ignored: they may belong to other services.
#[doc(hidden)]
pub fn from_config<S>(config: &Config, settings: impl FnOnce(&mut OwnSettings) -> S) -> Result<S, Error> {
    let mut own = OwnSettings::of(config.variables.clone().into_iter().filter_map(as_strings));
    let settings = settings(&mut own);
    if own.problems.is_empty() { Ok(settings) } else { Err(Error::of(&own.problems.into())) }
}

fn as_strings((name, value): (OsString, OsString)) -> Option<(String, String)> {
    Some((name.into_string().ok()?, value.into_string().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn own(variables: &[(&str, &str)]) -> OwnSettings {
        OwnSettings::of(variables.iter().map(|(name, value)| (format!("{PREFIX}{name}"), (*value).to_owned())))
    }

    #[test]
    fn reads_variables_files_and_defaults() {
        let folder = std::env::temp_dir().join(format!("own-settings-{}", std::process::id()));
        std::fs::write(&folder, "hush\r\n").unwrap();
        let mut own = own(&[("RATE", "5"), ("KEY_FILE", folder.to_str().unwrap())]);
        assert_eq!(own.take::<i64>("rate", Some("10")), 5);
        assert_eq!(own.take::<Secret>("key", None).reveal(), "hush");
        assert_eq!(own.take::<Duration>("pause", Some("30s")), Duration::from_secs(30));
        assert!(own.into_problems().is_empty());
        std::fs::remove_file(folder).unwrap();
    }

    #[test]
    fn reports_all_problems_without_their_values() {
        let mut own =
            own(&[("RATE", "hush"), ("RTAE", "5"), ("KEY_FILE", "/nowhere"), ("BOTH", "a"), ("BOTH_FILE", "b")]);
        assert!(!format!("{own:?}").contains("hush"));
        own.take::<i64>("rate", Some("10"));
        own.take::<Secret>("key", None);
        own.take::<String>("host", None);
        own.take::<String>("both", None);
        let text = own.into_problems().to_string();
        for expected in [
            "RATE: expected an integer",
            "KEY_FILE: cannot read",
            "HOST: not set",
            "BOTH: set together",
            "RTAE: the service has no such setting",
        ] {
            assert!(text.contains(&format!("{PREFIX}{expected}")), "{expected}: {text}");
        }
        assert!(!text.contains("hush"), "{text}");
    }
}
