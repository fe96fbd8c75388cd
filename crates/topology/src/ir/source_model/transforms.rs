//! Follows the records of one topic through the transformations of a source.

use regex_lite::Regex;

use super::{Settings, SourceTopicRole as Role, entries, is_name};
use crate::internal::ir::Side;

/// The records of a topic, as the converters get them.
#[derive(Clone, Debug, Default)]
pub(crate) struct SourceRecords {
    pub(crate) key: ConnectShape,
    pub(crate) value: ConnectShape,
    /// The transformation that turns a deletion into a null with a schema, which is not a tombstone for every converter.
    pub(crate) null_deletions: Option<String>,
    /// The transformations that need a field which these records lack.
    pub(crate) failures: Vec<String>,
    /// Whether they come from an outbox table, which has only inserts.
    pub(crate) is_outbox: bool,
}

/// The shape of a key or a value inside a worker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ConnectShape {
    #[default]
    Unknown,
    /// A structure of columns: a primary key or a row.
    Columns,
    /// One column.
    Column,
    /// A change event, with `before`, `after` and `op`.
    Envelope,
    /// A structure of a helper topic, with these fields.
    Helper(&'static [&'static str]),
}

#[derive(Clone, Debug)]
pub(super) struct TransformChain(Vec<Transform>);

#[derive(Clone, Debug)]
struct Transform {
    alias: String,
    condition: TransformCondition,
    effect: TransformEffect,
}

#[derive(Clone, Debug)]
enum TransformCondition {
    Always,
    Topic { pattern: Regex, is_negated: bool },
    Unknown,
}

#[derive(Clone, Debug)]
enum TransformEffect {
    /// Keeps the topic and both shapes.
    Neutral,
    Filter,
    /// Changes the topic; `None` if the result cannot be derived.
    Route(Option<TopicRouter>),
    /// `ExtractNewRecordState`.
    Unwrap {
        has_null_deletions: bool,
        routes: bool,
    },
    /// The outbox router, which changes only change events.
    Outbox,
    Extract(Side, String),
    ValueToKey(String),
    /// Changes the shape of one side in a way that is not followed.
    Reshape(Side),
    Unknown,
}

#[derive(Clone, Debug)]
struct TopicRouter {
    whole: Regex,
    part: Regex,
    replacement: String,
}

impl TransformChain {
    pub(super) fn new(setting: Settings<'_, '_>) -> Self {
        let transforms = entries(setting("transforms")).map(|alias| {
            let own = |name: &str| setting(&format!("transforms.{alias}.{name}"));
            let condition = own("predicate").map_or(TransformCondition::Always, |predicate| {
                topic_condition(predicate, own("negate"), setting).unwrap_or(TransformCondition::Unknown)
            });
            Transform { alias: alias.to_owned(), condition, effect: effect(&own) }
        });
        Self(transforms.collect())
    }

    pub(super) fn may_route(&self) -> bool {
        self.0.iter().any(|transform| transform.effect.routes(Role::Table))
    }

    /// The final topic of records, if it is known, and their shape. `None` if they are all dropped.
    pub(super) fn follow(&self, mut topic: Option<String>, role: Role) -> Option<(Option<String>, SourceRecords)> {
        let mut records = SourceRecords::of(role);
        for transform in &self.0 {
            let applies = match &transform.condition {
                TransformCondition::Always => Some(true),
                TransformCondition::Topic { pattern, is_negated } => {
                    topic.as_ref().map(|topic| pattern.is_match(topic) != *is_negated)
                }
                TransformCondition::Unknown => None,
            };
            match (applies, &transform.effect) {
                (Some(false), _) => {}
                (Some(true), TransformEffect::Filter) => return None,
                (Some(true), TransformEffect::Route(Some(router))) => topic = topic.and_then(|it| router.route(it)),
                (_, effect) => {
                    let changed = records.clone().after(transform);
                    records = if applies.is_some() { changed } else { records.or(&changed) };
                    topic = topic.filter(|_| !effect.routes(role));
                }
            }
        }
        Some((topic, records))
    }
}

impl TransformEffect {
    fn routes(&self, role: Role) -> bool {
        match self {
            Self::Route(_) | Self::Unknown => true,
            Self::Outbox | Self::Unwrap { routes: true, .. } => !role.is_helper(),
            _ => false,
        }
    }
}

impl SourceRecords {
    /// The records before any transformation.
    fn of(role: Role) -> Self {
        use ConnectShape::{Columns, Envelope, Helper, Unknown};
        let (key, value) = match role {
            Role::Table => (Columns, Envelope),
            Role::Heartbeat => (Helper(&["serverName"]), Helper(&["ts_ms"])),
            Role::SchemaChanges => (
                Helper(&["databaseName"]),
                Helper(&["source", "ts_ms", "databaseName", "schemaName", "ddl", "tableChanges"]),
            ),
            Role::Transactions => {
                (Helper(&["id"]), Helper(&["status", "id", "event_count", "data_collections", "ts_ms"]))
            }
            Role::Notifications => {
                (Helper(&["id"]), Helper(&["id", "type", "aggregate_type", "additional_data", "timestamp"]))
            }
            _ => (Unknown, Unknown),
        };
        Self { key, value, ..Self::default() }
    }

    pub(crate) fn shape(&self, side: Side) -> ConnectShape {
        if side == Side::Key { self.key } else { self.value }
    }

    fn set(&mut self, side: Side, shape: ConnectShape) {
        *(if side == Side::Key { &mut self.key } else { &mut self.value }) = shape;
    }

