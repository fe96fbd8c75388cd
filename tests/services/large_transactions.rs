//! The larger transactions in which an exactly-once service writes a backlog to distant brokers.

use std::collections::BTreeMap;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use runtime::format::{Long, Nothing, Utf8};
use runtime::{Processor, ServiceInfo, Topic};
use topology_tests::network::{Delays, Network};
use topology_tests::poll;

use crate::admin::{self, Servers as _};
use crate::exactly_once::assert_exactly_once;
use crate::fleet::SHORT_SESSION;
use crate::process::Service;

const BLOCKS: Topic<Nothing, Utf8> = Topic::new("blocks");
const NUMBERS: Topic<Utf8, Long> = Topic::new("numbers");
const GROUP: &str = "expanders";
const PARTITIONS: i32 = 3;
const NUMBERS_PER_BLOCK: i64 = 1000;
const BLOCKS_PER_ROUND: i64 = 50;
const GROWN: &str = "up to 60 MiB of output";
const REPLACED: &str = "is replaced";
const SHRUNK: &str = "up to 20 MiB of output";

/// For the input `a 2`, writes the third block of numbers with the key `a`.
pub(crate) fn expander(info: ServiceInfo) -> Processor {
    Processor::new(info, GROUP)
        .exactly_once()
        .source(BLOCKS, |record, output| {
            let (key, block) = record.value.split_once(' ').expect("the value has two words");
            let first = block.parse::<i64>().expect("the block is a number") * NUMBERS_PER_BLOCK;
            let key = key.to_owned();
            (first..first + NUMBERS_PER_BLOCK).try_for_each(|number| output.send(&NUMBERS, &key, &number))
        })
        .sink(NUMBERS)
}

struct System {
    cluster: Cluster,
    network: Network,
    /// The number of blocks in each partition.
    blocks: i64,
}

impl System {
    fn new() -> Self {
        let cluster = admin::cluster_with(&[("group.min.session.timeout.ms", "1000")]);
        admin::create_all(&cluster, &[BLOCKS.name(), NUMBERS.name()], PARTITIONS, &[]);
        Self { cluster, network: Network::new(Delays::round_trip_ms(40)), blocks: 0 }
    }

    fn start(&self, variables: &[(&str, &str)]) -> Service {
        let own = [("TOPOLOGY_LOG", "info,transactions=debug"), ("TOPOLOGY_INSTANCE", "0")];
        let variables = [&own, &SHORT_SESSION[..], variables].concat();
        Service::start("expander", &self.network.kafka(&self.cluster.servers()), &variables)
    }

    fn write_round(&mut self) {
        let blocks = self.blocks..self.blocks + BLOCKS_PER_ROUND;
        for partition in 0..PARTITIONS {
            let values: Vec<String> = blocks.clone().map(|block| format!("{partition} {block}")).collect();
            admin::write(&self.cluster, BLOCKS.name(), partition, &values);
        }
        self.blocks = blocks.end;
    }

    fn process_round(&mut self) {
        self.write_round();
        admin::wait_caught_up(&self.cluster, GROUP, BLOCKS.name());
    }

    fn process_until_grown(&mut self, service: &Service) {
        poll::until("the transactions grow", 120, || {
            self.process_round();
            let output = service.output();
            if output.contains(GROWN) { Ok(()) } else { Err(output) }
        });
    }

    fn disturb_next(&self, api: &str, effect: FaultEffect) {
        let fault = RequestFault { times: Some(1), ..RequestFault::api(api, effect) };
        self.cluster.inject(Fault::Requests(fault)).expect("a fault can be injected");
    }

    /// The size of the output, including uncommitted records.
    fn written(&self) -> i64 {
        (0..PARTITIONS).map(|partition| admin::end_offset(&self.cluster, NUMBERS.name(), partition)).sum()
    }

    fn assert_each_number_once_and_in_order(&self) {
        let mut counts = BTreeMap::<_, i64>::new();
        for (key, value) in admin::committed_pairs(&self.cluster, NUMBERS.name()) {
            let count = counts.entry(key).or_default();
            assert_eq!(value, count.to_be_bytes());
            *count += 1;
        }
        assert_eq!(counts.into_values().collect::<Vec<_>>(), [self.blocks * NUMBERS_PER_BLOCK; PARTITIONS as usize]);
    }
}

pub(crate) fn a_fenced_client_a_kill_and_slow_brokers_lose_nothing() {
    let mut system = System::new();
    let service = system.start(&[]);
    system.process_until_grown(&service);
    system.disturb_next("AddPartitionsToTxn", FaultEffect::Fail { error: "PRODUCER_FENCED".to_owned() });
    system.process_round();
    service.wait_for(REPLACED, 1);

    let committed = system.written();
    system.write_round();
    poll::until("a part of the round is written", 60, || {
        if system.written() > committed + 10_000 { Ok(()) } else { Err(service.output()) }
    });
    service.kill();

    let service = system.start(&[]);
    service.wait_for("owns blocks", 1);
    system.disturb_next("AddPartitionsToTxn", FaultEffect::Fail { error: "PRODUCER_FENCED".to_owned() });
    system.process_until_grown(&service);
    service.wait_for(REPLACED, 1);
    system.disturb_next("EndTxn", FaultEffect::Delay { millis: 2500 });
    system.process_round();
    service.wait_for(SHRUNK, 1);
    system.assert_each_number_once_and_in_order();
}

/// Aborts collect 30 records in one transaction. Writing them then takes 24 s. The timeout is 8 s, and the broker
/// checks it every 10 s.
pub(crate) fn a_transaction_that_would_time_out_is_repeated_in_parts() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 30, &[]);
    admin::create(&cluster, "copies", 1, &[]);
    let orders: Vec<String> = (0..30).map(|number| format!("order-{number}")).collect();
    for (partition, order) in (0..).zip(&orders) {
        admin::write(&cluster, "orders", partition, &[order]);
    }
    let refusal = FaultEffect::Fail { error: "ILLEGAL_GENERATION".to_owned() };
    let refusal = RequestFault { times: Some(6), ..RequestFault::api("TxnOffsetCommit", refusal) };
    cluster.inject(Fault::Requests(refusal)).expect("a fault can be injected");
    let variables = [
        ("TOPOLOGY_KAFKA_BATCH_NUM_MESSAGES", "1"),
        ("TOPOLOGY_KAFKA_QUEUE_BUFFERING_MAX_MESSAGES", "2"),
        ("TOPOLOGY_KAFKA_TRANSACTION_TIMEOUT_MS", "8000"),
    ];
    let copier = Service::start("copier once", &cluster, &variables);
    copier.wait_for("a transaction was aborted", 5);
    let delay = RequestFault::api("Produce", FaultEffect::Delay { millis: 800 });
    cluster.inject(Fault::Requests(delay)).expect("a fault can be injected");
    poll::until("the orders are copied", 90, || {
        admin::check_caught_up(&cluster, "copiers", "orders").map_err(|_| copier.output())
    });
    assert_exactly_once(&cluster, "copies", &orders);
}

pub(crate) fn a_configured_timeout_keeps_transactions_small() {
    let mut system = System::new();
    let service = system.start(&[("TOPOLOGY_KAFKA_TRANSACTION_TIMEOUT_MS", "30000")]);
    system.process_round();
    system.process_round();
    let output = service.stop();
    assert!(!output.contains(GROWN), "{output}");
    system.assert_each_number_once_and_in_order();
}
