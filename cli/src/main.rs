//! Words in, words out: the command line of `topology`.
//!
//! In reading order:
//! * [`args`]: the words that it understands; [`exit`]: the exit status as a type.
//! * [`failure`]: why a command ended without doing its work; [`terminal`]: what reaches the user.
//! * [`project`]: the manifest that a command works on; [`disk`]: generated files;
//!   [`runtime_source`]: the source of the runtime, as this binary carries it.
//! * [`git`]: files of another revision.
//! * [`render`]: findings for people and programs; [`table`]: rows and columns; [`plural`]: numbers with nouns;
//!   [`shell`]: words of a command line.
//! * [`interrupt`]: running futures to their end unless the user interrupts; [`cargo`]: building the services;
//!   [`renamed`]: code of services that left the manifest or have another name.
//! * [`connect`]: which cluster a command talks to; [`errand`]: on whose behalf; [`passwords`]: what its users get; [`local`]: the
//!   environment on this machine.
//! * [`target`]: how that cluster is named, and whether data may be deleted there.
//! * [`session`]: the connection of a command that calls `operate`; [`executables`]: the built services;
//!   [`events`] and [`reports`]: printing what `operate` returns.
//! * [`command`]: the commands.
//!
//! This crate ties the others together and holds no logic of theirs.

mod args;
mod exit;
mod git;
mod terminal;
mod project;
mod disk;
mod runtime_source;
mod render;
mod table;
mod plural;
mod shell;
mod events;
mod patience;
mod cargo;
mod renamed;
mod connect;
mod target;
mod passwords;
mod errand;
mod local;
mod session;
mod executables;
mod reports;
mod humanize;
mod baseline;
mod scaffold;
mod generation;
mod planning;
mod execution;
mod command;

use std::process::ExitCode;

use operate::failure::{self, FailureKind};
use operate::interrupt;
use tikv_jemallocator::Jemalloc;

/// Answers about thousands of topics are large. It gives their room back; the one of glibc keeps it for as long as a console runs.
#[global_allocator]
static ALLOCATOR: Jemalloc = Jemalloc;

fn main() -> ExitCode {
    let cli = args::Cli::from_process();
    let terminal = terminal::Terminal::new(&cli.global);
    match command::run(cli, terminal) {
        Ok(_) if terminal::lost() => exit::ExitStatus::World.into(),
        Ok(status) => status.into(),
        Err(failure) => {
            terminal.report(&failure.render(terminal.color));
            ExitCode::from(match failure.kind() {
                FailureKind::Findings => exit::ExitStatus::Findings,
                FailureKind::Usage => exit::ExitStatus::Usage,
                FailureKind::Environment => exit::ExitStatus::World,
            })
        }
    }
}
