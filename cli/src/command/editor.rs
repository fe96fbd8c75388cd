//! `lsp` and `manifest-schema`: the commands for editors.

use std::io::{self, BufReader};

use topology::internal::load::ProjectFiles as _;
use worktree::Files;

use crate::args::Global;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::{self, OnDisk};
use crate::terminal::Terminal;

pub(crate) fn serve(global: &Global) -> Result<ExitStatus, Failure> {
    let manifest = global.manifest.as_ref().map(std::path::absolute).transpose();
    let host = lsp::Host {
        manifest: manifest.map_err(|error| Failure::usage("the path of `--manifest` is not valid").because(&error))?,
        read: |path| Files::around(path).read(path),
        list: |root, directory| OnDisk(root).list(directory),
        today: project::today,
    };
    let ending = lsp::serve(host, BufReader::new(io::stdin()), io::stdout().lock())
        .map_err(|error| Failure::environment("the connection to the editor failed").because(&error))?;
    // The protocol requires exit code 1 without a shutdown request.
    Ok(if ending == lsp::Ending::Shutdown { ExitStatus::Clean } else { ExitStatus::Findings })
}

pub(crate) fn manifest_schema(terminal: Terminal) -> ExitStatus {
    terminal.result(&topology::json_schema::text());
    ExitStatus::Clean
}
