//! Services that share a process. A service with `runs_in` is a guest of the service that it names, its host.
//!
//! A guest is an external service with generated code, so nothing builds, launches or exports it.

use std::iter::once;

use super::{Service, Topology};
use crate::source::Location;

impl Topology {
    /// The service in whose process a service runs, if that is another one. A host has no host itself.
    pub fn host(&self, service: &Service) -> Option<&Service> {
        let host = self.extensions.services.get(&service.name)?.host.as_ref()?;
        self.services.iter().find(|known| known.name == host.value)
    }

    /// Like [`Topology::host`], for a name that may be unknown.
    pub fn host_by_name(&self, service: &str) -> Option<&Service> {
        self.host(self.services.iter().find(|known| known.name.as_str() == service)?)
    }

    /// The other services that run in the process of a service.
    pub fn guests<'t>(&'t self, host: &'t Service) -> impl Iterator<Item = &'t Service> {
        let names = self.extensions.services.get(&host.name).into_iter().flat_map(|extension| &extension.guests);
        names.filter_map(move |name| self.services.iter().find(|known| known.name == *name))
    }

    /// A service, followed by its guests.
    pub fn with_guests<'t>(&'t self, host: &'t Service) -> impl Iterator<Item = &'t Service> {
        once(host).chain(self.guests(host))
    }

    /// Where a service names its host.
    pub(crate) fn runs_in(&self, service: &Service) -> Option<Location> {
        Some(self.extensions.services.get(&service.name)?.host.as_ref()?.location)
    }
}
