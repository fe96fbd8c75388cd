//! Collects the findings that accompany a plan: those of `lint`, of `--against`, and of the comparison with the registered schemas.

use operate::internal::plan;
use provision::internal::{Desired, Observed};
use provision::render::Findings;
use topology::internal::compatibility::{Comparison, Promise};
use topology::internal::ir::Topology;
use topology::name::EnvironmentName;
use topology::source::Sources;
use topology::{Diagnostic, Severity};

use crate::args::{PlanArgs, PlanFormat};
use crate::baseline;
use crate::command::Scope;
use crate::failure::Failure;
use crate::project::Project;
use crate::terminal::{Terminal, Verbosity};

pub(super) struct PlanFindings<'p> {
    project: &'p Project,
    args: &'p PlanArgs,
    /// The project's sources, and the earlier schemas that findings point into.
    sources: Sources,
    /// The findings of `--against`.
    since_revision: Vec<Diagnostic>,
    /// The findings of `--against` that the manifest allows. Only the Markdown plan shows them.
    allowed: Vec<Diagnostic>,
    /// The findings about registered schemas, without those that `--against` has reported.
    since_registered: Vec<Diagnostic>,
    /// The values of manifest tests that do not match their topics. Only the Markdown plan shows them.
    invalid_tests: Vec<Diagnostic>,
}

impl<'p> PlanFindings<'p> {
    /// The findings that need no cluster.
    pub(super) fn of(project: &'p Project, args: &'p PlanArgs) -> Result<Self, Failure> {
        let mut sources = project.sources.clone();
        let Comparison { findings: since_revision, allowed } = match &args.against {
            Some(revision) => baseline::compare(project, revision, Promise::default(), &mut sources)?,
            None => Comparison::default(),
        };
        let invalid_tests = match project.topology.as_ref().filter(|_| args.format == PlanFormat::Markdown) {
            Some(topology) => operate::internal::testing::validate(&topology.with_environment(None))?,
            None => Vec::new(),
        };
        Ok(Self { project, args, sources, since_revision, allowed, since_registered: Vec::new(), invalid_tests })
    }

    pub(super) fn add_registered(&mut self, topology: &Topology, desired: &Desired, observed: &Observed) {
        let mut found = plan::schema_findings(topology, desired, observed, &mut self.sources);
        let location = |finding: &Diagnostic| finding.labels.first().map(|label| label.location);
        // Registered subjects have the prefix of the environment, and those of a revision do not.
        let prefixed = format!("`{}", topology.prefix());
        let identity = |it: &Diagnostic| (it.severity, it.message.replace(&prefixed, "`"), location(it));
        found.retain(|new| {
            let is_same = |old: &Diagnostic| identity(old) == identity(new);
            !self.since_revision.iter().any(is_same)
        });
        self.since_registered = found;
    }

    /// Shows the findings about changes on stderr.
    pub(super) fn show_changes(&self, terminal: Terminal) {
        terminal.findings(&self.sources, &[&self.since_revision[..], &self.since_registered].concat());
    }

    /// Prints the findings when errors in the manifest, or a failure to read the cluster, prevent a plan. That is when
    /// a reviewer needs them most.
    pub(super) fn show_without_plan(&self, scope: &Scope) {
        self.show_changes(scope.terminal);
        let Some(topology) = self.project.topology.as_ref().filter(|_| self.args.format == PlanFormat::Markdown) else {
            return;
        };
        // After an error, the topology may lack the environment, but the marker of the pull request comment must still
        // name it.
        let environment: Option<EnvironmentName> = match &scope.global.env {
            Some(name) => name.parse().ok(),
            None => topology.environment(None).map(|default| default.name.clone()),
        };
        let Some(environment) = environment else { return };
        self.show_comment(scope.terminal, |findings| {
            if self.project.has_errors() {
                findings.without_plan(&topology.name.value, &environment)
            } else {
                findings.without_cluster(&topology.name.value, &environment)
            }
        });
    }

    /// Prints the comment that `write` makes of the findings. Those that the revision has too are only counted.
    pub(super) fn show_comment(&self, terminal: Terminal, write: impl FnOnce(Findings<'_>) -> String) {
        let (revision, mut linted) = (self.args.against.as_deref(), self.project.diagnostics.clone());
        let against = revision.filter(|_| terminal.verbosity < Verbosity::Verbose);
        let omitted = against.and_then(|revision| baseline::omit_old_findings(self.project, revision, &mut linted));
        let all =
            [&self.since_revision[..], &self.since_registered, &self.allowed, &linted, &self.invalid_tests].concat();
        let comment = write(Findings { sources: &self.sources, diagnostics: &all, revision });
        terminal.result(&(comment + &omitted.map_or_default(|sentence| sentence + "\n")));
    }

    /// Fails if the comparison with the revision has an error, as `lint --against` does.
    pub(super) fn refuse_incompatible(&self) -> Result<(), Failure> {
        match &self.args.against {
            Some(revision) if self.since_revision.iter().any(|finding| finding.severity == Severity::Error) => {
                Err(Failure::findings(format!("the manifest is not compatible with revision `{revision}`"))
                    .help("resolve the errors above, then plan again"))
            }
            _ => Ok(()),
        }
    }
}
