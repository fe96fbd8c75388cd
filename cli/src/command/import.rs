//! `import`: creates a project from a cluster and its registry, or from the files of another tool.
//!
//! * `files`: the files of other tools; `siblings`: the files that Terraform reads implicitly.
//! * `survey`: the topics and subjects of a cluster; `access`, `connectors`: its other resources.

mod files;
mod siblings;

mod survey;
mod access;
mod connectors;

use std::path::Path;

use codegen::File;
use codegen::internal::project::provisioning_workflow;
use operate::internal::plan::PlanReport;
use operate::internal::{connect, import, plan};
use provision::Connection;
use topology::import::internal::import_surveyed;
use topology::import::{Details, Found, Place};
use topology::internal::ir::Cluster;

use crate::args::{Endpoints, Format, Global, ImportProjectArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::{interrupt, planning, project, scaffold};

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
    let (access, acls) = access::found(observed.access.take(), std::mem::take(&mut observed.clients), terminal);
    let mut details = Details::default();
    details.acls = acls;
    details.unreadable = import::withheld(&observed);
    connectors::read(&connection, &mut details)?;
    if !args.include.is_empty() || !args.exclude.is_empty() {
        access::report_unfiltered(&access, &details, terminal);
    }
    let of_workers = import::worker_topics(&observed);
    let mut topics = import::topics(observed);
    for pattern in survey::unmatched(&args.exclude, &topics, &catalog) {
        terminal.report(&format!("warning: `--exclude {pattern}` matches no topic or subject"));
    }
    let (survey, omitted) = survey::take(args, &connection, &mut topics, catalog)?;
    details.unreadable.retain(|topic| topics.contains_key(topic));
    let (imported, remarks) =
        import_surveyed(&name, &place, (&Found { topics, access, ..Found::default() }, &details), &survey);
    let workflow = provisioning_workflow(&name, &environment, &imported.files["topology.yaml"]);
    let files = imported.files.into_iter().map(|(path, text)| File::scaffold(path, text));
    scaffold::write(folder, &files.chain(workflow).collect::<Vec<_>>(), terminal)?;
    survey::report_omitted("topics", &omitted, terminal);
    survey::report_omitted("subjects", &remarks.omitted, terminal);
    survey::report_deleted(&survey, terminal);
    if !of_workers.is_empty() {
        terminal.info(&format!("skipped the internal topics of Kafka Connect: {}", of_workers.join(", ")));
    }
    for (subject, why) in &imported.left_out {
        terminal.report(&format!("skipped: subject `{subject}`, because {why}"));
    }
    for (who, why) in &imported.unnamed {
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
        return Ok(ExitStatus::Changes);
    }
    compare(folder, environment, &connection, scope)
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
    Ok((connection, environments(&String::from_utf8_lossy(&text)).map(copy)))
}

/// The lines of `environments`, up to the next top-level key.
fn environments(manifest: &str) -> Option<String> {
    let begins = |line: &&str| line.starts_with("environments:");
    let mut lines = manifest.lines().skip_while(|line| !begins(line));
    let first = lines.next()?;
    let rest = lines.take_while(|line| line.is_empty() || line.starts_with([' ', '#', '}']));
    Some([first].into_iter().chain(rest).collect::<Vec<_>>().join("\n").trim_end().to_owned() + "\n")
}

/// Shows the plan of the new project, which is empty if the manifest can express everything on the cluster.
fn compare(folder: &Path, environment: String, connection: &Connection, scope: &Scope) -> Result<ExitStatus, Failure> {
    let global =
        Global { manifest: Some(folder.join("topology.yaml")), env: Some(environment), ..scope.global.clone() };
    let project = global.project()?;
    let topology = project.checked(scope.terminal)?;
    let environment = global.environment(topology)?;
    let request = planning::request(&project, topology, environment);
    let PlanReport { plan: found, desired, observed, .. } =
        interrupt::block_on(plan::compare(&request, plan::declared(&request), connection))?;
    let mut counts = format!("{} topics, {} schemas", topology.topics.len(), topology.schemas.len());
    if !topology.connectors.is_empty() {
        counts += &format!(", {} connectors", topology.connectors.len());
    }
    if found.is_empty() {
        scope
            .terminal
            .step("Imported", &format!("{counts}; the plan is empty: the manifest matches what could be read"));
        return Ok(ExitStatus::Clean);
    }
    planning::show_schema_findings(&request, &desired, &observed, scope.terminal);
    planning::show(&found, Format::Human, scope.terminal);
    scope
        .terminal
        .step("Imported", &format!("{counts}; the plan above shows where the manifest differs from the cluster"));
    Ok(ExitStatus::Changes)
}
