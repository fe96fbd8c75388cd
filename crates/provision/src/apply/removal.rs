//! Deletes topics and subjects.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::batch::batches;
use super::journal::Journal;
use super::subjects::{REFERENCE_EXISTS, failure};
use super::{Outcome, recheck};
use crate::cluster::{Cluster, ItemResponse};
use crate::desired::Subject;
use crate::plan::{DeleteTopic, Step};
use crate::registry::{Client, Refusal};

/// How long to wait until a deleted topic has left the metadata. Until then, a new plan could still see the topic.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Deletes one batch of topics. A topic that no longer exists counts as deleted.
pub(super) async fn topics<'a>(cluster: &Cluster, steps: Vec<(&'a Step, &'a DeleteTopic)>, journal: &mut Journal<'a>) {
    for batch in batches(steps, |_| 1) {
        let batch = recheck::admit(cluster, batch, journal).await;
        if batch.is_empty() {
            continue;
        }
        journal.start(batch.iter().map(|(step, _)| *step)).await;
        let names: Vec<&str> = batch.iter().map(|(_, change)| change.topic.as_str()).collect();
        let responses = cluster.delete_each(&names).await;
        let (done, failed): (Vec<_>, Vec<_>) = batch
            .into_iter()
            .zip(responses)
            .partition(|(_, response)| matches!(response, ItemResponse::Done | ItemResponse::AlreadyExists));
        for ((step, _), response) in failed {
            journal.respond(step, response);
        }
        let names: Vec<&str> = done.iter().map(|((_, change), _)| change.topic.as_str()).collect();
        wait_until_gone(cluster, &names).await;
        for ((step, _), _) in done {
            journal.finish(step, Outcome::Done { note: None });
        }
    }
}

async fn wait_until_gone(cluster: &Cluster, names: &[&str]) {
    let deadline = Instant::now() + PROPAGATION_TIMEOUT;
    while !names.is_empty() && Instant::now() < deadline {
        if cluster.refresh_topics(names).await.is_ok_and(|found| found.is_empty()) {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// A subject or a version to delete.
#[derive(Clone, Copy, Debug)]
pub(super) enum SubjectDeletion<'a> {
    Subject(&'a Subject),
    Version(&'a Subject, u32),
}

/// Deletes subjects and versions. A deletion that fails because of a schema reference is retried after the others.
pub(super) async fn subjects<'a>(
    client: &Client,
    mut pending: Vec<(&'a Step, SubjectDeletion<'a>)>,
    journal: &mut Journal<'a>,
) {
    journal.start(pending.iter().map(|(step, _)| *step)).await;
    while !pending.is_empty() {
        let requests = pending.iter().map(|(_, deletion)| {
            let (subject, version) = match deletion {
                SubjectDeletion::Subject(subject) => ((*subject).clone(), None),
                SubjectDeletion::Version(subject, version) => ((*subject).clone(), Some(*version)),
            };
            move |client: &Client| match version {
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
