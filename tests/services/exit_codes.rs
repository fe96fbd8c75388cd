//! A service that cannot work exits with code 1 and reports the cause. A static member restarts without a rebalance.

use broker::{Fault, Mishap, RequestFault};

use crate::admin;
use crate::fixtures::WRITE;
use crate::process::Service;

pub(crate) fn a_setting_that_is_not_understood_ends_a_service() {
    let cluster = admin::cluster();
    let wrong = [("TOPOLOGY_LOG", "inf"), ("TOPOLOGY_LOGS", "info"), ("TOPOLOGY_KAFKA_LINGER_MS", "soon")];
    let mut service = Service::start("reader", &cluster, &wrong);
    assert_eq!(service.wait_end(), 1);
    for expected in ["off, error, warn, info, debug or trace", "did you mean `TOPOLOGY_LOG`?", "linger.ms"] {
        assert!(service.said().contains(expected), "{expected}: {}", service.said());
    }
}

pub(crate) fn a_reader_that_was_fenced_ends() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    let same = [("TOPOLOGY_KAFKA_GROUP_INSTANCE_ID", "one")];
    let mut first = Service::start("reader", &cluster, &same);
    first.wait_for("owns orders[0]", 1);
    let second = Service::start("reader", &cluster, &same);
    assert_eq!(first.wait_end(), 1);
    assert!(first.said().contains("the Kafka client reported a fatal error"), "{}", first.said());
    second.wait_for("owns orders[0]", 1);
    assert_eq!(second.end(), 0);
}

pub(crate) fn a_writer_that_the_cluster_rejects_for_good_ends() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    // A broker returns this error to a client that has no `Write` ACL on any topic.
    let refused = Mishap::Fail { error: "CLUSTER_AUTHORIZATION_FAILED".to_owned() };
    cluster.inject(Fault::Requests(RequestFault::api("InitProducerId", refused))).expect("a fault can be injected");
    let mut service = Service::start("writer", &cluster, &[(WRITE, "1:10")]);
    assert_eq!(service.wait_end(), 1);
    assert!(service.said().contains("the Kafka client reported a fatal error"), "{}", service.said());
}

/// The other member sees no rebalance, and no record is handled twice.
pub(crate) fn an_instance_that_is_back_in_time_has_its_partitions_again() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 2, &[]);
    let start = |instance| {
        Service::start("reader", &cluster, &[("TOPOLOGY_REJOIN_WITHIN", "1m"), ("TOPOLOGY_INSTANCE", instance)])
    };
    let stays = start("0");
    stays.wait_for("owns orders[0] orders[1]", 1);
    let goes = start("1");
    goes.wait_for("owns orders[", 1);
    let (partition, moves) =
        (i32::from(goes.said().contains("owns orders[1]")), stays.said().matches(" owns ").count());
    assert_eq!(goes.end(), 0);
    admin::write(&cluster, "orders", partition, &["meanwhile"]);
    let back = start("1");
    back.wait_for("handled meanwhile", 1);
    let said = stays.said();
    assert!(
        !said.contains("meanwhile")
            && !said.split(" owns ").skip(moves + 1).any(|owned| owned.starts_with("orders[0] orders[1]")),
        "{said}"
    );
}
