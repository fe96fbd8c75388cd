//! Checks the packages against the formats that other programs expect.

use flate2::read::GzDecoder;

use super::contents::{File, PROGRAM};
use super::{archive, archive_name, checksum_line};

#[test]
fn a_checksum_has_the_format_of_sha256sum() {
    let expected = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad  abc.tar.gz\n";
    assert_eq!(checksum_line("abc.tar.gz", b"abc"), expected);
}

#[test]
fn the_binstall_metadata_matches_the_name_and_layout_of_the_archive() {
    for machine in ["x86_64", "aarch64"] {
        let name = archive_name("1.2.3", machine);
        assert_eq!(binstall("pkg-url", machine), format!("REPOSITORY/releases/download/v1.2.3/{name}.tar.gz"));
        assert_eq!(binstall("pkg-fmt", machine), "tgz");

        let tree = [File { path: PROGRAM.to_owned(), is_program: true, bytes: Vec::new() }];
        let bytes = archive::tar_gz(&tree, &name).unwrap();
        let mut packed = tar::Archive::new(GzDecoder::new(bytes.as_slice()));
        let program = packed.entries().unwrap().last().unwrap().unwrap();
        assert_eq!(program.path().unwrap().to_string_lossy(), binstall("bin-dir", machine));
    }
}

/// A value of `[package.metadata.binstall]`, expanded as `cargo binstall` does for version 1.2.3 on Linux.
fn binstall(key: &str, machine: &str) -> String {
    let (_, table) = include_str!("../../../../cli/Cargo.toml").split_once("[package.metadata.binstall]").unwrap();
    let template = table.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(" = ")).unwrap();
    template
        .trim_matches('"')
        .replace("{ repo }", "REPOSITORY")
        .replace("{ version }", "1.2.3")
        .replace("{ target-family }", "linux")
        .replace("{ target-arch }", machine)
        .replace("{ bin }", "topology")
}
