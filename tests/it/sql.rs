//! Nulls, schema keys and sums beyond their range give the results that SQL gives.

use topology_tests::{binary, project};

#[test]
fn the_manifest_tests_of_nulls_and_sums_pass() {
    binary::run(&project::fixture("sql", "it-sql"), &["test"]).expect_code(0);
}
