//! Stores an export of a registry as files that are easy to read and to diff.
//!
//! ```text
//! registry.json                       format version, settings of the registry and of contexts
//! subjects/<subject>/subject.json     the subject's name and settings
//! subjects/<subject>/<version>.json   id, GUID, references, metadata, rules
//! subjects/<subject>/<version>.avsc   the schema text as it is stored; or .proto, .schema.json
//! ```

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use provision::registry::{Archive, ArchivedSubject, SchemaVersion, Settings};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use worktree::Files;

use crate::failure::Failure;
use crate::internal::project::{check_paths, read_file};

/// Incremented when older releases can no longer read an export.
const FORMAT_VERSION: u32 = 1;

const REGISTRY_FILE: &str = "registry.json";

#[derive(Serialize, Deserialize)]
struct RegistryFile {
    format_version: u32,
    #[serde(default)]
    global: Settings,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    contexts: BTreeMap<String, Settings>,
}

#[derive(Serialize, Deserialize)]
struct SubjectFile {
    subject: String,
    #[serde(flatten)]
    settings: Settings,
}

/// Writes an archive to a temporary sibling directory, which then replaces `folder`.
pub fn write(folder: &Path, archive: &Archive) -> Result<(), Failure> {
    check_paths(Files::NAMED, [folder])?;
    require_replaceable(folder)?;
    let sibling = sibling(folder, "partial");
    let written = write_files(&sibling, archive).and_then(|()| swap(folder, &sibling));
    written.map_err(|error| {
        // Ignore cleanup errors: the write error matters more.
        drop(Files::NAMED.remove_tree(&sibling));
        Failure::environment(format!("the export could not be written to `{}`", folder.display())).because(&error)
    })
}

/// Fails unless the directory is missing, empty or an earlier export.
fn require_replaceable(folder: &Path) -> Result<(), Failure> {
    let is_free = match Files::NAMED.list(folder) {
        Ok(entries) => entries.is_empty() || folder.join(REGISTRY_FILE).is_file(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    };
    if is_free {
        return Ok(());
    }
    Err(Failure::usage(format!("`{}` is not an earlier export, so it is not replaced", folder.display()))
        .help("choose a directory that does not exist yet"))
}

fn sibling(folder: &Path, word: &str) -> PathBuf {
    let mut name = folder.file_name().unwrap_or_default().to_owned();
    name.push(format!(".{word}.{}", std::process::id()));
    folder.with_file_name(name)
}

fn swap(folder: &Path, fresh: &Path) -> io::Result<()> {
    let old = sibling(folder, "old");
    let had = folder.exists();
    if had {
        Files::NAMED.rename(folder, &old)?;
    }
    if let Err(error) = Files::NAMED.rename(fresh, folder) {
        if had {
            Files::NAMED.rename(&old, folder)?;
        }
        return Err(error);
    }
    if had { Files::NAMED.remove_tree(&old) } else { Ok(()) }
}

fn write_files(folder: &Path, archive: &Archive) -> io::Result<()> {
    Files::NAMED.create_directory(folder.join("subjects"))?;
    let head = RegistryFile {
        format_version: FORMAT_VERSION,
        global: archive.global.clone(),
        contexts: archive.contexts.clone(),
    };
    write_json(&folder.join(REGISTRY_FILE), &head)?;
    for (name, subject) in &archive.subjects {
        let folder = folder.join("subjects").join(file_name(name));
        Files::NAMED.create_directory(&folder)?;
        let head = SubjectFile { subject: name.clone(), settings: subject.settings.clone() };
        write_json(&folder.join("subject.json"), &head)?;
        for (number, version) in &subject.versions {
            Files::NAMED.replace(folder.join(format!("{number}.{}", extension(version))), &version.schema)?;
            let mut head = serde_json::to_value(version).map_err(io::Error::other)?;
            if let Some(fields) = head.as_object_mut() {
                // The schema text has its own file.
                fields.remove("schema");
            }
            write_json(&folder.join(format!("{number}.json")), &head)?;
        }
    }
    Ok(())
}

fn write_json(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let text = serde_json::to_string_pretty(value).map_err(io::Error::other)?;
    Files::NAMED.replace(path, text + "\n")
}

fn extension(version: &SchemaVersion) -> &'static str {
    match version.schema_type.as_deref() {
        None | Some("AVRO") => "avsc",
        Some("PROTOBUF") => "proto",
        Some("JSON") => "schema.json",
        Some(_) => "schema.txt",
    }
}

/// The directory name for a subject. Characters that a file system may reject are percent-encoded. So are upper-case
/// letters, because some file systems are case-insensitive.
fn file_name(subject: &str) -> String {
    const MAX_NAME_LENGTH: usize = 200;
    let mut name = String::new();
    for (position, byte) in subject.bytes().enumerate() {
        match byte {
            b'a'..=b'z' | b'0'..=b'9' | b'_' | b'-' => name.push(char::from(byte)),
            b'.' if position > 0 => name.push('.'),
            _ => name.push_str(&format!("%{byte:02x}")),
        }
    }
    if name.is_empty() {
        return "%".to_owned();
    }
    if name.len() > MAX_NAME_LENGTH {
        // Too long for a file name: keep a readable prefix, and append a hash for uniqueness.
        let hash = schema::identity::Identity::of(subject, [], None, None);
        let mut front: String = name.chars().take(MAX_NAME_LENGTH - 40).collect();
        front.push_str(&format!("%%{hash}"));
        return front;
    }
    name
}

