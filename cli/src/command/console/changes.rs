//! Reads the plan, the drift and the run history for the console, as `plan`, `drift` and `runs` do.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use console::Apply;
use provision::claims::CLAIMS_TOPIC;
use provision::runs::{Run, Runs};
use provision::{Drift, Plan};
use topology::Topology;
use topology::ir::Environment;

use super::manifest::Loaded;
use super::{Backend, lock};
use crate::failure::Failure;
use crate::planning::{self, Compared};
use crate::project::Project;

/// How long the list of applies is reused while the end offset of the history topic is unknown.
const UNKNOWN_OFFSET_TTL: Duration = Duration::from_mins(5);

/// The applies up to an offset of the history topic.
pub(super) struct CachedApplies {
    /// `None` if the topic does not exist, or its leader did not respond.
    end_offset: Option<i64>,
    read_at: Instant,
    applies: Vec<Apply>,
}

impl Backend {
    /// The plan of `topology apply`. Unlike the periodic comparison, it includes ACLs, users, quotas and ownership.
    pub(super) fn full_plan(&self) -> Result<Plan, Failure> {
        let loaded = self.latest()?;
        let (project, topology, environment) = manifest(&loaded)?;
        let goal = planning::goal(project, topology, environment, None);
        let comparison = planning::compare((topology, environment), goal, &loaded.session.context.connection);
        let (mut plan, compared) = self.client_runtime.block_on(comparison)?;
        add_schema_warnings(&mut plan, &compared);
        Ok(plan)
    }

    /// What has changed on the cluster since it was applied.
    pub(super) fn detect_drift(&self) -> Result<Drift, Failure> {
        let loaded = self.latest()?;
        let (project, topology, environment) = manifest(&loaded)?;
        let desired = planning::desired(project, topology, environment).claimed_by(topology);
        Ok(self.client_runtime.block_on(provision::drift(&loaded.session.context.connection, &desired))?)
    }

    pub(super) fn run_history(&self) -> Result<Runs, Failure> {
        Ok(self.client_runtime.block_on(provision::runs(&self.loaded().session.context.connection))?)
    }

    /// The recorded runs, oldest first. This costs one `ListOffsets` request unless the history has grown.
    pub(super) fn recorded_applies(&self) -> Result<Vec<Apply>, Failure> {
        let follower = self.follower.clone();
        let end_offset = self.request(async move { follower.written(&[CLAIMS_TOPIC.to_owned()]).await });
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

    /// The manifest as it is on disk now. A plan for an earlier version would be wrong, so errors are not skipped.
    fn latest(&self) -> Result<Arc<Loaded>, Failure> {
        let reloaded = self.reload();
        reloaded.map_err(|failure| Failure::findings(format!("cannot reload the manifest: {}", failure.sentence())))?;
        Ok(self.loaded())
    }
}

/// Adds the warnings that `topology plan` prints with the lines of a schema file to the risks of the schema's step.
fn add_schema_warnings(plan: &mut Plan, Compared { desired, observed }: &Compared) {
    for (subject, report) in provision::contracts::check(desired, observed) {
        let id = format!("subject/{subject}/schema");
        let Some(step) = plan.steps.iter_mut().find(|step| step.id == id) else { continue };
        let differences = report.warnings.iter().flat_map(|warning| &warning.differences);
        let risks: BTreeSet<String> =
            differences.map(|found| format!("{}: {}. {}", found.rule.name, found.what, found.rule.why)).collect();
        step.risks.extend(risks);
    }
}

fn manifest(loaded: &Loaded) -> Result<(&Project, &Topology, &Environment), Failure> {
    match (&loaded.session.project, loaded.session.context.topology(), &loaded.environment) {
        (Some(project), Some(topology), Some(environment)) => Ok((project, topology, environment)),
        _ => Err(Failure::usage("the console was started without a manifest")),
    }
}

fn apply(run: &Run) -> Apply {
    let (invocation, done, steps) = (&run.errand, run.done(), run.steps.len());
    let (command, manifest, user) = (invocation.again(), &invocation.manifest, &invocation.by);
    let summary = format!("{command} of {manifest} by {user}: {done} of {steps} steps done");
    Apply { at_ms: u64::try_from(run.began).unwrap_or_default(), summary }
}
