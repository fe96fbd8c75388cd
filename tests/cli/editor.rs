//! Tests the language server in a real editor, and `lint --fix`.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Stdio};

use topology_tests::{binary, project};

use crate::docs::manual::Page;

const ROOT: &str =
    "topology: shop\nversion: 1\ninclude: teams/*.yaml\ntopics:\n  orders: { value: string, partitions: 6 }\n";
const TEAM: &str = "consumers:\n  billing: { doc: é𝄞, topics: [orders], instanses: 2 } # ours\n";

fn project(root: &str, team: &str) -> tempfile::TempDir {
    let folder = project::manifest(root);
    fs::create_dir(folder.path().join("teams")).expect("the directory is writable");
    fs::write(folder.path().join("teams/billing.yaml"), team).expect("the directory is writable");
    folder
}

#[test]
fn lint_fix_changes_only_the_mistakes_and_reports_the_rest() {
    let team = format!("\u{feff}{TEAM}access: {{ users: {{ u: {{ password: hunter2 }} }} }}\n").replace('\n', "\r\n");
    let folder = project(&ROOT.replace("include", "inclde"), &team);
    let file = folder.path().join("teams/billing.yaml");
    fs::set_permissions(&file, Permissions::from_mode(0o640)).unwrap();
    let stderr = binary::run(folder.path(), &["lint", "--fix"]).expect_code(1).stderr;
    assert!(stderr.contains("teams/billing.yaml:2: replaced `instanses` with `instances`"), "{stderr}");
    assert!(!stderr.contains("hunter2") && !stderr.contains("unknown-key"), "{stderr}");
    assert_eq!(fs::read_to_string(folder.path().join("topology.yaml")).unwrap(), ROOT);
    assert_eq!(fs::read_to_string(&file).unwrap(), team.replace("instanses", "instances"));
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o640);
    fs::write(&file, TEAM).unwrap();
    binary::run(folder.path(), &["lint", "--fix"]).expect_code(0);
}

#[cfg(test)]
mod neovim {
    use super::*;

    #[test]
    fn the_documented_configuration_works_in_neovim() {
        let (folder, home) = (project(ROOT, TEAM), tempfile::tempdir().unwrap());
        let blocks = Page::read("docs/guides/editors.md").blocks;
        let configuration = &blocks.iter().find(|block| block.language == "lua").unwrap().text;
        let script = home.path().join("session.lua");
        fs::write(&script, format!("{configuration}{}", include_str!("editor/session.lua"))).unwrap();
        std::os::unix::fs::symlink(binary::path(), home.path().join("topology")).unwrap();
        let output = Command::new("nvim")
            .args(["--headless", "--clean", "-l"])
            .arg(script)
            .current_dir(folder.path())
            .env("PATH", format!("{}:{}", home.path().display(), std::env::var("PATH").unwrap()))
            .env("XDG_STATE_HOME", home.path())
            .stdin(Stdio::null())
            .output()
            .expect("Neovim is on the PATH");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let read = |path| fs::read_to_string(folder.path().join(path)).unwrap();
        assert_eq!(read("topology.yaml"), ROOT.replace("orders: {", "purchases: { was: orders,"));
        assert_eq!(read("teams/billing.yaml"), TEAM.replace("orders", "purchases").replace("instanses", "instances"));
    }
}
