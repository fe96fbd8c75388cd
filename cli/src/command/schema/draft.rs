//! `schema draft`: writes the schema files that the manifest names but that do not exist, from the flows that write
//! their records. It never changes a file, because a schema is a contract.

use std::collections::BTreeSet;

use operate::internal::project::check_paths;
use topology::internal::ir::Topology;
use worktree::Files;

use crate::command::Scope;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;

pub(super) fn run(scope: &Scope) -> Result<ExitStatus, Failure> {
    let (terminal, mut written) = (scope.terminal, BTreeSet::new());
    // A flow may read what another one writes, so a new file can make further drafts possible.
    let project = loop {
        let project = scope.global.project()?;
        let drafts = project.topology.iter().flat_map(Topology::schema_drafts);
        let mut texts = drafts.filter_map(|draft| Some((&draft.path, draft.text.as_ref().ok()?)));
        let Some((path, text)) = texts.find(|(path, _)| !written.contains(*path)) else { break project };
        check_paths(Files::of(&project.root), [path])?;
        let file = project.root.join(path);
        disk::replace(&file, text).map_err(|error| disk::cannot_write(&file, &error))?;
        terminal.info(&format!("{:>12} {path}", "wrote"));
        written.insert(path.clone());
    };
    let drafts = project.topology.iter().flat_map(Topology::schema_drafts);
    let mut failed = Vec::new();
    for (draft, findings) in drafts.filter_map(|draft| Some((draft, draft.text.as_ref().err()?))) {
        terminal.findings(&project.sources, findings);
        failed.push(format!("`{}`", draft.path));
    }
    if !failed.is_empty() {
        return Err(Failure::findings(format!("{} cannot be drafted", failed.join(", ")))
            .help("correct the stages and run the command again, or write the files yourself"));
    }
    project.checked(terminal)?;
    if written.is_empty() {
        terminal.step("Checked", "no schema file is missing");
    } else {
        let count = counted(written.len(), "schema");
        terminal.step("Drafted", &format!("{count}; from now on `topology lint` checks the flow against each file"));
    }
    Ok(ExitStatus::Clean)
}
