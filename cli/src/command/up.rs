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

use std::collections::BTreeMap;
use std::time::Duration;

use launch::ProcessSpec;
use launch::control;
use launch::ports::{Mode, PortPlan};
use operate::settings::require_values;
use provision::plan::Notice;
use provision::{Connection, Passwords, Plan, Purpose};
use topology::Topology;
use topology::ir::{Cluster, Environment};

use crate::args::UpArgs;
use crate::cargo::{BuildOutput, Profile};
use crate::command::Scope;
use crate::connect;
use crate::execution;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::generation;
use crate::interrupt::{self, Signals};
use crate::invocation::invocation;
use crate::local::cluster::Infrastructure;
use crate::local::services::{self, Instance, SharedInputs};
use crate::local::{Endpoints, commands, console, failed, plan as ports, running, stand_ins};
use crate::passwords;
use crate::planning;
use crate::project::{self, Project};
use crate::terminal::Terminal;

/// How long services may take to become ready, unless `--wait` has a timeout.
const READY_TIMEOUT: Duration = Duration::from_mins(1);
/// The default of `--timeout`, which includes a first build.
const WAIT_TIMEOUT: Duration = Duration::from_mins(15);

/// The inputs of every phase of `up`.
#[derive(Clone, Copy, Debug)]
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
    /// How long services may take to become ready.
    ready_timeout: Duration,
    /// Whether this is the background process of `--detach`.
    is_detached: bool,
    terminal: Terminal,
}

/// The plan to apply once the services are built.
struct Planned {
    connection: Connection,
    plan: Plan,
    desired: provision::Desired,
}

pub(crate) fn run(args: &UpArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = Project::load(&scope.global)?;
    let topology = project.deployable(scope.terminal)?;
    let instances = services::instances(topology);
    let environment = project::environment(topology, &scope.global)?;
    let settings = services::settings(topology, environment)?;
    running::check_links(&project)?;
    require_settings(&project, topology, environment)?;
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
        ready_timeout: wait.or(args.supervise).unwrap_or(READY_TIMEOUT),
        is_detached: args.supervise.is_some(),
        terminal: scope.terminal,
    };
    if args.detach {
        return interrupt::runtime()?.block_on(Box::pin(detach::run(job, wait)));
    }
    interrupt::runtime()?.block_on(bring_up(job))
}

