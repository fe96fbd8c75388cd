//! `import`: creates a project from a cluster and its registry, or from the files of another tool.
//!
//! * `files`: the files of other tools; `siblings`: the files that Terraform reads implicitly.
//! * `again`: an import into an existing project.
//! * `survey`: the topics and subjects of a cluster; `access`, `connectors`: its other resources.

mod files;
mod siblings;

mod again;
mod survey;
mod access;
mod connectors;

use codegen::File;
use codegen::internal::project::provisioning_workflow;
use operate::internal::plan::{PlanReport, PlanRequest};
use operate::internal::{connect, import, plan};
use provision::Connection;
use provision::internal::Desired;
use serde_json::{Value, json};
use topology::import::internal::{Remarks, import_surveyed};
use topology::import::{Details, Found, Place};
use topology::internal::ir::Cluster;

use crate::args::{Endpoints, Format, Global, ImportProjectArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::{interrupt, planning, project, reports, scaffold};

/// An environment of another manifest, which the new manifest copies.
struct CopiedEnvironment {
    name: String,
    /// The text of the whole `environments` section.
    section: String,
}

pub(crate) fn run(args: &ImportProjectArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    if let Some(source) = args.from {
        return files::run(source.tool(), args, scope);
    }
    if args.paths.is_empty() {
        return again::run(args, scope);
    }
    let [folder] = &args.paths[..] else {
        return Err(Failure::usage("`import` creates only one directory")
            .help("to import files, name their tool with `--from`"));
    };
    let terminal = scope.terminal;
    let name = scaffold::name_for(folder)?;
    let (mut connection, mut written) = connection(&args.endpoints, scope)?;
    if let Some(url) = &args.connect_url {
        // A copy of the environment would name other workers, or none.
        (connection, written) = (connection.with_connect_at(url.clone(), connect::lookup), None);
    }
    let mut observed =
        interrupt::block_on(async { provision::internal::everything(&connection).await.map_err(Failure::from) })?;
    let catalog = import::catalog(&connection)?;
    let (environment, place) = match written {
        Some(CopiedEnvironment { name, section }) => (name, Place::Written(section)),
        None => ("live".to_owned(), import::place(&connection, &observed)),
    };
    let (mut access, acls) = access::found(observed.access.take(), std::mem::take(&mut observed.clients), terminal);
    let mut details = Details::default();
    details.acls = acls;
    details.unreadable = import::withheld(&observed);
    connectors::read(&connection, &mut details)?;
    let names = observed.topics.iter().filter(|(_, topic)| !topic.internal).map(|(name, _)| name.clone());
    let partial = access::select(args, &names.collect(), (&mut access, &mut details), terminal);
    let of_workers = import::worker_topics(&observed);
    let mut topics = import::topics(observed);
    for pattern in survey::unmatched(&args.exclude, &topics, &catalog) {
        terminal.report(&format!("warning: `--exclude {pattern}` matches no topic or subject"));
    }
    let (mut survey, omitted) = survey::select(args, &connection, &mut topics, catalog)?;
    survey.samples = interrupt::block_on(async { Ok(import::sample(&connection, &topics, &survey.catalog).await) })?;
    details.unreadable.retain(|topic| topics.contains_key(topic));
    let (imported, remarks) =
        import_surveyed(&name, &place, (&Found { topics, access, ..Found::default() }, &details), &survey);
    let workflow = provisioning_workflow(&name, &environment, &imported.files["topology.yaml"]);
    let files = imported.files.into_iter().map(|(path, text)| File::scaffold(path, text));
    let files: Vec<File> = files.chain(workflow).collect();
    scaffold::write(folder, &files, terminal)?;
    let mut document = document(files.into_iter().map(|file| file.path).collect(), &remarks);
    document["skipped"] = imported.left_out.iter().chain(&imported.unnamed).chain(&partial).map(skipped).collect();
    document["unresolved"] = json!(details.unreadable);
    survey::report_omitted("topics", &omitted, terminal);
    survey::report_omitted("subjects", &remarks.omitted, terminal);
    survey::report_deleted(&survey, terminal);
    if !of_workers.is_empty() {
        terminal.info(&format!("skipped the internal topics of Kafka Connect: {}", of_workers.join(", ")));
    }
    for (subject, why) in &imported.left_out {
        terminal.report(&format!("skipped: subject `{subject}`, because {why}"));
    }
    for (who, why) in imported.unnamed.iter().chain(&partial) {
        terminal.info(&format!("skipped: {who}, because {why}"));
    }
    survey::report_warnings(&survey, &remarks, terminal);
    drop(survey);
    let connection = connectors::with_secrets(connection, &details, terminal);
    if !details.unreadable.is_empty() {
        terminal.report(&format!(
            "unresolved: the settings of these topics, because this principal lacks DescribeConfigs on them: {}\n    \
             help: import again with that ACL, or replace each `!unresolved` in the manifest with the settings",
            details.unreadable.join(", ")
        ));
        if args.format == Format::Json {
            terminal.result(&reports::json(&document));
        }
        return Ok(ExitStatus::Changes);
    }
    let global =
        Global { manifest: Some(folder.join("topology.yaml")), env: Some(environment), ..scope.global.clone() };
    compare(&Scope { global, terminal }, &connection, plan::declared, (args.format == Format::Json).then_some(document))
}

/// The start of the JSON document of an import from a cluster.
fn document(files: Vec<String>, remarks: &Remarks) -> Value {
    let warnings = remarks.warnings.iter().map(|(topic, warning)| json!({ "topic": topic, "warning": warning }));
    json!({ "format_version": 1, "files": Value::from(files), "warnings": warnings.collect::<Value>() })
}

fn skipped((what, why): &(String, String)) -> Value {
    json!({ "what": what, "why": why })
}

/// Connects to the cluster of `--bootstrap-servers`, or to that of a manifest.
fn connection(endpoints: &Endpoints, scope: &Scope) -> Result<(Connection, Option<CopiedEnvironment>), Failure> {
    if let Some(servers) = endpoints.bootstrap_servers.as_ref().filter(|_| scope.global.manifest.is_none()) {
        return Ok((connect::named(servers, endpoints.registry_url.as_ref())?, None));
    }
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = scope.global.environment(topology)?;
    let connection = connect::connection(&project, environment, endpoints.overrides())?;
    if !matches!(environment.cluster, Cluster::External(_)) {
        // A local cluster is started by its own project; to the new project it is external.
        return Ok((connection, None));
    }
    if !topology.prefix().is_empty() {
        // The imported names are those on the cluster, and a copy of the environment would add its prefix to them again.
        return Ok((connection, None));
    }
    let text = project::read_file(&project.root.join(&project.manifest));
    let text = text.map_err(|error| Failure::usage("the manifest could not be read").because(&error))?;
    let copy = |section| CopiedEnvironment { name: environment.name.to_string(), section };
    Ok((connection, environments(&String::from_utf8_lossy(&text), environment.name.as_str()).map(copy)))
}

/// The lines of `environments`, up to the next top-level key. The imported one moves to the top, where it is the default,
/// unless an anchor may need the order.
fn environments(manifest: &str, imported: &str) -> Option<String> {
    let begins = |line: &&str| line.starts_with("environments:");
    let mut lines = manifest.lines().skip_while(|line| !begins(line));
    let header = lines.next()?;
    let mut rest: Vec<&str> = lines.take_while(|line| line.is_empty() || line.starts_with([' ', '#', '}'])).collect();
    let depth = |line: &str| line.find(|character| character != ' ').filter(|at| !line[*at..].starts_with('#'));
    let level = rest.iter().find_map(|line| depth(line));
    let is_key = |line: &str| depth(line).is_some() && depth(line) == level && !line.trim_start().starts_with('}');
    let start = rest.iter().position(|line| is_key(line) && line.trim_start().starts_with(&format!("{imported}:")));
    if let Some(start) = start.filter(|_| !header.contains('{') && !rest.iter().any(|line| line.contains('&'))) {
        let length = rest[start + 1..].iter().position(|line| is_key(line)).map_or(rest.len() - start, |next| next + 1);
        rest[..start + length].rotate_left(start);
    }
    Some([header].into_iter().chain(rest).collect::<Vec<_>>().join("\n").trim_end().to_owned() + "\n")
}

/// Shows the plan of the imported project, which is empty if the manifest can express everything on the cluster. With
/// `--format json`, it becomes part of `document`.
fn compare(
    scope: &Scope,
    connection: &Connection,
    desired: fn(&PlanRequest<'_>) -> Desired,
    document: Option<Value>,
) -> Result<ExitStatus, Failure> {
    let global = &scope.global;
    let project = global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = global.environment(topology)?;
    let request = planning::request(&project, topology, environment);
    let PlanReport { plan: found, desired, observed, .. } =
        interrupt::block_on(plan::compare(&request, desired(&request), connection))?;
    let mut counts =
        format!("{}, {}", counted(topology.topics.len(), "topic"), counted(topology.schemas.len(), "schema"));
    if !topology.connectors.is_empty() {
        counts += &format!(", {} connectors", topology.connectors.len());
    }
    let is_json = document.is_some();
    if let Some(mut document) = document {
        document["plan"] = json!(found);
        scope.terminal.result(&reports::json(&document));
    }
    if found.is_empty() {
        scope
            .terminal
            .step("Imported", &format!("{counts}; the plan is empty: the manifest matches what could be read"));
        return Ok(ExitStatus::Clean);
    }
    planning::show_schema_findings(&request, &desired, &observed, scope.terminal);
    if !is_json {
        planning::show(&found, Format::Human, scope.terminal);
    }
    scope
        .terminal
        .step("Imported", &format!("{counts}; the plan above shows where the manifest differs from the cluster"));
    Ok(ExitStatus::Changes)
}
