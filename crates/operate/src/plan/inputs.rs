//! Captures the inputs of a command's plan, so that the command can plan again after another run changed the cluster.

use std::collections::BTreeSet;

use provision::internal::{Desired, observe_with_claims};
use provision::plan::Adoption;
use provision::runs::Run;
use provision::{Connection, Error, Plan};

use crate::operations::plan::PlanRequest;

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
                Ok(provision::internal::adopt(desired, &observed, &claims, adoption))
            }
            Self::Release(desired, names, declared_by) => {
                let (observed, claims) = observe_with_claims(connection, desired).await?;
                Ok(match declared_by {
                    Some(manifest) => {
                        provision::internal::release_external((desired, &observed, &claims), manifest, names)
                    }
                    None => provision::internal::release(desired, &observed, &claims, names),
                })
            }
            Self::Undo(desired, run) => {
                let (observed, claims) = provision::internal::observe_run(connection, run).await?;
                let mut plan = provision::internal::undo(run, desired, &observed, &claims);
                provision::measure(connection, &mut plan).await?;
                Ok(plan)
            }
        }
    }
}
