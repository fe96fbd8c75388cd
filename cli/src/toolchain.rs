//! Builds the services of every language, and specifies how `up` starts them.
//!
//! * [`python`]: the virtual environment.
//! * [`java`]: the Maven build.
//!
//! Rust services are built by [`cargo`].

pub(crate) mod python;
pub(crate) mod java;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Instant;

use codegen::internal::languages::layout;
use launch::command::Helper;
use launch::proc::identity::RunId;
use operate::internal::local::services::PackageProgram;
use topology::internal::ir::{Language, Service, Topology};
use topology::name::ServiceName;

use crate::cargo::{self, BuildOutput, Profile};
use crate::failure::Failure;
use crate::humanize::seconds;
use crate::plural::counted;
use crate::project::Project;
use crate::runtime_source;
use crate::terminal::Terminal;

/// How many lines of a failed tool's output are printed.
const MAX_LINES: usize = 100;

/// What a build is for, with its Cargo profile.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Goal {
    /// Starting the services as soon as possible.
    Run(Profile),
    /// Also testing them, so Python's test tools are installed.
    Develop(Profile),
}

/// The result of building a project.
#[derive(Debug)]
pub(crate) struct Built {
    pub(crate) rust: BuildOutput,
    /// What runs the services of each other language.
    runtimes: BTreeMap<Language, Runtime>,
}

#[derive(Debug)]
enum Runtime {
    Python(python::interpreter::Interpreter),
    /// The `java` executable.
    Java(PathBuf),
}

/// The inputs of the build of one language.
#[derive(Clone, Copy)]
struct Build<'a> {
    root: &'a Path,
    services: &'a [&'a Service],
    run: &'a RunId,
    terminal: Terminal,
}

/// Builds every service of the project. Dropping the future kills the running tool.
pub(crate) async fn build(
    project: &Project,
    topology: &Topology,
    goal: Goal,
    run: &RunId,
    terminal: Terminal,
) -> Result<Built, Failure> {
    runtime_source::check_path(&project.root, topology)?;
    let mut runtimes = BTreeMap::new();
    // Cargo comes last, so that a missing tool is reported before the longest build.
    for language in languages(topology.as_declared()) {
        let began = Instant::now();
        let services: Vec<&Service> = services_in(topology.as_declared(), language).collect();
        let build = Build { root: &project.root, services: &services, run, terminal };
        build
            .require(layout::entry_file(language), "restore it, or move your code away and run `topology generate`")?;
        terminal.step("Building", &format!("the {language} services"));
        let runtime = match language {
            Language::Python => Runtime::Python(Box::pin(python::build(build, goal)).await?),
            Language::Java => Runtime::Java(Box::pin(java::build(build)).await?),
        };
        let count = counted(services.len(), &format!("{language} service"));
        terminal.step("Built", &format!("{count} in {}", seconds(began.elapsed())));
        runtimes.insert(language, runtime);
    }
    let (Goal::Run(profile) | Goal::Develop(profile)) = goal;
    Ok(Built { rust: Box::pin(cargo::build(project, topology, profile, run, terminal)).await?, runtimes })
}

/// The languages other than Rust whose tools the project needs.
pub(crate) fn languages(topology: &Topology) -> Vec<Language> {
    Language::ALL.into_iter().filter(|language| services_in(topology, *language).next().is_some()).collect()
}

/// The services that a language's build is for. A Python `command` runs in the virtual environment too.
fn services_in(topology: &Topology, language: Language) -> impl Iterator<Item = &Service> {
    let services = topology.package_services(language);
    services
        .filter(move |service| service.is_generated() || (language == Language::Python && service.command().is_some()))
}

/// The versions of the tools that build the services of a language.
pub(crate) async fn describe(language: Language, root: &Path, run: &RunId) -> Result<String, Failure> {
    Ok(match language {
        Language::Python => python::interpreter::find(root, run).await?.to_string(),
        Language::Java => java::Tools::find(run).await?.to_string(),
    })
}

impl Built {
    /// The executable, script or JAR of each service, and any other executables of the Cargo workspace.
    pub(crate) fn artifacts(&self, project: &Project, topology: &Topology) -> BTreeMap<String, PathBuf> {
        let others = topology.as_declared().services.iter().filter_map(|service| {
            let file = match service.language()? {
                Language::Python => layout::PYTHON_MAIN,
                Language::Java => layout::JAVA_JAR,
            };
            Some((service.name.to_string(), project.root.join(layout::service_folder(&service.name)).join(file)))
        });
        self.rust.executables.clone().into_iter().chain(others).collect()
    }

    /// How to start each service that is not in Rust.
    pub(crate) fn programs(
        &self,
        project: &Project,
        topology: &Topology,
    ) -> Result<BTreeMap<ServiceName, PackageProgram>, Failure> {
        let mut programs = BTreeMap::new();
        for (language, runtime) in &self.runtimes {
            for service in services_in(topology, *language) {
                let program = match runtime {
                    Runtime::Python(interpreter) => interpreter.program(&project.root, &service.name)?,
                    Runtime::Java(java) => java::program(java, project, &service.name)?,
                };
                programs.insert(service.name.clone(), program);
            }
        }
        Ok(programs)
    }
}

impl Build<'_> {
    /// Fails unless every service without `command` has this file in its directory.
    fn require(&self, file: &str, help: &str) -> Result<(), Failure> {
        for service in self.services.iter().filter(|service| service.is_generated()) {
            let path = format!("{}/{file}", layout::service_folder(&service.name));
            if !self.root.join(&path).is_file() {
                return Err(
                    Failure::findings(format!("{} `{}` has no `{path}`", service.noun(), service.name)).help(help)
                );
            }
        }
        Ok(())
    }

    /// Runs a tool in the project directory, and returns its output. If it fails, prints the output instead.
    async fn execute(&self, tool: Helper, failure: impl FnOnce(&[String]) -> Failure) -> Result<Vec<String>, Failure> {
        let mut lines = Vec::new();
        let outcome = tool.current_dir(self.root).run(|_, line| lines.push(line.to_owned())).await;
        match outcome {
            Ok(outcome) if outcome.status.success() => Ok(lines),
            Ok(_) => {
                self.terminal.report(&lines[lines.len().saturating_sub(MAX_LINES)..].join("\n"));
                Err(failure(&lines))
            }
            Err(error) => Err(Failure::environment("a build tool did not start").because(&error)),
        }
    }
}

/// The leading numbers of a version such as `3.9.0-rc1`, which compare as versions do.
fn numbers(version: &str) -> Vec<u32> {
    version.split(|character: char| !character.is_ascii_digit()).map_while(|part| part.parse().ok()).collect()
}
