//! Executes the steps for registry subjects, with one request per step, concurrently where dependencies allow.

use std::collections::{HashMap, HashSet};

use super::journal::Journal;
use super::{Outcome, Parallelism, schemas, settings};
use crate::desired::Subject;
use crate::error::{Reason, Server};
use crate::plan::{ConfigureSubject, RegisterSchema, SetCompatibility, SetMode, Step};
use crate::registry::{Client, Refusal};

/// A change of a subject.
#[derive(Clone, Copy, Debug)]
pub(super) enum SubjectChange<'a> {
    Compatibility(&'a SetCompatibility),
    Config(&'a ConfigureSubject),
    Mode(&'a SetMode),
    Schema(&'a RegisterSchema),
}

/// The registry's error code for deleting a schema that another schema references.
pub(super) const REFERENCE_EXISTS: u32 = 42_206;

/// The versions that this run has registered.
pub(super) type Versions = HashMap<Subject, u32>;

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

    /// The subjects that must be registered first: the schema's references, and the subject that pins its id.
    fn references(self) -> impl Iterator<Item = &'a Subject> {
        let (references, pin) = match self {
            Self::Schema(change) => (change.contract.references.as_slice(), change.pinned_by.as_ref()),
            Self::Compatibility(_) | Self::Config(_) | Self::Mode(_) => (&[][..], None),
        };
        references.iter().map(|to| &to.subject).chain(pin)
    }

    fn request(self, known: &Versions) -> Request {
        match self {
            Self::Compatibility(change) => Box::new(settings::compatibility(change.clone())),
            Self::Config(change) => Box::new(settings::others(change.clone())),
            Self::Mode(change) => Box::new(settings::mode(change.clone())),
            Self::Schema(change) => Box::new(schemas::register(change.clone(), known)),
        }
    }
}

pub(super) async fn carry_out<'a>(
    client: &Client,
    parallelism: Parallelism,
    steps: Vec<(&'a Step, SubjectChange<'a>)>,
    journal: &mut Journal<'a>,
) {
    let mut is_reachable = true;
    let mut failed: HashSet<&'a Subject> = HashSet::new();
    let mut versions = Versions::new();
    for wave in waves(steps) {
        let needs_failed = |change: SubjectChange<'a>| {
            failed.contains(change.subject()) || change.references().any(|subject| failed.contains(subject))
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
                    versions.extend(version.map(|version| (change.subject().clone(), version)));
                    Outcome::Done { note: Some(format!("schema id {id}")) }
                }
            };
            journal.finish(step, outcome);
        }
    }
}

type Wave<'a> = Vec<(&'a Step, SubjectChange<'a>)>;

/// Groups steps into waves that can run concurrently: by phase, with each schema after its references.
fn waves(mut steps: Wave<'_>) -> Vec<Wave<'_>> {
    steps.sort_by_key(|(step, _)| step.change.phase());
    let phases = steps.chunk_by(|(one, _), (other, _)| one.change.phase() == other.change.phase());
    phases.flat_map(|phase| by_reference(phase.to_vec())).collect()
}

fn by_reference(mut left: Wave<'_>) -> Vec<Wave<'_>> {
    let mut waves = Vec::new();
    while !left.is_empty() {
        let open: HashSet<&Subject> = left.iter().map(|(_, change)| change.subject()).collect();
        let (waiting, ready): (Vec<_>, Vec<_>) =
            left.into_iter().partition(|(_, change)| change.references().any(|subject| open.contains(subject)));
        if ready.is_empty() {
            // The references form a cycle. The registry rejects these steps with its own message.
            waves.push(waiting);
            return waves;
        }
        waves.push(ready);
        left = waiting;
    }
    waves
}

pub(super) fn failure(refusal: &Refusal) -> Outcome {
    let help = match (refusal.status, &refusal.reason) {
        (409, _) => "change the schema so that it is compatible, or declare a looser `compatibility` for it",
        (422, _) if refusal.code == 42_205 => {
            "the subject's mode does not allow this change: `GET /mode/SUBJECT?defaultToGlobal=true` shows the mode, \
             and `mode: readwrite` in the manifest makes the subject writable"
        }
        (422, _) if refusal.code == REFERENCE_EXISTS => "first delete the schemas that reference it, or keep it",
        (422, _) => "correct the schema: the registry does not accept it",
        (_, Reason::Timeout) => "run `apply` again: registering the same schema twice yields the same id",
        (_, reason) => reason.help(Server::Registry),
    };
    Outcome::Failed { why: refusal.reason.to_string(), help: help.into() }
}
