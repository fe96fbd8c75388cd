//! Handlers that hang, and a header name that is not UTF-8.

use topology_tests::{latin1_header, poll};

use crate::admin;
use crate::process::Service;

pub(crate) fn handlers_that_block_every_thread_are_reported() {
    let cluster = admin::cluster();
    let threads = std::thread::available_parallelism().map_or(4, |cores| cores.get().max(4));
    let partitions = i32::try_from(threads + 2).expect("the count fits");
    admin::create(&cluster, "orders", partitions, &[]);
    let service = Service::start("reader", &cluster, &[("TOPOLOGY_STUCK_AFTER", "1s")]);
    service.wait_ready();
    (0..partitions).for_each(|partition| admin::write(&cluster, "orders", partition, &["block"]));
    service.ready_until("every thread is blocked, and /ready says so", |ready| {
        ready["stuck"].as_array().is_some_and(|stuck| stuck.len() >= threads)
    });
    assert!(service.get("/metrics").is_ok_and(|text| text.contains("topology_consumer_lag")));
    // The records in flight get 10 seconds to finish, and then the process exits anyway.
    assert_eq!(service.terminate(), 0);
}

pub(crate) fn a_header_with_a_non_utf8_name_is_handled_and_forwarded() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 1, &[]);
    latin1_header::write(&cluster.addresses()[&1], "orders", "odd");
    let reader = Service::start("reader", &cluster, &[]);
    reader.wait_for("handled odd at 0[0] caf\u{FFFD}=None trace=Some([49])", 1);
    let copier = Service::start("copier", &cluster, &[]);
    poll::until("the copy has the same header", 60, || {
        if latin1_header::is_in_partition(&cluster.addresses()[&1], "copies", 0) {
            Ok(())
        } else {
            Err(copier.output())
        }
    });
    assert_eq!((reader.terminate(), copier.terminate()), (0, 0));
}
