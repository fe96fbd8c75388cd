//! Policies: the rules that a platform team sets for topics, services, connectors, schemas, ACLs and included files.

use std::collections::BTreeSet;
use std::fmt;

use regex_lite::Regex;
use schema::compatibility::Level;

use super::{ConnectorId, InternalKind, Property, SchemaId, ServiceId, TopicId, ValueRule};
use crate::diagnostic::Severity;
use crate::kafka::acl::Operation;
use crate::source::{Location, Spanned};

/// A policy.
#[derive(Clone, Debug)]
pub struct Policy {
    /// Its name.
    pub name: Spanned<String>,
    /// Why it exists.
    pub reason: String,
    /// The severity of a violation. Default: error.
    pub severity: Severity,
    /// The indexes of the environments in which it applies; `None` for all.
    pub environments: Option<BTreeSet<usize>>,
    /// The rules for topics.
    pub topics: Option<PolicyRules>,
    /// The rules for services.
    pub services: Option<PolicyRules>,
    /// The rules for connectors.
    pub connectors: Option<PolicyRules>,
    /// The rules for schemas.
    pub schemas: Option<PolicyRules>,
    /// The rules for ACLs.
    pub(crate) acls: Option<PolicyRules>,
    /// The rules for ACLs apply only to those that allow one of these operations; empty for all ACLs.
    pub(crate) acl_operations: Vec<Operation>,
    /// The kinds of internal topic to which the rules for topics also apply; `None` if the policy does not name them.
    pub(crate) internal_topics: Option<Vec<InternalKind>>,
    /// The location of `boundaries: true`, which makes it a violation for an included file to cross its boundary.
    pub(crate) boundaries: Option<Location>,
    /// The declarations that need not follow it.
    pub exemptions: Vec<Exemption>,
}

/// The rules of a policy for one kind of declaration.
#[derive(Clone, Debug, Default)]
pub struct PolicyRules {
    /// The rules apply only to names that match this expression; `None` for all names.
    pub matching: Option<Spanned<Regex>>,
    /// The rules apply only to topics whose `cleanup.policy` includes this value; `None` for all topics.
    pub cleanup: Option<&'static str>,
    /// The constraints.
    pub constraints: Vec<Spanned<Constraint>>,
}

/// One rule of a policy.
#[derive(Clone, Debug)]
pub enum Constraint {
    /// The name must match this anchored expression.
    Name(Spanned<Regex>),
    /// This key must be present.
    Requires(Required),
    /// Bounds on the partition count of a topic.
    Partitions(Bounds),
    /// Bounds on the replication factor of a topic.
    ReplicationFactor(Bounds),
    /// Bounds on the retention of a topic, in milliseconds.
    Retention(Bounds),
    /// Bounds on a numeric topic configuration.
    Config(String, Bounds),
    /// Bounds on the number of instances of a service.
    Instances(Bounds),
    /// The allowed compatibility levels of a schema.
    Compatibility(Vec<Level>),
    /// The allowed values of a property.
    Value(Property, ValueRule),
}

/// A key that a policy can require.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Required {
    /// `owner`
    Owner,
    /// `doc`
    Doc,
    /// `protected: true`
    Protected,
}

/// An inclusive range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The lowest allowed value.
    pub min: Option<u64>,
    /// The highest allowed value.
    pub max: Option<u64>,
}

/// A declaration that need not follow a policy.
#[derive(Clone, Debug)]
pub struct Exemption {
    /// What is exempt.
    pub declaration: Spanned<Declaration>,
    /// The reason for the exemption.
    pub reason: String,
    /// The last day on which it is valid.
    pub until: Option<Spanned<Date>>,
}

/// Something that a policy can apply to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Declaration {
    /// A topic.
    Topic(TopicId),
    /// A service.
    Service(ServiceId),
    /// A schema.
    Schema(SchemaId),
    /// A principal, by its index among the principals that exemptions name.
    Principal(usize),
    /// A connector.
    Connector(ConnectorId),
}

/// A calendar day in UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Date(codec::Date);

impl Bounds {
    /// The value that stands for `forever`, and for Kafka's -1.
    pub const UNLIMITED: u64 = u64::MAX;

    /// Whether a value is in the range.
    pub fn contains(self, value: u64) -> bool {
        self.min.is_none_or(|min| value >= min) && self.max.is_none_or(|max| value <= max)
    }
}

impl Date {
    /// The day of a time in seconds since 1970; `None` after the year 9999.
    pub fn of_unix_time(seconds: i64) -> Option<Self> {
        /// The years -9999 to 9999, in days since 1970.
        const DAYS: std::ops::RangeInclusive<i32> = -4_371_587..=2_932_896;
        let day = i32::try_from(seconds.div_euclid(86_400)).ok()?;
        DAYS.contains(&day).then_some(Self(codec::Date(day)))
    }

    /// The number of days from `earlier` to this day.
    pub fn days_since(self, earlier: Self) -> i64 {
        i64::from(self.0.0 - earlier.0.0)
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
