//! Assigns all ports before any process starts.
//!
//! The ports of the last run are saved and reused, because clients are configured with them. A new label gets its
//! preferred port, or the next free port above it. If another process uses a saved or explicitly configured port, the
//! error names that process; the port is never changed silently.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{Ipv4Addr, TcpListener};

use crate::Error;
use crate::folder::{EnvironmentFolder, write_atomically};
pub use crate::port_conflict::TakenPort;
use crate::proc::identity::random;
use crate::proc::owner::owner_of;

/// Setting this environment variable to `1` makes [`Mode::from_environment`] return [`Mode::Any`].
pub const ANY_PORT_VARIABLE: &str = "TOPOLOGY_ANY_PORT";

/// The first preferred port of services.
pub const FIRST_SERVICE_PORT: u16 = 18100;

/// The preferred port of the schema registry.
pub const REGISTRY_PORT: u16 = 18081;

/// The preferred port of the Connect worker.
pub const CONNECT_PORT: u16 = 18083;

/// How many ports above the preferred port are searched.
const SEARCH_RANGE: u16 = 500;

/// The ports of [`Mode::Any`]: below the ephemeral range, so no outgoing connection takes one before it is bound.
const ANY_PORT: std::ops::Range<u16> = 20_000..32_000;

/// How ports are chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mode {
    /// Uses the saved port, otherwise the preferred port, otherwise the next free port.
    #[default]
    Preferred,
    /// Uses the saved port if it is free, otherwise any port. Meant for tests, which run many environments at once.
    Any,
}

impl Mode {
    /// [`Mode::Any`] if `TOPOLOGY_ANY_PORT` is `1`.
    pub fn from_environment() -> Self {
        if std::env::var_os(ANY_PORT_VARIABLE).is_some_and(|value| value == "1") { Self::Any } else { Self::Preferred }
    }
}

/// A request for one port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PortRequest {
    /// The purpose, such as `broker-1`, `broker-1 controller` or `billing`. It must be unique within a plan.
    pub label: String,
    /// The preferred port.
    pub preferred: u16,
    /// Whether a different port is acceptable.
    pub firmness: Firmness,
}

/// Whether a different port may replace the preferred port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Firmness {
    /// The user configured this exact port.
    Demanded,
    /// The port is a default. If it is in use and was not saved, another port is chosen.
    Default,
    /// Another port is chosen even if the port was saved, and it is not an error if no port is free.
    Optional,
}

impl PortRequest {
    /// Requests a default port: see [`Firmness::Default`].
    pub fn preferred(label: impl Into<String>, port: u16) -> Self {
        Self { label: label.into(), preferred: port, firmness: Firmness::Default }
    }

    /// Requests a port for a process that is not essential: see [`Firmness::Optional`].
    pub fn optional(label: impl Into<String>, port: u16) -> Self {
        Self { label: label.into(), preferred: port, firmness: Firmness::Optional }
    }

    /// Requests a port that the user configured: see [`Firmness::Demanded`].
    pub fn demanded(label: impl Into<String>, port: u16) -> Self {
        Self { label: label.into(), preferred: port, firmness: Firmness::Demanded }
    }
}

/// The port assigned to each label.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PortPlan {
    ports: BTreeMap<String, u16>,
    moved: Vec<TakenPort>,
}

impl PortPlan {
    /// The port for a label.
    pub fn get(&self, label: &str) -> Option<u16> {
        self.ports.get(label).copied()
    }

    /// All ports by label.
    pub fn ports(&self) -> &BTreeMap<String, u16> {
        &self.ports
    }

    /// The preferred ports that were in use and were replaced by others. The caller should report them to the user.
    pub fn moved(&self) -> &[TakenPort] {
        &self.moved
    }
}

