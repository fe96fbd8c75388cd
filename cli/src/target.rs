//! Names the cluster that a command works on, and guards against one that the shell selected by accident.
//!
//! Services read `TOPOLOGY_BOOTSTRAP_SERVERS` too, so it is often left exported. It overrides the environment. Where `--env`
//! names another cluster, every command warns, and nothing is deleted until the flag confirms the target.

use std::collections::BTreeSet;
use std::path::Path;

use operate::internal::connect::{self, Declared};
use operate::internal::git;
use provision::connection::Url;
use provision::plan::Change;
use provision::{Connection, Plan};
use topology::internal::ir::Environment;

use crate::args::Endpoints;
use crate::command::Scope;
use crate::failure::Failure;
use crate::project::Project;
use crate::terminal::Terminal;

const SERVERS: Override = Override { variable: "TOPOLOGY_BOOTSTRAP_SERVERS", flag: "--bootstrap-servers" };
const REGISTRY: Override = Override { variable: "TOPOLOGY_SCHEMA_REGISTRY_URL", flag: "--registry-url" };

/// The cluster of a command, and any variables that contradict the selected environment.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    named: provision::Target,
    cluster: Option<Conflict>,
    registry: Option<Conflict>,
}

/// A variable that overrides an environment, and its flag.
#[derive(Clone, Copy, Debug)]
struct Override {
    variable: &'static str,
    flag: &'static str,
}

/// A variable that contradicts the selected environment.
#[derive(Clone, Debug)]
struct Conflict {
    source: Override,
    value: String,
    environment: String,
    declared: Option<String>,
}

impl Target {
    /// A target without conflicts.
    pub(crate) fn new(environment: Option<&str>, connection: &Connection) -> Self {
        Self { named: provision::Target::new(environment, connection), cluster: None, registry: None }
    }

    pub(crate) fn environment(&self) -> Option<&str> {
        self.named.environment.as_deref()
    }

    /// Compares the variables with the environment that `--env` selects, and warns where they disagree.
    pub(crate) fn checked_against(mut self, declared: &Declared, endpoints: &Endpoints, terminal: Terminal) -> Self {
        let environment = self.named.environment.clone().unwrap_or_default();
        let conflict = |source, value: &str, declared| Conflict {
            source,
            value: value.to_owned(),
            environment: environment.clone(),
            declared,
        };
        let servers = SERVERS.inherited(endpoints.bootstrap_servers.as_deref());
        let is_declared = self.is_at(declared);
        let declared_servers = Some(declared.bootstrap_servers.join(",")).filter(|servers| !servers.is_empty());
        self.cluster = servers.filter(|_| !is_declared).map(|value| conflict(SERVERS, value, declared_servers));
        self.named.ambiguous = self.cluster.is_some();
        // A flag that repeats the variable's value confirms that cluster, and the registry in the other variable too.
        let is_shell_confirmed =
            servers.is_none() && !is_declared && endpoints.bootstrap_servers == std::env::var(SERVERS.variable).ok();
        let urls =
            REGISTRY.inherited(endpoints.registry_url.as_ref().map(Url::address)).zip(declared.registry_url.as_deref());
        let differing = urls.filter(|(value, declared)| normalized(&[*value]) != normalized(&[*declared]));
        self.registry = differing
            .filter(|_| !is_shell_confirmed)
            .map(|(value, declared)| conflict(REGISTRY, value, Some(declared.to_owned())));
        for conflict in self.cluster.iter().chain(&self.registry) {
            let (yellow, plain) = if terminal.color { ("\x1b[1;33m", "\x1b[0m") } else { ("", "") };
            terminal.report(&format!("{yellow}warning{plain}: {}; this command uses the variable", conflict.phrase()));
        }
        self
    }

    /// Records that the variable overrides the addresses of the environment, with or without `--env`.
    pub(crate) fn noting_override(mut self, declared: &Declared, endpoints: &Endpoints) -> Self {
        if SERVERS.inherited(endpoints.bootstrap_servers.as_deref()).is_some() && !self.is_at(declared) {
            self.named.overridden_by = Some(SERVERS.variable.to_owned());
        }
        self
    }

