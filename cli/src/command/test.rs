//! `test`: what processors make of the records in their tests, without a cluster.
//!
//! The services are built as for `up`, and each test is a process of its processor, which reads on stdin what happens and
//! writes what follows. The bytes are those that travel; what they mean is known here only.
//!
//! * [`formats`]: keys and values of tests to bytes, and back.
//! * [`misfits`]: values that have no bytes.
//! * [`script`]: the steps of a test as the lines that a process reads.
//! * [`play`]: a test as a process, or several where it crashes.
//! * [`compare`]: what was expected beside what came.
//! * [`report`]: that for people and programs.

mod compare;
mod formats;
mod misfits;
mod play;
mod report;
mod script;

use std::path::{Path, PathBuf};

use codegen::crates::service_crates;
use launch::proc::identity::RunId;
use schema::near::nearest;
use topology::Topology;
use topology::ir::{Service, ServiceKind, Test, TestPartitions};

use self::formats::Formats;
use self::play::Player;
use self::report::Verdict;
use crate::args::{Format, TestArgs};
use crate::cargo::{self, Built, Profile};
use crate::command::{Scope, generate};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;
use crate::project::{self, Project};

pub(crate) use self::misfits::misfits;

pub(crate) fn run(args: &TestArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.checked(scope.terminal)?;
    let chosen = chosen(topology, &args.names)?;
    let misfits = misfits(topology)?;
    if !misfits.is_empty() {
        scope.terminal.findings(&project.sources, &misfits);
        return Err(Failure::findings("values of tests do not fit their topics; nothing was run"));
    }
    let (run, built) = build(&project, topology, scope)?;
    let environment = project::environment(topology, &scope.global)?;
    let mut formats = Formats::of(topology)?;
    let mut verdicts = Vec::new();
    for (service, test) in chosen {
        let program = program(&built, topology, service)?;
        let player = Player { program, root: &project.root, topology, service, environment, run: &run };
        let verdict = judge(&player, test, &mut formats)?;
        if args.format == Format::Human {
            report::tell(&verdict, &project.sources, scope.terminal);
        }
        verdicts.push(verdict);
    }
    report::sum_up(&verdicts, &project.sources, args.format, scope.terminal);
    let has_failed = verdicts.iter().any(|verdict| !verdict.failures.is_empty());
    Ok(if has_failed { ExitStatus::Findings } else { ExitStatus::Clean })
}

/// Runs a test. One that says nothing about partitions and fails on the declared ones passes with a warning if it passes on one.
fn judge<'t>(player: &Player<'t>, test: &'t Test, formats: &mut Formats) -> Result<Verdict<'t>, Failure> {
    let service = player.service;
    let mut run = |partitions| {
        let played = interrupt::block_on(player.play(test, partitions, formats))?;
        let failures = compare::failures(service, test, &played, formats);
        Ok::<_, Failure>(Verdict { service, test, failures, on_declared_partitions: Vec::new(), said: played.said })
    };
    let verdict = run(test.partitions.unwrap_or(TestPartitions::Declared))?;
    if verdict.failures.is_empty() || !test.ignores_partitions() {
        return Ok(verdict);
    }
    let on_one = run(TestPartitions::One)?;
    Ok(if on_one.failures.is_empty() {
        Verdict { on_declared_partitions: verdict.failures, ..on_one }
    } else {
        verdict
    })
}

/// The executable of a service.
pub(crate) fn program<'b>(built: &'b Built, topology: &Topology, service: &Service) -> Result<&'b Path, Failure> {
    let crates = service_crates(topology).into_iter().find(|crates| crates.service == service.name);
    let binary = crates.map(|crates| crates.binary).unwrap_or_default();
    built.executables.get(&binary).map(PathBuf::as_path).ok_or_else(|| {
        Failure::findings(format!("the workspace builds no executable `{binary}`")).help(format!(
            "keep the package in services/{}, or delete that folder and run `topology generate`",
            service.name
        ))
    })
}

/// Builds the services.
pub(crate) fn build(project: &Project, topology: &Topology, scope: &Scope) -> Result<(RunId, Built), Failure> {
    generate::report(&generate::write(project, topology)?, scope.terminal);
    let run = RunId::new().map_err(|error| Failure::world("no build can be started").because(&error))?;
    let built = interrupt::block_on(cargo::build(project, topology, Profile::Dev, &run, scope.terminal))?;
    Ok((run, built))
}

/// The tests that are meant, in the order of the manifest.
fn chosen<'t>(topology: &'t Topology, names: &[String]) -> Result<Vec<(&'t Service, &'t Test)>, Failure> {
    let tests = topology.services.iter().flat_map(|service| match &service.kind {
        ServiceKind::Processor(processor) => processor.tests.iter().map(|test| (service, test)).collect(),
        ServiceKind::Producer(_) | ServiceKind::Consumer(_) => Vec::new(),
    });
    let tests: Vec<(&Service, &Test)> = tests.collect();
    if tests.is_empty() {
        return Err(Failure::usage("the manifest has no tests")
            .help("write some under `tests` of a processor; docs/manifest.md says how"));
    }
    let is_meant = |(service, test): &(&Service, &Test), name: &str| {
        service.name.as_str() == name || test.name.value.contains(name)
    };
    for name in names {
        if !tests.iter().any(|test| is_meant(test, name)) {
            let known = tests.iter().flat_map(|(service, test)| [service.name.as_str(), &test.name.value]);
            let failure =
                Failure::usage(format!("no processor with tests is called `{name}`, and no test has it in its name"));
            return Err(match nearest(name, known) {
                Some(near) => failure.help(format!("is `{near}` meant?")),
                None => failure.help("`topology test` runs all tests and names each"),
            });
        }
    }
    Ok(tests.into_iter().filter(|test| names.is_empty() || names.iter().any(|name| is_meant(test, name))).collect())
}
