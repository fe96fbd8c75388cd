//! Creates the directory of a new project, for `new` and `import`.

use std::path::Path;

use codegen::File;
use topology::name::TopologyName;
use worktree::Files;

use crate::disk::{self, Written};
use crate::failure::Failure;
use crate::terminal::Terminal;

/// The topology name for a directory, which must be empty or missing.
pub(crate) fn name_for(folder: &Path) -> Result<TopologyName, Failure> {
    // `.` has no file name, but its absolute path has.
    let whole = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
    let last = whole.file_name().map_or_default(|name| name.to_string_lossy().into_owned());
    let name: TopologyName = last.parse().map_err(|reason| {
        Failure::usage(format!("`{last}` is not a valid topology name: it {reason}"))
            .help("choose a name of lower-case letters, digits and `-`, such as `order-system`")
    })?;
    disk::check_paths(Files::NAMED, [folder])?;
    let is_empty = Files::NAMED.list(folder).map_or(true, |entries| entries.is_empty());
    if !is_empty {
        return Err(Failure::usage(format!("directory `{}` is not empty", folder.display()))
            .help("choose another name; existing files are never overwritten"));
    }
    Ok(name)
}

/// Writes the files of a new project and lists them.
pub(crate) fn write(folder: &Path, files: &[File], terminal: Terminal) -> Result<(), Failure> {
    let written = disk::add(folder, files, Written::default())?;
    for path in &written.created {
        terminal.info(&format!("     created {}/{path}", folder.display()));
    }
    Ok(())
}
