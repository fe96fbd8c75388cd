//! `generate`: writes the generated code, or checks that it is up to date.

use codegen::compare::DifferenceKind;
use codegen::internal::project::vendored_folder;
use topology::internal::ir::Topology;
use worktree::Files;

use crate::args::GenerateArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::Project;
use crate::terminal::Terminal;
use crate::{disk, generation, runtime_source, stubs};

/// A few differences in a vendored runtime are edits, which are shown. More come from an upgrade, and take one line.
const MAX_VENDORED_DIFFERENCES: usize = 5;

pub(crate) fn run(args: &GenerateArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let topology = project.checked(scope.terminal)?;
    if args.check {
        return check(&project, topology, scope.terminal);
    }
    let written = generation::write(&project, topology)?;
    generation::report(&written, scope.terminal);
    if let Err(failure) = runtime_source::check_path(&project.root, topology) {
        scope.terminal.info(&format!("warning: {}", failure.sentence()));
    }
    Ok(ExitStatus::Clean)
}

fn check(project: &Project, topology: &Topology, terminal: Terminal) -> Result<ExitStatus, Failure> {
    let mut expected = generation::files(project, topology)?;
    disk::check(&project.root, &expected)?;
    expected.extend(stubs::workspace(&project.root, topology, &[])?);
    let listed = disk::generated_files(&project.root, &expected)?;
    disk::check_paths(Files::of(&project.root), &listed)?;
    let mut actual = std::collections::BTreeMap::new();
    for path in expected.iter().map(|file| &file.path).chain(&listed) {
        if let Some(text) = disk::read(&project.root.join(path))? {
            actual.insert(path.as_str(), text);
        }
    }
    let differences = codegen::compare::compare(&expected, |path| actual.get(path).cloned(), &listed);
    for group in differences.chunk_by(|a, b| vendored_folder(&a.path) == vendored_folder(&b.path)) {
        let folder = vendored_folder(&group[0].path).filter(|_| group.len() > MAX_VENDORED_DIFFERENCES);
        terminal.result(&match folder {
            Some(folder) => format!("stale: {folder} ({} files)\n", group.len()),
            None => group.iter().map(|difference| format!("{difference}\n")).collect::<String>(),
        });
    }
    if differences.is_empty() {
        terminal.info(&format!("{} generated files are up to date", listed.len()));
        return Ok(ExitStatus::Clean);
    }
    let help = if differences.iter().any(|difference| difference.kind == DifferenceKind::Extra) {
        "run `topology generate`, move or delete the extra files that it keeps, and commit the result"
    } else {
        "run `topology generate` and commit the result"
    };
    Err(Failure::findings(format!("{} generated files do not match the manifest", differences.len())).help(help))
}
