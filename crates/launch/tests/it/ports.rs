//! Tests of port plans, with real listeners on the conflicting ports.

use std::net::TcpListener;

use tempfile::TempDir;
use topology_launch::Error;
use topology_launch::folder::{EnvironmentFolder, Project};
use topology_launch::ports::{Mode, PortRequest, plan};

struct Folder {
    _folder: TempDir,
    environment: EnvironmentFolder,
}

fn folder() -> Folder {
    let folder = TempDir::new().unwrap();
    let environment = Project::new(folder.path()).environment("local");
    Folder { _folder: folder, environment }
}

/// Binds a port below the ephemeral range and below the ports of other tests' servers, with free ports above it.
fn taken() -> (TcpListener, u16) {
    let listener = (10_000..11_000).find_map(|port| TcpListener::bind(("127.0.0.1", port)).ok()).unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

#[test]
fn a_default_port_in_use_is_replaced_and_reported() {
    let folder = folder();
    let (_listener, port) = taken();
    let plan = plan(&folder.environment, &[PortRequest::preferred("registry", port)], Mode::Preferred, &[]).unwrap();
    assert!(plan.get("registry").unwrap() > port);
    let moved = plan.moved()[0].to_string();
    assert!(
        moved.starts_with(&format!("port {port} (for registry) is taken by process {}", std::process::id())),
        "{moved}"
    );
}

#[test]
fn a_saved_port_in_use_is_an_error_that_names_the_owner() {
    let folder = folder();
    let (listener, port) = taken();
    drop(listener);
    let requests = [PortRequest::preferred("broker-1", port)];
    let first = plan(&folder.environment, &requests, Mode::Preferred, &[]).unwrap();
    let saved = first.get("broker-1").unwrap();
    let _listener = TcpListener::bind(("127.0.0.1", saved)).unwrap();
    let error = plan(&folder.environment, &requests, Mode::Preferred, &[]).unwrap_err();
    assert!(
        matches!(&error, Error::PortsTaken { taken } if taken[0].owner.as_ref().unwrap().pid == std::process::id())
    );
    // A port that the running environment uses is not a conflict.
    let again = plan(&folder.environment, &requests, Mode::Preferred, &[saved]).unwrap();
    assert_eq!(again.get("broker-1"), Some(saved));
    let anywhere = plan(&folder.environment, &requests, Mode::Any, &[]).unwrap();
    assert_ne!(anywhere.get("broker-1"), Some(saved));
}

#[test]
fn an_optional_port_is_replaced_even_if_it_was_saved() {
    let folder = folder();
    let (listener, port) = taken();
    drop(listener);
    let requests = [PortRequest::optional("console", port)];
    let saved = plan(&folder.environment, &requests, Mode::Preferred, &[]).unwrap().get("console").unwrap();
    let _listener = TcpListener::bind(("127.0.0.1", saved)).unwrap();
    let moved = plan(&folder.environment, &requests, Mode::Preferred, &[]).unwrap().get("console").unwrap();
    assert_ne!(moved, saved);
}

#[test]
fn a_configured_port_is_never_replaced() {
    let folder = folder();
    let (_listener, port) = taken();
    let requests = [PortRequest::demanded("registry", port)];
    assert!(matches!(plan(&folder.environment, &requests, Mode::Any, &[]), Err(Error::PortsTaken { .. })));
}

#[test]
fn two_labels_never_share_a_port() {
    let folder = folder();
    let requests: Vec<_> = (0..20).map(|index| PortRequest::preferred(format!("service-{index}"), 18_100)).collect();
    for mode in [Mode::Preferred, Mode::Any] {
        let plan = plan(&folder.environment, &requests, mode, &[]).unwrap();
        let mut ports: Vec<_> = plan.ports().values().collect();
        ports.sort();
        ports.dedup();
        assert_eq!(ports.len(), 20);
    }
}

#[test]
fn ports_of_other_labels_are_remembered() {
    let folder = folder();
    let one = |label: &str| plan(&folder.environment, &[PortRequest::preferred(label, 0)], Mode::Any, &[]).unwrap();
    let first = one("broker-1").get("broker-1");
    one("registry");
    assert_eq!(one("broker-1").get("broker-1"), first);
}
