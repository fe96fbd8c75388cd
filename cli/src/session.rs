//! Connects a command to its cluster: loads the project, selects the environment, and opens a [`ClusterContext`].

use operate::internal::connect;
use operate::internal::context::{ClusterContext, require_in_environment};
use schema::suggest::nearest;
use topology::internal::ir::{Service, Topology};

use crate::args::Endpoints;
use crate::command::Scope;
use crate::failure::Failure;
use crate::project::Project;
use crate::target::{self, Target};
use crate::terminal::Terminal;

/// The remedy for a command that needs a manifest and has none.
pub(crate) const MANIFEST_HELP: &str = "run the command in the project directory, or pass `--manifest`";

/// The project and the cluster of a command.
#[derive(Debug)]
pub(crate) struct Session {
    /// `None` if the command line names a cluster and there is no manifest.
    pub(crate) project: Option<Project>,
    pub(crate) target: Target,
    pub(crate) context: ClusterContext,
}

impl Session {
    /// Connects to the cluster that `endpoints` names, or else to that of the environment.
    pub(crate) fn open(scope: &Scope, endpoints: &Endpoints) -> Result<Self, Failure> {
        Self::open_checked(scope, endpoints, |_| Ok(()))
    }

    /// Like [`Self::open`], but first checks that the manifest has the aggregate, so that a typo is reported without a
    /// cluster.
    pub(crate) fn open_for_aggregate(scope: &Scope, endpoints: &Endpoints, name: &str) -> Result<Self, Failure> {
        Self::open_checked(scope, endpoints, |project| aggregate(project.checked(scope.terminal)?, name).map(drop))
    }

    fn open_checked(
        scope: &Scope,
        endpoints: &Endpoints,
        check: impl FnOnce(&Project) -> Result<(), Failure>,
    ) -> Result<Self, Failure> {
        let has_manifest = scope.global.manifest.is_some() || scope.global.root().is_some();
        if let Some(servers) = endpoints.bootstrap_servers.as_ref().filter(|_| !has_manifest) {
            let context = ClusterContext::connect(connect::named(servers, endpoints.registry_url.as_ref())?)?;
            return Ok(Self { project: None, target: Target::new(None, &context.connection), context });
        }
        let project = scope.global.project()?;
        check(&project)?;
        // Lint errors are tolerated: the user may be fixing the manifest while investigating failed records.
        let topology = project.topology.as_ref().map_or_else(|| project.checked(scope.terminal), Ok)?;
        let environment =
            scope.global.environment(topology).or_else(|unknown| project.checked(scope.terminal).and(Err(unknown)))?;
        let (connection, target) = target::connect(&project, environment, endpoints, scope)?;
        Ok(Self::new(project, target, ClusterContext::connect(connection)?))
    }

    /// Connects with the addresses and credentials in the variables that services read, instead of the environment's,
    /// and attaches the project.
    pub(crate) fn open_as_service(scope: &Scope, endpoints: &Endpoints) -> Result<Self, Failure> {
        let servers = endpoints.bootstrap_servers.as_ref().ok_or_else(|| {
            Failure::usage("`--login-from-env` needs the address of the brokers").help("set TOPOLOGY_BOOTSTRAP_SERVERS")
        })?;
        let project = scope.global.project()?;
        project.topology.as_ref().map_or_else(|| project.checked(scope.terminal), Ok)?;
        let mut connection = connect::named(servers, endpoints.registry_url.as_ref())?;
        if let Some(url) = connect::lookup("TOPOLOGY_CONNECT_URL").filter(|url| !url.is_empty()) {
            connection = connection.with_connect_at(url.as_str(), connect::lookup);
        }
        let context = ClusterContext::connect(connection)?;
        Ok(Self::new(project, Target::new(None, &context.connection), context))
    }

    /// Attaches a project to a connected cluster.
    fn new(project: Project, target: Target, mut context: ClusterContext) -> Self {
        project.attach(&mut context, target.environment().map(str::to_owned));
        Self { project: Some(project), target, context }
    }

    /// The project and its topology, for a command that needs a manifest without errors.
    pub(crate) fn checked(&self, terminal: Terminal) -> Result<(&Project, &Topology), Failure> {
        let missing = || Failure::usage("this command needs a manifest").help(MANIFEST_HELP);
        let project = self.project.as_ref().ok_or_else(missing)?;
        Ok((project, project.checked(terminal)?))
    }

    /// Prints the target of a command that deletes data, and fails if a variable contradicts `--env`.
    pub(crate) fn permit_deletion(&self, terminal: Terminal) -> Result<(), Failure> {
        terminal.report(&format!("Target: {}", self.target.describe(&self.context.cluster_id)));
        self.target.permit_deletion()
    }
}

pub(crate) fn aggregate<'t>(topology: &'t Topology, name: &str) -> Result<&'t Service, Failure> {
    require_in_environment(topology, name)?;
    find("aggregate", topology.services.iter().filter(|service| service.is_aggregate()).collect(), name)
}

/// Finds a processor or an aggregate in the manifest.
pub(crate) fn processor<'t>(topology: &'t Topology, name: &str) -> Result<&'t Service, Failure> {
    require_in_environment(topology, name)?;
    find("processor", topology.processors().map(|(service, _)| service).collect(), name)
}

/// Finds a service by name, and suggests the nearest name otherwise.
pub(crate) fn find<'t>(kind: &str, services: Vec<&'t Service>, name: &str) -> Result<&'t Service, Failure> {
    let names: Vec<&str> = services.iter().map(|service| service.name.as_str()).collect();
    services.into_iter().find(|service| service.name.as_str() == name).ok_or_else(|| {
        Failure::usage(format!("the manifest has no {kind} `{name}`")).help(match nearest(name, &names) {
            Some(near) => format!("did you mean `{near}`?"),
            None if names.is_empty() => format!("declare one under `{kind}s`"),
            None => format!("it has: {}", names.join(", ")),
        })
    })
}
