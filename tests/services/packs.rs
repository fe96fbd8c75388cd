//! Packs in a repartition topic: a record fails alone, and a corrupt pack loses nothing silently.

use rdkafka::message::{Headers as _, Message as _, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::poll;

use crate::admin;
use crate::counts::{self, BY_CUSTOMER, DEAD_LETTERS, POISON};
use crate::process::Service;

const ORDERS: usize = 2000;
const POISON_AT: usize = 700;

pub(crate) fn a_poison_record_in_a_pack_fails_alone() {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "counts", "rates", BY_CUSTOMER.name(), DEAD_LETTERS], 1, &[]);
    let changelogs = ["counters-rates-changelog", "counters-orders-changelog"];
    admin::create_all(&cluster, &changelogs, 1, &[("cleanup.policy", "compact")]);
    counts::write_rates(&cluster);
    let mut orders: Vec<String> = (0..ORDERS).map(|number| number.to_string()).collect();
    orders.insert(POISON_AT, POISON.to_owned());
    // This order is too large for a pack.
    orders[POISON_AT + 100].insert_str(0, &"0".repeat(40_000));
    admin::write(&cluster, "orders", 0, &orders);
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    let environment = [("TOPOLOGY_STATE_DIR", state.path().to_str().expect("the path is UTF-8"))];

    // The second start fails at the same record, and must keep the progress within the pack.
    for _ in 0..2 {
        let mut stopping = Service::start("counter", &cluster, &environment);
        assert_eq!(stopping.wait_exit(), 1);
        assert!(stopping.output().contains("the other records of a pack"), "{}", stopping.output());
        assert_eq!(counts::emitted_counts(&cluster).len(), POISON_AT);
    }
    let mut service = Service::start("counter with dead letters", &cluster, &environment);
    let emitted = poll::until("all other orders are counted", 60, || {
        Some(counts::emitted_counts(&cluster)).filter(|all| all.len() >= ORDERS).ok_or_else(|| service.output())
    });
    counts::assert_exact(&emitted, ORDERS);
    assert_eq!(admin::committed_values(&cluster, DEAD_LETTERS), [POISON]);

    // Earlier releases cannot restore this version, so they never dead-letter a whole pack.
    let state_records = admin::committed_pairs(&cluster, changelogs[1]);
    let checkpoint = state_records.iter().rfind(|(key, _)| key == b"\xff\xfftopology-checkpoint");
    assert_eq!(checkpoint.map(|(_, value)| value[0]), Some(3));

    let written = admin::committed_messages(&cluster, BY_CUSTOMER.name());
    let pack = written.iter().find(|record| record.key().is_none()).expect("the topic has a pack");
    write_truncated(&admin::client(&cluster, &[]), pack);
    assert_eq!(service.wait_exit(), 1);
    assert!(service.output().contains("a truncated or corrupt pack of "), "{}", service.output());
    assert_eq!(admin::committed_values(&cluster, DEAD_LETTERS), [POISON]);
    counts::assert_exact(&counts::emitted_counts(&cluster), ORDERS);
}

fn write_truncated(producer: &BaseProducer, pack: &OwnedMessage) {
    let (value, headers) = pack.payload().zip(pack.headers()).expect("a pack has a value and headers");
    assert_eq!(headers.get(0).key, "topology-pack");
    let record = BaseRecord::<(), [u8]>::to(pack.topic()).payload(&value[..value.len() / 2]).headers(headers.clone());
    producer.send(record).expect("the queue has room");
    producer.flush(std::time::Duration::from_secs(30)).expect("the record is written");
}
