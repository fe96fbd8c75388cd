//! `cluster`: runs the embedded cluster on its own, without a manifest.
//!
//! * [`data_dir`]: finds the data directory, and the process that serves it.
//! * [`serve`]: runs a cluster in this process until a signal arrives.
//! * [`up`]: starts a cluster in the foreground or in the background.
//! * [`status`], [`down`]: inspect and stop it; [`fault`]: injects faults.

mod data_dir;
mod serve;
mod up;
mod status;
mod down;
mod fault;

use crate::args::ClusterCommand;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;

pub(crate) fn run(command: ClusterCommand, scope: &Scope) -> Result<ExitStatus, Failure> {
    match command {
        ClusterCommand::Up(args) => up::run(&args, scope),
        ClusterCommand::Status(args) => status::run(&args, scope),
        ClusterCommand::Down(args) => down::run(&args, scope),
        ClusterCommand::Fault(args) => fault::run(&args, scope),
        ClusterCommand::Serve(args) => serve::run(args),
    }
}
