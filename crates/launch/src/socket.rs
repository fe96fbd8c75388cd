//! Chooses the path of the control socket. Socket paths are limited to about 100 bytes, which a deeply nested project
//! exceeds.

use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use crate::folder::Project;
use crate::proc::identity::hexadecimal;

/// The path of the socket: inside the project if it fits, otherwise in the user's runtime directory or a temporary
/// directory.
///
/// The path is derived from the project, so that a supervisor can be found without its state file.
pub(crate) fn path(project: &Project) -> PathBuf {
    let in_project = project.root().join("control.sock");
    if fits(&in_project) {
        return in_project;
    }
    let digest = Sha256::digest(project.canonical_root().as_os_str().as_bytes());
    let name = format!("topology-{}.sock", hexadecimal(&digest[..16]));
    let runtime = std::env::var_os("XDG_RUNTIME_DIR").map(|folder| PathBuf::from(folder).join(&name));
    runtime
        .filter(|path| fits(path) && path.parent().is_some_and(Path::is_dir))
        .or_else(|| Some(std::env::temp_dir().join(&name)).filter(|path| fits(path)))
        .unwrap_or_else(|| Path::new("/tmp").join(&name))
}

fn fits(path: &Path) -> bool {
    path.as_os_str().len() <= host::MAX_SOCKET_PATH
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deeply_nested_project_uses_a_shorter_socket_path() {
        let deep = Project::new("/".to_owned() + &"folder/".repeat(40));
        assert!(fits(&path(&deep)));
        assert_eq!(path(&deep), path(&deep), "the path is deterministic");
        assert_ne!(path(&deep), path(&Project::new("/".to_owned() + &"other/".repeat(40))));
        let shallow = Project::new("/home/me/shop");
        assert_eq!(path(&shallow), Path::new("/home/me/shop/.topology/control.sock"));
    }
}
