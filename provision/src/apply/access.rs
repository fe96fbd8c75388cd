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

/// Carries out the steps of one verb. Steps that narrow access come first, so no client is ever allowed more than before
/// or after the plan: denials are created before the ACLs that they restrict, and removed after them.
pub(super) async fn carry_out<'a>(
    cluster: &Cluster,
    verb: Verb,
    steps: Vec<(&'a Step, &'a ObservedRight)>,
    journal: &mut Journal<'a>,
) {
    let (narrowing, widening): (Vec<_>, Vec<_>) =
        steps.into_iter().partition(|(_, acl)| acl.is_denial == (verb == Verb::Grant));
    let count = narrowing.len();
    if send(cluster, verb, narrowing, journal).await == count {
        send(cluster, verb, widening, journal).await;
    } else {
        journal.skip(
            widening.iter().map(|(step, _)| *step),
            "it would widen access, because an earlier ACL change failed",
        );
    }
}

/// Returns how many steps succeeded. An ACL that is already there, or already gone, counts as done.
async fn send<'a>(
    cluster: &Cluster,
    verb: Verb,
    steps: Vec<(&'a Step, &'a ObservedRight)>,
    journal: &mut Journal<'a>,
) -> usize {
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
    for (step, _) in &done {
        journal.finish(step, Outcome::Done { note: None });
    }
    done.len()
}
