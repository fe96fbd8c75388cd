//! The ports, CPU and memory that a service needs from its platform. Only exports use these values.

use std::fmt;

use indexmap::IndexMap;

use super::KubernetesSettings;
use crate::source::Spanned;

/// The ports and compute resources of a service.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Workload {
    /// The ports by name. Their numbers are distinct.
    pub ports: IndexMap<String, Spanned<Port>>,
    /// The CPU of each instance.
    pub cpu: Allocation<Millicores>,
    /// The memory of each instance.
    pub memory: Allocation<MemorySize>,
    /// The settings for Kubernetes, without the defaults of an environment.
    pub kubernetes: KubernetesSettings,
}

/// A TCP port on which a service listens.
#[derive(Clone, Debug, PartialEq)]
pub struct Port {
    /// The port number, from 1024.
    pub number: u16,
    /// The Kubernetes namespaces whose pods may connect, or [`Port::ANY_CLIENT`], if declared.
    pub allow_from: Option<Vec<String>>,
}

/// The declared amounts of one resource. The request does not exceed the limit.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Allocation<T> {
    /// The amount that is reserved.
    pub request: Option<Spanned<T>>,
    /// The maximum.
    pub limit: Option<Spanned<T>>,
}

/// Thousandths of a CPU core. It is displayed as a Kubernetes quantity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Millicores(pub u64);

/// Bytes of memory. It is displayed as a Kubernetes quantity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct MemorySize(pub u64);

impl Port {
    /// The name of the port that `TOPOLOGY_HTTP_LISTEN` listens on.
    pub const HTTP: &str = "http";
    /// The entry of `allow_from` that admits every client.
    pub const ANY_CLIENT: &str = "*";
}

impl Workload {
    /// Applies the overrides of an environment, which replace individual ports and amounts.
    pub(crate) fn overridden_by(mut self, other: &Self) -> Self {
        for (name, port) in &other.ports {
            let mut port = port.clone();
            port.value.allow_from = port.value.allow_from.or_else(|| self.ports.get(name)?.value.allow_from.clone());
            self.ports.insert(name.clone(), port);
        }
        self.kubernetes = self.kubernetes.overridden_by(&other.kubernetes);
        Self { cpu: self.cpu.overridden_by(&other.cpu), memory: self.memory.overridden_by(&other.memory), ..self }
    }

    /// The declared values as text, each with its path in the manifest.
    pub(crate) fn entries(&self) -> Vec<(String, Spanned<String>)> {
        let ports = self.ports.iter().map(|(name, Spanned { value, location })| {
            let clients = value.allow_from.as_ref().map(|clients| format!(" from [{}]", clients.join(", ")));
            let text = format!("{}{}", value.number, clients.unwrap_or_default());
            (format!("ports.{name}"), Spanned::new(text, *location))
        });
        ports
            .chain(self.cpu.entries("cpu"))
            .chain(self.memory.entries("memory"))
            .chain(self.kubernetes.entries())
            .collect()
    }
}

impl<T: Copy + fmt::Display> Allocation<T> {
    /// The request and the limit.
    pub fn amounts(&self) -> [Option<T>; 2] {
        [&self.request, &self.limit].map(|amount| amount.as_ref().map(|amount| amount.value))
    }

    fn overridden_by(self, other: &Self) -> Self {
        Self { request: other.request.clone().or(self.request), limit: other.limit.clone().or(self.limit) }
    }

    fn entries(&self, resource: &str) -> impl Iterator<Item = (String, Spanned<String>)> {
        [("requests", &self.request), ("limits", &self.limit)].into_iter().filter_map(move |(kind, amount)| {
            let Spanned { value, location } = amount.as_ref()?;
            Some((format!("resources.{kind}.{resource}"), Spanned::new(value.to_string(), *location)))
        })
    }
}

impl fmt::Display for Millicores {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_multiple_of(1000) { write!(f, "{}", self.0 / 1000) } else { write!(f, "{}m", self.0) }
    }
}

impl MemorySize {
    /// The units, largest first.
    pub(crate) const UNITS: [(&str, u64); 6] = [
        ("Ti", 1 << 40),
        ("T", 1_000_000_000_000),
        ("Gi", 1 << 30),
        ("G", 1_000_000_000),
        ("Mi", 1 << 20),
        ("M", 1_000_000),
    ];
}

impl fmt::Display for MemorySize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (unit, bytes) = Self::UNITS.into_iter().find(|(_, bytes)| self.0.is_multiple_of(*bytes)).unwrap_or(("", 1));
        write!(f, "{}{unit}", self.0 / bytes)
    }
}
