//! Reads the `tables` of sources, and names the topics and schemas that they imply.
//!
//! This precedes the other sections, which can refer to those names.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::damage::children;
use super::fields::{Field, Fields, Shortened, name};
use super::section::{Roots, Section};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::connector::CONNECTOR;
use crate::internal::ir::{Capture, CapturedTable, DatabaseKind, Payload, Topology};
use crate::name::{ConnectorName, SchemaName, TopicName};
use crate::source::{Location, Sources};
use crate::syntax::walk;

type TopicConfig = &'static [(&'static str, &'static str)];

const COMPACTED: TopicConfig = &[("cleanup.policy", "compact")];
const RETAINED: TopicConfig = &[("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")];

/// The configuration key that names each helper topic, the end of its default name, and its configuration.
pub(super) const HELPERS: [(&str, &str, TopicConfig); 4] = [
    (Capture::HEARTBEATS_KEY, "heartbeats", COMPACTED),
    (Capture::SIGNALS_KEY, "signals", COMPACTED),
    (Capture::NOTIFICATIONS_KEY, "notifications", RETAINED),
    (Capture::HISTORY_KEY, "history", RETAINED),
];

/// The sources that have `tables`, by their names.
pub(super) type TableSources<'t> = BTreeMap<&'t str, TableSource<'t>>;

pub(super) struct TableSource<'t> {
    pub(super) database: Option<DatabaseKind>,
    pub(super) prefix: String,
    /// The topics of the tables, followed by those of [`HELPERS`].
    pub(super) topics: Vec<ImpliedTopic<'t>>,
}

pub(super) struct ImpliedTopic<'t> {
    pub(super) name: TopicName,
    pub(super) location: Location,
    pub(super) connector: Fields<'t>,
    pub(super) doc: String,
    pub(super) config: TopicConfig,
    /// The table, with the schemas of its keys and rows; `None` for a helper topic.
    pub(super) table: Option<(&'t str, [ImpliedSchema; 2])>,
}

/// A schema that is declared if its file exists.
pub(super) struct ImpliedSchema {
    pub(super) name: SchemaName,
    pub(super) path: String,
    pub(super) location: Location,
}

pub(super) fn resolve<'t>(connectors: &Section<'t>, sources: &Sources, findings: &mut Findings) -> TableSources<'t> {
    let mut found = TableSources::new();
    let mut first: BTreeMap<TopicName, Location> = BTreeMap::new();
    for entry in &connectors.entries {
        // The keys are reported with the rest of the connector.
        let fields = Fields::of_named(&CONNECTOR, entry.key, entry.value, &mut Findings::new());
        let Some(fields) = fields.filter(is_table_source) else { continue };
        let Some(source) = source(&fields, sources, findings) else {
            findings.mark_incomplete();
            continue;
        };
        report_duplicate(&source, &mut first, findings);
        found.insert(entry.key_name(), source);
    }
    found
}

pub(super) fn is_table_source(connector: &Fields<'_>) -> bool {
    connector.get("tables").is_some() || (connector.get("database").is_some() && connector.get("reads").is_none())
}

pub(super) fn topics<'t>(sources: &'t TableSources<'t>) -> impl Iterator<Item = &'t ImpliedTopic<'t>> {
    sources.values().flat_map(|source| &source.topics)
}

fn source<'t>(fields: &Fields<'t>, sources: &Sources, findings: &mut Findings) -> Option<TableSource<'t>> {
    let connector: ConnectorName = fields.subject.name?.parse().ok()?;
    let database = fields.require("database", "postgresql", findings).and_then(|field| field.word(findings));
    let database: Option<DatabaseKind> = database.map(|word| word.value);
    let list = fields.require("tables", "[SCHEMA.TABLE]", findings)?;
    let prefix = written_name(fields, Capture::PREFIX_KEY, connector.as_str(), findings)?;
    let items = list.one_or_many();
    if items.is_empty() {
        return list.mismatch("a list of tables", findings);
    }
    let tables: Vec<_> = items.iter().map(|item| table(item, (fields, &prefix), sources, findings)).collect();
    let mut topics: Vec<_> = tables.into_iter().collect::<Option<_>>()?;
    let location = list.key.location();
    for (key, content, config) in HELPERS {
        if key == Capture::HISTORY_KEY && database == Some(DatabaseKind::PostgreSql) {
            continue;
        }
        let start = written_name(fields, key, &format!("{prefix}.cdc-{content}"), findings)?;
        let full = if key == Capture::HEARTBEATS_KEY { format!("{start}.{prefix}") } else { start };
        let name = name("topic", &full, location, findings)?;
        let doc = format!("The {content} of connector `{connector}`.");
        topics.push(ImpliedTopic { name, location, connector: *fields, doc, config, table: None });
    }
    Some(TableSource { database, prefix, topics })
}

