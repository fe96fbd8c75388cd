//! Compares the schema files of tables with their databases, and writes them.

use std::io::{self, ErrorKind};
use std::path::Path;

use database::internal::{Catalog, ColumnChange, Finding, Impact, Part};
use heck::ToUpperCamelCase as _;
use serde::Serialize;
use topology::internal::ir::{CapturedTable, Connector, Topology};
use worktree::Files;

use super::{DatabaseFinding, UNREACHABLE_HELP, catalogs, sources};
use crate::FORMAT_VERSION;
use crate::failure::Failure;
use crate::files::check_paths;
use crate::text::harmless;

/// The report of `topology connectors schemas`.
#[derive(Debug, Serialize)]
pub struct SchemaReport {
    format_version: u32,
    /// The files that are missing or outdated.
    pub files: Vec<SchemaFile>,
    /// The number of other files.
    pub unchanged: usize,
    /// The warnings about columns and schemas.
    pub database_findings: Vec<DatabaseFinding>,
}

/// A schema file with its new content.
#[derive(Debug, Serialize)]
pub struct SchemaFile {
    /// Relative to the manifest.
    pub path: String,
    /// How its table has changed; empty for a new file.
    pub changes: Vec<String>,
    /// Whether it describes the earlier records too.
    is_compatible: bool,
    #[serde(skip)]
    wide_decimals: Vec<String>,
    #[serde(skip)]
    loses_required: bool,
    #[serde(skip)]
    before: Option<String>,
    #[serde(skip)]
    after: String,
}

/// Derives the schemas of the named connector, or else of all, without writing them.
pub async fn compare(topology: &Topology, root: &Path, name: Option<&str>) -> Result<SchemaReport, Failure> {
    let selected = sources(topology, name);
    if selected.is_empty() {
        return Err(no_source(topology, name));
    }
    let catalogs = catalogs(topology, root, &selected).await;
    let mut report =
        SchemaReport { format_version: FORMAT_VERSION, files: Vec::new(), unchanged: 0, database_findings: Vec::new() };
    for connector in selected {
        let cannot =
            |why: &str| harmless(&format!("cannot derive the schemas of connector `{}`: {why}", connector.name));
        let catalog = catalogs[connector.name.as_str()].as_ref();
        let catalog = catalog.map_err(|why| Failure::environment(cannot(why)).help(UNREACHABLE_HELP))?;
        let mut findings = catalog.column_findings();
        for (table, part) in parts(connector) {
            let file = SchemaFile::derive(catalog, (table, part), &title(topology, connector, table, part), root);
            let file = file.map_err(|it| Failure::findings(cannot(&it.what)).help(harmless(&it.help)))?;
            findings.extend(file.incompatibility());
            findings.extend(file.digit_limit());
            if file.before.is_some() && file.changes.is_empty() {
                report.unchanged += 1;
            } else {
                report.files.push(file);
            }
        }
        let warnings = findings.into_iter().map(|finding| Finding { impact: Impact::Advisory, ..finding });
        report.database_findings.extend(warnings.map(|finding| DatabaseFinding::of(connector, finding)));
    }
    Ok(report)
}

/// A finding for each existing file that differs from its table.
pub(super) fn outdated(connector: &Connector, catalog: &Catalog, root: &Path) -> Vec<Finding> {
    let files = parts(connector).filter_map(|part| SchemaFile::derive(catalog, part, "", root).ok());
    let findings = files.filter(|file| !file.changes.is_empty()).map(|file| {
        let what = format!("`{}` is outdated: {}", file.path, file.changes.join(", "));
        if file.loses_required {
            return Impact::Changed.finding(
                what,
                "Readers fail on each row that lacks a required value.",
                "run `topology connectors schemas` and `topology apply`, and rebuild and deploy the readers",
            );
        }
        Impact::Changed.finding(
            what,
            "Readers ignore an added column, and can fail or misread a value after another change.",
            "run `topology connectors schemas`",
        )
    });
    findings.collect()
}

impl SchemaReport {
    /// Writes all files, or restores those that it has written.
    pub fn write(&self, root: &Path) -> Result<(), Failure> {
        let files = Files::of(root);
        check_paths(files, self.files.iter().map(|file| &file.path))?;
        for (index, file) in self.files.iter().enumerate() {
            if let Err(error) = file.write(files) {
                self.files[..index].iter().for_each(|written| drop(written.restore(files)));
                return Err(Failure::environment(format!("`{}` could not be written", file.path)).because(&error));
            }
        }
        Ok(())
    }
}

