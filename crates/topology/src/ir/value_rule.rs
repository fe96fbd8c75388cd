//! The rules of policies that restrict a value: to a list, a range or a regular expression.

use regex_lite::Regex;

/// What a [`ValueRule`] restricts.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Property {
    /// A topic configuration, by its Kafka name.
    Config(String),
    /// An application setting of a service.
    Setting(String),
    /// The processing guarantee of a service.
    Guarantee,
    /// Where the group of a service starts.
    Start,
    /// The state store type of a processor.
    Store,
    /// What a service does after the last attempt.
    OnError,
    /// The container image of a service with a command.
    Image,
    /// The consumer group of a service.
    Group,
    /// The principal of a service or an ACL.
    Principal,
    /// The operation of an ACL.
    Operation,
    /// The resource type of an ACL.
    Resource,
    /// How an ACL matches names: `literal`, `prefixed` or `wildcard`.
    Pattern,
    /// The client address of an ACL.
    Host,
    /// The class of a connector.
    Class,
    /// The maximum number of tasks of a connector.
    Tasks,
    /// A key in the `config` of a connector.
    ConnectorConfig(String),
}

/// The values that a policy allows. A value must meet all conditions.
#[derive(Clone, Debug, Default)]
pub struct ValueRule {
    pub(crate) one_of: Option<Vec<String>>,
    pub(crate) excluded: Vec<String>,
    /// An anchored expression.
    pub(crate) matching: Option<Regex>,
    /// The lowest allowed number, with its text in the manifest.
    pub(crate) min: Option<(f64, String)>,
    /// The highest allowed number, with its text in the manifest.
    pub(crate) max: Option<(f64, String)>,
    /// Whether the manifest may leave the value unset.
    pub(crate) is_optional: bool,
}
