//! `up`: checks the manifest, generates and builds the services, starts the cluster, applies the plan and runs every
//! service.
//!
//! The first `up` of a project supervises the processes and prints their logs until it is stopped. A second `up`
//! builds, and has the first restart only the processes that changed. With `--detach`, the first runs in the
//! background.

mod supervise;
mod update;
mod detach;
mod startup;
mod worker;
mod migrate;
mod backfill;

use std::collections::BTreeMap;
use std::time::Duration;

use launch::folder::EnvironmentFolder;
use launch::ports::{Mode, PortPlan};
use launch::proc::identity::RunId;
use launch::{ProcessSpec, control};
use operate::internal::invocation::invocation;
use operate::internal::local::cluster::{self, Infrastructure};
use operate::internal::local::services::{self, Instance, SharedInputs};
use operate::internal::local::worker::LocalWorker;
use operate::internal::local::{Endpoints, commands, console, ports, running, stand_ins};
use operate::internal::plan::{self, PlanInputs};
use operate::internal::processes::failed;
use operate::internal::{connect, passwords};
use provision::plan::Notice;
use provision::{Connection, Parallelism, Passwords, Plan, Purpose};
use topology::internal::ir::{Cluster, Environment, Topology};

use crate::args::UpArgs;
use crate::cargo::Profile;
use crate::command::Scope;
use crate::execution::{self, PlannedRun};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt::{self, Signals};
use crate::migration::without_hints;
use crate::project::Project;
use crate::terminal::Terminal;
use crate::toolchain::Built;
use crate::{executables, generation};

/// How long services may take to become ready, unless `--wait` has a timeout.
const READY_TIMEOUT: Duration = Duration::from_mins(1);
/// The default of `--timeout`, which includes a first build.
const WAIT_TIMEOUT: Duration = Duration::from_mins(15);

/// The inputs of every phase of `up`.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a command-line flag")]
struct Job<'a> {
    project: &'a Project,
    topology: &'a Topology,
    environment: &'a Environment,
    instances: &'a [Instance],
    /// The variables of each service's own settings.
    settings: &'a BTreeMap<String, BTreeMap<String, String>>,
    profile: Profile,
    mode: Mode,
    has_console: bool,
    console_writes: bool,
    /// The connectors that may lose their offsets.
    may_reread: &'a [String],
    /// Whether a migration needs no confirmation.
    yes: bool,
    ready_timeout: Duration,
    /// Whether this is the background process of `--detach`.
    is_detached: bool,
    terminal: Terminal,
}

/// The plan to apply once the services are built.
struct Planned {
    connection: Connection,
    plan: Plan,
    desired: provision::internal::Desired,
}

pub(crate) fn run(args: &UpArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.deployable(scope.terminal)?;
    let instances = executables::instances(topology);
    let environment = scope.global.environment(topology)?;
    let settings = services::settings(topology, environment, export::internal::client::service_variables)?;
    running::check_links(&project)?;
    services::require_settings(&project, topology, environment)?;
    commands::check(&project, topology, scope.terminal)?;
    let wait = args.wait.then(|| args.timeout.unwrap_or(WAIT_TIMEOUT));
    let job = Job {
        project: &project,
        topology,
        environment,
        instances: &instances,
        settings: &settings,
        profile: Profile::from_release(args.release),
        mode: if args.any_port { Mode::Any } else { Mode::Preferred },
        has_console: !args.no_console && instances.iter().all(|instance| instance.name != console::PROCESS),
        console_writes: args.allow_writes,
        may_reread: &args.accept_reread,
        yes: args.yes,
        ready_timeout: wait.or(args.supervise).unwrap_or(READY_TIMEOUT),
        is_detached: args.supervise.is_some(),
        terminal: scope.terminal,
    };
    job.worker().map(LocalWorker::check).transpose()?;
    if args.detach {
        return interrupt::runtime()?.block_on(Box::pin(detach::run(job, wait)));
    }
    interrupt::runtime()?.block_on(bring_up(job))
}

