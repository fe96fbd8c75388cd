//! Captures the inputs of a command's plan, so that the command can plan again after another run changed the cluster.

use std::collections::BTreeSet;

use provision::plan::{self, Adoption};
use provision::runs::Run;
use provision::{Connection, Desired, Error, Plan, observe_with_claims};

use crate::plan::PlanRequest;

/// The inputs of a plan.
#[derive(Clone, Copy, Debug)]
pub enum PlanInputs<'a> {
    /// `apply`, `destroy` and `up`.
    Compare(&'a PlanRequest<'a>, &'a Desired),
    /// `adopt`.
    Adopt(&'a Desired, &'a Adoption),
    /// `release`, with the names to release and the manifest passed with `--declared-by`.
    Release(&'a Desired, &'a BTreeSet<String>, Option<&'a str>),
    /// `undo`, with the run to revert.
    Undo(&'a Desired, &'a Run),
}

impl PlanInputs<'_> {
    /// Observes the cluster and plans.
    pub async fn plan(self, connection: &Connection) -> Result<Plan, Error> {
        match self {
            Self::Compare(request, desired) => {
                Ok(super::compare::observe_and_plan(request, desired, connection).await?.0)
            }
            Self::Adopt(desired, adoption) => {
                let (observed, claims) = observe_with_claims(connection, desired).await?;
                Ok(plan::adopt(desired, &observed, &claims, adoption))
            }
            Self::Release(desired, names, declared_by) => {
                let (observed, claims) = observe_with_claims(connection, desired).await?;
                Ok(match declared_by {
                    Some(manifest) => plan::release_external((desired, &observed, &claims), manifest, names),
                    None => plan::release(desired, &observed, &claims, names),
                })
            }
            Self::Undo(desired, run) => {
                let (observed, claims) = provision::observe_run(connection, run).await?;
                let mut plan = plan::undo(run, desired, &observed, &claims);
                provision::measure(connection, &mut plan).await?;
                Ok(plan)
            }
        }
    }
}
