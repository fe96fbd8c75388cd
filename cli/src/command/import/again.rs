//! Imports into an existing project: adds the topics that it lacks, and the overrides of an environment.

use std::collections::{BTreeMap, BTreeSet};

use codegen::File;
use operate::internal::{connect, import, plan};
use provision::Connection;
use provision::claims::Claimed;
use provision::internal::Desired;
use serde_json::{Value, json};
use topology::import::FoundTopic;
use topology::import::internal::{Omission, Survey};
use topology::internal::ir::Topology;
use topology::internal::{Additions, Extended, editor, extend};

use super::survey;
use crate::args::{Format, Global, ImportProjectArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::project::{OnDisk, Project};
use crate::{disk, interrupt, scaffold, target};

pub(super) fn run(args: &ImportProjectArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    if scope.global.manifest.is_none() && scope.global.root().is_none() {
        return Err(Failure::usage("there is no project to import into")
            .help("name the directory of a new project, as in `topology import shop`"));
    }
    let project = scope.global.project()?;
    let topology = project.compliant(terminal)?;
    let (environment, connection) = connect(args, &project, topology, scope)?;
    let (observed, claims) = interrupt::block_on(async {
        let observed = provision::internal::everything(&connection).await?;
        Ok((observed, provision::internal::ownership_records(&connection).await?))
    })?;
    let is_new = topology.environment(Some(&environment)).is_none();
    let place = is_new.then(|| import::place(&connection, &observed));
    let unreadable = import::withheld(&observed);
    let mut new = import::topics(observed);
    let known = declared_names(topology);
    let existing = new.keys().filter(|name| known.contains(*name)).count();
    let (mut found, omitted) = survey::select(args, &connection, &mut new, import::catalog(&connection)?)?;

    // A topic with an owner is another team's, or was applied: then a difference is drift, or an edit that is pending.
    let has_owner = |name: &str| claims.log.owner_of(&Claimed::Topic(name.to_owned())).is_some();
    new.retain(|name, _| !has_owner(name) && !unreadable.contains(name));
    let mut declared: BTreeMap<String, FoundTopic> = new.extract_if(.., |name, _| known.contains(name)).collect();
    // The declarations themselves describe the first environment. Once another has its overrides, a difference is more
    // likely an edit, unless the user selects the topic.
    let has_overrides = topology.environment(Some(&environment)).is_some_and(|it| !it.overrides.topics.is_empty());
    if topology.environments[0].name.as_str() == environment || (has_overrides && args.include.is_empty()) {
        declared.clear();
    }
    omit_other_subjects(&mut found);
    found.samples = interrupt::block_on(async { Ok(import::sample(&connection, &new, &found.catalog).await) })?;

    let (name, files) = (project.manifest.to_string_lossy(), OnDisk(&project.root));
    let editable = editor::Project::load(&name, &files)
        .map_err(|error| Failure::environment("the manifest could not be read").because(&error))?;
    let additions = Additions {
        environment: &environment,
        place: place.as_ref(),
        new: &new,
        declared: &declared,
        has_all_declared: declared.len() == existing,
        survey: &found,
    };
    let extended = extend(&editable, &files, additions).map_err(|error| {
        Failure::findings(format!("{error}; nothing was written"))
            .help("select fewer topics with `--include`, or import into a new directory and copy what you need")
    })?;
    let written = write(&project, &extended, scope)?;
    survey::report_omitted("topics", &omitted, terminal);
    for topic in &unreadable {
        terminal.report(&format!("skipped: topic `{topic}`, because this principal lacks DescribeConfigs on it"));
    }
    for (subject, why) in &extended.skipped {
        terminal.report(&format!("skipped: subject `{subject}`, because {why}"));
    }
    survey::report_warnings(&found, &extended.remarks, terminal);
    for what in &extended.overridden {
        terminal.step("Overrode", &format!("{what} in environment `{environment}`"));
    }
    let hint = if new.is_empty() { "" } else { "; `topology adopt` takes ownership" };
    terminal.step("Added", &format!("{}{hint}", counted(new.len(), "topic")));
    let mut document = super::document(written, &extended.remarks);
    document["skipped"] = extended.skipped.into_iter().map(|entry| super::skipped(&entry)).collect();
    document["unresolved"] = Value::from(unreadable);
    document["added"] = json!({ "topics": new.keys().collect::<Vec<_>>(), "overrides": extended.overridden });
    let scope = Scope { global: Global { env: Some(environment), ..scope.global.clone() }, terminal };
    super::compare(&scope, &connection, plan::goal, (args.format == Format::Json).then_some(document))
}

/// The name of the environment, and its cluster. An unknown name with `--bootstrap-servers` is a new environment.
fn connect(
    args: &ImportProjectArgs,
    project: &Project,
    topology: &Topology,
    scope: &Scope,
) -> Result<(String, Connection), Failure> {
    let unknown = scope.global.env.as_ref().filter(|name| topology.environment(Some(name)).is_none());
    if let Some((name, servers)) = unknown.zip(args.endpoints.bootstrap_servers.as_ref()) {
        return Ok((name.clone(), connect::named(servers, args.endpoints.registry_url.as_ref())?));
    }
    let environment = scope.global.environment(topology)?;
    if !topology.prefix().is_empty() {
        return Err(Failure::usage(format!("environment `{}` has a prefix; nothing was written", environment.name))
            .help("import into a new directory, and copy the topics that you need without their prefix"));
    }
    Ok((environment.name.to_string(), target::connect(project, environment, &args.endpoints, scope)?.0))
}

/// The topics of the manifest in any environment, and the internal topics of its services.
fn declared_names(topology: &Topology) -> BTreeSet<String> {
    let mut names: BTreeSet<String> = Desired::of(topology).topics.keys().map(ToString::to_string).collect();
    for topic in &topology.topics {
        names.insert(topic.name.to_string());
        names.extend(topic.was.as_ref().map(|was| was.value.to_string()));
    }
    names
}

/// Limits the import to the subjects that the new topics need.
fn omit_other_subjects(found: &mut Survey) {
    for name in found.catalog.subjects.keys() {
        found.omitted.entry(name.clone()).or_insert(Omission::Unneeded);
    }
}

/// Writes the schemas and then the manifest that names them, and returns the paths.
fn write(project: &Project, extended: &Extended, scope: &Scope) -> Result<Vec<String>, Failure> {
    let files: Vec<File> = extended.files.iter().map(|(path, text)| File::scaffold(path, text.clone())).collect();
    scaffold::write(&project.root, &files, scope.terminal)?;
    let mut written: Vec<String> = extended.files.keys().cloned().collect();
    let path = project.root.join(&project.manifest);
    if disk::read(&path)?.as_ref() != Some(&extended.manifest) {
        disk::rewrite(&path, &extended.manifest).map_err(|error| {
            Failure::environment("the manifest could not be written, and is unchanged").because(&error)
        })?;
        written.push(project.manifest.display().to_string());
    }
    Ok(written)
}
