//! Plans and runs the actions of the console through `operate`, and shows the equivalent command line.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::Duration;

use console::messages::{ProducePreview, ProduceRequest};
use console::{Action, Actor};
use launch::supervisor;
use operate::dlq::{DeadLetterQueue, DlqFilter, DlqReplayOptions};
use operate::event::{Event, Observer};
use operate::monitor;
use operate::offsets::{self, Selection};
use operate::pause::ChangeOptions;
use operate::replicas::{self, ReplicaOperation};
use records::Place;
use serde_json::Value;

use super::reassignment::Reassignment;
use super::{Backend, UP_EXITED, lock};
use crate::failure::Failure;
use crate::local::names;
use crate::shell::quoted;
use crate::{args, events, interrupt, planning, reports};

/// How long a request waits for a reassignment before it continues in the background.
const REASSIGNMENT_WAIT: Duration = Duration::from_secs(3);

const IN_PROGRESS: &str = "The reassignment is in progress. The Brokers page shows its progress and can cancel it. \
                           While this console runs, it removes any throttle on completion and reports a failure on \
                           the overview.";

/// Whether an action is carried out.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    DryRun,
    Execute,
}

/// The output of an action so far.
#[derive(Debug, Default)]
struct Transcript(Mutex<String>);

impl Observer for Transcript {
    fn notify(&self, event: Event<'_>) {
        for (verb, text) in events::lines(event) {
            lock(&self.0).push_str(format!("{verb} {text}\n").trim_start_matches(' '));
        }
    }
}

impl Actor for Backend {
    fn command(&self, action: &Action) -> String {
        command_line(&self.arguments(action))
    }

    fn plan(&self, action: &Action) -> Result<String, String> {
        self.transcribe(action, Mode::DryRun)
    }

    fn act(&self, action: &Action) -> Result<String, String> {
        self.transcribe(action, Mode::Execute)
    }

    fn sample_record(&self, topic: &str) -> Result<Value, String> {
        monitor::sample_record(&self.loaded().session.context, topic).map_err(|failure| failure.sentence())
    }

    fn preview_record(&self, request: &ProduceRequest) -> Result<ProducePreview, String> {
        self.check_produce(request)?;
        let preview = monitor::preview_record(&self.loaded().session.context, request);
        let (record, warnings) = preview.map_err(|failure| failure.sentence())?;
        Ok(ProducePreview { record, warnings, command: command_line(&self.produce_arguments(request)) })
    }

    fn produce(&self, request: &ProduceRequest) -> Result<(i32, i64), String> {
        self.check_produce(request)?;
        let _running = self.actions.read();
        monitor::produce_record(&self.loaded().session.context, request).map_err(|failure| failure.sentence())
    }
}

impl Backend {
    /// The guards of an action must not rely on an outdated manifest.
    fn reload_for_action(&self) -> Result<(), String> {
        self.reload().map_err(|failure| format!("cannot use the manifest: {}", failure.sentence()))
    }

    /// The console lists the topics of all environments on the cluster, and writes only to those of its own.
    fn check_produce(&self, request: &ProduceRequest) -> Result<(), String> {
        self.reload_for_action()?;
        self.loaded().session.context.require_own_topic(&request.topic).map_err(|failure| failure.sentence())
    }

    /// Runs an action, and returns its events followed by its report or its failure.
    fn transcribe(&self, action: &Action, mode: Mode) -> Result<String, String> {
        self.reload_for_action()?;
        let _running = (mode == Mode::Execute).then(|| self.actions.read());
        let transcript = Transcript::default();
        let result = self.run(action, mode, &transcript);
        let output = |end: &str| format!("{}{end}", lock(&transcript.0)).trim().to_owned();
        result.map(|report| output(&report)).map_err(|failure| output(&failure.render(false)))
    }

