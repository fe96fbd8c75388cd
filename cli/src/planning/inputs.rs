//! Describes how a command computes its plan, so that the plan can be computed again after other runs.

use std::collections::BTreeSet;

use provision::plan::{self, Adoption};
use provision::runs::Run;
use provision::{Connection, Desired, Error, Plan, observe_with_claims};
use topology::Topology;
use topology::ir::Environment;

/// The inputs of a plan.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PlanInputs<'a> {
    /// `apply`, `destroy` and `up`.
    Compare((&'a Topology, &'a Environment), &'a Desired),
    Adopt(&'a Desired, &'a Adoption),
    /// The names to release, and the manifest of `--declared-by`.
    Release(&'a Desired, &'a BTreeSet<String>, Option<&'a str>),
    Undo(&'a Desired, &'a Run),
}

impl PlanInputs<'_> {
    /// Observes the cluster and plans.
    pub(crate) async fn plan(self, connection: &Connection) -> Result<Plan, Error> {
        match self {
            Self::Compare(manifest, desired) => Ok(super::observe_and_plan(manifest, desired, connection).await?.0),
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
