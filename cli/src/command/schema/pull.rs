//! `schema pull`: fetches or refreshes the schemas of external topics and subjects.

use std::io;
use std::path::Path;

use codegen::compare::internal::package_changes;
use operate::internal::project::check_paths;
use operate::internal::{connect, import};
use provision::connection::Timeouts;
use schema::suggest::nearest;
use topology::internal::editor;
use topology::pull::internal::{Declarations, LocalEdits, PullError, Pulled, Targets, pull};
use worktree::Files;

use crate::args::SchemaPullArgs;
use crate::command::Scope;
use crate::disk;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::plural::counted;
use crate::project::{OnDisk, Project};

pub(super) fn run(args: &SchemaPullArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let project = scope.global.project()?;
    let broken = || {
        scope.terminal.findings(&project.sources, &project.diagnostics);
        Failure::findings("the manifest has errors that a pull cannot correct; nothing was changed")
    };
    let environment = scope.global.environment(project.topology.as_ref().ok_or_else(broken)?)?;
    let files = OnDisk(&project.root);
    let editable = editor::Project::load(&project.manifest.to_string_lossy(), &files)
        .map_err(|error| Failure::environment("the manifest could not be read").because(&error))?;
    let declarations = Declarations::read(&editable, environment.name.as_str()).ok_or_else(broken)?;
    let known = declarations.names();
    let absence = format!("environment `{}` has no external topic or schema", environment.name);
    if let Some(name) = args.topics.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(Failure::usage(format!("{absence} `{name}`")).help(match nearest(name, &known) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("declare another team's topic under `topics` as `{name}: {{ external: true }}`"),
        }));
    }
    if !declarations.needs_registry() {
        project.checked(scope.terminal)?;
        scope.terminal.info(&format!("environment `{}` has no external schemas", environment.name));
        return Ok(ExitStatus::Clean);
    }
    let client = match &args.registry_url {
        Some(url) => {
            connect::registry_at(url, args.ca_file.as_deref(), Timeouts::default(), project.topology.as_ref())?
        }
        None => connect::registry(&project, environment)?,
    };
    let listing = if declarations.needs_listing() { import::subject_names(&client)? } else { Vec::new() };
    let targets = Targets::find(&declarations, &args.topics, &listing).map_err(refused)?;
    let catalog = import::partial_catalog(&client, targets.subjects())?;
    let edits = if args.force { LocalEdits::Discard } else { LocalEdits::Refuse };
    let pulled = pull(&targets, &catalog, &files, edits).map_err(refused)?;
    if !args.check {
        write(&project.root, &pulled)?;
    }
    report(&pulled, client.url(), args, scope)?;
    warn_about_code(&project, scope)?;
    Ok(ExitStatus::Clean)
}

fn refused(error: PullError) -> Failure {
    Failure::findings(format!("{}; nothing was changed", error.message)).help(error.help)
}

/// Writes all files, or restores those that were written before one failed.
fn write(root: &Path, pulled: &Pulled) -> Result<(), Failure> {
    let files = Files::of(root);
    check_paths(files, pulled.files.keys())?;
    let mut written: Vec<(&String, Option<Vec<u8>>)> = Vec::new();
    for (path, file) in &pulled.files {
        let previous = match files.read(path) {
            Ok(old) => files.rewrite(path, &file.text).map(|()| Some(old)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                disk::replace(&root.join(path), &file.text).map(|()| None)
            }
            Err(error) => Err(error),
        };
        match previous {
            Ok(previous) => written.push((path, previous)),
            Err(error) => {
                for (path, previous) in written {
                    let restored = previous.map_or_else(|| files.remove_file(path), |old| files.rewrite(path, old));
                    restored.map_err(|error| disk::cannot_write(Path::new(path), &error))?;
                }
                return Err(disk::cannot_write(Path::new(path), &error));
            }
        }
    }
    Ok(())
}

fn report(pulled: &Pulled, registry: &str, args: &SchemaPullArgs, scope: &Scope) -> Result<(), Failure> {
    let terminal = scope.terminal;
    for (path, file) in &pulled.files {
        let origin = file.origin.as_ref().map(|(subject, version)| format!(" (version {version} of `{subject}`)"));
        let verb = if args.check { "would write" } else { "wrote" };
        terminal.info(&format!("{verb:>12} {path}{}", origin.unwrap_or_default()));
    }
    for warning in &pulled.warnings {
        terminal.report(&format!("warning: {warning}"));
    }
    let count = counted(pulled.files.len(), "file");
    if pulled.files.is_empty() {
        terminal.step("Checked", &format!("the schemas are up to date with {registry}"));
    } else if args.check {
        return Err(Failure::findings(format!("a pull from {registry} would change {count}"))
            .help("run the command without `--check`, and then `topology generate`"));
    } else {
        terminal.step("Pulled", &format!("{count} from {registry}; `topology generate` updates the code"));
    }
    Ok(())
}

/// Names the changes that can break the project's own code. Python would otherwise show them only at run time.
fn warn_about_code(before: &Project, scope: &Scope) -> Result<(), Failure> {
    let after = scope.global.project()?;
    if after.has_errors() {
        scope.terminal.report("warning: the manifest has errors; `topology lint` shows them");
    } else if let Some((new, old)) = after.topology.as_ref().zip(before.topology.as_ref())
        && !before.has_errors()
    {
        for (change, languages) in package_changes(new, old).breaking {
            scope.terminal.report(&format!("warning: check your code in {}: {change}", languages.join(", ")));
        }
    }
    Ok(())
}
