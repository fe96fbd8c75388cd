//! Inspects and controls the processes that `topology up` supervises on this machine.

use std::collections::BTreeMap;
use std::time::Duration;

use launch::control;
use launch::folder::Project as StateFolder;
use launch::proc::identity::Identity;
use launch::state::{Phase, State};
use launch::supervisor::{self, Action, Changes};
use schema::internal::CollectMap as _;
use topology::internal::ir::{Environment, EnvironmentSetting, Namespace, Service, Topology};

use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::interrupt;

/// How long a started process may take to become ready.
const READY_TIMEOUT: Duration = Duration::from_mins(1);

/// The state that the last supervisor wrote, or `None` if it exited cleanly.
///
/// A corrupt state file counts as absent: `topology down` finds the project's processes without it.
pub fn last_state(folder: &StateFolder) -> Result<Option<State>, Failure> {
    match State::load(folder) {
        Err(launch::Error::Corrupt { .. }) => Ok(None),
        other => other.map_err(|error| failed("cannot read the state of the local environment", &error)),
    }
}

/// The state of the supervisor, if one is running.
pub fn state(folder: &StateFolder) -> Result<Option<State>, Failure> {
    Ok(last_state(folder)?.filter(|state| state.supervisor.is_alive()))
}

/// Starts, stops or restarts processes, and waits until the supervisor is done.
pub fn control(
    folder: &StateFolder,
    action: Action,
    processes: &[String],
    observer: &dyn Observer,
) -> Result<Changes, Failure> {
    let exited =
        || Failure::environment("`topology up` is no longer running").help("run `topology up` to start it again");
    let cannot = |error: launch::Error| failed("cannot restart the service", &error);
    let forward = |event| {
        if let supervisor::Event::Notice { text } = event {
            observer.notify(Event::Notice(&text));
        }
    };
    let changes = interrupt::runtime()?.block_on(async {
        let client = control::connect(folder).await.map_err(cannot)?.ok_or_else(exited)?;
        client.act(action, processes.to_vec(), READY_TIMEOUT, forward).await.map_err(cannot)
    })?;
    observer.notify(Event::Processes(&changes));
    Ok(changes)
}

/// The HTTP addresses of the running instances of a service, ready instances first.
pub fn addresses(state: &State, service: &str) -> Vec<String> {
    let instances = state.processes.values().filter(|process| process.service.as_deref() == Some(service));
    let mut running: Vec<_> = instances.filter(|process| process.identity.is_some_and(Identity::is_alive)).collect();
    running.sort_by_key(|process| process.phase != Phase::Ready);
    let ports = running.iter().filter_map(|process| process.ports.iter().find(|port| port.label == "http"));
    ports.map(|port| format!("127.0.0.1:{}", port.number)).collect()
}

/// The number of an instance, starting at 1, parsed from the name of its process.
pub fn number_of(process: &str, service: &str) -> Option<u32> {
    match process.strip_prefix(service)? {
        "" => Some(1),
        rest => rest.strip_prefix('-')?.parse().ok().filter(|number| *number > 0),
    }
}

/// The environment variables that carry the settings of a service. Settings that refer to an unset variable are
/// skipped.
pub fn known_settings<'e>(
    environment: &'e Environment,
    service: &'e Service,
) -> impl Iterator<Item = (String, String)> + 'e {
    let settings = environment.settings.iter().filter(|setting| setting.service == service.name.as_str());
    settings.filter_map(|EnvironmentSetting { setting, value, .. }| {
        let value = value.fill(|name| std::env::var(name).ok()).ok()?;
        Some((format!("TOPOLOGY_SETTING_{}", setting.to_uppercase()), value))
    })
}

/// The environment variables that pass the selected environment's prefix and key versions to a child process. They
/// override those that the child would inherit.
pub fn prefix_variables(topology: &Topology) -> BTreeMap<String, String> {
    let inherited =
        [Namespace::PREFIX_VARIABLE, Namespace::UNPREFIXED_VARIABLE, Namespace::KEY_VERSIONS_VARIABLE].into_iter();
    let cleared = inherited.filter(|name| std::env::var_os(name).is_some()).map(|name| (name, String::new()));
    cleared
        .chain(topology.prefix_variables())
        .chain(topology.key_versions_variable())
        .map(|(name, value)| (name.to_owned(), value))
        .collect_map()
}

/// Converts an error of `launch`. `message` names the operation that failed.
pub fn failed(message: &str, error: &launch::Error) -> Failure {
    let failure = Failure::environment(message).because(error);
    match error.help() {
        Some(help) => failure.help(help),
        None => failure,
    }
}
