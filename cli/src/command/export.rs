//! `export`: renders the system for other tools, and writes the files or prints them.

mod resources;

use std::path::Path;

use export::{
    Console, Credentials, Deployment, Exported, File, ImagePattern, asyncapi, compose, dockerfile, grafana, kubernetes,
    systemd,
};
use topology::Topology;
use topology::ir::{Cluster, Environment};

use crate::args::{AsyncapiFormat, ExportCommand, ExportOutput};
use crate::command::Scope;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::{self, Project};

pub(crate) fn run(command: &ExportCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.compliant(scope.terminal)?;
    let environment = || project::environment(topology, &scope.global);
    let unsupported = |error: export::Error| Failure::findings(error.to_string()).help(error.help());
    let manifest = &project.manifest.to_string_lossy();
    match command {
        ExportCommand::Grafana { folder } => write(folder, &grafana::files(topology), scope)?,
        ExportCommand::Kubernetes { namespace, allow_from, console, credentials, image, output } => {
            let environment = environment()?;
            let resources = &resources::of(topology, environment);
            let (image, credentials) = (image.name.as_ref(), credentials.get());
            let console = console.then_some(Console { manifest });
            let deployment = Deployment { topology, environment, resources, image, credentials, console };
            let placement = kubernetes::Placement { namespace: namespace.as_ref(), allow_from };
            let exported = kubernetes::export(deployment, placement).map_err(unsupported)?;
            deliver(&exported, output, scope)?;
            warn_of_omissions(topology, environment, scope);
            warn_of_stale_files(&exported.files, output, scope);
        }
        ExportCommand::Dockerfile { console: true, image, output } => {
            put(&[console_dockerfile(&project, topology, image.name.as_ref())?], output, scope)?;
        }
        ExportCommand::Dockerfile { console: false, image, output } => {
            if !codegen::is_rust_project(topology) {
                return Err(Failure::findings("the manifest has no generated services for a Dockerfile to build")
                    .help("build the image of a service with `command` yourself, and name it with `image`"));
            }
            let mut files = vec![dockerfile::file(topology, &project.root, image.name.as_ref())];
            // On stdout, a second file would corrupt the Dockerfile.
            files.extend(output.folder.as_ref().map(|_| dockerfile::ignore_file(topology)));
            put(&files, output, scope)?;
        }
        ExportCommand::Compose { console, credentials, image, output } => {
            let environment = environment()?;
            let resources = &resources::of(topology, environment);
            let (image, credentials) = (image.name.as_ref(), credentials.get());
            let console = console.then_some(Console { manifest });
            let deployment = Deployment { topology, environment, resources, image, credentials, console };
            let exported = compose::export(deployment, &dockerfile::context(topology, &project.root));
            deliver(&exported.map_err(unsupported)?, output, scope)?;
            warn_of_omissions(topology, environment, scope);
        }
        ExportCommand::Systemd { console, output } => {
            let environment = environment()?;
            let resources = &resources::of(topology, environment);
            let (credentials, console) = (Credentials::default(), console.then_some(Console { manifest }));
            let deployment = Deployment { topology, environment, resources, image: None, credentials, console };
            deliver(&systemd::export(deployment).map_err(unsupported)?, output, scope)?;
        }
        ExportCommand::Asyncapi { api_version, format, output } => {
            let format = match format {
                AsyncapiFormat::Yaml => asyncapi::Format::Yaml,
                AsyncapiFormat::Json => asyncapi::Format::Json,
            };
            put(&[asyncapi::file(topology, api_version, format)], output, scope)?;
        }
    }
    Ok(ExitStatus::Clean)
}

fn console_dockerfile(project: &Project, topology: &Topology, image: Option<&ImagePattern>) -> Result<File, Failure> {
    let sources: Vec<&str> = project.sources.iter().map(|(_, source)| source.path()).collect();
    if let Some(path) = sources.iter().find(|path| Path::new(path).is_absolute()) {
        return Err(Failure::findings(format!(
            "the console's image cannot include `{path}`, because the path is absolute"
        ))
        .help("write the path relative to the manifest"));
    }
    Ok(dockerfile::console(topology, &project.root, &sources, image))
}

/// Outputs the files of a deployment, and reports what they leave to the user.
fn deliver(exported: &Exported, output: &ExportOutput, scope: &Scope) -> Result<(), Failure> {
    put(&exported.files, output, scope)?;
    for what in &exported.skipped {
        scope.terminal.report(&format!("skipped: {what}"));
    }
    for what in &exported.warnings {
        scope.terminal.report(&format!("warning: {what}"));
    }
    Ok(())
}

/// Names the external topics that a newly created cluster lacks, and the subject modes that no export sets.
fn warn_of_omissions(topology: &Topology, environment: &Environment, scope: &Scope) {
    for schema in topology.schemas.iter().filter(|schema| schema.settings.mode.is_some()) {
        scope
            .terminal
            .report(&format!("skipped: the `mode` of schema `{}`; set it with `topology apply`", schema.name));
    }
    let is_new_cluster = !matches!(environment.cluster, Cluster::External(_));
    for topic in topology.topics.iter().filter(|topic| is_new_cluster && topic.external.is_some()) {
        scope.terminal.report(&format!(
            "skipped: external topic `{}`; create it and its schemas on the exported cluster, or its services will wait",
            topic.name
        ));
    }
}

/// Names the files of an earlier export that this one has not replaced, which `kubectl apply` would still apply.
fn warn_of_stale_files(written: &[File], output: &ExportOutput, scope: &Scope) {
    let others = kubernetes::file_names().filter(|name| written.iter().all(|file| file.name != *name));
    for path in others.filter_map(|name| Some(output.folder.as_ref()?.join(name))).filter(|path| path.exists()) {
        scope
            .terminal
            .report(&format!("warning: {} is not part of this export; delete it if it is stale", path.display()));
    }
}

/// Writes the files to the output directory, or prints them one after the other.
fn put(files: &[File], output: &ExportOutput, scope: &Scope) -> Result<(), Failure> {
    if let Some(folder) = &output.folder {
        return write(folder, files, scope);
    }
    let texts: Vec<&str> = files.iter().map(|file| file.text.as_str()).collect();
    scope.terminal.result(&texts.join("\n"));
    Ok(())
}

fn write(folder: &Path, files: &[File], scope: &Scope) -> Result<(), Failure> {
    disk::check_paths(worktree::Files::NAMED, files.iter().map(|file| folder.join(&file.name)))?;
    for File { name, text } in files {
        let path = folder.join(name);
        disk::replace(&path, text)
            .map_err(|error| Failure::world(format!("`{}` could not be written", path.display())).because(&error))?;
        scope.terminal.step("Wrote", &path.display().to_string());
    }
    Ok(())
}