/// Fails if a generated service would not start with its settings. Services inherit the variables of the first `up`.
fn require_settings(project: &Project, topology: &Topology, environment: &Environment) -> Result<(), Failure> {
    let Some(state) = running::state(project)? else {
        return require_values(topology.generated_services(), environment, &connect::lookup);
    };
    let inherited = |name: &str| launch::proc::environment_variable(state.supervisor.pid, name);
    require_values(topology.generated_services(), environment, &inherited).map_err(|failure| {
        let help =
            format!("{}; a variable takes effect only after `topology down`", failure.remedy().unwrap_or_default());
        failure.help(help)
    })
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

    /// Reports the warnings of the manifest, and writes the generated crates.
    fn generate(&self) -> Result<(), Failure> {
        self.terminal.findings(&self.project.sources, &self.project.diagnostics);
        self.terminal.step("Checked", &format!("topology {}", self.topology.name));
        generation::report(&generation::write(self.project, self.topology)?, self.terminal);
        Ok(())
    }

    /// Assigns the ports of all processes. `ours` are the ports that the running environment already uses.
    fn ports(&self, ours: &[u16]) -> Result<PortPlan, launch::Error> {
        let mut requests = ports::ports(self.environment, self.instances)?;
        requests.extend(self.has_console.then(console::port_request));
        let folder = running::folder(self.project).environment(self.environment.name.as_str());
        launch::ports::plan(&folder, &requests, self.mode, ours)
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
        let mut desired = planning::goal(self.project, self.topology, self.environment, None);
        let is_external = matches!(self.environment.cluster, Cluster::External(_));
        if !is_external {
            Box::pin(stand_ins::create(self.topology, &connection, self.terminal)).await?;
        }
        let (mut plan, _) = planning::compare((self.topology, self.environment), desired.clone(), &connection).await?;
        let passwords = match passwords::read(self.project, &plan) {
            // A local cluster does not need users, and a new developer has no passwords yet.
            Err(missing) if !is_external => {
                self.terminal.info(&format!("     attention: no users are created: {}", missing.sentence()));
                desired = desired.without_users();
                (plan, _) = planning::compare((self.topology, self.environment), desired.clone(), &connection).await?;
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
            return Err(planning::blocked(&plan));
        }
        let is_urgent = |notice: &&Notice| {
            matches!(
                notice,
                Notice::ProgressLeftBehind { .. }
                    | Notice::StateOutdated { .. }
                    | Notice::StageOutdated { .. }
                    | Notice::RebuildRequired { .. }
                    | Notice::ResultsStranded { .. }
                    | Notice::StateIdentityNotChecked { .. }
                    | Notice::EmptyGroupsRemain { .. }
                    | Notice::StateSchemaChanged { .. }
                    | Notice::StateSchemaNotChecked { .. }
                    | Notice::StateMustMove { .. }
                    | Notice::RetractionsMissing { .. }
                    | Notice::KeysElsewhere { .. }
                    | Notice::KeysMove { .. }
                    | Notice::AbandonedTopicNotChecked { .. }
                    | Notice::UsersNotCompared { .. }
            )
        };
        // `up` stops its own instances and checks again, but cannot stop instances on an external cluster.
        let is_in_use = |notice: &&Notice| is_external && matches!(notice, Notice::AbandonedTopicInUse { .. });
        for notice in plan.notices.iter().filter(|notice| is_urgent(notice) || is_in_use(notice)) {
            self.terminal.info(&format!("     attention: {notice}"));
        }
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

    /// Applies the plan. This follows the build, because a registered schema constrains all later versions, and one
    /// that does not compile may still be changed.
    async fn apply(&self, planned: &Planned) -> Result<(), Failure> {
        let Planned { connection, plan, desired } = planned;
        if plan.steps.is_empty() {
            self.terminal.step("Unchanged", "topics and schemas, which already match the manifest");
            return Ok(());
        }
        let run = Some((
            invocation(self.topology, Purpose::Apply),
            planning::PlanInputs::Compare((self.topology, self.environment), desired),
        ));
        let work = execution::PlannedRun { plan, connection, run };
        let report = execution::execute(&work, provision::Parallelism::default(), self.terminal).await?;
        execution::outcome(&report, self.terminal).map(|_| ())
    }

    /// The process specifications of the built services.
    fn services(
        &self,
        built: &BuildOutput,
        infrastructure: &Infrastructure,
        ports: &PortPlan,
    ) -> Result<Vec<ProcessSpec>, Failure> {
        let mut environment = self.variables(&infrastructure.endpoints)?;
        let state = running::folder(self.project).environment(self.environment.name.as_str()).state();
        // A project can name a runtime that knows only the earlier variable.
        for name in ["TOPOLOGY_STATE_DIR", "TOPOLOGY_STATE_FOLDER"] {
            environment.insert(name.to_owned(), state.to_string_lossy().into_owned());
        }
        let shared = SharedInputs {
            root: &self.project.root,
            built,
            environment,
            settings: self.settings,
            infrastructure: infrastructure.processes.iter().map(|process| process.name.clone()).collect(),
        };
        services::specs(self.instances, &shared, |name| ports.get(name))
    }

    /// The variables that tell a service how to reach the environment.
    fn variables(&self, endpoints: &Endpoints) -> Result<BTreeMap<String, String>, Failure> {
        let mut variables = if let Some(connection) = connect::external(self.project, self.environment, endpoints)? {
            connect::service_variables(&connection)
        } else {
            let mut all = connect::service_variables(&connect::local_with_login(self.environment, endpoints));
            all.retain(|name, _| name.starts_with("TOPOLOGY_SCHEMA_REGISTRY_"));
            all
        };
        variables.insert("TOPOLOGY_BOOTSTRAP_SERVERS".to_owned(), endpoints.bootstrap_servers.join(","));
        variables.extend(operate::local::prefix_variables(self.topology));
        if let Some(url) = &endpoints.registry_url {
            variables.insert("TOPOLOGY_SCHEMA_REGISTRY_URL".to_owned(), url.clone());
        }
        Ok(variables)
    }
}
