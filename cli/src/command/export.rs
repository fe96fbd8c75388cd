//! `export`: renders the system for other tools, and writes the files or prints them.

mod existing;
mod kustomization;
mod own_resources;
mod resources;

use std::path::Path;

use export::internal::{Deployment, asyncapi, compose, dockerfile, grafana, kubernetes, systemd};
use export::{Console, Credentials, Exported, File, ImagePattern, Upgrade};
use topology::internal::ir::{Cluster, Environment, Topology};

use crate::args::{AsyncapiFormat, ExportCommand, ExportOutput};
use crate::command::Scope;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::Project;
use crate::toolchain::python::interpreter;

pub(crate) fn run(command: &ExportCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.compliant(scope.terminal)?;
    let environment = || scope.global.environment(topology);
    let manifest = &project.manifest.to_string_lossy();
    match command {
        ExportCommand::Grafana { folder, manual_url } => {
            environment()?;
            let mut files = grafana::files(topology);
            for file in &mut files {
                file.text = file.text.replace("runbook_url: \"docs/", &format!("runbook_url: \"{manual_url}/"));
            }
            write(folder, &files, scope)?;
        }
        ExportCommand::Kubernetes { namespace, allow_from, console, credentials, image, output, previous } => {
            let environment = environment()?;
            let resources = &resources::of(topology, environment);
            let (image, credentials) = (image.name.as_ref(), credentials.get());
            let console = console.then_some(Console { manifest });
            let deployment = Deployment { topology, environment, resources, image, credentials, console };
            let placement = kubernetes::Placement { namespace: namespace.as_ref(), allow_from };
            let previous = existing::previous(previous, output, own_resources::is_exported)?;
            let mut exported =
                kubernetes::export_over(deployment, placement, upgrade(&previous, output)).map_err(unsupported)?;
            let surplus = kustomization::keep_existing(&mut exported, output)?;
            deliver(&exported, output, scope)?;
            kustomization::remove(&surplus, scope)?;
            warn_of_modes(topology, scope);
            warn_of_external_topics(topology, environment, scope);
            warn_of_stale_files(&exported.files, output, scope);
        }
        ExportCommand::Dockerfile { connect: true, image, output, .. } => {
            let files = dockerfile::connect(topology, &project.root, image.name.as_ref()).map_err(unsupported)?;
            // On stdout, the ignore file would corrupt the Dockerfile.
            put(if output.folder.is_some() { &files } else { &files[..1] }, output, scope)?;
        }
        ExportCommand::Dockerfile { console: true, image, output, .. } => {
            let (file, context) = console_dockerfile(&project, topology, image.name.as_ref())?;
            put_dockerfile(file, (topology, &project.root, &context), output, scope)?;
        }
        ExportCommand::Dockerfile { image, output, .. } => {
            service_dockerfiles(&project, topology, (image.name.as_ref(), output), scope)?;
        }
        ExportCommand::Compose { console, credentials, image, output, previous } => {
            let environment = environment()?;
            let resources = &resources::with_stand_ins(topology, environment);
            let (image, credentials) = (image.name.as_ref(), credentials.get());
            let console = console.then_some(Console { manifest });
            let deployment = Deployment { topology, environment, resources, image, credentials, console };
            let previous = existing::previous(previous, output, |name| name == compose::FILE)?;
            let exported = compose::export_over(
                deployment,
                &dockerfile::context(topology, &project.root),
                upgrade(&previous, output),
            );
            deliver(&exported.map_err(unsupported)?, output, scope)?;
            warn_of_modes(topology, scope);
        }
        ExportCommand::Systemd { console, output, previous } => {
            let environment = environment()?;
            let resources = &resources::of(topology, environment);
            let (credentials, console) = (Credentials::default(), console.then_some(Console { manifest }));
            let deployment = Deployment { topology, environment, resources, image: None, credentials, console };
            let is_unit = |name: &str| matches!(name.rsplit_once('.'), Some((_, "service" | "target")));
            let previous = existing::previous(previous, output, is_unit)?;
            let mut exported = systemd::export_over(deployment, upgrade(&previous, output)).map_err(unsupported)?;
            skip_masked_units(&mut exported, output);
            deliver(&exported, output, scope)?;
        }
        ExportCommand::Asyncapi { api_version, format, output } => {
            environment()?;
            let format = match format {
                AsyncapiFormat::Yaml => asyncapi::Format::Yaml,
                AsyncapiFormat::Json => asyncapi::Format::Json,
            };
            put(&[asyncapi::file(topology, api_version, format)], output, scope)?;
        }
    }
    Ok(ExitStatus::Clean)
}

#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error by value")]
fn unsupported(error: export::Error) -> Failure {
    Failure::findings(error.to_string()).help(error.help())
}

fn upgrade<'a>(previous: &'a [File], output: &'a ExportOutput) -> Upgrade<'a> {
    Upgrade { previous, output: output.folder.as_ref().map(|folder| folder.to_str().unwrap_or("DIRECTORY")) }
}

/// Omits the units that are masked in the output directory, because their text would be written to `/dev/null`.
fn skip_masked_units(exported: &mut Exported, output: &ExportOutput) {
    let Some(folder) = &output.folder else { return };
    let is_masked = |file: &File| existing::is_masked(&folder.join(&file.name));
    for File { name, .. } in exported.files.iter().filter(|file| is_masked(file)) {
        exported.skipped.push(format!(
            "the unit `{name}`, because it is masked in the output directory\n    \
             help: omit it from any upgrade steps, or remove its link to /dev/null and export again"
        ));
    }
    exported.files.retain(|file| !is_masked(file));
}

