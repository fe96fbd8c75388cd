//! Validated names, each with the rule that Kafka or Rust imposes.

#[doc(hidden)]
pub mod internal;

use std::fmt;
use std::str::FromStr;

use thiserror::Error;

/// Why a name is not valid. The message completes the phrase "it ...".
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0}")]
pub struct NameError(String);

macro_rules! name {
    ($(#[$doc:meta])* $name:ident, $check:expr) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(Box<str>);

        impl $name {
            /// The name as a string.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl FromStr for $name {
            type Err = NameError;

            fn from_str(text: &str) -> Result<Self, NameError> {
                let check: fn(&str) -> Result<(), NameError> = $check;
                check(text)?;
                Ok(Self(text.into()))
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&self.0)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = <std::borrow::Cow<'de, str> as serde::Deserialize>::deserialize(deserializer)?;
                text.parse().map_err(|error| {
                    serde::de::Error::custom(format_args!("{text:?} {error}"))
                })
            }
        }
    };
}

name! {
    /// The name of a Kafka topic: 1 to 249 characters from `[a-zA-Z0-9._-]`, not `.` or `..`
    /// (Kafka's `org.apache.kafka.common.internals.Topic`).
    TopicName, kafka_name
}
name! {
    /// The id of a consumer group: 1 to 249 characters from `[a-zA-Z0-9._-]`. Kafka allows other characters, but tools
    /// that print and match group ids do not handle them.
    GroupId, kafka_name
}

name! {
    /// The prefix of an environment's names on the cluster: 2 to 64 characters from `[a-zA-Z0-9._-]`. The first is a
    /// letter or a digit, and the last is a separator.
    NamePrefix, name_prefix
}

impl NamePrefix {
    /// A topic's name with this prefix. The length is not checked here; `lint` reports a name that is too long.
    pub(crate) fn topic(&self, name: &TopicName) -> TopicName {
        TopicName(format!("{self}{name}").into())
    }

    /// A connector's name with this prefix.
    pub(crate) fn connector(&self, name: &ConnectorName) -> ConnectorName {
        ConnectorName(format!("{self}{name}").into())
    }

    /// A group id with this prefix.
    pub(crate) fn group(&self, id: &GroupId) -> GroupId {
        GroupId(format!("{self}{id}").into())
    }
}

impl GroupId {
    /// The id of a group that another application has created, which may have any characters that clients can send.
    pub fn existing(id: &str) -> Option<Self> {
        (!id.is_empty() && !id.contains('\0')).then(|| Self(id.into()))
    }
}

name! {
    /// The name of a topology: 1 to 64 characters, a lower-case letter, then `[a-z0-9-]`; it prefixes crates and groups.
    TopologyName, crate_name
}
name! {
    /// The name of a producer, consumer or processor: 1 to 64 characters, a lower-case letter, then `[a-z0-9-]`;
    /// it names a crate, a process and a log file.
    ServiceName, crate_name
}
name! {
    /// The name of an environment, with the same rule as a [`ServiceName`].
    EnvironmentName, crate_name
}
name! {
    /// The name of a schema in the manifest: 1 to 249 characters from `[a-zA-Z0-9._-]`.
    SchemaName, kafka_name
}
name! {
    /// The name of a connector: 1 to 249 characters from `[a-zA-Z0-9._-]`, because it is part of a group id and of URLs.
    ConnectorName, kafka_name
}
name! {
    /// The name of a setting: a lower-case letter, then `[a-z0-9_]`; it names a field in Rust and a variable.
    SettingName, setting_name
}
name! {
    /// The name of a stage of a processor's flow: a lower-case letter, then `[a-z0-9_-]`; it names a Rust function.
    StageName, stage_name
}

name! {
    /// A principal: `User:` and 1 to 249 characters, without quotes or invisible characters. The wildcard `User:*` is
    /// not allowed.
    PrincipalName, principal_name
}
name! {
    /// A user name: the part of a [`PrincipalName`] after `User:`, with the same rule.
    UserName, user_name
}

fn refuse(reason: impl Into<String>) -> Result<(), NameError> {
    Err(NameError(reason.into()))
}

fn kafka_name(text: &str) -> Result<(), NameError> {
    if text.is_empty() {
        return refuse("is empty");
    }
    if text == "." || text == ".." {
        return refuse("may not be `.` or `..`");
    }
    if let Some(other) = text.chars().find(|c| !(c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'))) {
        return refuse(format!("has the character {other:?}; letters, digits, `.`, `_` and `-` are allowed"));
    }
    if text.len() > 249 {
        return refuse(format!("has {} characters; 249 are allowed", text.len()));
    }
    Ok(())
}

fn name_prefix(text: &str) -> Result<(), NameError> {
    if text.len() > 64 {
        return refuse(format!("has {} characters; 64 are allowed", text.chars().count()));
    }
    kafka_name(text)?;
    if !text.starts_with(|c: char| c.is_ascii_alphanumeric()) {
        return refuse("does not start with a letter or a digit");
    }
    if !text.ends_with(['.', '-', '_']) {
        return refuse(format!("does not end with a separator, as `{text}.` does"));
    }
    Ok(())
}

fn principal_name(text: &str) -> Result<(), NameError> {
    match text.strip_prefix("User:") {
        Some(name) => user_name(name),
        None => refuse("does not begin with `User:`"),
    }
}

fn user_name(name: &str) -> Result<(), NameError> {
    if name.trim().is_empty() {
        return refuse("has no name after `User:`");
    }
    if name == "*" {
        return refuse("is a wildcard that matches every user");
    }
    if let Some(other) = name.chars().find(|c| c.is_control() || matches!(c, '"' | '\'' | '`')) {
        return refuse(format!("has the character {other:?}"));
    }
    if name.trim() != name {
        return refuse("starts or ends with whitespace");
    }
    if name.chars().count() > 249 {
        return refuse(format!("names a user with {} characters; 249 are allowed", name.chars().count()));
    }
    Ok(())
}

fn crate_name(text: &str) -> Result<(), NameError> {
    lower_case_name(text, |c| c == '-')
}

fn setting_name(text: &str) -> Result<(), NameError> {
    lower_case_name(text, |c| c == '_')
}

fn stage_name(text: &str) -> Result<(), NameError> {
    lower_case_name(text, |c| c == '-' || c == '_')
}

fn lower_case_name(text: &str, is_separator: fn(char) -> bool) -> Result<(), NameError> {
    let Some(first) = text.chars().next() else {
        return refuse("is empty");
    };
    if !first.is_ascii_lowercase() {
        return refuse(format!("starts with {first:?}; it must start with a lower-case letter"));
    }
    let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || is_separator(c);
    if let Some(other) = text.chars().find(|c| !allowed(*c)) {
        return refuse(format!("has the character {other:?}; lower-case letters, digits and separators are allowed"));
    }
    if text.len() > 64 {
        return refuse(format!("has {} characters; 64 are allowed", text.len()));
    }
    Ok(())
}