async fn bring_up(job: Job<'_>) -> Result<ExitStatus, Failure> {
    // Signal handlers come first, so that an interrupt at any point shuts down cleanly.
    let signals = Signals::listen()?;
    let folder = running::folder(job.project);
    let client = job.supervisor().await?;
    job.generate()?;
    match client {
        Some(client) => Box::pin(update::run(job, client, signals)).await,
        None => Box::pin(supervise::run(job, &folder, signals)).await,
    }
}

impl Job<'_> {
    /// The running supervisor of the project.
    async fn supervisor(&self) -> Result<Option<control::Client>, Failure> {
        control::connect(&running::folder(self.project))
            .await
            .map_err(|error| failed("cannot determine whether the environment is running", &error))
    }

    /// Reports the warnings of the manifest, and writes the generated code.
    fn generate(&self) -> Result<(), Failure> {
        self.terminal.findings(&self.project.sources, &self.project.diagnostics);
        self.terminal.step("Checked", &format!("topology {}", self.topology.name));
        if generation::has_code(self.project, self.topology) {
            generation::report(&generation::write(self.project, self.topology)?, self.terminal);
        }
        Ok(())
    }

    /// Assigns the ports of all processes. `ours` are the ports that the running environment already uses.
    fn ports(&self, ours: &[u16]) -> Result<PortPlan, launch::Error> {
        let mut requests = ports::requests(self.environment, self.instances)?;
        requests.extend(self.worker().map(LocalWorker::port_request));
        requests.extend(self.has_console.then(console::port_request));
        let folder = running::folder(self.project).environment(self.environment.name.as_str());
        launch::ports::plan(&folder, &requests, self.mode, ours)
    }

    /// Prepares the cluster, and specifies its processes and the registry's.
    async fn infrastructure(
        &self,
        folder: &EnvironmentFolder,
        run: &RunId,
        ports: &PortPlan,
    ) -> Result<Infrastructure, Failure> {
        let progress = |line: &str| self.terminal.step("Kafka", line);
        cluster::prepare((self.topology, self.environment), folder, run, ports, &progress).await
    }

    /// The console's process, unless it is disabled.
    fn console(&self, infrastructure: &Infrastructure, ports: &PortPlan) -> Result<Option<ProcessSpec>, Failure> {
        let port = ports.get(console::PROCESS).filter(|_| self.has_console);
        let wanted = port.map(|port| console::Options { port, allows_writes: self.console_writes });
        wanted
            .map(|wanted| console::process(self.project, self.environment, wanted, &infrastructure.processes))
            .transpose()
    }

    /// Plans topics and schemas without changing them, so that a blocked plan fails before the build finishes.
    async fn plan(&self, endpoints: &Endpoints) -> Result<Planned, Failure> {
        let external = connect::external(self.project, self.environment, endpoints)?;
        let connection = external.unwrap_or_else(|| connect::local_with_login(self.environment, endpoints));
        let connection = connect::with_workers(connection, self.project, self.environment);
        let request = self.request();
        let mut desired = plan::goal(&request);
        let is_external = matches!(self.environment.cluster, Cluster::External(_));
        if !is_external {
            Box::pin(self.create_stand_ins(&connection)).await?;
            self.set_connector_rules(&mut desired.connector_rules);
        }
        if let Some(worker) = self.worker() {
            worker.mark_in_use()?;
        }
        let mut plan = plan::compare(&request, desired.clone(), &connection).await?.plan;
        let passwords = match passwords::read(self.project, &plan) {
            // A local cluster does not need users, and a new developer has no passwords yet.
            Err(missing) if !is_external => {
                self.terminal.info(&format!("     attention: no users are created: {}", missing.sentence()));
                desired = desired.without_users();
                plan = plan::compare(&request, desired.clone(), &connection).await?.plan;
                Passwords::default()
            }
            passwords => passwords?,
        };
        if plan.is_blocked() {
            self.terminal.report(&plan.to_text(self.terminal.color));
            if !is_external && self.topology.topics.iter().any(|topic| topic.external.is_some()) {
                self.terminal.report(
                    "note: external topics are local stand-ins here; after changing one, run `topology down --purge`",
                );
            }
            return Err(plan::blocked(&plan));
        }
        let is_urgent = |notice: &&Notice| {
            matches!(
                notice,
                Notice::ProgressLeftBehind { .. }
                    | Notice::StateOutdated { .. }
                    | Notice::StageOutdated { .. }
                    | Notice::RebuildRequired { .. }
                    | Notice::StoreChanged { .. }
                    | Notice::PathChanged { .. }
                    | Notice::ResultsStranded { .. }
                    | Notice::RecordsRepeated { .. }
                    | Notice::StateIdentityNotChecked { .. }
                    | Notice::EmptyGroupsRemain { .. }
                    | Notice::StateSchemaChanged { .. }
                    | Notice::StateSchemaNotChecked { .. }
                    | Notice::StateMustMove { .. }
                    | Notice::RetractionsMissing { .. }
                    | Notice::SourceTruncated { .. }
                    | Notice::KeysElsewhere { .. }
                    | Notice::KeysMove { .. }
                    | Notice::Database(_)
                    | Notice::EncodingChanges(_)
                    | Notice::AbandonedTopicNotChecked { .. }
                    | Notice::UsersNotCompared { .. }
                    | Notice::ConnectorKeysUnknown(_)
            )
        };
        // On a local cluster, `up` drains such a topic.
        let is_in_use = |notice: &&Notice| is_external && matches!(notice, Notice::AbandonedTopicInUse { .. });
        for notice in plan.notices.iter().filter(|notice| is_urgent(notice) || is_in_use(notice)) {
            let text = notice.to_string();
            self.terminal.info(&format!("     attention: {}", if is_external { text } else { without_hints(&text) }));
        }
        self.show_new_stores(&plan);
        // `up` never changes an external cluster; that requires an explicit `apply`.
        if !plan.steps.is_empty() && is_external {
            self.terminal.report(&plan.to_text(self.terminal.color));
            return Err(Failure::findings(
                "the external cluster does not match the manifest, and `up` does not change external clusters",
            )
            .help("review the plan above and run `topology apply` first"));
        }
        Ok(Planned { connection: connection.with_passwords(passwords), plan, desired })
    }

    async fn create_stand_ins(&self, connection: &Connection) -> Result<(), Failure> {
        let Some(plan) = stand_ins::plan(self.topology, connection).await? else { return Ok(()) };
        self.terminal.step("Creating", "local stand-ins for the external topics");
        self.execute(&PlannedRun { plan: &plan, connection, run: None }).await
    }

    async fn execute(&self, run: &PlannedRun<'_>) -> Result<(), Failure> {
        let report = execution::execute(run, Parallelism::default(), self.terminal).await?;
        execution::outcome(&report, self.terminal).map(drop)
    }

    /// Applies the plan. This follows the build, because a registered schema constrains all later versions, and a
    /// schema that does not compile may still change.
    async fn apply(&self, planned: &Planned) -> Result<(), Failure> {
        let Planned { connection, plan, desired } = planned;
        if plan.steps.is_empty() {
            self.terminal.step("Unchanged", "topics and schemas, which already match the manifest");
        } else {
            self.show_connector_risks(plan);
            let request = self.request();
            let run = Some((invocation(self.topology, Purpose::Apply), PlanInputs::Compare(&request, desired)));
            self.execute(&PlannedRun { plan, connection, run }).await?;
        }
        self.worker().filter(|_| !plan.is_incomplete()).map_or(Ok(()), LocalWorker::release_if_empty)
    }

    /// The process specifications of the built services.
    fn services(
        &self,
        built: &Built,
        infrastructure: &Infrastructure,
        ports: &PortPlan,
    ) -> Result<Vec<ProcessSpec>, Failure> {
        let environment =
            services::shared_variables(self.project, (self.topology, self.environment), &infrastructure.endpoints)?;
        let shared = SharedInputs {
            root: &self.project.root,
            executables: &built.rust.executables,
            packages: &built.programs(self.project, self.topology)?,
            environment,
            settings: self.settings,
            infrastructure: infrastructure.processes.iter().map(|process| process.name.clone()).collect(),
        };
        services::specs(self.instances, &shared, |name| ports.get(name))
    }
}
