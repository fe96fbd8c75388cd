//! `new`: creates a project that `up` can run without changes.

use crate::args::NewArgs;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::scaffold;
use crate::terminal::Terminal;

pub(crate) fn run(args: &NewArgs, terminal: Terminal) -> Result<ExitStatus, Failure> {
    let folder = &args.folder;
    let name = scaffold::name_for(folder)?;
    let files = codegen::project::new_project(&name);
    scaffold::write(folder, &files, terminal)?;
    terminal.info(&format!("\nNext:\n    cd {}\n    topology up", folder.display()));
    Ok(ExitStatus::Clean)
}
