//! Checks that flows agree with SQL on nulls, keys with a schema, overflowing sums and days in local time.

use topology_tests::{binary, project};

#[test]
fn flows_over_nulls_and_sums_compile_and_pass_their_tests() {
    binary::run(&project::fixture("sql", "it-sql"), &["test"]).expect_code(0);
}

#[test]
fn flows_with_time_zones_grace_periods_and_several_types_compile_and_pass_their_tests() {
    binary::run(&project::fixture("queries", "it-queries"), &["test"]).expect_code(0);
}