    fn run(&self, action: &Action, mode: Mode, transcript: &Transcript) -> Result<String, Failure> {
        let (loaded, dry_run) = (self.loaded(), mode == Mode::DryRun);
        let context = &loaded.session.context;
        let (operation, topic) = match action {
            Action::Move { group, to } => {
                context.require_own_group(group)?;
                let options = ChangeOptions { dry_run, restart: true, observer: transcript };
                let change = offsets::reset(context, group, Selection::default(), parse("position", to)?, options)?;
                return Ok(reports::offset_change(&change));
            }
            Action::Replay { service, letter } => {
                // A blank selection fails to parse; an empty list would select every dead letter.
                let places = letter.iter().flat_map(|places| places.split(' '));
                let records: Vec<Place> = places.map(|place| parse("record", place)).collect::<Result<_, _>>()?;
                let _turn = (!dry_run).then(|| lock(&self.replay));
                let filter = DlqFilter { records: &records, kinds: &[] };
                let options = DlqReplayOptions { filter, again: false, dry_run };
                return Ok(reports::dlq_replay(&DeadLetterQueue::open(context, service)?.replay(options, transcript)?));
            }
            Action::Restart { process } => return self.restart(process, mode, transcript),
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
        topic.iter().try_for_each(|name| context.require_own_topic(name))?;
        self.change_replicas(&operation, topic.as_ref(), mode, transcript)
    }

    fn restart(&self, name: &str, mode: Mode, transcript: &Transcript) -> Result<String, Failure> {
        let running = self.state().zip(self.loaded().session.context.folder.clone());
        let (state, folder) = running.ok_or_else(|| Failure::environment(UP_EXITED))?;
        let processes = names::resolve(&names::running(&state), name);
        if processes.is_empty() {
            return Err(Failure::usage(format!("`topology up` runs no process named `{name}`")));
        }
        if mode == Mode::DryRun {
            return Ok(format!("would restart {}", processes.join(", ")));
        }
        operate::local::control(&folder, supervisor::Action::Restart, &processes, transcript).map(|_| String::new())
    }

    fn change_replicas(
        &self,
        operation: &ReplicaOperation,
        topic: Option<&String>,
        mode: Mode,
        transcript: &Transcript,
    ) -> Result<String, Failure> {
        let loaded = self.loaded();
        let connection = loaded.session.context.connection.clone();
        if mode == Mode::Execute && !matches!(operation, ReplicaOperation::Elect) {
            *lock(&self.reassignment) = Reassignment::Idle;
        }
        let topology = loaded.session.context.topology.as_deref();
        let mut plan = operation.plan_for(topology, &connection, &topic.into_iter().cloned().collect())?;
        if plan.is_empty() {
            let notices: String = plan.notices.iter().map(|notice| format!("{notice}\n")).collect();
            return Ok(notices + operation.nothing_to_do());
        }
        if plan.throttle().is_some() {
            interrupt::block_on(async { Ok(provision::note_replaced_throttles(&connection, &mut plan).await?) })?;
        }
        let plan = loaded.session.target.label(plan);
        lock(&transcript.0).push_str(&plan.to_text(false));
        if plan.is_blocked() {
            return Err(planning::blocked(&plan));
        }
        if mode == Mode::DryRun {
            return Ok(String::new());
        }
        let (sender, result) = mpsc::channel();
        thread::spawn(move || {
            let applied = replicas::apply(&connection, &plan);
            drop(sender.send(applied.map(|report| format!("{} of {} steps done", report.done(), report.steps.len()))));
        });
        // Copying replicas can take days.
        let wait =
            if matches!(operation, ReplicaOperation::Reassign { .. }) { REASSIGNMENT_WAIT } else { Duration::MAX };
        result.recv_timeout(wait).unwrap_or_else(|_| {
            *lock(&self.reassignment) = Reassignment::Running(result);
            Ok(IN_PROGRESS.to_owned())
        })
    }

    /// The arguments of the equivalent command.
    fn arguments(&self, action: &Action) -> Vec<String> {
        let (command, given, names): (&[&str], Vec<String>, Vec<&str>) = match action {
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
                let given = brokers.chain(throttle.iter().map(|throttle| format!("--throttle={throttle}")));
                (&["topic", "reassign", "--yes"], given.collect(), topic.iter().map(String::as_str).collect())
            }
            Action::Cancel { topic } => {
                let command = &["topic", "reassignments", "--cancel", "--yes"];
                (command, Vec::new(), topic.iter().map(String::as_str).collect())
            }
        };
        self.words(command, given, names)
    }

    fn produce_arguments(&self, request: &ProduceRequest) -> Vec<String> {
        let ProduceRequest { topic, key, value, headers, partition } = request;
        let mut options: Vec<String> = key.iter().map(|key| format!("--key={key}")).collect();
        options.extend(headers.iter().map(|(name, value)| format!("--header={name}={value}")));
        options.extend(partition.map(|partition| format!("--partition={partition}")));
        options.extend(value.is_none().then(|| "--tombstone".to_owned()));
        options.extend(self.endpoints.registry_url.iter().map(|url| format!("--registry-url={url}")));
        self.words(&["topic", "produce"], options, [topic].into_iter().chain(value).map(String::as_str).collect())
    }

    /// A command with its options and its target. Names come last, so that none is parsed as an option.
    fn words(&self, command: &[&str], given: Vec<String>, names: Vec<&str>) -> Vec<String> {
        let mut words: Vec<String> = command.iter().map(|word| (*word).to_owned()).collect();
        words.extend(given);
        words.extend(self.loaded().environment.iter().map(|environment| format!("--env={}", environment.name)));
        words.extend(self.endpoints.bootstrap_servers.iter().map(|servers| format!("--bootstrap-servers={servers}")));
        words.extend(names.iter().any(|name| name.starts_with('-')).then(|| "--".to_owned()));
        words.extend(names.into_iter().map(str::to_owned));
        words
    }
}

fn command_line(arguments: &[String]) -> String {
    format!("topology {}", arguments.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" "))
}

fn parse<T: FromStr<Err: Display>>(kind: &str, text: &str) -> Result<T, Failure> {
    text.parse().map_err(|error| invalid(kind, text, error))
}

fn invalid(kind: &str, text: &str, why: impl Display) -> Failure {
    Failure::usage(format!("`{text}` is not a valid {kind}: {why}"))
}
