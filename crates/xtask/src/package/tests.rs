//! Checks the packages against the formats that other programs expect.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use flate2::read::GzDecoder;

use super::contents::{File, PROGRAM};
use super::{archive, archive_name, checksum_line, pack};
use crate::shell;

/// A program that stands in for `topology`: it prints its name, and creates the directory of `man`.
const STAND_IN: &str = "#include <stdio.h>\n#include <sys/stat.h>\n\
                        int main(int n, char **a) { if (n > 2 && *a[1] == 'm') mkdir(a[2], 0755); puts(\"topology\"); }\n";

/// pip does not verify `RECORD`, although indexes and other installers do.
const VERIFY_RECORD: &str = "
import base64, csv, hashlib, sys, zipfile
wheel = zipfile.ZipFile(sys.argv[1])
*names, record = wheel.namelist()
def row(name: str) -> list[str]:
    digest = base64.urlsafe_b64encode(hashlib.sha256(wheel.read(name)).digest())
    return [name, 'sha256=' + digest.decode().rstrip('='), str(len(wheel.read(name)))]
assert list(csv.reader(wheel.read(record).decode().splitlines())) == [*map(row, names), [record, '', '']]
assert any(name.endswith('.dist-info/licenses/LICENSE-OpenSSL') for name in names)
";

fn compile(directory: &Path, options: &[&str]) -> PathBuf {
    fs::write(directory.join("main.c"), STAND_IN).unwrap();
    shell::output(Command::new("cc").arg("main.c").args(options).current_dir(directory)).unwrap();
    directory.join("a.out")
}

#[test]
fn pip_installs_the_wheel() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    pack(&compile(root, &[]), root).unwrap();
    let python = || Command::new(std::env::var_os("TOPOLOGY_TEST_PYTHON").unwrap_or_else(|| "python3".into()));
    let install =
        ["-m", "pip", "install", "--no-index", "--find-links=.", "--target=installed", "--pre", "topology-cli"];
    shell::output(python().args(install).current_dir(root)).unwrap();
    assert_eq!(shell::output(&mut Command::new(root.join("installed/bin/topology"))).unwrap(), "topology\n");

    let mut paths = fs::read_dir(root).unwrap().map(|entry| entry.unwrap().path());
    let wheel = paths.find(|path| path.extension().is_some_and(|extension| extension == "whl")).unwrap();
    shell::output(python().args(["-c", VERIFY_RECORD]).arg(wheel)).unwrap();
}

#[test]
#[cfg(target_os = "linux")]
fn a_binary_that_needs_another_shared_library_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path();
    compile(root, &["-shared", "-fPIC", "-o", "libssl.so.3"]);
    let refusal = pack(&compile(root, &["-Wl,--no-as-needed", "libssl.so.3"]), root).unwrap_err();
    assert!(refusal.contains("may lack: libssl.so.3\n"), "{refusal}");
}

#[test]
fn a_checksum_has_the_format_of_sha256sum() {
    let expected = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad  abc.tar.gz\n";
    assert_eq!(checksum_line("abc.tar.gz", b"abc"), expected);
}

#[test]
fn the_binstall_metadata_matches_the_name_and_layout_of_the_archive() {
    for (system, machine) in [("linux", "x86_64"), ("linux", "aarch64"), ("darwin", "aarch64")] {
        let name = archive_name("1.2.3", system, machine);
        assert_eq!(binstall("pkg-url", system, machine), format!("REPOSITORY/releases/download/v1.2.3/{name}.tar.gz"));
        assert_eq!(binstall("pkg-fmt", system, machine), "tgz");

        let tree = [File { path: PROGRAM.to_owned(), is_program: true, bytes: Vec::new() }];
        let bytes = archive::tar_gz(&tree, &name).unwrap();
        let mut packed = tar::Archive::new(GzDecoder::new(bytes.as_slice()));
        let program = packed.entries().unwrap().last().unwrap().unwrap();
        assert_eq!(program.path().unwrap().to_string_lossy(), binstall("bin-dir", system, machine));
    }
}

/// A value of `[package.metadata.binstall]`, expanded as `cargo binstall` does for version 1.2.3.
fn binstall(key: &str, system: &str, machine: &str) -> String {
    let (_, table) = include_str!("../../../../cli/Cargo.toml").split_once("[package.metadata.binstall]").unwrap();
    let template = table.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = ")).unwrap();
    template
        .trim_matches('"')
        .replace("{ repo }", "REPOSITORY")
        .replace("{ version }", "1.2.3")
        .replace("{ target-family }", system)
        .replace("{ target-arch }", machine)
        .replace("{ bin }", "topology")
}
