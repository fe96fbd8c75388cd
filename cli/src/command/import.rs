//! `import`: creates a project from a cluster and its registry, or from the files of another tool.
//!
//! * `files`: the files of other tools; `siblings`: the files that Terraform reads implicitly.

mod files;
mod siblings;

mod access;

use std::collections::BTreeMap;
use std::path::Path;

use codegen::File;
use provision::observed::ObservedTopic;
use provision::plan::{KEPT_CONFIG, is_internal};
use provision::registry::{Archive, ArchivedSubject, Client, Config};
use provision::{Connection, Observed};
use serde_json::Value;
use topology::import::{Details, Found, FoundSubject, FoundTopic, Place, import_detailed};
use topology::ir::Cluster;

use crate::args::{Endpoints, Format, Global, ImportProjectArgs};
use crate::command::Scope;
use crate::connect;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::planning;
use crate::project::{self, Project};
use crate::scaffold;

/// The suffixes of the internal topics of stream processors.
const INTERNAL_SUFFIXES: [&str; 2] = ["-changelog", "-repartition"];

pub(crate) fn run(args: &ImportProjectArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    if let Some(tool) = args.from {
        return files::run(tool.into(), args, scope);
    }
    let [folder] = &args.paths[..] else {
        return Err(Failure::usage("`import` creates only one directory")
            .help("to import files, name their tool with `--from`"));
    };
    let terminal = scope.terminal;
    let name = scaffold::name_for(folder)?;
    let (connection, written) = connection(&args.endpoints, scope)?;
    let mut observed = interrupt::block_on(async { provision::everything(&connection).await.map_err(Failure::from) })?;
    let archive = match &connection.registry {
        Some(endpoint) => {
            let client = Client::of(endpoint, &connection)?;
            client.archive("").map_err(|refusal| Failure::from(client.error("list its contents", refusal)))?
        }
        None => Archive::default(),
    };
    let environment = written.as_ref().and(scope.global.env.clone());
    let place = written.map_or_else(|| place(&connection, &observed), Place::Written);
    let (access, acls) = access::found(observed.access.take(), std::mem::take(&mut observed.clients), terminal);
    let mut details = Details::default();
    (details.acls, details.unreadable) = (acls, withheld(&observed).collect());
    let (topics, own) = topics(observed);
    let mut subjects = subjects(archive);
    subjects.retain(|subject, _| {
        !own.iter().any(|topic| subject.strip_prefix(&**topic).is_some_and(|rest| rest.starts_with('-')))
    });
    let imported = import_detailed(&name, &place, &Found { topics, subjects, access, ..Found::default() }, &details);
    let files: Vec<File> = imported.files.into_iter().map(|(path, text)| File::scaffold(path, text)).collect();
    scaffold::write(folder, &files, terminal)?;
    if !own.is_empty() {
        terminal.info(&format!("skipped the internal topics of stream processors: {}", own.join(", ")));
    }
    for (subject, why) in &imported.left_out {
        terminal.info(&format!("skipped: subject `{subject}`, because {why}"));
    }
    for (who, why) in &imported.unnamed {
        terminal.info(&format!("skipped: {who}, because {why}"));
    }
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

/// Connects to the cluster of `--bootstrap-servers`, or to that of a manifest. For a manifest, also returns the text of
/// its `environments`.
fn connection(endpoints: &Endpoints, scope: &Scope) -> Result<(Connection, Option<String>), Failure> {
    if let Some(servers) = endpoints.bootstrap_servers.as_ref().filter(|_| scope.global.manifest.is_none()) {
        return Ok((connect::named(servers, endpoints)?, None));
    }
    let project = Project::load(&scope.global)?;
    let topology = project.checked(scope.terminal)?;
    let environment = project::environment(topology, &scope.global)?;
    let connection = connect::connection(&project, environment, endpoints)?;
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
    Ok((connection, environments(&String::from_utf8_lossy(&text))))
}

/// The lines of `environments`, up to the next top-level key.
fn environments(manifest: &str) -> Option<String> {
    let begins = |line: &&str| line.starts_with("environments:");
    let mut lines = manifest.lines().skip_while(|line| !begins(line));
    let first = lines.next()?;
    let rest = lines.take_while(|line| line.is_empty() || line.starts_with([' ', '#', '}']));
    Some([first].into_iter().chain(rest).collect::<Vec<_>>().join("\n").trim_end().to_owned() + "\n")
}

/// The topics whose configs cannot be described.
fn withheld(observed: &Observed) -> impl Iterator<Item = String> {
    let withheld = observed.topics.iter().filter(|(name, topic)| topic.withheld && !is_internal(name));
    withheld.map(|(name, _)| name.clone())
}

/// The topics to import, and the names of the internal topics of stream processors.
fn topics(observed: Observed) -> (BTreeMap<String, FoundTopic>, Vec<String>) {
    let is_own = |name: &str| INTERNAL_SUFFIXES.iter().any(|end| name.ends_with(end));
    let all = observed.topics.into_iter().filter(|(name, topic)| !topic.internal && !is_internal(name));
    let (own, others): (BTreeMap<_, _>, _) = all.partition(|(name, _)| is_own(name));
    let found = |(name, topic): (String, ObservedTopic)| {
        let ObservedTopic { partitions, replication_factor, mut config, .. } = topic;
        config.retain(|key, _| !KEPT_CONFIG.contains(&key.as_str()));
        (name, FoundTopic { partitions, replication_factor, config, ..FoundTopic::default() })
    };
    let others: BTreeMap<String, ObservedTopic> = others;
    (others.into_iter().map(found).collect(), own.into_keys().collect())
}

/// The newest version of each subject that has one.
fn subjects(archive: Archive) -> BTreeMap<String, FoundSubject> {
    let newest = |subject: ArchivedSubject| {
        let version = subject.versions.into_values().rev().find(|version| !version.deleted)?;
        let config: Config = serde_json::from_value(Value::Object(subject.settings.config)).unwrap_or_default();
        let settings = [
            ("compatibility", config.compatibility.map(|level| level.to_string().to_lowercase())),
            ("policy", config.policy.map(|policy| format!("{policy:?}").to_lowercase())),
            ("normalize", config.normalize.map(|normalize| normalize.to_string())),
        ];
        Some(FoundSubject {
            format: version.schema_type.as_deref().map_or(Some(schema::Format::Avro), schema::Format::from_registry)?,
            schema: version.schema,
            references: version.references.into_iter().map(|other| (other.name, other.subject)).collect(),
            settings: settings.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect(),
        })
    };
    archive.subjects.into_iter().filter_map(|(name, subject)| Some((name, newest(subject)?))).collect()
}

fn place(connection: &Connection, observed: &Observed) -> Place {
    let registry = connection.registry.as_ref().map(|registry| (registry.url.clone(), registry.credentials.is_some()));
    Place::At { bootstrap_servers: connection.bootstrap_servers.clone(), brokers: observed.brokers, registry }
}

/// Shows the plan of the new project, which is empty if the manifest can express everything on the cluster.
fn compare(
    folder: &Path,
    environment: Option<String>,
    connection: &Connection,
    scope: &Scope,
) -> Result<ExitStatus, Failure> {
    let global = Global { manifest: Some(folder.join("topology.yaml")), env: environment, ..scope.global.clone() };
    let project = Project::load(&global)?;
    let topology = project.checked(scope.terminal)?;
    let environment = project::environment(topology, &global)?;
    let (found, compared) = interrupt::block_on(planning::compare(
        (topology, environment),
        planning::desired(&project, topology, environment),
        connection,
    ))?;
    let counts = format!("{} topics, {} schemas", topology.topics.len(), topology.schemas.len());
    if found.is_empty() {
        scope
            .terminal
            .step("Imported", &format!("{counts}; the plan is empty: the manifest matches what could be read"));
        return Ok(ExitStatus::Clean);
    }
    planning::show_broken(&project, &compared, scope.terminal);
    planning::show(&found, Format::Human, scope.terminal);
    scope
        .terminal
        .step("Imported", &format!("{counts}; the plan above shows where the manifest differs from the cluster"));
    Ok(ExitStatus::Changes)
}