/// Assigns a port to every request, and saves the result in the environment's `ports.json`.
///
/// `ours` lists the ports that processes of the running environment use. They count as free, so their labels can keep
/// them.
///
/// # Errors
///
/// [`Error::PortsTaken`] if a saved or explicitly configured port is in use. The error names the owner of each such
/// port.
pub fn plan(folder: &EnvironmentFolder, requests: &[PortRequest], mode: Mode, ours: &[u16]) -> Result<PortPlan, Error> {
    let saved = load(folder)?;
    let mut planner =
        Planner { mode, ours: ours.iter().copied().collect(), reserved: Vec::new(), plan: PortPlan::default() };
    let mut taken = Vec::new();
    // Assign saved and configured ports first, so that no default moves onto one of them.
    let (fixed, mut movable): (Vec<_>, Vec<_>) = requests
        .iter()
        .partition(|request| request.firmness == Firmness::Demanded || saved.contains_key(&request.label));
    for request in fixed {
        let port = match request.firmness {
            Firmness::Demanded => request.preferred,
            Firmness::Default | Firmness::Optional => saved.get(&request.label).copied().unwrap_or(request.preferred),
        };
        if !planner.take(&request.label, port) {
            match (mode, request.firmness) {
                (_, Firmness::Optional) => movable.push(request),
                (Mode::Any, Firmness::Default) => planner.take_any(&request.label)?,
                _ => taken.push(TakenPort { label: request.label.clone(), port, owner: owner_of(port) }),
            }
        }
    }
    if !taken.is_empty() {
        return Err(Error::PortsTaken { taken });
    }
    for request in movable {
        let taken = planner.take_near(request);
        if request.firmness != Firmness::Optional {
            taken?;
        }
    }
    save(folder, saved, &planner.plan)?;
    Ok(planner.plan)
}

/// Returns those of `ports` that are in use. A port that is free now may be taken a moment later.
pub fn taken(ports: &[(String, u16)]) -> Vec<TakenPort> {
    let is_taken = |port: u16| bind(port).is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse);
    let taken = ports.iter().filter(|(_, port)| is_taken(*port));
    taken.map(|(label, port)| TakenPort { label: label.clone(), port: *port, owner: owner_of(*port) }).collect()
}

fn bind(port: u16) -> io::Result<TcpListener> {
    host::current().check_wildcard_listener(port)?;
    TcpListener::bind((Ipv4Addr::LOCALHOST, port))
}

struct Planner {
    mode: Mode,
    ours: BTreeSet<u16>,
    /// Held until the plan is complete, so that no two labels get the same port.
    reserved: Vec<TcpListener>,
    plan: PortPlan,
}

impl Planner {
    fn take(&mut self, label: &str, port: u16) -> bool {
        let free = if self.plan.ports.values().any(|planned| *planned == port) {
            false
        } else if self.ours.contains(&port) {
            true
        } else {
            bind(port).map(|listener| self.reserved.push(listener)).is_ok()
        };
        if free {
            self.plan.ports.insert(label.to_owned(), port);
        }
        free
    }

    fn take_near(&mut self, request: &PortRequest) -> Result<(), Error> {
        if self.mode == Mode::Any {
            return self.take_any(&request.label);
        }
        let from = request.preferred;
        let to = from.saturating_add(SEARCH_RANGE);
        let planned: Vec<u16> = self.plan.ports.values().copied().collect();
        let Some(port) = (from..=to).find(|port| self.take(&request.label, *port)) else {
            return Err(Error::NoFreePort { label: request.label.clone(), from, to });
        };
        // Several labels can share a preferred port by design, so a conflict within the plan is not reported.
        if port != from && !planned.contains(&from) {
            self.plan.moved.push(TakenPort { label: request.label.clone(), port: from, owner: owner_of(from) });
        }
        Ok(())
    }

    fn take_any(&mut self, label: &str) -> Result<(), Error> {
        let offset = u16::from_le_bytes(random()?);
        let length = ANY_PORT.end - ANY_PORT.start;
        let found = (0..length)
            .map(|step| ANY_PORT.start + (offset % length + step) % length)
            .any(|port| self.take(label, port));
        if found {
            Ok(())
        } else {
            Err(Error::NoFreePort { label: label.to_owned(), from: ANY_PORT.start, to: ANY_PORT.end - 1 })
        }
    }
}

fn load(folder: &EnvironmentFolder) -> Result<BTreeMap<String, u16>, Error> {
    let path = folder.ports_file();
    match folder.files().read(&path) {
        Ok(text) => serde_json::from_slice(&text).map_err(|source| Error::Corrupt { path, source }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BTreeMap::new()),
        Err(error) => Err(Error::file("read", &path)(error)),
    }
}

fn save(folder: &EnvironmentFolder, saved: BTreeMap<String, u16>, plan: &PortPlan) -> Result<(), Error> {
    // A label outside this plan keeps its saved port, unless the plan has assigned that port to another label.
    let used: BTreeSet<u16> = plan.ports.values().copied().collect();
    let mut all: BTreeMap<String, u16> = saved.into_iter().filter(|(_, port)| !used.contains(port)).collect();
    all.extend(plan.ports.clone());
    folder.create()?;
    let path = folder.ports_file();
    let text = serde_json::to_vec_pretty(&all).map_err(|source| Error::Corrupt { path: path.clone(), source })?;
    write_atomically(&path, &text)
}
