//! `export`: the system for other programs.
//!
//! Every text is a function of the topology, and whatever is exported for an environment says how to reach that. A text names
//! secrets and never has them.
//!
//! * `service`: what a service needs to run, wherever that is.
//! * `image`, `dockerfile`: the images that services are in.
//! * `registration`: how a registry gets its schemas where nobody runs `apply`.
//! * `kubernetes`, `compose`, `systemd`, `asyncapi`, `dashboard`: a module for each format.
//! * `name`, `yaml`: how these are written.

mod service;
mod image;
mod dockerfile;
mod registration;
mod kubernetes;
mod compose;
mod systemd;
mod asyncapi;
mod dashboard;
mod name;
mod yaml;

use std::path::Path;

use crate::args::{ExportCommand, ExportOutput};
use crate::command::Scope;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::{self, Project};

pub(crate) use image::Image;

/// The same for every system: the metrics say which groups, topics and services there are.
const ALERTS: &str = include_str!("export/alerts.yaml");

/// Something to write.
#[derive(Clone, Debug)]
struct File {
    name: String,
    text: String,
}

impl File {
    fn new(name: &str, text: impl Into<String>) -> Self {
        Self { name: name.to_owned(), text: text.into() }
    }
}

pub(crate) fn run(command: &ExportCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.checked(scope.terminal)?;
    let environment = || project::environment(topology, &scope.global);
    match command {
        ExportCommand::Grafana { folder } => {
            let dashboard = format!("{:#}\n", dashboard::dashboard(topology.name.value.as_str()));
            let files = [File::new("dashboard.json", dashboard), File::new("alerts.yaml", ALERTS)];
            write(folder, &files, scope)?;
        }
        ExportCommand::Kubernetes { image, output } => {
            put(&kubernetes::files(topology, environment()?, image.name.as_ref())?, output, scope)?;
            for what in kubernetes::left_out(topology, environment()?)? {
                scope.terminal.report(&format!("left out: {what}"));
            }
        }
        ExportCommand::Dockerfile { image, output } => {
            let mut files = vec![dockerfile::file(topology, &project.root, image.name.as_ref())];
            // Only a folder can have both.
            files.extend(output.folder.as_ref().map(|_| dockerfile::ignored()));
            put(&files, output, scope)?;
        }
        ExportCommand::Compose { image, output } => {
            let build = dockerfile::build(topology, &project.root);
            put(&[compose::file(topology, environment()?, image.name.as_ref(), &build)], output, scope)?;
        }
        ExportCommand::Systemd { output } => put(&systemd::files(topology, environment()?), output, scope)?,
        ExportCommand::Asyncapi { api_version, format, output } => {
            put(&[asyncapi::file(topology, api_version, *format)], output, scope)?;
        }
    }
    Ok(ExitStatus::Clean)
}

/// Writes files to the folder that was asked for, or one after the other to stdout.
fn put(files: &[File], output: &ExportOutput, scope: &Scope) -> Result<(), Failure> {
    if let Some(folder) = &output.folder {
        return write(folder, files, scope);
    }
    let texts: Vec<&str> = files.iter().map(|file| file.text.as_str()).collect();
    scope.terminal.result(&texts.join("\n"));
    Ok(())
}

fn write(folder: &Path, files: &[File], scope: &Scope) -> Result<(), Failure> {
    for File { name, text } in files {
        let path = folder.join(name);
        disk::replace(&path, text)
            .map_err(|error| Failure::world(format!("`{}` could not be written", path.display())).because(&error))?;
        scope.terminal.step("Wrote", &path.display().to_string());
    }
    Ok(())
}
