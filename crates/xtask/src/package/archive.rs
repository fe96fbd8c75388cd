//! Writes files as a `.tar.gz`, or as a Debian package, which is an `ar` archive that contains two `.tar.gz` files.

use std::collections::BTreeSet;
use std::io::{self, Write as _};
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;

use super::contents::File;

type Tar = tar::Builder<GzEncoder<Vec<u8>>>;

/// A `.tar.gz` with the single top-level directory `name`.
pub(super) fn tar_gz(tree: &[File], name: &str) -> io::Result<Vec<u8>> {
    let files = tree.iter().map(|file| (format!("{name}/{}", file.path), file.is_program, &*file.bytes));
    pack(files)
}

/// A `.deb` with this control file.
pub(super) fn deb(tree: &[File], control: &str) -> io::Result<Vec<u8>> {
    let files = tree.iter().map(|file| (format!("./usr/{}", file.path), file.is_program, &*file.bytes));
    let members = [
        ("debian-binary", b"2.0\n".to_vec()),
        ("control.tar.gz", pack([("./control".to_owned(), false, control.as_bytes())].into_iter())?),
        ("data.tar.gz", pack(files)?),
    ];
    let mut package = ar::Builder::new(Vec::new());
    for (name, bytes) in members {
        package.append(&ar::Header::new(name.into(), bytes.len() as u64), &*bytes)?;
    }
    package.into_inner()
}

fn pack<'a>(files: impl Iterator<Item = (String, bool, &'a [u8])>) -> io::Result<Vec<u8>> {
    let mut archive = Tar::new(GzEncoder::new(Vec::new(), Compression::best()));
    let mut directories = BTreeSet::new();
    for (path, is_program, bytes) in files {
        // dpkg creates only the directories that the archive lists.
        let mut above: Vec<&Path> = Path::new(&path).ancestors().skip(1).collect();
        above.retain(|directory| !directory.as_os_str().is_empty());
        for directory in above.into_iter().rev() {
            if directories.insert(directory.to_owned()) {
                append(&mut archive, &format!("{}/", directory.display()), tar::EntryType::Directory, 0o755, &[])?;
            }
        }
        append(&mut archive, &path, tar::EntryType::Regular, if is_program { 0o755 } else { 0o644 }, bytes)?;
    }
    let mut compressed = archive.into_inner()?;
    compressed.flush()?;
    compressed.finish()
}

/// Adds an entry owned by root. Its modification time is 0, so that the archive is reproducible.
fn append(archive: &mut Tar, path: &str, kind: tar::EntryType, mode: u32, bytes: &[u8]) -> io::Result<()> {
    let mut header = tar::Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_mtime(0);
    header.set_size(bytes.len() as u64);
    archive.append_data(&mut header, path, bytes)
}
