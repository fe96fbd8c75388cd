//! Passes the console's actions to the backend, formats their results, and shows the equivalent command line.

use std::sync::{Mutex, PoisonError};

use console::messages::{ProducePreview, ProduceRequest};
use console::{Action, Actor, ConnectorAction};
use operate::event::{Event, Observer};
use operate::internal::connectors::{ConnectorChange, ConnectorOperation};
use operate::internal::console::{Mode, invalid, parse};
use operate::internal::monitor;
use operate::internal::replicas::ReplicaOperation;
use serde_json::Value;

use super::adapter::{Adapter, as_text};
use crate::failure::Failure;
use crate::shell::quoted;
use crate::{args, events, reports};

/// The output of an action so far.
#[derive(Debug, Default)]
struct Transcript(Mutex<String>);

impl Transcript {
    fn push(&self, text: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push_str(text);
    }

    fn finish(self, end: &str) -> String {
        (self.0.into_inner().unwrap_or_else(PoisonError::into_inner) + end).trim().to_owned()
    }
}

impl Observer for Transcript {
    fn notify(&self, event: Event<'_>) {
        for (verb, text) in events::lines(event) {
            self.push(format!("{verb} {text}\n").trim_start_matches(' '));
        }
    }
}

impl Actor for Adapter {
    fn command(&self, action: &Action) -> String {
        command_line(&self.arguments(action))
    }

    fn plan(&self, action: &Action) -> Result<String, String> {
        self.transcribe(Mode::DryRun, |mode, transcript| self.run(action, mode, transcript))
    }

    fn act(&self, action: &Action) -> Result<String, String> {
        self.transcribe(Mode::Execute, |mode, transcript| self.run(action, mode, transcript))
    }

    fn connector_command(&self, action: &ConnectorAction) -> String {
        let yes = Vec::from_iter((action.operation == ConnectorOperation::Reset).then(|| "--yes".to_owned()));
        command_line(&self.command_arguments(&["connectors", action.operation.as_str()], yes, vec![&action.name]))
    }

    fn plan_connector(&self, action: &ConnectorAction) -> Result<String, String> {
        self.transcribe(Mode::DryRun, |mode, transcript| self.run_on_connector(action, mode, transcript))
    }

    fn act_on_connector(&self, action: &ConnectorAction) -> Result<String, String> {
        self.transcribe(Mode::Execute, |mode, transcript| self.run_on_connector(action, mode, transcript))
    }

    fn sample_record(&self, topic: &str) -> Result<Value, String> {
        as_text(monitor::sample_record(&self.backend.loaded().context, topic))
    }

    fn preview_record(&self, request: &ProduceRequest) -> Result<ProducePreview, String> {
        let (record, warnings) = as_text(self.backend.preview_record(request))?;
        Ok(ProducePreview { record, warnings, command: command_line(&self.produce_arguments(request)) })
    }

    fn produce(&self, request: &ProduceRequest) -> Result<(i32, i64), String> {
        as_text(self.backend.produce(request))
    }
}

impl Adapter {
    /// Runs an action, and returns its events followed by its report or its failure.
    fn transcribe(
        &self,
        mode: Mode,
        run: impl FnOnce(Mode, &Transcript) -> Result<String, Failure>,
    ) -> Result<String, String> {
        let transcript = Transcript::default();
        match as_text(self.backend.run_action(mode, || run(mode, &transcript)))? {
            Ok(report) => Ok(transcript.finish(&report)),
            Err(failure) => Err(transcript.finish(&failure.render(false))),
        }
    }