/// Reads an archive that [`write()`] has written.
pub fn read(folder: &Path) -> Result<Archive, Failure> {
    let head: RegistryFile = read_json(&folder.join(REGISTRY_FILE))?;
    if head.format_version != FORMAT_VERSION {
        let message = format!("`{}` has the format version {}", folder.display(), head.format_version);
        return Err(Failure::usage(message).help(format!("this program reads version {FORMAT_VERSION}")));
    }
    let mut archive = Archive { global: head.global, contexts: head.contexts, ..Archive::default() };
    for folder in entries(&folder.join("subjects"))? {
        let head: SubjectFile = read_json(&folder.join("subject.json"))?;
        let versions = versions(&folder, &head.subject)?;
        let twice =
            archive.subjects.insert(head.subject.clone(), ArchivedSubject { settings: head.settings, versions });
        if twice.is_some() {
            return Err(Failure::usage(format!("subject `{}` is in the export twice", head.subject)));
        }
    }
    Ok(archive)
}

fn versions(folder: &Path, subject: &str) -> Result<BTreeMap<u32, SchemaVersion>, Failure> {
    let mut versions = BTreeMap::new();
    for path in entries(folder)? {
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let Some(number) = name.strip_suffix(".json").and_then(|number| number.parse::<u32>().ok()) else { continue };
        let head: SchemaVersion = read_json(&path)?;
        let text = folder.join(format!("{number}.{}", extension(&head)));
        let bytes = read_file(&text).map_err(|error| unreadable(&text).because(&error))?;
        let schema = String::from_utf8(bytes).map_err(|error| unreadable(&text).because(&error))?;
        if head.subject != subject || head.version != number {
            return Err(Failure::usage(format!(
                "`{}` contains version {} of subject `{}`, which does not match its path",
                path.display(),
                head.version,
                head.subject
            )));
        }
        versions.insert(number, SchemaVersion { schema, ..head });
    }
    Ok(versions)
}

fn entries(folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    let entries = Files::NAMED.list(folder).map_err(|error| unreadable(folder).because(&error))?;
    Ok(entries.iter().map(|entry| folder.join(&entry.name)).collect())
}

fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, Failure> {
    let bytes = read_file(path).map_err(|error| unreadable(path).because(&error))?;
    serde_json::from_slice(&bytes).map_err(|error| unreadable(path).because(&error))
}

fn unreadable(path: &Path) -> Failure {
    Failure::usage(format!("`{}` could not be read as part of an export", path.display()))
        .help("pass a directory written by `topology registry export`")
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn archive() -> Archive {
        let config = serde_json::json!({ "compatibility": "FULL" });
        let settings =
            Settings { config: config.as_object().cloned().unwrap_or_default(), mode: Some("READONLY".to_owned()) };
        let mut archive = Archive { global: settings.clone(), ..Archive::default() };
        archive.contexts.insert(":.c:".to_owned(), settings.clone());
        let long = "x".repeat(5_000);
        for (id, name) in
            [(1, "orders-value"), (2, "Orders-value"), (3, ":.c:a/../b%\n\""), (4, ""), (5, ".."), (6, &long)]
        {
            let version = SchemaVersion {
                subject: name.to_owned(),
                version: 3,
                id,
                schema_type: (id == 2).then(|| "PROTOBUF".to_owned()),
                schema: format!("text {id}\r\n"),
                deleted: id == 3,
                ..SchemaVersion::default()
            };
            let versions = BTreeMap::from([(3, version)]);
            archive.subjects.insert(name.to_owned(), ArchivedSubject { settings: settings.clone(), versions });
        }
        archive
    }

    #[test]
    fn an_archive_survives_a_round_trip() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join("backup");
        for _ in 0..2 {
            write(&folder, &archive()).unwrap();
            assert_eq!(read(&folder).unwrap(), archive());
        }
        let left: Vec<_> = fs::read_dir(home.path()).unwrap().collect();
        assert_eq!(left.len(), 1, "{left:?}");
    }

    #[test]
    fn an_unrelated_directory_is_not_replaced() {
        let home = tempfile::tempdir().unwrap();
        fs::write(home.path().join("mine.txt"), "x").unwrap();
        assert!(write(home.path(), &archive()).is_err());
        assert_eq!(fs::read_to_string(home.path().join("mine.txt")).unwrap(), "x");
    }

    #[test]
    fn a_renamed_version_file_is_rejected() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join("backup");
        write(&folder, &archive()).unwrap();
        let subject = folder.join("subjects/orders-value");
        fs::rename(subject.join("3.json"), subject.join("4.json")).unwrap();
        fs::rename(subject.join("3.avsc"), subject.join("4.avsc")).unwrap();
        assert!(read(&folder).unwrap_err().render(false).contains("does not match its path"));
    }
}
