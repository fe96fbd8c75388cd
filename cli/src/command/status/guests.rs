//! The state of the services that run in the process of another.

use launch::state::{Phase, ProcessRecord};
use launch::status::Status;
use operate::internal::group_status::AssessedGroup;

use crate::project::Project;

/// A service with `runs_in`, in one process of its host.
pub(super) struct Guest<'s> {
    pub(super) name: String,
    pub(super) host: &'s ProcessRecord,
    /// The probes of a host cover only the services that it has started.
    is_missing: bool,
}

impl<'s> Guest<'s> {
    pub(super) fn all(project: &Project, status: &'s Status, groups: &[AssessedGroup]) -> Vec<Self> {
        let Some(topology) = &project.topology else { return Vec::new() };
        let topology = topology.with_environment(Some(&status.environment));
        let mut guests = Vec::new();
        for service in &topology.services {
            let Some(host) = topology.host(service) else { continue };
            let has_no_member = service
                .group()
                .is_some_and(|own| groups.iter().any(|(group, _)| group.group == own.as_str() && group.members == 0));
            let records = status.processes.iter().map(|process| &process.record);
            let hosts = records.filter(|record| record.service.as_deref() == Some(host.name.as_str()));
            guests.extend(hosts.map(|host| Self {
                name: service.name.to_string(),
                host,
                is_missing: has_no_member && host.phase == Phase::Ready,
            }));
        }
        guests
    }

    pub(super) fn phase(&self) -> Phase {
        if self.is_missing { Phase::Unready } else { self.host.phase }
    }

    pub(super) fn detail(&self) -> String {
        let advice = if self.is_missing { ", whose code must start it; its group has no member" } else { "" };
        format!("runs in {}{advice}", self.host.name)
    }
}
