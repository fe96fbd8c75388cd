//! Services that share a process. A service with `runs_in` is a guest of the service that it names, its host.
//!
//! A guest has generated code, but nothing builds, launches or exports it.

use std::iter::once;

use super::{Implementation, Service, Topology};
use crate::name::ServiceName;
use crate::source::Spanned;

impl Service {
    /// The name of its host, if it is a guest.
    pub fn runs_in(&self) -> Option<&Spanned<ServiceName>> {
        match &self.implementation {
            Implementation::Guest { host } => Some(host),
            _ => None,
        }
    }
}

impl Topology {
    /// The service in whose process a service runs, if that is another one. A host has no host itself.
    pub fn host(&self, service: &Service) -> Option<&Service> {
        let host = service.runs_in()?;
        self.services.iter().find(|known| known.name == host.value)
    }

    /// Like [`Topology::host`], for a name that may be unknown.
    pub fn host_by_name(&self, service: &str) -> Option<&Service> {
        self.host(self.services.iter().find(|known| known.name.as_str() == service)?)
    }

    /// The other services that run in the process of a service.
    pub fn guests<'t>(&'t self, host: &'t Service) -> impl Iterator<Item = &'t Service> {
        self.services.iter().filter(|service| service.runs_in().is_some_and(|named| named.value == host.name))
    }

    /// A service, followed by its guests.
    pub fn with_guests<'t>(&'t self, host: &'t Service) -> impl Iterator<Item = &'t Service> {
        once(host).chain(self.guests(host))
    }
}
