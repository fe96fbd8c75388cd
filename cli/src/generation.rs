//! Writes the generated code of a project, for `generate` and for every command that builds services.

use codegen::internal::project::vendored_folder;
use codegen::{File, Options, Ownership};
use topology::internal::ir::Topology;
use topology::json_schema;

use crate::disk::{self, Written};
use crate::failure::Failure;
use crate::plural::counted;
use crate::project::Project;
use crate::stubs::{self, Obsolete};
use crate::terminal::Terminal;
use crate::{dependents, renamed, runtime_source};

const GENERATED: &str = "generated/";

/// Whether a project has code. One with connectors and no services has none, until `generate` writes its types.
pub(crate) fn has_code(project: &Project, topology: &Topology) -> bool {
    let declared = topology.as_declared();
    declared.connectors.is_empty()
        || !declared.services.is_empty()
        || [GENERATED, "services", "Cargo.toml"].iter().any(|path| project.root.join(path).exists())
        || declared.package().rust.is_some()
        || !declared.package_languages().is_empty()
}

/// Brings the project's generated files up to date.
pub(crate) fn write(project: &Project, topology: &Topology) -> Result<Written, Failure> {
    let (root, declared) = (project.root.as_path(), topology.as_declared());
    let mut files = files(project, topology)?;
    disk::check(root, &files)?;
    let obsolete = Obsolete::find(root, declared)?;
    let mut written = renamed::reconcile(root, declared)?;
    obsolete.remove_stubs(root, &mut written)?;
    stubs::update_workspace(root, declared, &obsolete, &mut written)?;
    stubs::omit_written(root, declared, &mut files)?;
    dependents::python::update(root, declared, &mut written)?;
    dependents::update(root, &files, &mut written)?;
    let written = disk::write(root, &files, written)?;
    stubs::remove_build_output(root)?;
    Ok(written)
}

/// Prints the files that changed. Those of the runtimes share one line, and so do the others in `generated/`.
pub(crate) fn report(written: &Written, terminal: Terminal) {
    for (from, to) in &written.moved {
        terminal.info(&format!("       moved {from} to {to}"));
    }
    let mut vendored = 0;
    let mut vendored_verbs = Vec::new();
    for (verb, paths) in [("created", &written.created), ("updated", &written.updated), ("removed", &written.removed)] {
        let own: Vec<&String> = paths.iter().filter(|path| vendored_folder(path).is_none()).collect();
        vendored += paths.len() - own.len();
        vendored_verbs.extend((own.len() < paths.len()).then_some(verb));
        for group in own.chunk_by(|a, b| a.starts_with(GENERATED) && b.starts_with(GENERATED)) {
            terminal.info(&match group {
                [path] => format!("{verb:>12} {path}"),
                _ => format!("{verb:>12} {} files in {GENERATED}", group.len()),
            });
        }
    }
    if vendored > 0 {
        let verb = if let [verb] = vendored_verbs[..] { verb } else { "updated" };
        terminal.info(&format!("{verb:>12} {} of the runtime", counted(vendored, "file")));
    }
    if let [first, others @ ..] = written.foreign.as_slice() {
        let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
        terminal.info(&format!(
            "warning: kept `{}`{more} in generated/, which `topology` did not write; cargo may compile such files, so move \
             or delete them; `topology generate --check` lists them",
            first.escape_debug()
        ));
    }
    let changed = written.created.len() + written.updated.len() + written.removed.len() + written.moved.len();
    terminal.step("Generated", &format!("{changed} files changed, {} unchanged", written.unchanged));
}

/// Every generated file, including the vendored runtime, and the manifest's JSON Schema if the project has it.
pub(crate) fn files(project: &Project, topology: &Topology) -> Result<Vec<File>, Failure> {
    check_names(topology)?;
    let mut files =
        codegen::internal::generate(topology, &Options { vendored: runtime_source::vendored(&project.root, topology) });
    if disk::read(&project.root.join(json_schema::FILE_NAME))?.is_some_and(|text| json_schema::is_generated(&text)) {
        let path = json_schema::FILE_NAME.to_owned();
        files.push(File { path, text: json_schema::text(), ownership: Ownership::Generated });
    }
    Ok(files)
}

/// Fails if two merged branches have given one name to different types, because the code of one would get the wrong type.
pub(crate) fn check_names(topology: &Topology) -> Result<(), Failure> {
    let contested = topology::internal::rust::contested(topology);
    if contested.is_empty() {
        return Ok(());
    }
    let names = contested.iter().map(|(name, [first, second])| format!("`{name}` to both {first} and {second}"));
    let names = names.collect::<Vec<_>>().join(", and ");
    Err(Failure::findings(format!("`{}` gives {names}; nothing was changed", codegen::internal::lock::PATH)).help(
        "delete the lines of one type from that file, run `topology generate`, and use the type's new name in your code",
    ))
}
