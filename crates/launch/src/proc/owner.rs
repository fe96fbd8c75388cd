//! Finds the process that listens on a port.

use super::identity::PROCESS_VARIABLE;
use super::{command_line, environment_variable};
pub use crate::port_conflict::Owner;

/// The process that listens on a TCP port, if it is visible to this user.
pub fn owner_of(port: u16) -> Option<Owner> {
    let pid = host::current().listener(port)?;
    Some(Owner { pid, command: command_line(pid).unwrap_or_else(|| "unknown".to_owned()), supervised: supervised(pid) })
}

fn supervised(pid: u32) -> Option<String> {
    let name = environment_variable(pid, PROCESS_VARIABLE)?;
    let folder = host::current().working_directory(pid)?;
    Some(format!("`{name}`, which another `topology up` started in `{}`", folder.display()))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_listening_port_has_its_owner() {
        let listener = TcpListener::bind(("127.0.0.1", 0)).unwrap();
        let owner = owner_of(listener.local_addr().unwrap().port()).unwrap();
        assert_eq!(owner.pid, std::process::id());
    }
}
