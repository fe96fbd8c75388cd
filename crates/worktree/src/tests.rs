//! Tests of the rule for symbolic links, on a repository with a sibling directory.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::{Files, Refusal};

/// A directory with `outside/secret` and `repository/shared/file`, and the project `repository/shop` in it.
fn checkout() -> (TempDir, PathBuf) {
    let home = TempDir::new().unwrap();
    for file in ["outside/secret", "repository/.git/config", "repository/shared/file", "repository/shop/own"] {
        let path = home.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, file).unwrap();
    }
    let project = home.path().join("repository/shop");
    (home, project)
}

fn git(directory: &Path, arguments: &[&str]) {
    let output = Command::new("git").current_dir(directory).args(arguments).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// The same checkout, in which Git tracks `shared/file`.
fn tracked_checkout() -> (TempDir, PathBuf) {
    let (home, project) = checkout();
    let repository = home.path().join("repository");
    fs::remove_dir_all(repository.join(".git")).unwrap();
    git(&repository, &["init"]);
    git(&repository, &["add", "shared/file"]);
    (home, project)
}

#[track_caller]
fn refusal<T: std::fmt::Debug>(result: std::io::Result<T>) -> String {
    let error = result.unwrap_err();
    assert!(Refusal::is(&error), "{error}");
    error.to_string()
}

#[test]
fn links_inside_the_repository_are_followed() {
    let (home, project) = checkout();
    symlink("../shared", project.join("relative")).unwrap();
    symlink(home.path().join("repository/shared/file"), project.join("absolute")).unwrap();
    symlink("relative/../shared/file", project.join("chain")).unwrap();
    symlink(&project, home.path().join("alias")).unwrap();
    for directory in [project, home.path().join("alias")] {
        for path in ["relative/file", "absolute", "chain"] {
            assert_eq!(Files::of(&directory).read_text(path).unwrap(), "repository/shared/file");
            assert_eq!(Files::NAMED.read_text(directory.join(path)).unwrap(), "repository/shared/file");
        }
    }
}

#[test]
fn each_kind_of_link_is_refused_with_its_reason() {
    let (_home, project) = checkout();
    symlink("../../outside", project.join("hop")).unwrap();
    for (name, target, reason) in [
        ("file", "../../outside/secret", "outside the repository"),
        ("unknown", "../../outside/missing", "outside the repository"),
        ("chain", "hop/secret", "outside the repository"),
        ("config", "../.git/config", "is in `.git`"),
        ("upper", "../.GIT/config", "is in `.git`"),
        ("dangling", "missing", "does not exist"),
        ("loop", "loop", "a loop of links"),
    ] {
        symlink(target, project.join(name)).unwrap();
        for files in [Files::of(&project), Files::NAMED] {
            let message = refusal(files.read(project.join(name)));
            assert!(message.starts_with("`shop/") && message.contains(reason), "{message}");
            refusal(files.replace(project.join(name), "new"));
            refusal(files.rewrite(project.join(name), "new"));
        }
    }
    assert_eq!(Files::TRUSTED.read_text(project.join("file")).unwrap(), "outside/secret");
}

#[test]
fn nothing_is_changed_below_a_link_to_the_outside() {
    let (home, project) = checkout();
    symlink("../../outside", project.join("link")).unwrap();
    let files = Files::of(&project);
    refusal(files.list("link"));
    refusal(files.create_directory("link/new"));
    refusal(files.replace("missing/../link/new", ""));
    refusal(files.rename("own", "link/new"));
    refusal(files.remove_file("link/secret"));
    refusal(files.remove_tree("link/secret"));
    refusal(files.check_tree(".."));
    files.remove_tree("link").unwrap();
    assert_eq!(fs::read_dir(home.path().join("outside")).unwrap().count(), 1);
}

#[test]
fn only_the_user_can_name_a_path_outside_or_in_git() {
    let (_home, project) = checkout();
    symlink("..", project.join("top")).unwrap();
    for path in ["../../outside/secret", "../.git/config", "top/.git/config"] {
        refusal(Files::of(&project).read(path));
        refusal(Files::around(&project.join("own")).read(project.join(path)));
    }
    assert_eq!(Files::NAMED.read_text(project.join("../../outside/secret")).unwrap(), "outside/secret");
}

#[test]
fn without_git_the_project_is_the_boundary() {
    let (home, project) = checkout();
    fs::remove_dir_all(home.path().join("repository/.git")).unwrap();
    symlink("../shared/file", project.join("link")).unwrap();
    assert!(refusal(Files::of(&project).read("link")).contains("outside the project"));
    assert!(Files::NAMED.read(project.join("link")).is_ok());
    fs::write(project.join("topology.yaml"), "").unwrap();
    refusal(Files::NAMED.read(project.join("link")));
}

#[test]
fn replacing_spares_the_target_of_a_link_and_rewriting_keeps_the_link() {
    let (_home, project) = checkout();
    let files = Files::of(&project);
    symlink("own", project.join("link")).unwrap();
    files.rewrite("link", "rewritten").unwrap();
    assert!(project.join("link").is_symlink());
    files.replace("link", "replaced").unwrap();
    assert_eq!(["own", "link"].map(|path| files.read_text(path).unwrap()), ["rewritten", "replaced"]);
    assert_eq!(files.list("").unwrap().len(), 2);
}

#[test]
fn a_link_with_the_name_of_a_temporary_file_is_not_followed() {
    let (home, project) = checkout();
    for number in 0..100 {
        symlink("../../outside/secret", project.join(format!("own.{}-{number}.tmp", std::process::id()))).unwrap();
    }
    Files::of(&project).replace("own", "new").unwrap();
    assert_eq!(fs::read_to_string(home.path().join("outside/secret")).unwrap(), "outside/secret");
}

#[test]
fn a_linked_state_directory_must_be_empty_or_have_the_marker() {
    let (_home, project) = checkout();
    let files = Files::of(&project);
    fs::create_dir(project.join("empty")).unwrap();
    for (name, target) in [("to-empty", "empty"), ("to-shared", "../shared"), ("to-project", ".")] {
        symlink(target, project.join(name)).unwrap();
    }
    for (directory, marker) in [("missing", "lock"), ("../shared", "lock"), ("to-empty", "lock"), ("to-shared", "file")]
    {
        files.check_owned(Path::new(directory), marker).unwrap();
    }
    refusal(files.check_owned("to-shared", "lock"));
    refusal(files.check_owned("to-project", "own"));
}

#[test]
fn an_untracked_link_may_redirect_a_data_directory_or_a_named_path() {
    let (home, project) = tracked_checkout();
    git(&project, &["add", "own"]);
    fs::write(home.path().join("beside"), "").unwrap();
    for name in [".topology", "target", "schemas"] {
        symlink("../../outside", project.join(name)).unwrap();
    }
    let files = Files::of(&project);
    files.create_directory(".topology/local/logs").unwrap();
    files.check_tree(".topology").unwrap();
    files.remove_tree(".topology/local").unwrap();
    assert_eq!(files.read_text("target/secret").unwrap(), "outside/secret");
    assert_eq!(Files::NAMED.read_text(project.join("schemas/secret")).unwrap(), "outside/secret");

    symlink("target/secret", project.join("through")).unwrap();
    for path in ["schemas/secret", "target/../beside", "through"] {
        refusal(files.read(path));
    }
}

#[test]
fn a_data_directory_stays_inside_if_its_link_can_come_from_a_branch() {
    // Two cases: Git tracks the link, or Git tracks nothing in the project. An untracked project may be an unpacked
    // archive, so its links are not trusted either.
    for tracked in [["own", ".topology"], ["../shared", "../shared"]] {
        let (_home, project) = tracked_checkout();
        symlink("../../outside", project.join(".topology")).unwrap();
        git(&project, &["add", "--force", tracked[0], tracked[1]]);
        for files in [Files::of(&project), Files::NAMED] {
            let message = refusal(files.read(project.join(".topology/secret")));
            assert!(message.contains("have Git track the project but not the link"), "{message}");
        }
    }
}
