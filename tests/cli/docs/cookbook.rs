//! Builds all jobs of the cookbook in one project, and runs their tests.

use std::fs;

use topology_tests::binary;
use topology_tests::project::{self, RuntimeFeatures};

use super::examples::write_file;
use super::manual::Page;

#[test]
fn every_job_passes_its_test() {
    let folder = binary::repository().join("target/it-cookbook");
    if folder.exists() {
        fs::remove_dir_all(&folder).expect("the previous project can be removed");
    }
    let page = Page::read("docs/guides/cookbook.md");
    page.blocks.iter().filter(|block| block.language != "sh").for_each(|block| write_file(&folder, block));
    project::edit(&folder.join("topology.yaml"), "include:", "runtime: { path: ../.. }\ninclude:");
    project::share_dependencies(&folder, RuntimeFeatures::Shared);

    binary::run(&folder, &["schema", "draft"]).expect_code(0);
    let outcome = binary::run(&folder, &["test"]).expect_code(0);
    let jobs = page.text.matches("\n## ").count();
    assert!(outcome.transcript().contains(&format!("\n{jobs} passed")), "{}", outcome.transcript());
    assert!(!outcome.stderr.contains("test::needs-one-partition"), "{}", outcome.stderr);
}
