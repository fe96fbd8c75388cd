//! Resolves a name on the command line to one process, or to every instance of a service.

use launch::state::State;

use crate::failure::Failure;
use crate::internal::local::services::Instance;
use crate::internal::project::Project;

/// A process of an environment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Process {
    pub name: String,
    /// The service, if the process is an instance of one.
    pub service: Option<String>,
}

/// The processes of a running environment.
pub fn running(state: &State) -> Vec<Process> {
    let processes = state.processes.values();
    processes.map(|record| Process { name: record.name.clone(), service: record.service.clone() }).collect()
}

/// The processes that the manifest declares.
pub fn declared(instances: &[Instance]) -> Vec<Process> {
    let process = |instance: &Instance| {
        let service = Some(instance.service.to_string());
        Process { name: instance.name.clone(), service }
    };
    instances.iter().map(process).collect()
}

/// The processes that a name selects; empty if it is unknown.
pub fn resolve(processes: &[Process], name: &str) -> Vec<String> {
    let names = |is_selected: &dyn Fn(&Process) -> bool| -> Vec<String> {
        processes.iter().filter(|process| is_selected(process)).map(|process| process.name.clone()).collect()
    };
    let instances = names(&|process| process.service.as_deref() == Some(name));
    if instances.is_empty() { names(&|process| process.name == name) } else { instances }
}

/// The service whose processes run `name`, if that has `runs_in`.
pub fn host<'p>(project: &'p Project, name: &str) -> Option<&'p str> {
    Some(project.topology.as_ref()?.host_by_name(name)?.name.as_str())
}

/// Fails for a service with `runs_in`, because acting on its process would affect other services too.
pub fn require_own_process(project: &Project, state: &State, name: &str) -> Result<(), Failure> {
    // The manifest may have changed since the processes were started.
    let Some(host) = host(project, name).filter(|_| resolve(&running(state), name).is_empty()) else { return Ok(()) };
    Err(Failure::usage(format!("`{name}` has no process of its own: it runs in `{host}`"))
        .help(format!("name `{host}` instead, which affects all of its services")))
}

/// All valid names, for an error message.
pub fn known(processes: &[Process]) -> String {
    let mut names: Vec<&str> =
        processes.iter().map(|process| process.service.as_deref().unwrap_or(&process.name)).collect();
    names.sort_unstable();
    names.dedup();
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn process(name: &str, service: Option<&str>) -> Process {
        Process { name: name.to_owned(), service: service.map(str::to_owned) }
    }

    #[test]
    fn a_name_selects_all_instances_of_a_service_or_one_process() {
        let processes = [
            process("billing-1", Some("billing")),
            process("billing-2", Some("billing")),
            process("registry", None),
            process("sms", Some("sms")),
        ];
        assert_eq!(resolve(&processes, "billing"), ["billing-1", "billing-2"]);
        assert_eq!(resolve(&processes, "billing-2"), ["billing-2"]);
        assert_eq!(resolve(&processes, "registry"), ["registry"]);
        assert!(resolve(&processes, "billing-3").is_empty());
        assert_eq!(known(&processes), "billing, registry, sms");
    }
}
