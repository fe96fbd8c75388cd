//! Manipulates the paths of imported files as strings, because this crate does not access the file system.

/// Removes `.`, doubled separators and resolvable `..` from a path. The current directory is the empty string.
pub(super) fn normal(path: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    for part in path.split('/').filter(|part| !matches!(*part, "" | ".")) {
        if part == ".." && parts.last().is_some_and(|last| *last != "..") {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    format!("{}{}", if path.starts_with('/') { "/" } else { "" }, parts.join("/"))
}

/// Resolves a path against a directory, unless the path is absolute.
pub(super) fn join(directory: &str, path: &str) -> String {
    if directory.is_empty() || path.starts_with('/') { normal(path) } else { normal(&format!("{directory}/{path}")) }
}

pub(super) fn directory(file: &str) -> String {
    join(file, "..")
}

/// Resolves a path against the directory of a file.
pub(super) fn beside(file: &str, path: &str) -> String {
    join(&directory(file), path)
}

/// Whether a file name ends with `ending`, ignoring case. `ending` must be in lower case.
pub(super) fn ends_with(name: &str, ending: &str) -> bool {
    name.to_ascii_lowercase().ends_with(ending)
}
