//! A service that cannot work exits with code 1 and reports the cause. A static member restarts without a rebalance.

use broker::{Fault, FaultEffect, RequestFault};

use crate::admin;
use crate::fixtures::WRITE;
use crate::process::Service;

pub(crate) fn invalid_settings_stop_a_service() {
    let cluster = admin::cluster();
    let invalid = [("TOPOLOGY_LOG", "inf"), ("TOPOLOGY_LOGS", "info"), ("TOPOLOGY_KAFKA_LINGER_MS", "soon")];
    let mut service = Service::start("reader", &cluster, &invalid);
    assert_eq!(service.wait_exit(), 1);
    for expected in ["off, error, warn, info, debug or trace", "did you mean `TOPOLOGY_LOG`?", "linger.ms"] {
        assert!(service.output().contains(expected), "{expected}: {}", service.output());
    }
}

pub(crate) fn a_fenced_consumer_exits() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    let same = [("TOPOLOGY_KAFKA_GROUP_INSTANCE_ID", "one")];
    let mut first = Service::start("reader", &cluster, &same);
    first.wait_for("owns orders[0]", 1);
    let second = Service::start("reader", &cluster, &same);
    assert_eq!(first.wait_exit(), 1);
    assert!(first.output().contains("the Kafka client reported a fatal error"), "{}", first.output());
    second.wait_for("owns orders[0]", 1);
    assert_eq!(second.terminate(), 0);
}

pub(crate) fn a_producer_exits_on_a_fatal_authorization_error() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    // A broker returns this error to a client that has no `Write` ACL on any topic.
    let refused = FaultEffect::Fail { error: "CLUSTER_AUTHORIZATION_FAILED".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("InitProducerId", refused))).expect("a fault can be injected");
    let mut service = Service::start("writer", &cluster, &[(WRITE, "1:10")]);
    assert_eq!(service.wait_exit(), 1);
    assert!(service.output().contains("the Kafka client reported a fatal error"), "{}", service.output());
}

/// The other member sees no rebalance, and no record is handled twice.
pub(crate) fn a_static_member_that_rejoins_in_time_retains_its_partitions() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 2, &[]);
    let start = |instance| {
        Service::start("reader", &cluster, &[("TOPOLOGY_REJOIN_WITHIN", "1m"), ("TOPOLOGY_INSTANCE", instance)])
    };
    let staying = start("0");
    staying.wait_for("owns orders[0] orders[1]", 1);
    let leaving = start("1");
    leaving.wait_for("owns orders[", 1);
    let (partition, assignments) =
        (i32::from(leaving.output().contains("owns orders[1]")), staying.output().matches(" owns ").count());
    assert_eq!(leaving.terminate(), 0);
    admin::write(&cluster, "orders", partition, &["meanwhile"]);
    let rejoined = start("1");
    rejoined.wait_for("handled meanwhile", 1);
    let log = staying.output();
    assert!(
        !log.contains("meanwhile")
            && !log.split(" owns ").skip(assignments + 1).any(|owned| owned.starts_with("orders[0] orders[1]")),
        "{log}"
    );
}