/// The value of a key of `config` that names topics.
fn written_name(fields: &Fields<'_>, wanted: &str, default: &str, findings: &mut Findings) -> Option<String> {
    let entry = fields.get("config").and_then(|config| children(config.value).find(|(key, _)| key.text() == wanted));
    let Some((key, value)) = entry else { return Some(default.to_owned()) };
    Some(Field { subject: fields.subject, key, value }.name::<TopicName>("topic", findings)?.value.to_string())
}

fn table<'t>(
    item: &Field<'t>,
    (fields, prefix): (&Fields<'t>, &str),
    sources: &Sources,
    findings: &mut Findings,
) -> Option<ImpliedTopic<'t>> {
    let table = item.text("the name of a table", findings)?.value;
    let is_plain = |part: &str| !part.is_empty() && part.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c));
    if !table.split_once('.').is_some_and(|(schema, name)| is_plain(schema) && is_plain(name)) {
        let shown = Shortened(table);
        let help = if is_plain(table) {
            format!(
                "write `public.{shown}` for PostgreSQL's default schema, or `DATABASE.{shown}` for MySQL and MariaDB"
            )
        } else {
            "list each table; for a pattern or other characters, use `class`, `writes` and `table.include.list`"
                .to_owned()
        };
        let finding = Diagnostic::error("name::rule", format!("table `{shown}` is not written as `SCHEMA.TABLE`"));
        let note = "Both parts consist of letters, digits, `_` and `-`, because they name a topic.";
        findings.push(item.point(finding, "this name").note(note).help(help));
        return None;
    }
    let location = item.location();
    let connector = fields.subject.name?;
    let topic = name("topic", &format!("{prefix}.{table}"), location, findings)?;
    let directory = sources.get(location.file).directory();
    let mut schema = |suffix: &str| {
        let name = name("schema", &format!("{connector}.{table}{suffix}"), location, findings)?;
        let path = format!("{directory}/schemas/{connector}/{table}{suffix}.json").trim_start_matches('/').to_owned();
        Some(ImpliedSchema { name, path, location })
    };
    let doc = format!("The rows of table `{table}`.");
    let table = Some((table, [schema(".key")?, schema("")?]));
    Some(ImpliedTopic { name: topic, location, connector: *fields, doc, config: COMPACTED, table })
}

/// Reports the first topic of a source that is already implied.
fn report_duplicate(source: &TableSource<'_>, first: &mut BTreeMap<TopicName, Location>, findings: &mut Findings) {
    for topic in &source.topics {
        let Some(other) = first.insert(topic.name.clone(), topic.location) else { continue };
        return findings.push(
            Diagnostic::error("name::declared-twice", format!("`tables` implies topic `{}` twice", topic.name))
                .label(topic.location, "implied again here")
                .label(other, "first implied here")
                .help("list each table once, and give each source its own `topic.prefix`"),
        );
    }
}

/// Reports the tables without schema files that a flow names. This reads the syntax, because such a flow may not resolve.
///
/// Returns the locations of those processors.
pub(super) fn report_untyped(roots: &Roots<'_>, topology: &Topology, findings: &mut Findings) -> BTreeSet<Location> {
    let is_untyped = |table: &&CapturedTable| {
        let topic = &topology[table.topic];
        [&topic.key, &topic.value].iter().any(|it| it.value == Payload::String && it.location == table.name.location)
    };
    let untyped = topology.captured_tables().filter(is_untyped);
    let untyped: BTreeMap<_, _> = untyped.map(|table| (topology[table.topic].name.as_str(), table)).collect_map();
    let mut flows = BTreeSet::new();
    for (_, processor) in roots.fields("processors").into_iter().flat_map(|section| children(section.value)) {
        let mut unreported = untyped.clone();
        walk(processor, &mut |node| {
            let Some(table) = unreported.remove(node.text()) else { return };
            flows.insert(processor.location());
            findings.push(
                Diagnostic::warning("connector::untyped-table", format!("table `{}` has no schema", table.name))
                    .label(node.location(), "this flow gets JSON text instead of columns")
                    .note(format!("Its types come from `{}` and `{}`.", table.value_file, table.key_file))
                    .help("run `topology connectors schemas`, which writes them from the database"),
            );
        });
    }
    flows
}
