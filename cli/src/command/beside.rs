//! Lets the code of a service go over the records of a cluster, in a process beside the running ones that joins no group.
//!
//! It is the code of the working folder. So somebody who has changed it sees what that makes of what is there, before any
//! instance runs it.

use std::io;

use launch::command::{Helper, Stream};
use serde_json::Value;
use topology::Topology;
use topology::ir::Service;

use crate::command::{Scope, test};
use crate::connect;
use crate::failure::Failure;
use crate::interrupt;
use crate::local::running;
use crate::project::{self, Project};
use crate::site::Site;
use operate::local::known_settings;

/// A service that can be asked.
pub(crate) struct Beside<'s> {
    site: &'s Site,
    project: &'s Project,
    pub(crate) topology: &'s Topology,
    pub(crate) service: &'s Service,
}

/// What a process is started for. Services know these by the variable that has the question.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Errand {
    /// It tells what has happened to aggregates.
    History,
    /// It handles everything again.
    Replay,
}

impl<'s> Beside<'s> {
    /// The service that `find` chooses, unless the manifest has errors.
    pub(crate) fn of(
        site: &'s Site,
        scope: &Scope,
        find: impl FnOnce(&'s Topology) -> Result<&'s Service, Failure>,
    ) -> Result<Self, Failure> {
        let project = site.project().ok_or_else(|| {
            Failure::usage("there is no manifest, which says what services do with records")
                .help("run the command in the project's folder, or name its manifest with `--manifest`")
        })?;
        let topology = project.checked(scope.terminal)?;
        Ok(Self { site, project, topology, service: find(topology)? })
    }

    /// Builds the service, sends a process of it, and takes each answer.
    pub(crate) fn ask(
        &self,
        errand: Errand,
        question: &Value,
        scope: &Scope,
        take: impl FnMut(Value),
    ) -> Result<(), Failure> {
        let helper = self.helper(errand, question, scope)?;
        interrupt::block_on(self.run(helper, take))
    }

    /// The process, before it runs.
    pub(crate) fn helper(&self, errand: Errand, question: &Value, scope: &Scope) -> Result<Helper, Failure> {
        let (run, built) = test::build(self.project, self.topology, scope)?;
        let program = test::program(&built, self.topology, self.service)?;
        let connection = &self.site.connection;
        let mut helper = Helper::new(program, &run).current_dir(&self.project.root);
        let environment = project::environment(self.topology, &scope.global)?;
        let variables = connect::service_variables(connection).into_iter();
        for (name, value) in variables.chain(known_settings(environment, self.service)) {
            helper = helper.env(name, value);
        }
        if let Errand::Replay = errand {
            // What it makes can be more than memory has room for.
            let state = running::folder(self.project).environment(environment.name.as_str()).state();
            helper = helper.env("TOPOLOGY_STATE_FOLDER", state);
        }
        let registry = connection.registry.as_ref().map(|registry| registry.url.clone());
        let variable = match errand {
            Errand::History => "TOPOLOGY_HISTORY",
            Errand::Replay => "TOPOLOGY_REPLAY",
        };
        Ok(helper
            .env(variable, question.to_string())
            .env("TOPOLOGY_BOOTSTRAP_SERVERS", connection.bootstrap_servers.join(","))
            .env("TOPOLOGY_SCHEMA_REGISTRY_URL", registry.unwrap_or_default())
            .env("TOPOLOGY_HTTP_LISTEN", "127.0.0.1:0")
            // Another than those that run: the brokers know instances by it.
            .env("TOPOLOGY_INSTANCE", "beside")
            .env("TOPOLOGY_LOG", "warn"))
    }

    /// Runs it to its end, and takes each answer.
    pub(crate) async fn run(&self, helper: Helper, mut take: impl FnMut(Value)) -> Result<(), Failure> {
        let mut said = Vec::new();
        let ended = helper.run(|stream, line| match serde_json::from_str(line) {
            Ok(answer) if stream == Stream::Out => take(answer),
            _ => said.push(line.to_owned()),
        });
        let name = &self.service.name;
        let ended = ended.await.map_err(|error| Failure::world(format!("`{name}` did not start")).because(&error))?;
        if ended.status.success() {
            return Ok(());
        }
        if said.is_empty() {
            return Err(Failure::world(format!("`{name}` ended before it was done: it {}", ended.in_words())));
        }
        Err(failed(&said))
    }
}

/// Why a process has ended, by what it has said: the last error, and before that such as where the code of a person has panicked.
fn failed(said: &[String]) -> Failure {
    let Some(place) = said.iter().rposition(|line| line.starts_with("error: ")) else {
        return Failure::world(said.join("\n"));
    };
    let (before, error) = (said[..place].join("\n"), said[place..].join("\n"));
    let error = error.trim_start_matches("error: ");
    let (message, help) = error.split_once("\n  help: ").map_or((error, None), |(message, help)| (message, Some(help)));
    let failure = Failure::world(message);
    let failure = if before.is_empty() { failure } else { failure.because(&io::Error::other(before)) };
    match help {
        Some(help) => failure.help(help),
        None => failure,
    }
}
