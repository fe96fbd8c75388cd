//! What can be done from the pages: each is a command, which runs as a process of its own, just as it is shown.

use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use console::{Action, Actor};

use super::copying::Copying;
use super::{GONE, Running, lock};
use crate::local::cluster::this_program;
use crate::local::names;
use crate::shell::quoted;

/// How long somebody waits for a reassignment, which may be over soon.
const BEGINNING: Duration = Duration::from_secs(3);

const UNDER_WAY: &str = "Partitions are on their way. The page of brokers shows how far they are, and can cancel it. As long as this \
                         console runs, a throttle is lifted once they have arrived, and the overview tells if they do not.";

impl Actor for Running {
    fn command(&self, action: &Action) -> String {
        let words = self.words(action, &[]);
        format!("topology {}", words.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" "))
    }

    fn plan(&self, action: &Action) -> Result<String, String> {
        let Action::Restart { process } = action else { return self.run(&self.words(action, &["--dry-run"])) };
        let processes = names::running(&self.state().ok_or(GONE)?);
        match names::meant(&processes, process) {
            meant if meant.is_empty() => Err(format!("`topology up` runs no `{process}`")),
            meant => Ok(format!("{} would end and begin again", meant.join(", "))),
        }
    }

    fn act(&self, action: &Action) -> Result<String, String> {
        let command = self.program(&self.words(action, &[]))?;
        if matches!(action, Action::Reassign { .. } | Action::Cancel { .. }) {
            *lock(&self.copying) = Copying::Nothing;
        }
        let (done, finished) = mpsc::channel();
        thread::spawn(move || drop(done.send(said(command))));
        // Copying may take days, and whoever has confirmed it does not wait for that.
        let patience = if matches!(action, Action::Reassign { .. }) { BEGINNING } else { Duration::MAX };
        finished.recv_timeout(patience).unwrap_or_else(|_| {
            *lock(&self.copying) = Copying::UnderWay(finished);
            Ok(UNDER_WAY.to_owned())
        })
    }
}

impl Running {
    /// The words of a command. Names are the last ones, so that none is taken for an option.
    fn words(&self, action: &Action, options: &[&str]) -> Vec<String> {
        let (command, given, names): (&[&str], Vec<String>, Vec<&str>) = match action {
            Action::Move { group, to } => (&["offsets", "reset", "--restart"], vec![format!("--to={to}")], vec![group]),
            Action::Restart { process } => (&["restart"], Vec::new(), vec![process]),
            Action::Replay { service, letter } => (
                &["dlq", "replay"],
                Vec::new(),
                [Some(service), letter.as_ref()].into_iter().flatten().map(String::as_str).collect(),
            ),
            Action::Elect { topic } => {
                (&["topic", "elect", "--yes"], Vec::new(), topic.iter().map(String::as_str).collect())
            }
            Action::Reassign { topic, brokers, throttle } => {
                let brokers = brokers.iter().map(|brokers| format!("--brokers={brokers}"));
                let given = brokers.chain(throttle.iter().map(|throttle| format!("--throttle={throttle}")));
                (&["topic", "reassign", "--yes"], given.collect(), topic.iter().map(String::as_str).collect())
            }
            Action::Cancel { topic } => {
                let command = &["topic", "reassignments", "--cancel", "--yes"];
                (command, Vec::new(), topic.iter().map(String::as_str).collect())
            }
        };
        let mut words: Vec<String> = command.iter().chain(options).map(|word| (*word).to_owned()).collect();
        words.extend(given);
        words.extend(self.declared().environment.iter().map(|environment| format!("--env={}", environment.name)));
        words.extend(self.endpoints.bootstrap_servers.iter().map(|servers| format!("--bootstrap-servers={servers}")));
        words.extend(names.iter().any(|name| name.starts_with('-')).then(|| "--".to_owned()));
        words.extend(names.into_iter().map(str::to_owned));
        words
    }

    fn run(&self, words: &[String]) -> Result<String, String> {
        said(self.program(words)?)
    }

    /// This program with these words.
    fn program(&self, words: &[String]) -> Result<Command, String> {
        let program = this_program().map_err(|failure| failure.sentence())?;
        let mut command = Command::new(program);
        command.args(words).stdin(Stdio::null()).env("NO_COLOR", "1");
        // Where the console passes over a cluster and a registry that the shell names, so does the command.
        command.env_remove("TOPOLOGY_BOOTSTRAP_SERVERS").env_remove("TOPOLOGY_SCHEMA_REGISTRY_URL");
        command.envs(self.endpoints.registry_url.iter().map(|url| ("TOPOLOGY_SCHEMA_REGISTRY_URL", url)));
        command.envs(self.global.manifest.iter().map(|manifest| ("TOPOLOGY_MANIFEST", manifest)));
        Ok(command)
    }
}

/// Runs a command and gives what it says; as an error where it fails.
fn said(mut command: Command) -> Result<String, String> {
    let output = command.output().map_err(|error| format!("the command could not be started: {error}"))?;
    let said = [output.stderr, output.stdout].concat();
    let said = String::from_utf8_lossy(&said).trim().to_owned();
    if output.status.success() { Ok(said) } else { Err(said) }
}
