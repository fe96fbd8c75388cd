//! A repartition topic has unlimited retention, so a service reports when it may not delete its processed records.

use broker::{Fault, FaultEffect, RequestFault};
use topology_tests::poll;

use crate::admin;
use crate::counts::BY_CUSTOMER;
use crate::process::Service;

pub(crate) fn a_refused_purge_of_a_repartition_topic_is_reported() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "counts", "rates", BY_CUSTOMER.name()], 1, &[]);
    admin::create_all(
        &cluster,
        &["counters-rates-changelog", "counters-orders-changelog"],
        1,
        &[("cleanup.policy", "compact")],
    );
    admin::write(&cluster, "orders", 0, &["1"]);
    let refusal = FaultEffect::Fail { error: "TOPIC_AUTHORIZATION_FAILED".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("DeleteRecords", refusal))).expect("a fault can be injected");
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let counter = Service::start(
        "counter",
        &cluster,
        &[("TOPOLOGY_STATE_FOLDER", state.path().to_str().expect("the path is UTF-8"))],
    );
    poll::until("the refusal is counted", 90, || {
        let metrics = counter.get("/metrics")?;
        if metrics.contains("topology_purges_failed_total 1") { Ok(()) } else { Err(counter.output()) }
    });
    let names_the_acl = |text: &str| text.contains(BY_CUSTOMER.name()) && text.contains("`Delete`");
    counter.ready_until("the last error names the ACL", |ready| names_the_acl(&ready["last_error"].to_string()));
    assert!(counter.stop().lines().any(|line| line.contains("WARN") && names_the_acl(line)));
}
