//! Nulls, schema keys and sums beyond their range give the results that SQL gives.

use topology_tests::{binary, project};

#[test]
fn flows_over_nulls_and_sums_compile_and_pass_their_tests() {
    binary::run(&project::fixture("sql", "it-sql"), &["test"]).expect_code(0);
}
