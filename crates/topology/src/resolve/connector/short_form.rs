//! Resolves what `tables` and `table` stand for in a connector: its class, its plugin and its topics.

use super::super::declared::Declared;
use super::super::fields::Fields;
use super::super::tables::{HELPERS, TableSource};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{
    Capture, CapturedTable, ConnectorSettings, DatabaseKind, Layer, MavenArtifact, Mirror, Plugin, TopicId,
};
use crate::source::Spanned;

/// The tables of a source, and all topics that they imply.
pub(super) fn capture(
    source: &TableSource<'_>,
    declared: &Declared<'_, TopicId>,
) -> Option<(Capture, Vec<Spanned<TopicId>>)> {
    let mut topics = Vec::new();
    let mut tables = Vec::new();
    for implied in &source.topics {
        let topic = declared.get(implied.name.as_str())?;
        topics.push(Spanned::new(topic, implied.location));
        tables.extend(implied.table.as_ref().map(|(name, [key, value])| CapturedTable {
            name: Spanned::new((*name).to_owned(), implied.location),
            topic,
            key_file: key.path.clone(),
            value_file: value.path.clone(),
        }));
    }
    let mut helpers = topics[tables.len()..].iter().map(|topic| topic.value);
    let capture = Capture {
        database: source.database?,
        tables,
        heartbeats: helpers.next()?,
        signals: helpers.next()?,
        notifications: helpers.next()?,
        history: helpers.next(),
        prefix: source.prefix.clone(),
    };
    Some((capture, topics))
}

/// Reads `table` and `key_column`.
pub(super) fn mirror(fields: &Fields<'_>, findings: &mut Findings) -> Option<Mirror> {
    fields.get("table").or(fields.get("key_column"))?;
    let table = fields.require("table", "TABLE", findings)?;
    if let Some(class) = fields.get("class").filter(|class| class.value.text() != Mirror::CLASS) {
        findings.push(
            Diagnostic::error("connector::misplaced-key", format!("{} has both `table` and `class`", fields.subject))
                .label(class.location(), "another class")
                .label(table.key.location(), format!("this configures `{}`", Mirror::CLASS))
                .help("remove one of the two"),
        );
    }
    let [table, key_column] = [Some(table), fields.get("key_column")].map(|field| {
        let field = field?;
        let text = field.text("a name", findings)?;
        if text.value.trim().is_empty() {
            return field.mismatch("a name", findings);
        }
        Some(Spanned::new(text.value.to_owned(), text.location))
    });
    Some(Mirror { table: table?, key_column })
}

/// The default class and plugin of a source for a database, or else of a sink.
pub(super) fn implementation(database: Option<DatabaseKind>) -> (&'static str, Plugin) {
    let (name, version) = match database {
        Some(DatabaseKind::PostgreSql) => ("postgres", "3.6.0"),
        Some(DatabaseKind::MySql) => ("mysql", "3.6.0"),
        Some(DatabaseKind::MariaDb) => ("mariadb", "3.5.0"),
        None => ("jdbc", "3.6.0"),
    };
    let artifact =
        MavenArtifact::parse(&format!("io.debezium:debezium-connector-{name}:{version}.Final:tar.gz:plugin"));
    (database.map_or(Mirror::CLASS, DatabaseKind::class), Plugin::Maven(artifact.expect("the coordinates are valid")))
}

/// Removes and reports the keys with which a source would use other topics than its `tables` imply.
pub(in crate::resolve) fn refuse_topic_keys(own: &mut ConnectorSettings, layer: Layer, findings: &mut Findings) {
    let lists = ["table.include.list", "table.exclude.list"].map(|key| (key, "remove it, and edit `tables`"));
    let names = HELPERS.iter().map(|(key, ..)| *key).chain([Capture::PREFIX_KEY]);
    let names = names.map(|key| (key, "set it in the connector's own `config`, or give the environment a `prefix`"));
    for (key, help) in lists.into_iter().chain(names.filter(|_| layer == Layer::Environment)) {
        let Some(entry) = own.config.shift_remove(key) else { continue };
        findings.push(
            Diagnostic::error(
                "connector::misplaced-key",
                format!("`{key}` would change the topics that `tables` implies"),
            )
            .label(entry.key, "derived from the declaration of the connector")
            .note("Topics, ACLs and snapshots follow `tables`, and would not see this value.")
            .help(help),
        );
    }
}
