//! Two checkouts of one project that share cargo's target directory.

use topology_tests::binary;
use topology_tests::project::{edit, example};

use crate::scenario::Scenario;

pub(crate) fn a_build_reuses_no_artifact_of_another_checkout(_: &mut Scenario) {
    let [one, other] = ["checkout-one", "checkout-other"].map(|name| example("parcels", name));
    edit(&other.join("schemas/sent.avsc"), "A parcel is on its way.", "A parcel is elsewhere.");
    // Build the edited checkout first, so that its artifacts are newer than every file of the unedited one.
    let (shared, own) = (binary::target(), other.join("target").display().to_string());
    let same_target = [("CARGO_TARGET_DIR", &*shared)];
    let same_artifacts = [("CARGO_TARGET_DIR", &*own), ("CARGO_BUILD_BUILD_DIR", &*shared)];
    let unedited = (&one, &same_target[..], "A parcel is on its way.");
    let edited = |variables| (&other, variables, "A parcel is elsewhere.");
    for (folder, variables, doc) in [edited(&same_target[..]), unedited, edited(&same_artifacts[..]), unedited] {
        let built = binary::run_with(folder, &["build"], variables).expect_code(0);
        let path = built.stdout.lines().find_map(|line| line.strip_prefix("desk\t")).expect("the desk is built");
        let executable = std::fs::read(path).expect("the executable can be read");
        assert!(executable.windows(doc.len()).any(|bytes| bytes == doc.as_bytes()), "{doc}\n{}", built.stderr);
    }
}
