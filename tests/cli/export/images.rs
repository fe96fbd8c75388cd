//! The build context and the lock file of the exported Dockerfiles.

use std::fs;
use std::process::Command;

use topology_tests::binary::run;
use topology_tests::project::manifest;

const SYSTEM: &str = r#"topology: shop
version: 1
topics: { orders: { value: string } }
producers: { web: { topics: [orders] } }
access:
  users:
    a: { password_file: ./passwords/../secrets/a.txt }
    b: { password_file: "b[1]*\n!c " }
"#;

#[test]
fn the_ignore_file_has_the_patterns_of_the_project_and_then_the_password_files() {
    let folder = manifest(SYSTEM);
    fs::write(folder.path().join(".dockerignore"), "\u{feff}private-keys\n!secrets").expect("the file is writable");
    for (args, name) in [(&[][..], "Dockerfile"), (&["--console"], "console.Dockerfile")] {
        run(folder.path(), &[&["export", "dockerfile", "-o", "."], args].concat()).expect_code(0);
        let text = fs::read_to_string(folder.path().join(format!("{name}.dockerignore"))).expect("part of the export");
        let patterns: Vec<&str> = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
        assert_eq!(patterns[..2], ["private-keys", "!secrets"]);
        assert_eq!(patterns[patterns.len() - 2..], [r"**/b\[1\]\*?!c?", "**/secrets/a.txt"]);
    }
    assert!(run(folder.path(), &["export", "dockerfile"]).stderr.contains("must stay out of the build context"));
}

#[test]
fn the_build_is_locked_and_a_missing_lock_file_is_reported() {
    let folder = manifest(SYSTEM);
    let export = || run(folder.path(), &["export", "dockerfile"]).expect_code(0);
    let exported = export();
    let build = exported.stdout.lines().find_map(|line| line.trim_end_matches('\\').split_once("&& cargo "));
    let script = format!("echo {}", build.expect("the Dockerfile runs cargo").1);
    let arguments = || {
        let output = Command::new("sh").args(["-c", &script]).current_dir(folder.path()).output();
        String::from_utf8(output.expect("the shell runs").stdout).expect("the output is UTF-8")
    };
    assert!(arguments().starts_with("build --release") && exported.stderr.contains("no Cargo.lock"));
    fs::write(folder.path().join("Cargo.lock"), "").expect("the file is writable");
    assert!(arguments().starts_with("build --locked") && !export().stderr.contains("Cargo.lock"));
}
