//! `upgrade`: moves the manifest to the newest version, and writes down the old defaults that it relies on.

use topology::internal::{KeptDefault, Upgrade, UpgradeError, editor, upgrade};

use crate::command::Scope;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::OnDisk;

pub(crate) fn run(scope: &Scope) -> Result<ExitStatus, Failure> {
    let (project, terminal) = (scope.global.project()?, scope.terminal);
    project.checked(terminal)?;
    let (name, files) = (project.manifest.to_string_lossy(), OnDisk(&project.root));
    let editable = editor::Project::load(&name, &files)
        .map_err(|error| Failure::environment("the manifest could not be read").because(&error))?;
    let Upgrade { from, to, text, kept } = upgrade(&editable, &files).map_err(|error| refusal(&error))?;
    if from == to {
        terminal.info(&format!("`{name}` already has version {to}"));
        return Ok(ExitStatus::Clean);
    }
    disk::rewrite(&project.root.join(&project.manifest), &text).map_err(|error| {
        Failure::environment(format!("`{name}` could not be upgraded, and is unchanged"))
            .because(&error)
            .help("make the file and its directory writable, and run the command again")
    })?;
    terminal.step("Upgraded", &format!("{name} from version {from} to {to}"));
    for KeptDefault { key, old, new } in &kept {
        terminal.step("Kept", &format!("`{key}: {old}`; remove it to get the new default, `{new}`"));
    }
    Ok(ExitStatus::Clean)
}

fn refusal(error: &UpgradeError) -> Failure {
    let failure = Failure::findings(format!("{error}; nothing was changed"));
    match error {
        UpgradeError::Errors => failure.help("fix the errors that `topology lint` reports"),
        UpgradeError::NotEditable(edits) => failure.help(format!("set these keys by hand: `{}`", edits.join("`, `"))),
    }
}