    fn run(&self, action: &Action, mode: Mode, transcript: &Transcript) -> Result<String, Failure> {
        let backend = &self.backend;
        let (operation, topic) = match action {
            Action::Move { group, to } => {
                return Ok(reports::offset_change(&backend.reset_offsets(group, to, mode, transcript)?));
            }
            Action::Replay { service, letter } => {
                let report = backend.replay_dead_letters(service, letter.as_deref(), mode, transcript)?;
                return Ok(reports::dlq_replay(&report));
            }
            Action::Restart { process } => return backend.restart(process, mode, transcript),
            Action::Elect { topic } => (ReplicaOperation::Elect, topic),
            Action::Cancel { topic } => (ReplicaOperation::Cancel, topic),
            Action::Reassign { topic, brokers, throttle } => {
                let brokers = brokers.iter().flat_map(|ids| ids.split(',')).map(|id| parse("broker id", id));
                let throttle =
                    throttle.as_ref().map(|size| args::size(size).map_err(|why| invalid("throttle", size, why)));
                let throttle = throttle.transpose()?.map(|bytes| bytes as u64);
                (ReplicaOperation::Reassign { brokers: brokers.collect::<Result<_, _>>()?, throttle }, topic)
            }
        };
        backend.change_replicas(&operation, topic.as_ref(), mode, |plan| transcript.push(&plan.to_text(false)))
    }

    fn run_on_connector(
        &self,
        action: &ConnectorAction,
        mode: Mode,
        transcript: &Transcript,
    ) -> Result<String, Failure> {
        let loaded = self.backend.loaded();
        let change = ConnectorChange::new(&loaded.context, &action.name, action.operation)?;
        let report = if mode == Mode::DryRun { change.plan()? } else { change.apply(transcript)? };
        Ok(reports::connector_change(&report))
    }

    /// The arguments of the equivalent command.
    fn arguments(&self, action: &Action) -> Vec<String> {
        let (command, options, names): (&[&str], Vec<String>, Vec<&str>) = match action {
            Action::Move { group, to } => (&["offsets", "reset", "--restart"], vec![format!("--to={to}")], vec![group]),
            Action::Restart { process } => (&["restart"], Vec::new(), vec![process]),
            Action::Replay { service, letter } => (
                &["dlq", "replay"],
                Vec::new(),
                [service.as_str()].into_iter().chain(letter.iter().flat_map(|places| places.split(' '))).collect(),
            ),
            Action::Elect { topic } => {
                (&["topic", "elect", "--yes"], Vec::new(), topic.iter().map(String::as_str).collect())
            }
            Action::Reassign { topic, brokers, throttle } => {
                let brokers = brokers.iter().map(|brokers| format!("--brokers={brokers}"));
                let options = brokers.chain(throttle.iter().map(|throttle| format!("--throttle={throttle}")));
                (&["topic", "reassign", "--yes"], options.collect(), topic.iter().map(String::as_str).collect())
            }
            Action::Cancel { topic } => {
                let command = &["topic", "reassignments", "--cancel", "--yes"];
                (command, Vec::new(), topic.iter().map(String::as_str).collect())
            }
        };
        self.command_arguments(command, options, names)
    }

    fn produce_arguments(&self, request: &ProduceRequest) -> Vec<String> {
        let ProduceRequest { topic, key, value, headers, partition } = request;
        let mut options: Vec<String> = key.iter().map(|key| format!("--key={key}")).collect();
        options.extend(headers.iter().map(|(name, value)| format!("--header={name}={value}")));
        options.extend(partition.map(|partition| format!("--partition={partition}")));
        options.extend(value.is_none().then(|| "--tombstone".to_owned()));
        options.extend(self.endpoints.registry_url.iter().map(|url| format!("--registry-url={url}")));
        self.command_arguments(
            &["topic", "produce"],
            options,
            [topic].into_iter().chain(value).map(String::as_str).collect(),
        )
    }

    /// A command with its options and its target. Names come last, so that none is parsed as an option.
    fn command_arguments(&self, command: &[&str], options: Vec<String>, names: Vec<&str>) -> Vec<String> {
        let mut words: Vec<String> = command.iter().map(|word| (*word).to_owned()).collect();
        words.extend(options);
        words.extend(self.backend.loaded().environment.iter().map(|environment| format!("--env={}", environment.name)));
        words.extend(self.endpoints.bootstrap_servers.iter().map(|servers| format!("--bootstrap-servers={servers}")));
        words.extend(names.iter().any(|name| name.starts_with('-')).then(|| "--".to_owned()));
        words.extend(names.into_iter().map(str::to_owned));
        words
    }
}

fn command_line(arguments: &[String]) -> String {
    format!("topology {}", arguments.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" "))
}
