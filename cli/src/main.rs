//! The `topology` command line: parses arguments, calls the libraries and prints their results.
//!
//! In reading order:
//! * [`args`]: the commands and options; [`exit`]: the exit status.
//! * [`failure`]: the error of a command; [`terminal`]: output and prompts.
//! * [`project`]: the selected project and environment; [`baseline`]: the project at another revision.
//! * [`scaffold`]: new projects; [`generation`] and [`disk`]: generated files; [`runtime_source`]: the embedded source
//!   of the runtime; [`renamed`]: the code of renamed and removed services; [`stubs`]: the same in other languages;
//!   [`dependents`]: the user's Cargo files.
//! * [`toolchain`]: building all services; [`cargo`]: building those in Rust.
//! * [`packaging`]: the crates, wheels and JARs that a project publishes.
//! * [`user_state`]: the directory for state outside a project.
//! * [`render`]: diagnostics and records; [`table`], [`plural`] and [`humanize`]: text formatting.
//! * [`interrupt`]: signal handling; [`unresponsive`]: reporting unresponsive brokers.
//! * [`target`]: the cluster of a command, and the guard against deleting on the wrong one.
//! * [`planning`] and [`execution`]: printing, confirming and applying plans.
//! * [`session`]: the connection of a command that calls `operate`; [`executables`]: the built services;
//!   [`events`], [`progress`], [`reports`] and [`supervision`]: printing what `operate` and `launch` report.
//! * [`migration`] and [`rebuild_prompt`]: the messages and prompts that `migrate`, `replay` and `up` share.
//! * [`command`]: the commands. No command imports another; `cargo xtask guard` checks this.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests prepare their own files"))]

mod args;
mod exit;
mod terminal;
mod project;
mod dependents;
mod disk;
mod runtime_source;
mod render;
mod table;
mod plural;
mod events;
mod unresponsive;
mod user_state;
mod cargo;
mod toolchain;
mod renamed;
mod stubs;
mod target;
mod supervision;
mod session;
mod executables;
mod reports;
mod humanize;
mod progress;
mod baseline;
mod scaffold;
mod generation;
mod packaging;
mod planning;
mod execution;
mod rebuild_prompt;
mod migration;
mod command;

use std::process::ExitCode;

use export::shell;
use mimalloc::MiMalloc;
use operate::failure::{self, FailureKind};
use operate::interrupt;

/// Metadata responses for thousands of topics are large. mimalloc returns their memory to the system; glibc's allocator
/// would hold it for as long as a console runs.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    host::internal::open_files::raise_limit();
    let cli = args::Cli::from_process();
    let terminal = terminal::Terminal::new(&cli.global);
    provision::connection::Route::warn_through(move |warning| terminal.report(&format!("warning: {warning}")));
    let prints_json = cli.prints_json;
    match command::run(cli, terminal) {
        Ok(_) if terminal::has_write_failed() => exit::ExitStatus::Environment.into(),
        Ok(status) => status.into(),
        Err(mut failure) => {
            if let Some(advice) = host::internal::open_files::advice(&failure.problem()) {
                failure = failure.help(advice);
            }
            // A command that has printed its document fails because of what that document says.
            if prints_json && !terminal::has_result() {
                terminal.result(&format!("{}\n", render::json::failure(&failure)));
            }
            terminal.report(&failure.render(terminal.color));
            ExitCode::from(match failure.kind() {
                FailureKind::Findings => exit::ExitStatus::Findings,
                FailureKind::Usage => exit::ExitStatus::Usage,
                FailureKind::Environment => exit::ExitStatus::Environment,
            })
        }
    }
}