/// Outputs a Dockerfile for each language that has services.
fn service_dockerfiles(
    project: &Project,
    topology: &Topology,
    (image, output): (Option<&ImagePattern>, &ExportOutput),
    scope: &Scope,
) -> Result<(), Failure> {
    let (root, has_rust) = (project.root.as_path(), codegen::internal::is_rust_project(topology));
    let of_rust = has_rust.then(|| (dockerfile::file(topology, root, image), dockerfile::context(topology, root)));
    let languages = topology.as_declared().languages().into_iter();
    let has_python = topology.as_declared().services_in(topology::internal::ir::Language::Python).next().is_some();
    let declared = if has_python { interpreter::declared_version(root)? } else { None };
    let python = declared.as_deref().unwrap_or(codegen::internal::project::OLDEST_PYTHON);
    let others = languages.map(|language| dockerfile::internal::of_language_with(topology, language, image, python));
    let files: Vec<_> = of_rust.into_iter().chain(others).collect();
    if files.is_empty() {
        return Err(Failure::findings("the manifest has no generated services for a Dockerfile to build")
            .help("build the image of a service with `command` yourself, and name it with `image`"));
    }
    if files.len() > 1 && output.folder.is_none() {
        return Err(Failure::usage("the services are in several languages, and each has its own Dockerfile")
            .help("pass `-o .` to write them into the project"));
    }
    for (file, context) in files {
        put_dockerfile(file, (topology, root, &context), output, scope)?;
    }
    if has_rust && !root.join("Cargo.lock").exists() {
        scope.terminal.report(
            "warning: the project has no Cargo.lock, so each build of the image may use other dependencies\n    \
             help: run `topology build`, and commit that file",
        );
    }
    Ok(())
}

/// Outputs a Dockerfile, and the ignore file for its build context. On stdout, a second file would corrupt the Dockerfile.
fn put_dockerfile(
    file: File,
    (topology, root, context): (&Topology, &Path, &dockerfile::BuildContext),
    output: &ExportOutput,
    scope: &Scope,
) -> Result<(), Failure> {
    if output.folder.is_some() {
        let existing = existing::dockerignore(root, context.directory(), scope)?;
        let ignored = dockerfile::ignore_file_for(&file.name, topology, existing.as_deref());
        return put(&[file, ignored], output, scope);
    }
    put(&[file], output, scope)?;
    if !dockerfile::secret_files(topology).is_empty() {
        scope.terminal.report(
            "warning: the manifest names key, token or password files, which must stay out of the build context\n    \
             help: pass `-o .`, which also writes an ignore file for them",
        );
    }
    Ok(())
}

fn console_dockerfile(
    project: &Project,
    topology: &Topology,
    image: Option<&ImagePattern>,
) -> Result<(File, dockerfile::BuildContext), Failure> {
    let sources = project.sources.iter().map(|(_, source)| source.path());
    let is_built_in = |path: &str| topology.schemas.iter().any(|it| it.is_built_in() && it.file.value == path);
    let sources: Vec<&str> = sources.filter(|path| !is_built_in(path)).collect();
    if let Some(path) = sources.iter().find(|path| Path::new(path).is_absolute()) {
        return Err(Failure::findings(format!(
            "the console's image cannot include `{path}`, because the path is absolute"
        ))
        .help("write the path relative to the manifest"));
    }
    let context = dockerfile::console_context(&project.root, &sources).map_err(unsupported)?;
    Ok((dockerfile::console(topology, &project.root, &sources, image), context))
}

/// Outputs the files of a deployment, and reports its warnings and skipped items.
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

/// Warns about subject modes, which no export sets.
fn warn_of_modes(topology: &Topology, scope: &Scope) {
    for schema in topology.schemas.iter().filter(|schema| schema.settings.mode.is_some()) {
        scope
            .terminal
            .report(&format!("skipped: the `mode` of schema `{}`; set it with `topology apply`", schema.name));
    }
}

/// Warns about the external topics that a newly created cluster lacks.
fn warn_of_external_topics(topology: &Topology, environment: &Environment, scope: &Scope) {
    let is_new_cluster = !matches!(environment.cluster, Cluster::External(_));
    for topic in topology.existing_topics().filter(|topic| is_new_cluster && topic.external.is_some()) {
        scope.terminal.report(&format!(
            "skipped: external topic `{}`; create it and its schemas on the exported cluster, or its services will wait",
            topic.name
        ));
    }
}

/// Warns about leftover files of an earlier export, because `kubectl apply -f` would still apply them.
fn warn_of_stale_files(written: &[File], output: &ExportOutput, scope: &Scope) {
    let others = kubernetes::file_names().filter(|name| written.iter().all(|file| file.name != *name));
    let paths = others.filter_map(|name| Some(output.folder.as_ref()?.join(name)));
    for path in paths.filter(|path| path.symlink_metadata().is_ok()) {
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
        disk::replace(&path, text).map_err(|error| {
            Failure::environment(format!("`{}` could not be written", path.display())).because(&error)
        })?;
        scope.terminal.step("Wrote", &path.display().to_string());
    }
    Ok(())
}
