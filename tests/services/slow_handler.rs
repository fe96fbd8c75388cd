//! A handler that is slower than its input neither exhausts memory nor loses its group membership.

use crate::admin;
use crate::fleet::SHORT_SESSION;
use crate::load::Load;
use crate::process::Service;

/// The lag at the end of the test. Each record has about a kilobyte.
const BACKLOG: u64 = 60_000;
/// The memory that the backlog may cost: the prefetched records of four partitions, and their overhead.
const MAX_GROWTH_MEGABYTES: u64 = 40;

pub(crate) fn a_slow_handler_has_bounded_memory_and_retains_its_partitions() {
    let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
    admin::create(&cluster, "orders", 4, &[]);
    let service = Service::start("slow", &cluster, &SHORT_SESSION);
    service.wait_for("owns orders[0] orders[1] orders[2] orders[3]", 1);
    let before = service.peak_megabytes();
    let load = Load::flood(&cluster, "orders", |number| format!("{number:01000}"));
    service.ready_until("the backlog grows", |ready| ready["lag"].as_u64() > Some(BACKLOG));
    load.stop();
    let after = service.peak_megabytes();
    assert!(after < before + MAX_GROWTH_MEGABYTES, "{before} MB before, {after} MB with a backlog");
    assert_eq!(service.output().matches("owns ").count(), 1, "no rebalance: {}", service.output());
    assert_eq!(service.terminate(), 0);
}
