//! The build context and the lock file of the exported Dockerfiles.

use std::fs;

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
    assert!(export().stdout.contains("cargo build --locked") && export().stderr.contains("no Cargo.lock"));
    fs::write(folder.path().join("Cargo.lock"), "").expect("the file is writable");
    assert!(!export().stderr.contains("Cargo.lock"));
}
