//! Executes the steps for subjects, with one request per step, concurrently where dependencies allow.

mod requests;

use std::collections::{HashMap, HashSet};

use super::model::{ConfigureSubject, RegisterSchema, SetCompatibility, SetMode, Subject};
use crate::client::registry::Client;
use crate::client::registry::wire::Refusal;
use crate::model::error::{Reason, Server};
use crate::model::run::Outcome;
use crate::resource::journal::Journal;
use crate::resource::step::Step;

/// The registry's error code for deleting a schema that another schema references.
const REFERENCE_EXISTS: u32 = 42_206;

/// The maximum number of registry requests in flight. Default: 8. Range: 1 to 64.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parallelism(usize);

impl Parallelism {
    /// Clamps `requests` to the allowed range.
    pub fn new(requests: usize) -> Self {
        Self(requests.clamp(1, 64))
    }

    pub(crate) fn get(self) -> usize {
        self.0
    }
}

impl Default for Parallelism {
    fn default() -> Self {
        Self(8)
    }
}

pub(crate) async fn apply<'a>(
    client: &Client,
    parallelism: Parallelism,
    steps: Vec<(&'a Step, SubjectChange<'a>)>,
    journal: &mut Journal<'a>,
) {
    let mut is_reachable = true;
    let mut failed: HashSet<&'a Subject> = HashSet::new();
    let references = steps.iter().flat_map(|(_, change)| change.references());
    let mut versions: Versions =
        references.filter_map(|(to, version)| Some(((to.clone(), version), version?))).collect();
    for wave in waves(steps) {
        let needs_failed = |change: SubjectChange<'a>| {
            failed.contains(change.subject()) || change.references().any(|(subject, _)| failed.contains(subject))
        };
        let (blocked, ready): (Vec<_>, Vec<_>) = wave.into_iter().partition(|(_, change)| needs_failed(*change));
        failed.extend(blocked.iter().map(|(_, change)| change.subject()));
        let why = "an earlier step failed for this subject or for a subject that it references";
        journal.skip(blocked.into_iter().map(|(step, _)| step), why);
        if !is_reachable {
            journal.skip(ready.into_iter().map(|(step, _)| step), "the schema registry stopped responding");
            continue;
        }
        journal.start(ready.iter().map(|(step, _)| *step)).await;
        let requests: Vec<Request> = ready.iter().map(|(_, change)| change.request(&versions)).collect();
        let responses = client.concurrently(parallelism.get(), requests).await;
        for ((step, change), response) in ready.into_iter().zip(responses) {
            let outcome = match response {
                Err(refusal) => {
                    is_reachable &= refusal.status != 0;
                    if refusal.status == 0 || refusal.status >= 500 {
                        journal.mark_in_doubt(step);
                    }
                    failed.insert(change.subject());
                    failure(&refusal)
                }
                Ok(SubjectResponse::Empty) => Outcome::Done { note: None },
                Ok(SubjectResponse::Registered { id, version }) => {
                    journal.registered.insert(&step.id, (id, version));
                    for key in [None, change.planned_version()].map(|planned| (change.subject().clone(), planned)) {
                        versions.remove(&key);
                        versions.extend(version.map(|version| (key, version)));
                    }
                    Outcome::Done { note: Some(format!("schema id {id}")) }
                }
            };
            journal.finish(step, outcome);
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum SubjectChange<'a> {
    Compatibility(&'a SetCompatibility),
    Config(&'a ConfigureSubject),
    Mode(&'a SetMode),
    Schema(&'a RegisterSchema),
}

/// The version in the registry for each subject and version of a planned reference.
pub(super) type Versions = HashMap<(Subject, Option<u32>), u32>;

/// The data that a successful registry request returns.
pub(super) enum SubjectResponse {
    Empty,
    Registered { id: u32, version: Option<u32> },
}

/// A request that is ready to be sent.
type Request = Box<dyn FnOnce(&Client) -> Result<SubjectResponse, Refusal> + Send>;

impl<'a> SubjectChange<'a> {
    fn subject(self) -> &'a Subject {
        match self {
            Self::Compatibility(change) => &change.subject,
            Self::Config(change) => &change.subject,
            Self::Mode(change) => &change.subject,
            Self::Schema(change) => &change.subject,
        }
    }

    fn planned_version(self) -> Option<u32> {
        if let Self::Schema(change) = self { Some(change.planned_version()) } else { None }
    }

    /// The versions that must be registered first: the schema's references, and the subject that pins its id.
    fn references(self) -> impl Iterator<Item = (&'a Subject, Option<u32>)> {
        let (references, pin) = match self {
            Self::Schema(change) => (change.contract.references.as_slice(), change.pinned_by.as_ref()),
            Self::Compatibility(_) | Self::Config(_) | Self::Mode(_) => (&[][..], None),
        };
        references.iter().map(|to| (&to.subject, to.version)).chain(pin.map(|pin| (pin, None)))
    }

    fn request(self, known: &Versions) -> Request {
        match self {
            Self::Compatibility(change) => Box::new(requests::compatibility(change.clone())),
            Self::Config(change) => Box::new(requests::config(change.clone())),
            Self::Mode(change) => Box::new(requests::mode(change.clone())),
            Self::Schema(change) => Box::new(requests::register(change.clone(), known)),
        }
    }
}

type Wave<'a> = Vec<(&'a Step, SubjectChange<'a>)>;

/// Groups steps into waves that can run concurrently: by phase, with each schema after its references and
/// the previous version of its subject.
fn waves(mut steps: Wave<'_>) -> Vec<Wave<'_>> {
    steps.sort_by_key(|(step, _)| step.change.phase());
    let phases = steps.chunk_by(|(one, _), (other, _)| one.change.phase() == other.change.phase());
    phases.flat_map(|phase| by_reference(phase.to_vec())).collect()
}

fn by_reference(mut remaining: Wave<'_>) -> Vec<Wave<'_>> {
    let mut waves = Vec::new();
    while !remaining.is_empty() {
        let open =
            remaining.iter().flat_map(|(_, change)| [None, change.planned_version()].map(|it| (change.subject(), it)));
        let open: HashSet<(&Subject, Option<u32>)> = open.collect();
        let (waiting, ready): (Vec<_>, Vec<_>) = remaining.into_iter().partition(|(_, change)| {
            let previous = change.planned_version().map(|version| (change.subject(), Some(version - 1)));
            change.references().chain(previous).any(|needed| open.contains(&needed))
        });
        if ready.is_empty() {
            // The references form a cycle. The registry rejects these steps with its own message.
            waves.push(waiting);
            return waves;
        }
        waves.push(ready);
        remaining = waiting;
    }
    waves
}

pub(crate) fn failure(refusal: &Refusal) -> Outcome {
    let help = match (refusal.status, &refusal.reason) {
        (409, _) => "change the schema so that it is compatible, or declare a looser `compatibility` for it",
        (422, _) if refusal.code == 42_205 => {
            "the subject's mode does not allow this change: `GET /mode/SUBJECT?defaultToGlobal=true` shows the mode, \
             and `mode: readwrite` in the manifest makes the subject writable"
        }
        (422, _) if refusal.code == REFERENCE_EXISTS => {
            "first delete the schemas that reference it, with `--purge` if the registry counts soft-deleted ones, or \
             keep it with `topology release`"
        }
        (422, _) => "correct the schema: the registry does not accept it",
        (_, Reason::Timeout) => "run `apply` again: registering the same schema twice yields the same id",
        (_, reason) => reason.help(Server::Registry),
    };
    Outcome::Failed { why: refusal.reason.to_string(), help: help.into() }
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum SubjectDeletion<'a> {
    Subject(&'a Subject),
    Permanent(&'a Subject),
    Version(&'a Subject, u32),
}

/// Deletes subjects and versions. A deletion that fails because of a schema reference is retried after the others.
pub(crate) async fn delete<'a>(
    client: &Client,
    mut pending: Vec<(&'a Step, SubjectDeletion<'a>)>,
    journal: &mut Journal<'a>,
) {
    journal.start(pending.iter().map(|(step, _)| *step)).await;
    while !pending.is_empty() {
        let requests = pending.iter().map(|(_, deletion)| {
            let is_permanent = matches!(deletion, SubjectDeletion::Permanent(_));
            let (subject, version) = match deletion {
                SubjectDeletion::Subject(subject) | SubjectDeletion::Permanent(subject) => ((*subject).clone(), None),
                SubjectDeletion::Version(subject, version) => ((*subject).clone(), Some(*version)),
            };
            move |client: &Client| match version {
                None if is_permanent => client.purge_subject(subject.as_str()),
                None => client.delete_subject(subject.as_str()).map(drop),
                Some(version) => client.delete_version(subject.as_str(), version, false).map(drop),
            }
        });
        let requests: Vec<_> = requests.collect();
        let responses = client.concurrently(1, requests).await;
        let count = pending.len();
        let mut waiting: Vec<((&Step, SubjectDeletion<'_>), Refusal)> = Vec::new();
        for (item, response) in pending.into_iter().zip(responses) {
            match response {
                Err(refusal) if refusal.code == REFERENCE_EXISTS => waiting.push((item, refusal)),
                Err(refusal) if !refusal.is_absent() => journal.finish(item.0, failure(&refusal)),
                _ => journal.finish(item.0, Outcome::Done { note: None }),
            }
        }
        if waiting.len() == count {
            for ((step, _), refusal) in waiting {
                journal.finish(step, failure(&refusal));
            }
            return;
        }
        pending = waiting.into_iter().map(|(item, _)| item).collect();
    }
}
