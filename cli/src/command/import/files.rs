//! `import --from`: creates a project from the files of another tool.

use std::path::{Path, PathBuf};

use codegen::File;
use serde_json::json;
use topology::Severity;
use topology::convert::{Conversion, Converted, LeftOut, Tool, Unreadable, convert_connectors, convert_detailed};
use topology::name::TopologyName;
use worktree::Files;

use super::siblings;
use crate::args::{Format, ImportProjectArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::project::read_file;
use crate::terminal::Terminal;
use crate::{disk, scaffold};

const MANIFEST: &str = "topology.yaml";

/// Imports the files of a tool, or those of Kafka Connect for `None`.
pub(super) fn run(tool: Option<Tool>, args: &ImportProjectArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let terminal = scope.terminal;
    let name = match &args.output {
        Some(folder) => scaffold::name_for(folder)?,
        None => name_of_this_folder()?,
    };
    let folder = args.output.clone().unwrap_or_else(|| PathBuf::from("."));
    let implicit = if tool == Some(Tool::Terraform) { siblings::implicit(&args.paths, terminal) } else { Vec::new() };
    let files = args.paths.iter().chain(&implicit).map(|path| read(path)).collect::<Result<Vec<_>, _>>()?;
    let conversion = match tool {
        Some(tool) => convert_detailed(tool, &name, files, &|path| read_referenced(&args.paths, path)),
        None => convert_connectors(&name, files),
    };
    let Conversion { converted, connectors, has_skipped_connectors, .. } = conversion.map_err(|unreadable| {
        let Unreadable { sources, diagnostics } = unreadable;
        terminal.findings(&sources, &diagnostics);
        Failure::findings("the files have errors; nothing was written")
    })?;
    let Converted { topics, acls, users, quotas, left_out, unresolved, .. } = &converted;
    let is_empty = topics + acls + users + quotas + connectors + unresolved.len() == 0 && !has_skipped_connectors;
    let written = if is_empty {
        Err(Failure::findings("these files declare no topics, ACLs, users or quotas; nothing was written"))
    } else {
        refuse_overwrite(&folder, &converted)
    };
    match args.format {
        Format::Human => report_skipped(left_out, terminal),
        Format::Json => {
            let files: Vec<&String> = converted.files.keys().filter(|_| written.is_ok()).collect();
            terminal.result(&format!("{:#}\n", document(&converted, connectors, &files)));
        }
    }
    written?;
    let files: Vec<File> = converted.files.iter().map(|(path, text)| File::scaffold(path, text.clone())).collect();
    scaffold::write(&folder, &files, terminal)?;
    let has_errors = check(&converted, terminal);
    let connectors = if connectors > 0 { format!(", {connectors} connectors") } else { String::new() };
    let counts = format!(
        "{topics} topics, {acls} ACLs, {users} users, {quotas} quotas{connectors}; {} items skipped",
        left_out.len()
    );
    let next = if has_errors {
        "fix the errors above before you apply the manifest"
    } else {
        "`topology plan` compares the manifest with a cluster"
    };
    terminal.step("Imported", &format!("{counts}; {next}"));
    Ok(if has_errors { ExitStatus::Findings } else { ExitStatus::Clean })
}

/// A topology name derived from the current directory.
fn name_of_this_folder() -> Result<TopologyName, Failure> {
    let folder = std::env::current_dir()
        .map_err(|error| Failure::environment("the current directory is not accessible").because(&error))?;
    let last = folder.file_name().map_or_default(|name| name.to_string_lossy().to_ascii_lowercase());
    let joined = last.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
    joined.trim_matches('-').parse().map_err(|_| {
        Failure::usage("the name of the current directory is not a valid topology name")
            .help("choose another directory with `--output DIR`")
    })
}

fn read(path: &Path) -> Result<(String, Vec<u8>), Failure> {
    let name = path.display().to_string();
    match read_file(path) {
        Ok(bytes) => Ok((name, bytes)),
        Err(error) => {
            let failure = Failure::usage(format!("`{name}` could not be read")).because(&error);
            Err(if path.is_dir() { failure.help(format!("name its files, such as `{name}/*`")) } else { failure })
        }
    }
}

/// Reads a file that the imported files refer to. It must be in the same repository as one of the `named` files.
fn read_referenced(named: &[PathBuf], path: &str) -> std::io::Result<Vec<u8>> {
    let path = std::path::absolute(path)?;
    let read = |file: &PathBuf| Files::around(&Files::NAMED.resolve(file)?).read(&path);
    let mut results = named.iter().map(read);
    let first = results.next().unwrap_or_else(|| Err(std::io::ErrorKind::NotFound.into()));
    first.or_else(|error| results.find(Result::is_ok).unwrap_or(Err(error)))
}

/// Fails if an existing file would be overwritten.
fn refuse_overwrite(folder: &Path, converted: &Converted) -> Result<(), Failure> {
    for (path, text) in &converted.files {
        let Some(known) = disk::read(&folder.join(path))? else { continue };
        if path == MANIFEST || !is_same(&known, text) {
            return Err(Failure::usage(format!("`{path}` already exists; nothing was written"))
                .help("choose a new directory with `--output DIR`"));
        }
    }
    Ok(())
}

/// Whether two schemas are equal apart from formatting.
fn is_same(known: &str, text: &str) -> bool {
    let json = |text: &str| serde_json::from_str::<serde_json::Value>(text).ok();
    known == text || json(known).is_some_and(|known| Some(known) == json(text))
}

/// Prints the lint findings of the new manifest, and returns whether there are errors.
fn check(converted: &Converted, terminal: Terminal) -> bool {
    let read = |path: &str| {
        let text = converted.files.get(path).map(|text| text.clone().into_bytes());
        text.ok_or_else(|| std::io::ErrorKind::NotFound.into())
    };
    let loaded = topology::internal::load::load(MANIFEST, read(MANIFEST).unwrap_or_default(), &read);
    let findings = topology::internal::check(&loaded);
    terminal.findings(&loaded.sources, &findings);
    findings.iter().any(|finding| finding.severity == Severity::Error)
}

/// Reports the skipped items. Identical items in the same file share a line.
fn report_skipped(left_out: &[LeftOut], terminal: Terminal) {
    let mut groups: Vec<(&LeftOut, Vec<usize>)> = Vec::new();
    for one in left_out {
        let same = |known: &&mut (&LeftOut, _)| {
            (&known.0.file, &known.0.what, &known.0.why) == (&one.file, &one.what, &one.why)
        };
        match groups.iter_mut().find(same) {
            Some((_, lines)) => lines.push(one.line),
            None => groups.push((one, vec![one.line])),
        }
    }
    for (LeftOut { file, what, of, why, .. }, mut lines) in groups {
        let of = match lines.len() {
            1 if !of.is_empty() => format!(" of {of}"),
            _ => String::new(),
        };
        lines.dedup();
        let lines: Vec<String> = lines.iter().map(usize::to_string).collect();
        terminal.report(&format!("{file}:{}: skipped: {what}{of}: {why}", lines.join(",")));
    }
}

fn document(converted: &Converted, connectors: usize, files: &[&String]) -> serde_json::Value {
    let entry = |LeftOut { file, line, what, of, why }: &LeftOut| json!({ "file": file, "line": line, "what": what, "of": of, "why": why });
    let Converted { topics, acls, users, quotas, left_out, unresolved, .. } = converted;
    let skipped: Vec<_> = left_out.iter().map(entry).collect();
    json!({
        "format_version": 1,
        "files": files,
        "imported": { "topics": topics, "acls": acls, "users": users, "quotas": quotas, "connectors": connectors },
        "skipped": skipped,
        // The released name of `skipped`.
        "left_out": skipped,
        "unresolved": unresolved.iter().map(entry).collect::<Vec<_>>(),
    })
}
