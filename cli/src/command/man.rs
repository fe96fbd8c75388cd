//! `man`: generates man pages from the help texts.

use std::path::Path;

use clap::CommandFactory;
use worktree::Files;

use crate::args::Cli;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::terminal::Terminal;

/// Prints the top-level page, or writes a page for each command into a directory.
pub(crate) fn run(folder: Option<&Path>, terminal: Terminal) -> Result<ExitStatus, Failure> {
    let command = Cli::command();
    match folder {
        None => {
            let mut page = Vec::new();
            clap_mangen::Man::new(command)
                .render(&mut page)
                .map_err(|error| Failure::environment("the page could not be written").because(&error))?;
            terminal.result(&String::from_utf8_lossy(&page));
        }
        Some(folder) => Files::NAMED
            .check_tree(folder)
            .and_then(|()| Files::NAMED.create_directory(folder))
            .and_then(|()| clap_mangen::generate_to(command, folder))
            .map_err(|error| {
                Failure::environment(format!("`{}` could not be written", folder.display())).because(&error)
            })?,
    }
    Ok(ExitStatus::Clean)
}
