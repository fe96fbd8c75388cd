//! Grants and revokes rights, and waits until every broker knows.

use super::Outcome;
use super::batch::batches;
use super::journal::Journal;
use crate::cluster::{Answer, Cluster};
use crate::observed::ObservedRight;
use crate::plan::Step;

/// What is done with rights.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verb {
    Grant,
    Revoke,
}

/// Carries out the steps of one verb. A right that is there, or gone, already is as good as done.
pub(super) async fn carry_out<'a>(
    cluster: &Cluster,
    verb: Verb,
    steps: Vec<(&'a Step, &'a ObservedRight)>,
    journal: &mut Journal<'a>,
) {
    let mut done = Vec::new();
    for batch in batches(steps, |_| 1) {
        journal.start(batch.iter().map(|(step, _)| *step)).await;
        let rights: Vec<&ObservedRight> = batch.iter().map(|(_, right)| *right).collect();
        let answers = match verb {
            Verb::Grant => cluster.grant(&rights).await,
            Verb::Revoke => cluster.revoke(&rights).await,
        };
        for ((step, right), answer) in batch.into_iter().zip(answers) {
            match answer {
                Answer::Done | Answer::Exists => done.push((step, right)),
                refused => journal.answer(step, refused),
            }
        }
    }
    // Brokers learn of changes in their order.
    if let Some((_, last)) = done.last() {
        cluster.wait_until_known(last, verb == Verb::Grant).await;
    }
    for (step, _) in done {
        journal.finish(step, Outcome::Done { note: None });
    }
}