impl SchemaFile {
    fn derive(
        catalog: &Catalog,
        (table, part): (&CapturedTable, Part),
        title: &str,
        root: &Path,
    ) -> Result<Self, Finding> {
        let path = if part == Part::Key { &table.key_file } else { &table.value_file };
        let unreadable = |error: &dyn std::error::Error| {
            let what = format!("`{path}` cannot be read: {error}");
            Impact::Blocking.finding(what, "It describes the earlier records.", "correct the file, or restore it")
        };
        let mut schema = catalog.schema(&table.name.value, part, title)?;
        let before = match Files::of(root).read_text(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            read => Some(read.map_err(|error| unreadable(&error))?),
        };
        let earlier = before.as_deref().map(|text| serde_json::from_str(text.trim_start_matches('\u{feff}')));
        let earlier = earlier.transpose().map_err(|error| unreadable(&error))?;
        let changes = earlier.map_or_default(|earlier| schema.refresh(earlier));
        Ok(Self {
            path: path.clone(),
            is_compatible: changes.iter().all(ColumnChange::is_compatible),
            changes: changes.iter().map(|change| harmless(&change.to_string())).collect(),
            wide_decimals: schema.wide_decimals,
            loses_required: schema.loses_required,
            before,
            after: format!("{:#}\n", schema.document),
        })
    }

    fn incompatibility(&self) -> Option<Finding> {
        (!self.is_compatible).then(|| {
            Impact::Advisory.finding(
                format!("the new `{}` does not describe the earlier records", self.path),
                "Readers fail on them or misread them, and `plan` may refuse the schema.",
                "if the table's topic has records, set another `topic.prefix`, so that `apply` fills new topics",
            )
        })
    }

    fn digit_limit(&self) -> Option<Finding> {
        let columns = self.wide_decimals.join("`, `");
        (!columns.is_empty()).then(|| {
            Impact::Advisory.finding(
                format!("the table allows more digits in `{columns}` than `{}` does", self.path),
                "A decimal has 38 digits and a fixed scale. Readers fail on a value with more, even if they do not use it.",
                "set the `x-topology-scale` that your values need, or remove both `x-topology-` keywords to get a string",
            )
        })
    }

    fn write(&self, files: Files<'_>) -> io::Result<()> {
        if self.before.is_some() {
            return files.rewrite(&self.path, &self.after);
        }
        files.create_directory(Path::new(&self.path).parent().unwrap_or(Path::new(".")))?;
        files.replace(&self.path, &self.after)
    }

    fn restore(&self, files: Files<'_>) -> io::Result<()> {
        match &self.before {
            Some(before) => files.rewrite(&self.path, before),
            None => files.remove_file(&self.path),
        }
    }
}

fn parts(connector: &Connector) -> impl Iterator<Item = (&CapturedTable, Part)> {
    connector.capture.iter().flat_map(|it| &it.tables).flat_map(|table| [(table, Part::Value), (table, Part::Key)])
}

/// The name of the generated type, such as `ShopOrders`. It has the schema only if two tables would share it otherwise.
fn title(topology: &Topology, connector: &Connector, table: &CapturedTable, part: Part) -> String {
    let name = connector.name.as_str();
    let name = name.strip_prefix(topology.prefix()).unwrap_or(name);
    let is_shared =
        parts(connector).any(|(other, _)| other.table() == table.table() && other.schema() != table.schema());
    let table = if is_shared { table.name.value.as_str() } else { table.table() };
    format!("{name} {table} {}", if part == Part::Key { "key" } else { "" }).to_upper_camel_case()
}

fn no_source(topology: &Topology, name: Option<&str>) -> Failure {
    let named = name.map_or_default(|name| format!(" `{name}`"));
    let others: Vec<&str> = sources(topology, None).into_iter().map(|it| it.name.as_str()).collect();
    let help = match others.as_slice() {
        [] => "declare a source with `database` and `tables`".to_owned(),
        _ => format!("choose one of: {}", others.join(", ")),
    };
    Failure::usage(format!("the selected environment has no connector{named} with `tables`")).help(help)
}
