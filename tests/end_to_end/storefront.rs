//! `examples/storefront`: a generated client inside an axum application.

use topology_tests::up::Up;
use topology_tests::{binary, project};

use crate::scenario::{COLD_START_SECONDS, Scenario};

pub(crate) fn an_application_produces_through_a_generated_client(_: &mut Scenario) {
    let folder = project::example("storefront", "live-storefront");
    let mut up = Up::start_with(&folder, &[], &[]);
    up.wait_for("in another terminal shows more", 0, COLD_START_SECONDS);
    let output = up.text();
    let address = output.split_whitespace().find_map(|word| word.strip_suffix("/metrics")).expect("`up` prints it");
    let response = ureq::post(format!("{address}/reviews/kettle")).send("Boils fast.").expect("the review is accepted");
    assert_eq!(response.status(), 201);
    let tail = binary::run(&folder, &["topic", "tail", "reviews", "--from", "earliest", "--until-end"]);
    assert!(tail.expect_code(0).stdout.contains("Boils fast."));
    up.stop();
}