    /// Adds the Git revision of the project, which plans and runs record.
    pub(crate) fn with_revision(mut self, project: &Project) -> Self {
        self.named.revision = git::head(&project.root, Path::new(&project.manifest));
        self
    }

    fn is_at(&self, declared: &Declared) -> bool {
        normalized(&self.named.bootstrap_servers).is_subset(&normalized(&declared.bootstrap_servers))
    }

    /// The target as a plan records it.
    pub(crate) fn recorded(&self) -> provision::Target {
        self.named.clone()
    }

    pub(crate) fn label(&self, plan: Plan) -> Plan {
        let mut target = self.recorded();
        target.ancestry = plan.target.and_then(|compared| compared.ancestry);
        Plan { target: Some(target), ..plan }
    }

    /// Describes the environment, the bootstrap servers and the cluster id.
    pub(crate) fn describe(&self, cluster_id: &str) -> String {
        self.named.describe(cluster_id)
    }

    /// Fails if a variable contradicts the cluster of `--env`.
    pub(crate) fn permit_deletion(&self) -> Result<(), Failure> {
        self.cluster.as_ref().map_or(Ok(()), |conflict| Err(conflict.refusal("this command deletes data")))
    }

    /// Fails if a step deletes data on a cluster or registry for which a variable contradicts `--env`.
    pub(crate) fn permit(&self, plan: &Plan) -> Result<(), Failure> {
        for step in plan.destructive_steps() {
            let is_of_registry = matches!(step.change, Change::DeleteSubject(_) | Change::DeleteVersion(_));
            if let Some(conflict) = self.cluster.as_ref().or(self.registry.as_ref().filter(|_| is_of_registry)) {
                return Err(conflict.refusal(&format!("step `{}` deletes data", step.id)));
            }
        }
        Ok(())
    }
}

impl Override {
    /// The value, if it comes from the variable. The parsed arguments do not show its source, and the flag may have the
    /// same value as the variable.
    fn inherited(self, value: Option<&str>) -> Option<&str> {
        let mut options = std::env::args_os().take_while(|word| word != "--");
        let is_typed = options.any(|word| word.to_string_lossy().split('=').next() == Some(self.flag));
        value.filter(|value| !is_typed && !value.is_empty())
    }
}

impl Conflict {
    fn phrase(&self) -> String {
        let Self { source, value, environment, declared } = self;
        let declared =
            declared.as_ref().map_or_else(|| "is local and is not running".to_owned(), |at| format!("is at {at}"));
        format!("{} is {value}, but environment `{environment}` {declared}", source.variable)
    }

    fn refusal(&self, what: &str) -> Failure {
        let Self { source: Override { variable, flag }, value, environment, .. } = self;
        Failure::usage(format!("{what}, and its target is ambiguous: {}; nothing was changed", self.phrase())).help(
            format!("unset {variable} to use environment `{environment}`, or confirm the target with `{flag} {value}`"),
        )
    }
}

/// Normalises addresses, so that different spellings compare equal.
fn normalized(addresses: &[impl AsRef<str>]) -> BTreeSet<String> {
    let normalize = |address: &str| address.trim_end_matches('/').to_lowercase().replace("localhost:", "127.0.0.1:");
    addresses.iter().map(|address| normalize(address.as_ref())).collect()
}

/// Selects the connection, and names its target. Warns if a variable contradicts `--env`.
pub(crate) fn connect(
    project: &Project,
    environment: &Environment,
    overrides: &Endpoints,
    scope: &Scope,
) -> Result<(Connection, Target), Failure> {
    let chosen = connect::connection(project, environment, overrides.overrides())?;
    let target = Target::new(Some(environment.name.as_str()), &chosen);
    if overrides.bootstrap_servers.is_none() && overrides.registry_url.is_none() {
        return Ok((chosen, target));
    }
    let declared = connect::declared(project, environment);
    let target = target.noting_override(&declared, overrides);
    if scope.global.env.is_none() {
        return Ok((chosen, target));
    }
    Ok((chosen, target.checked_against(&declared, overrides, scope.terminal)))
}