    fn after(mut self, transform: &Transform) -> Self {
        use ConnectShape::{Column, Columns, Envelope, Helper, Unknown};
        let lacks = |shape: ConnectShape, field: &str| matches!(shape, Helper(fields) if is_name(field) && !field.contains('.') && !fields.contains(&field));
        let failure = || transform.alias.clone();
        match &transform.effect {
            TransformEffect::Extract(side, field) if lacks(self.shape(*side), field) => self.failures.push(failure()),
            TransformEffect::ValueToKey(fields) if entries(Some(fields)).any(|field| lacks(self.value, field)) => {
                self.failures.push(failure());
            }
            TransformEffect::Extract(side, field) => match self.shape(*side) {
                Columns => self.set(*side, Column),
                Helper(_) if *side == Side::Key => self.key = Column,
                Envelope if field == "after" => self.value = Columns,
                _ => self.set(*side, Unknown),
            },
            TransformEffect::ValueToKey(_) => self.key = if self.value == Columns { Columns } else { Unknown },
            TransformEffect::Unwrap { has_null_deletions, .. } if self.value == Envelope => {
                self.value = Columns;
                self.null_deletions = has_null_deletions.then(|| transform.alias.clone());
            }
            // It may drop the deletions.
            TransformEffect::Filter => self.null_deletions = None,
            TransformEffect::Reshape(side) if self.shape(*side) != Columns => self.set(*side, Unknown),
            TransformEffect::Outbox if matches!(self.value, Helper(_)) => {}
            TransformEffect::Outbox => return Self { is_outbox: true, ..Self::default() },
            TransformEffect::Unknown => {
                return Self { failures: self.failures, is_outbox: self.is_outbox, ..Self::default() };
            }
            _ => {}
        }
        self
    }

    /// What is certain of records that are either these or `other`.
    fn or(self, other: &Self) -> Self {
        let shape = |side| if self.shape(side) == other.shape(side) { self.shape(side) } else { ConnectShape::Unknown };
        Self {
            key: shape(Side::Key),
            value: shape(Side::Value),
            null_deletions: self.null_deletions.filter(|_| other.null_deletions.is_some()),
            failures: self.failures,
            is_outbox: other.is_outbox,
        }
    }
}

impl TopicRouter {
    fn new(pattern: Option<&str>, replacement: Option<&str>) -> Option<Self> {
        let whole = whole_name(pattern?)?;
        // Java ends the number of a group at its last digit, whereas this crate reads `$1_a` as a name.
        let mut parts = replacement?.split('$');
        let mut replacement = parts.next()?.to_owned();
        for part in parts {
            let (digit, rest) = part.split_at_checked(1)?;
            digit.parse::<usize>().ok().filter(|group| *group < whole.captures_len() && whole.captures_len() <= 10)?;
            replacement.extend(["${", digit, "}", rest]);
        }
        Some(Self { whole, part: java_regex(pattern?)?, replacement: replacement.replace("\\.", ".") })
    }

    /// Like `RegexRouter`, which replaces the first match if the whole name matches.
    fn route(&self, topic: String) -> Option<String> {
        if !self.whole.is_match(&topic) {
            return Some(topic);
        }
        Some(self.part.replace(&topic, self.replacement.as_str()).into_owned()).filter(|name| is_name(name))
    }
}

/// The effect of the transformation whose settings `own` returns.
fn effect(own: Settings<'_, '_>) -> TransformEffect {
    let class = own("type").unwrap_or_default();
    let text = |name: &str| own(name).unwrap_or_default().to_owned();
    if let Some(name) = class.strip_prefix("org.apache.kafka.connect.transforms.") {
        let side = if name.ends_with("$Key") { Side::Key } else { Side::Value };
        return match name.split('$').next().unwrap_or(name) {
            "RegexRouter" => TransformEffect::Route(TopicRouter::new(own("regex"), own("replacement"))),
            "TimestampRouter" => TransformEffect::Route(None),
            "Filter" => TransformEffect::Filter,
            "ExtractField" => TransformEffect::Extract(side, text("field")),
            "ValueToKey" => TransformEffect::ValueToKey(text("fields")),
            "Cast" | "MaskField" | "TimestampConverter" | "InsertHeader" | "DropHeaders" => TransformEffect::Neutral,
            _ => TransformEffect::Reshape(side),
        };
    }
    match class.strip_prefix("io.debezium.transforms.") {
        Some("ExtractNewRecordState") => TransformEffect::Unwrap {
            has_null_deletions: match own("delete.tombstone.handling.mode") {
                Some(mode) => mode.eq_ignore_ascii_case("tombstone"),
                // These keys are for older versions, which have other defaults.
                None => own("drop.tombstones").or_else(|| own("delete.handling.mode")).is_none(),
            },
            routes: own("route.by.field").is_some(),
        },
        Some("ByLogicalTableRouter") => {
            TransformEffect::Route(TopicRouter::new(own("topic.regex"), own("topic.replacement")))
        }
        Some("outbox.EventRouter") => TransformEffect::Outbox,
        _ => TransformEffect::Unknown,
    }
}

fn topic_condition(predicate: &str, negate: Option<&str>, setting: Settings<'_, '_>) -> Option<TransformCondition> {
    let own = |name: &str| setting(&format!("predicates.{predicate}.{name}"));
    own("type").filter(|class| class.ends_with(".TopicNameMatches"))?;
    let is_negated = negate.unwrap_or("false").to_ascii_lowercase().parse().ok()?;
    Some(TransformCondition::Topic { pattern: whole_name(own("pattern")?)?, is_negated })
}

fn whole_name(pattern: &str) -> Option<Regex> {
    java_regex(&format!("^(?:{pattern})$"))
}

/// `None` for a pattern with a variable, or with syntax that this crate lacks or reads differently.
fn java_regex(pattern: &str) -> Option<Regex> {
    Regex::new(pattern).ok().filter(|_| ["${", "*+", "++", "?+", "}+"].iter().all(|part| !pattern.contains(part)))
}
