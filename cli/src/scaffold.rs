//! Creates the directory of a new project, for `new` and `import`.

use std::path::Path;

use codegen::File;
use topology::name::TopologyName;

use crate::disk::{self, Written};
use crate::failure::Failure;
use crate::terminal::Terminal;

/// The name of a topology in a folder that is still empty.
pub(crate) fn name_for(folder: &Path) -> Result<TopologyName, Failure> {
    // `.` has no last part of its own; the folder that it stands for has.
    let whole = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
    let last = whole.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    let name: TopologyName = last.parse().map_err(|reason| {
        Failure::usage(format!("`{last}` cannot name a topology: it {reason}"))
            .help("choose a name of lower-case letters, digits and `-`, such as `order-system`")
    })?;
    let is_empty = std::fs::read_dir(folder).map_or(true, |mut entries| entries.next().is_none());
    if !is_empty {
        return Err(Failure::usage(format!("the folder `{}` is not empty", folder.display()))
            .help("choose a new name: nothing that is there is ever written over"));
    }
    Ok(name)
}

/// Writes the files of a new project, and says which.
pub(crate) fn write(folder: &Path, files: &[File], terminal: Terminal) -> Result<(), Failure> {
    let written = disk::write(folder, files, Written::default())?;
    for path in &written.created {
        terminal.say(&format!("     created {}/{path}", folder.display()));
    }
    Ok(())
}
