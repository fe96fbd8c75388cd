//! Checks the databases of the sources that list their tables, for `plan`, `drift`, `doctor` and `connectors status`.
//!
//! The workers often reach a database that the CLI does not, so that is a warning and blocks nothing.

pub mod schemas;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use database::internal::{Finding, Impact};
use provision::Plan;
use provision::doctor::Check;
use provision::internal::{Catalogs, database_notice, read_catalogs};
use provision::plan::{Change, Problem, Step};
use serde::Serialize;
use topology::internal::ir::{Connector, Topology};

use crate::text::harmless;

const UNREACHABLE_HELP: &str =
    "run the command where the database is reachable, with the connector's variables and files";

/// The most connectors that the text of a finding names.
const MAX_NAMES: usize = 3;

/// A finding about the database of some connectors.
#[derive(Debug, Serialize)]
pub struct DatabaseFinding {
    connectors: Vec<String>,
    /// `error` or `warning`.
    severity: &'static str,
    what: String,
    why: &'static str,
    help: String,
    #[serde(skip)]
    impact: Impact,
    #[serde(skip)]
    blocked_table: Option<String>,
}

/// The findings for the named connector, or else for all. `root` is the directory of the manifest.
pub async fn findings(topology: &Topology, root: &Path, name: Option<&str>) -> Vec<DatabaseFinding> {
    findings_of(topology, root, sources(topology, name), Catalogs::new()).await
}

/// Reads only the databases whose catalog is not `known`.
async fn findings_of(
    topology: &Topology,
    root: &Path,
    sources: Vec<&Connector>,
    mut known: Catalogs,
) -> Vec<DatabaseFinding> {
    let unknown: Vec<_> = sources.iter().copied().filter(|source| !known.contains_key(source.name.as_str())).collect();
    known.extend(catalogs(topology, root, &unknown).await);
    let mut findings = Vec::new();
    let mut unread: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for connector in sources {
        match &known[connector.name.as_str()] {
            Ok(catalog) => {
                let own = catalog.findings().into_iter().chain(schemas::outdated(connector, catalog, root));
                findings.extend(own.map(|finding| DatabaseFinding::of(connector, finding)));
            }
            Err(why) => unread.entry(why).or_default().push(connector.name.to_string()),
        }
    }
    findings.extend(unread.into_iter().map(|(why, connectors)| {
        let what = format!("the database is not checked: {why}");
        let effect = "A missing, altered or truncated table is not detected.";
        DatabaseFinding::new(connectors, Impact::Advisory.finding(what, effect, UNREACHABLE_HELP))
    }));
    findings
}

/// The checks of `doctor`; empty if no source lists its tables.
pub async fn diagnose(topology: &Topology, root: &Path) -> Vec<Check> {
    const NAME: &str = "database";
    let findings = findings(topology, root, None).await;
    if findings.is_empty() && !sources(topology, None).is_empty() {
        return vec![Check::ok(NAME, "every listed table can be captured")];
    }
    let check = |finding: DatabaseFinding| {
        let check = if finding.impact == Impact::Blocking { Check::error } else { Check::warning };
        check(NAME, format!("{}. {}", finding.headline(), finding.why), finding.help)
    };
    findings.into_iter().map(check).collect()
}

/// Adds the findings to a plan. One blocks it only if its connector has a step, so that other changes can still be applied.
pub(crate) async fn check_plan(topology: &Topology, root: &Path, known: Catalogs, plan: &mut Plan) {
    for finding in findings_of(topology, root, sources(topology, None), known).await {
        let about = format!("connector/{}", finding.connectors[0]);
        let start = format!("{about}/");
        let is_affected = |step: &Step| {
            let copies =
                |table: &String| matches!(&step.change, Change::SnapshotTables(it) if it.tables.contains_key(table));
            step.id.starts_with(&start) && finding.blocked_table.as_ref().is_none_or(copies)
        };
        match (finding.impact, plan.steps.iter().any(is_affected)) {
            (Impact::Repairable, true) => {}
            (Impact::Blocking | Impact::BlockingSnapshots, true) => plan.problems.push(Problem {
                about,
                what: finding.headline(),
                why: finding.why.to_owned(),
                help: finding.help,
                details: Vec::new(),
            }),
            _ => plan.notices.push(database_notice(finding.headline(), finding.why, finding.help)),
        }
    }
}

impl DatabaseFinding {
    fn new(connectors: Vec<String>, Finding { impact, what, why, help, blocked_table }: Finding) -> Self {
        let severity = if matches!(impact, Impact::Advisory | Impact::BlockingSnapshots) { "warning" } else { "error" };
        Self { connectors, severity, what: harmless(&what), why, help: harmless(&help), impact, blocked_table }
    }

    fn of(connector: &Connector, finding: Finding) -> Self {
        Self::new(vec![connector.name.to_string()], finding)
    }

    /// Whether the database differs from what the manifest needs.
    pub fn is_error(&self) -> bool {
        self.severity == "error"
    }

    fn headline(&self) -> String {
        let (named, others) = self.connectors.split_at(self.connectors.len().min(MAX_NAMES));
        let noun = if named.len() == 1 { "connector" } else { "connectors" };
        let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        format!("{noun} `{}`{more}: {}", named.join("`, `"), self.what)
    }
}

/// An empty line, followed by three lines.
impl fmt::Display for DatabaseFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\n{}: {}\n  {}\n  help: {}", self.severity, self.headline(), self.why, self.help)
    }
}

fn sources<'t>(topology: &'t Topology, name: Option<&str>) -> Vec<&'t Connector> {
    let mut sources = match name {
        Some(name) => Vec::from_iter(topology.connector(name)),
        None => topology.existing_connectors().collect(),
    };
    sources.retain(|connector| connector.capture.is_some());
    sources
}

async fn catalogs(topology: &Topology, root: &Path, sources: &[&Connector]) -> Catalogs {
    let configs: Vec<_> = sources.iter().map(|connector| topology.connector_config(connector)).collect();
    let named = sources.iter().map(|connector| connector.name.as_str()).zip(&configs).collect();
    read_catalogs(named, root, &|name| std::env::var(name).ok()).await
}
