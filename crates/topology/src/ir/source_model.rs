//! Derives from the configuration of a source connector which topics it uses, and the shape of their records.
//!
//! Lint, ACLs, diagrams and `import` share this model. It has only what is certain: a name that depends on a variable, a
//! pattern or an unknown transformation is omitted, and the model is then incomplete.
//!
//! * [`names`]: the topics that a configuration names.
//! * [`transforms`]: what the transformations do to topics and records.
//! * [`declared`]: the topics of a manifest that these are.
//! * [`replication`]: the slot and the publication in PostgreSQL.

mod names;
mod transforms;
mod declared;
mod replication;

pub use replication::{publication, replication_slot};
use transforms::TransformChain;
pub(crate) use transforms::{ConnectShape, SourceRecords};

/// Returns the written value of a configuration key.
type Settings<'s, 'c> = &'s dyn Fn(&str) -> Option<&'c str>;

/// What the configuration of a source implies.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SourceModel {
    /// Its database, if it is a Debezium source for a known one.
    pub database: Option<DatabaseKind>,
    /// The plain names in its include list, such as `public.orders`.
    pub tables: Vec<String>,
    /// Its topics. Several tables can be routed to one name.
    pub topics: Vec<SourceTopic>,
    /// Whether it has no other topic.
    pub is_complete: bool,
    transforms: TransformChain,
}

/// A topic that a connector's configuration implies.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SourceTopic {
    /// Its name after all transformations.
    pub name: String,
    /// What it contains.
    pub role: SourceTopicRole,
    /// The configuration key that causes it, possibly by its default.
    pub setting: &'static str,
    /// The table whose changes it has.
    pub table: Option<String>,
    pub(crate) records: SourceRecords,
}

/// What a topic of a source contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SourceTopicRole {
    /// The changes of a table.
    Table,
    /// The records of a class that is not Debezium's.
    Records,
    /// Heartbeats, which move the offsets of an idle source.
    Heartbeat,
    /// DDL statements, for consumers.
    SchemaChanges,
    /// The schema history, which the source reads at each start.
    History,
    /// Requests to the source, such as for a snapshot.
    Signals,
    /// The progress of snapshots.
    Notifications,
    /// The boundaries of the database's transactions.
    Transactions,
    /// Its offsets, if it has an `offsets.storage.topic` of its own.
    Offsets,
    /// The results or the errors of Confluent's reporter, which sinks have too.
    Reports,
}

/// A database whose change events are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum DatabaseKind {
    /// PostgreSQL.
    PostgreSql,
    /// MySQL.
    MySql,
    /// MariaDB.
    MariaDb,
}

impl SourceModel {
    /// The model of a connector of this class. `setting` returns the written value of a configuration key.
    pub fn new<'c>(class: &str, setting: impl Fn(&str) -> Option<&'c str>) -> Self {
        let setting = |key: &str| setting(key).map(str::trim).filter(|value| !value.is_empty());
        let database = DatabaseKind::of_class(class);
        let transforms = TransformChain::new(&setting);
        let mut model = Self { database, tables: Vec::new(), topics: Vec::new(), is_complete: true, transforms };
        model.add_topics(class, &setting);
        model
    }

    /// The name of its first topic with this role.
    pub fn topic(&self, role: SourceTopicRole) -> Option<&str> {
        self.topics.iter().find(|topic| topic.role == role).map(|topic| topic.name.as_str())
    }

    /// Its [helper topics](SourceTopicRole::is_helper).
    pub fn helpers(&self) -> impl Iterator<Item = &SourceTopic> {
        self.topics.iter().filter(|topic| topic.role.is_helper())
    }

    /// Whether a transformation may change the topic of a record.
    pub(crate) fn may_route(&self) -> bool {
        self.transforms.may_route()
    }

    /// The change events in a topic of `writes`, also if a pattern selects its table.
    pub(crate) fn table_records(&self, name: &str) -> Option<SourceRecords> {
        self.database?;
        match self.topics.iter().find(|topic| topic.is_named(name)) {
            Some(topic) => (!topic.role.is_helper()).then(|| topic.records.clone()),
            None if self.is_complete => None,
            None => {
                let original = (!self.may_route()).then(|| name.to_owned());
                Some(self.transforms.follow(original, SourceTopicRole::Table)?.1)
            }
        }
    }
}

impl SourceTopic {
    /// Whether this is the topic `name`. Debezium matches the names of tables without regard to case.
    pub(crate) fn is_named(&self, name: &str) -> bool {
        self.name == name || (self.role == SourceTopicRole::Table && self.name.eq_ignore_ascii_case(name))
    }
}

impl SourceTopicRole {
    /// Whether the topic serves the connector's operation, and has none of the data that it copies.
    pub fn is_helper(self) -> bool {
        !matches!(self, Self::Table | Self::Records)
    }

    /// Whether a separate Kafka client uses the topic, so that no transformation and no converter applies.
    pub(crate) fn has_own_client(self) -> bool {
        matches!(self, Self::History | Self::Signals | Self::Offsets | Self::Reports)
    }

    /// The content of the topic, as a noun for messages.
    pub(crate) fn noun(self) -> &'static str {
        match self {
            Self::Table | Self::Records => "records",
            Self::Heartbeat => "heartbeats",
            Self::SchemaChanges => "schema changes",
            Self::History => "schema history",
            Self::Signals => "signals",
            Self::Notifications => "notifications",
            Self::Transactions => "transaction metadata",
            Self::Offsets => "offsets",
            Self::Reports => "reports",
        }
    }
}

impl DatabaseKind {
    /// Every kind.
    pub const ALL: &[Self] = &[Self::PostgreSql, Self::MySql, Self::MariaDb];

    /// The database of a connector class, or of an alias that a worker accepts for it.
    pub fn of_class(class: &str) -> Option<Self> {
        let name = class.rsplit('.').next()?;
        match name.strip_suffix("Connector").unwrap_or(name) {
            "Postgres" => Some(Self::PostgreSql),
            "MySql" => Some(Self::MySql),
            "MariaDb" => Some(Self::MariaDb),
            _ => None,
        }
    }

    /// The class of its Debezium source.
    pub fn class(self) -> &'static str {
        match self {
            Self::PostgreSql => "io.debezium.connector.postgresql.PostgresConnector",
            Self::MySql => "io.debezium.connector.mysql.MySqlConnector",
            Self::MariaDb => "io.debezium.connector.mariadb.MariaDbConnector",
        }
    }

    /// Its name in a manifest, which is also that of Debezium's package.
    pub fn keyword(self) -> &'static str {
        match self {
            Self::PostgreSql => "postgresql",
            Self::MySql => "mysql",
            Self::MariaDb => "mariadb",
        }
    }
}

/// The entries of a comma-separated value.
fn entries(list: Option<&str>) -> impl Iterator<Item = &str> {
    list.into_iter().flat_map(|list| list.split(',')).map(str::trim).filter(|entry| !entry.is_empty())
}

/// Whether a value is a plain name, without a placeholder or a pattern.
fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}
