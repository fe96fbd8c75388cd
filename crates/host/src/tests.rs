//! Tests of [`Host`]. `cargo xtask test full` runs them again with the portable implementation.

use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};

use super::*;

#[test]
fn the_variable_selects_the_portable_implementation() {
    let is_portable = !cfg!(target_os = "linux") || std::env::var_os("TOPOLOGY_TEST_PORTABLE_HOST").is_some();
    assert_eq!(current().pid_namespace().unwrap() == "global", is_portable);
}

#[test]
fn describes_a_child_until_it_exits() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new("sh");
    command.args(["-c", "echo; read line"]).env("MARKER", "a=b c").current_dir(&directory).process_group(0);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
    let (host, pid) = (current(), child.id());
    let process = host.process(pid).unwrap();
    assert_eq!((process.group, process.is_zombie), (pid, false));
    assert!(process.resident_bytes > 0);
    assert_eq!(host.user(pid), Some(rustix::process::geteuid().as_raw()));
    assert_eq!(host.command_line(pid).unwrap(), "sh -c echo; read line");
    assert_eq!(host.environment_variable(pid, "MARKER").unwrap(), "a=b c");
    assert_eq!(host.environment_variable(pid, "MARK"), None);
    assert_eq!(host.working_directory(pid), directory.path().canonicalize().ok());
    child.wait().unwrap();
    assert_eq!(host.process(pid), None);
    assert_eq!(host.process(u32::MAX), None);
}

#[test]
fn finds_the_holder_of_a_file_only_after_it_is_deleted() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().canonicalize().unwrap().join("café lock");
    let _open = File::create(&path).unwrap();
    assert!(current().holders_of_deleted(&path).is_empty());
    fs::remove_file(&path).unwrap();
    assert!(current().holders_of_deleted(&path).contains(&std::process::id()));
    assert!(current().holders_of_deleted(&path.with_file_name("café")).is_empty());
}

#[test]
fn a_socket_in_a_deep_directory_is_reachable_and_does_not_prevent_a_sync() {
    let root = tempfile::tempdir().unwrap();
    let deep = root.path().join("d".repeat(MAX_SOCKET_PATH));
    fs::create_dir(&deep).unwrap();
    fs::write(deep.join("data"), "text").unwrap();
    let _listener = UnixListener::bind(current().alias(&deep).unwrap().path().join("socket")).unwrap();
    UnixStream::connect(current().alias(&deep).unwrap().path().join("socket")).unwrap();
    assert!(deep.join("socket").exists());
    current().sync_directory(root.path()).unwrap();
    assert!(current().sync_directory(&root.path().join("missing")).is_err());
}

#[test]
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
fn a_listener_on_all_addresses_is_detected() {
    let listener = std::net::TcpListener::bind("0.0.0.0:0").unwrap();
    let error = portable::Portable.check_wildcard_listener(listener.local_addr().unwrap().port()).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
    portable::Portable.check_wildcard_listener(0).unwrap();
}
