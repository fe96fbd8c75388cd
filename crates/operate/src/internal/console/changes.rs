//! Compares the manifest with the cluster for the console, and reads the plan, the drift and the run history
//! as `plan`, `drift` and `runs` do.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use monitoring::Apply;
use provision::claims::CLAIMS_TOPIC;
use provision::internal::{Desired, Observed};
use provision::observed::Controllers;
use provision::runs::{Run, Runs};
use provision::{Drift, Plan};

use super::manifest::Loaded;
use super::{Backend, lock};
use crate::failure::Failure;
use crate::operations::plan::compare::declared;
use crate::operations::plan::{PlanReport, PlanRequest};

/// How long the list of applies is reused while the end offset of the history topic is unknown.
const UNKNOWN_OFFSET_TTL: Duration = Duration::from_mins(5);

/// The recorded applies, cached with the end offset of the history topic.
pub(super) struct CachedApplies {
    /// `None` if the topic does not exist, or its leader did not respond.
    end_offset: Option<i64>,
    read_at: Instant,
    applies: Vec<Apply>,
}

/// The cluster compared with the manifest; the fields are those of the console's `Comparison`.
#[derive(Debug)]
pub struct Comparison {
    pub desired: Desired,
    pub observed: Observed,
    pub plan: Plan,
    pub registry_problem: Option<String>,
    pub manifest_problem: Option<String>,
    pub controllers: Option<Controllers>,
}

impl Backend {
    /// Reloads the manifest, and compares its topics and subjects with the cluster.
    pub fn compare(&self) -> Result<Comparison, Failure> {
        let manifest_problem = self.reload().err().map(|failure| failure.sentence());
        let (desired, poller) = (self.loaded().desired(), self.poller.clone());
        let (mut desired, (mut observed, mut registry_problem), controllers) = self.request(async move {
            let observed = Box::pin(provision::internal::poll_cluster(&poller, &desired)).await?;
            Ok::<_, provision::Error>((desired, observed, poller.controllers().await))
        })?;
        if registry_problem.is_some() {
            desired.subjects.clear();
        }
        let plan = provision::internal::plan(&desired, &observed);
        if self.loaded().context.manifest().is_none() {
            // No subject is declared, so the comparison has not contacted the registry.
            let poller = self.poller.clone();
            match self.request(async move { poller.registry().await }) {
                Ok(registry) => observed.registry = registry,
                Err(error) => registry_problem = Some(error),
            }
        }
        let registry_problem = registry_problem.map(|error| Failure::from(error).sentence());
        Ok(Comparison { desired, observed, plan, registry_problem, manifest_problem, controllers })
    }

    /// The plan of `topology apply`. Unlike the periodic comparison, it includes ACLs, users, quotas and ownership.
    pub fn full_plan(&self) -> Result<Plan, Failure> {
        let loaded = self.latest()?;
        let request = plan_request(&loaded)?;
        let mut report = self.client_runtime.block_on(request.plan(&loaded.context.connection))?;
        add_schema_warnings(&mut report);
        Ok(report.plan)
    }

    /// The changes on the cluster since the manifest was last applied.
    pub fn detect_drift(&self) -> Result<Drift, Failure> {
        let loaded = self.latest()?;
        let request = plan_request(&loaded)?;
        let desired = declared(&request).claimed_by(request.topology);
        Ok(self.client_runtime.block_on(provision::internal::drift(&loaded.context.connection, &desired))?)
    }

    pub fn run_history(&self) -> Result<Runs, Failure> {
        Ok(self.client_runtime.block_on(provision::runs(&self.loaded().context.connection))?)
    }

    /// The recorded runs, oldest first. This costs one `ListOffsets` request unless the history has grown.
    pub fn recorded_applies(&self) -> Result<Vec<Apply>, Failure> {
        let poller = self.poller.clone();
        let end_offset = self.request(async move { poller.written(&[CLAIMS_TOPIC.to_owned()]).await });
        let end_offset = end_offset.into_values().next();
        let is_current = |cached: &&CachedApplies| {
            cached.end_offset == end_offset && (end_offset.is_some() || cached.read_at.elapsed() < UNKNOWN_OFFSET_TTL)
        };
        if let Some(cached) = lock(&self.applies).as_ref().filter(is_current) {
            return Ok(cached.applies.clone());
        }
        let applies: Vec<Apply> = self.run_history()?.runs.iter().rev().map(apply).collect();
        *lock(&self.applies) = Some(CachedApplies { end_offset, read_at: Instant::now(), applies: applies.clone() });
        Ok(applies)
    }

    /// Reloads the manifest, and fails if it has errors, because a plan for the previous version would be wrong.
    fn latest(&self) -> Result<Arc<Loaded>, Failure> {
        let reloaded = self.reload();
        reloaded.map_err(|failure| Failure::findings(format!("cannot reload the manifest: {}", failure.sentence())))?;
        Ok(self.loaded())
    }
}

/// Adds the schema warnings of each subject to the risks of its schema step. `topology plan` prints the same warnings
/// with excerpts of the schema file.
fn add_schema_warnings(PlanReport { plan, desired, observed, .. }: &mut PlanReport) {
    for (subject, report) in provision::internal::contracts::check(desired, observed) {
        let id = format!("subject/{subject}/schema");
        let Some(step) = plan.steps.iter_mut().find(|step| step.id == id) else { continue };
        let differences = report.warnings.iter().flat_map(|warning| &warning.differences);
        let risks: BTreeSet<String> =
            differences.map(|found| format!("{}: {}. {}", found.rule.name, found.what, found.rule.why)).collect();
        step.risks.extend(risks);
    }
}

fn apply(run: &Run) -> Apply {
    let (invocation, done, steps) = (&run.errand, run.done(), run.steps.len());
    let (command, manifest, user) = (invocation.again(), &invocation.manifest, &invocation.by);
    let summary = format!("{command} of {manifest} by {user}: {done} of {steps} steps done");
    Apply { at_ms: u64::try_from(run.began).unwrap_or_default(), summary }
}

fn plan_request(loaded: &Loaded) -> Result<PlanRequest<'_>, Failure> {
    let (Some(project), Some(topology), Some(environment)) =
        (&loaded.project, loaded.context.manifest(), &loaded.environment)
    else {
        return Err(Failure::usage("the console was started without a manifest"));
    };
    Ok(PlanRequest::new(topology, environment, &project.sources, &project.root))
}
