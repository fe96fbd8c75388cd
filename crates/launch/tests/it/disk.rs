//! Tests of unusable state directories, and of purging.

use tempfile::TempDir;
use topology_launch::folder::Project;
use topology_launch::run::Run;

#[tokio::test]
async fn a_file_in_place_of_the_state_directory_is_reported_with_its_path() {
    let folder = TempDir::new().unwrap();
    std::fs::write(folder.path().join(".topology"), "").unwrap();
    let error = Run::begin(&Project::new(folder.path()), "local", &|_| {}).await.unwrap_err();
    assert_eq!(error.to_string(), format!("cannot create the directory `{}/.topology`", folder.path().display()));
    assert!(std::error::Error::source(&error).is_some());
}

#[tokio::test]
async fn an_unwritable_project_directory_is_reported() {
    // Not even root can create a directory in /proc.
    let error = Run::begin(&Project::new("/proc/self"), "local", &|_| {}).await.unwrap_err();
    assert_eq!(error.to_string(), "cannot create the directory `/proc/self/.topology`");
}

#[test]
fn purge_deletes_one_environment_and_is_idempotent() {
    let folder = TempDir::new().unwrap();
    let project = Project::new(folder.path());
    let (local, other) = (project.environment("local"), project.environment("other"));
    local.create().unwrap();
    other.create().unwrap();
    local.purge().unwrap();
    local.purge().unwrap();
    assert!(!local.root().exists() && other.root().exists());
}
