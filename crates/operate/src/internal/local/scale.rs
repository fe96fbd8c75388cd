//! Builds the process specifications for scaling a running service to a new instance count.

use launch::ProcessSpec;
use launch::ports::{Mode, PortRequest};
use launch::state::State;

use super::services::sibling;
use super::{names, running};
use crate::failure::Failure;
use crate::internal::project::Project;
use crate::operations::processes::{failed, number_of};

/// The specifications of `count` instances of service `name`: the existing instances, then copies of the first.
pub fn instances(
    project: &Project,
    state: &State,
    specs: &[ProcessSpec],
    name: &str,
    count: u32,
) -> Result<Vec<ProcessSpec>, Failure> {
    let number = |spec: &ProcessSpec| number_of(&spec.name, name);
    let mut instances: Vec<(u32, ProcessSpec)> = specs
        .iter()
        .filter(|spec| spec.service.as_deref() == Some(name))
        .filter_map(|spec| Some((number(spec)?, spec.clone())))
        .collect();
    instances.sort_by_key(|(number, _)| *number);
    let Some((_, first)) = instances.first().cloned() else {
        return Err(Failure::usage(format!("the running environment has no service `{name}`"))
            .help(format!("available: {}", names::known(&names::running(state)))));
    };
    instances.truncate(count as usize);
    let has = |wanted: u32| instances.iter().any(|(number, _)| *number == wanted);
    let missing = count as usize - instances.len();
    let new: Vec<u32> = (1..).filter(|number| !has(*number)).take(missing).collect();
    let process = |number: &u32| format!("{name}-{number}");
    let preferred = first.ports.first().map(|port| port.number);
    let requests = new.iter().filter_map(|number| Some(PortRequest::preferred(process(number), preferred?)));
    let requests: Vec<PortRequest> = requests.collect();
    let folder = running::folder(project).environment(&state.environment);
    let ports = launch::ports::plan(&folder, &requests, Mode::from_environment(), &[]);
    let ports = ports.map_err(|error| failed("ports could not be assigned to the new instances", &error))?;
    let new = new.iter().map(|number| sibling(&first, process(number), *number, ports.get(&process(number))));
    let new: Vec<ProcessSpec> = new.collect::<Result<_, _>>()?;
    Ok(instances.into_iter().map(|(_, spec)| spec).chain(new).collect())
}
