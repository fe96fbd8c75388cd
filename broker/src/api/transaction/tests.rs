//! Tests the transaction coordinator with requests, in simulated time.

mod simulation;
mod world;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{InitProducerIdRequest, RequestKind, ResponseKind};

use super::state::{Producer, State};
use world::World;

#[test]
fn commit_writes_prepare_commit_then_markers_then_complete_commit() {
    let mut world = World::new();
    let producer = world.init("orders").expect("the producer initializes");
    assert_eq!(producer.epoch, 0);
    world.produce("orders", producer, 0, 0, "a").expect("the partition is added");
    world.produce("orders", producer, 1, 0, "b").expect("the partition is added");
    assert_eq!(world.visible(0), Vec::<String>::new());
    let next = world.end("orders", producer, true).expect("the transaction is open");
    assert_eq!(next, Producer { id: producer.id, epoch: 1 });
    assert_eq!((world.visible(0), world.visible(1)), (vec!["a".to_owned()], vec!["b".to_owned()]));
    let states: Vec<State> = world.history("orders").iter().map(|transaction| transaction.state).collect();
    let expected = [State::Empty, State::Ongoing, State::Ongoing, State::PrepareCommit, State::CompleteCommit];
    assert_eq!(states, expected);
}

#[test]
fn retried_end_txn_returns_the_same_result() {
    let mut world = World::new();
    let producer = world.init("orders").expect("the producer initializes");
    world.produce("orders", producer, 0, 0, "a").expect("the transaction is open");
    let next = world.end("orders", producer, true);
    assert_eq!(world.end("orders", producer, true), next);
    assert_eq!(world.end("orders", producer, false), Err(ResponseError::InvalidTxnState));
    assert_eq!(world.visible(0), ["a"]);
}

#[test]
fn a_new_producer_fences_the_old_one_and_aborts_its_transaction() {
    let mut world = World::new();
    let old = world.init("orders").expect("the producer initializes");
    world.produce("orders", old, 0, 0, "a").expect("the transaction is open");
    assert_eq!(world.init("orders"), Err(ResponseError::ConcurrentTransactions));
    let new = world.init("orders").expect("the old transaction is aborted");
    assert_eq!(new, Producer { id: old.id, epoch: 2 });
    assert_eq!(world.produce("orders", old, 0, 1, "b"), Err(ResponseError::InvalidProducerEpoch));
    assert_eq!(world.end("orders", old, true), Err(ResponseError::ProducerFenced));
    assert_eq!(world.visible(0), Vec::<String>::new());
    assert_eq!(world.stable(0), world.end_offset(0));
}

#[test]
fn timed_out_transaction_is_aborted_with_a_new_epoch() {
    let mut world = World::new();
    let producer = world.init("orders").expect("the producer initializes");
    world.produce("orders", producer, 0, 0, "a").expect("the transaction is open");
    world.pass(world::TIMEOUT_MS);
    assert!(world.stable(0) < world.end_offset(0), "the transaction has not timed out");
    world.pass(10_001);
    assert_eq!(world.stable(0), world.end_offset(0));
    assert_eq!(world.end("orders", producer, true), Err(ResponseError::InvalidTxnState));
    assert_eq!(world.end("orders", producer, false).map(|next| next.epoch), Ok(1));
}

#[test]
fn restart_completes_prepared_transactions_and_keeps_ongoing_ones() {
    let mut world = World::new();
    let decided = world.init("orders").expect("the producer initializes");
    world.produce("orders", decided, 0, 0, "a").expect("the transaction is open");
    let open = world.init("payments").expect("the producer initializes");
    world.produce("payments", open, 1, 0, "b").expect("the transaction is open");
    world.crash_in_end("orders", decided, true, 1);
    assert_eq!(world.visible(0), ["a"]);
    assert_eq!(world.machine.transactions.ids["orders"].state, State::CompleteCommit);
    world.produce("payments", open, 1, 1, "c").expect("the transaction is open");
    world.end("payments", open, true).expect("the transaction is open");
    assert_eq!(world.visible(1), ["b", "c"]);
}

#[test]
fn leaderless_partition_gets_its_marker_once_it_has_a_leader() {
    let mut world = World::new();
    let producer = world.init("orders").expect("the producer initializes");
    world.produce("orders", producer, 0, 0, "a").expect("the transaction is open");
    world.lead(0, -1);
    let next = world.end("orders", producer, true).expect("the commit is prepared");
    assert_eq!(world.machine.transactions.ids["orders"].state, State::PrepareCommit);
    assert_eq!(world.produce("orders", next, 1, 0, "b"), Err(ResponseError::ConcurrentTransactions));
    world.lead(0, 1);
    world.pass(100);
    assert_eq!(world.visible(0), ["a"]);
    assert_eq!(world.machine.transactions.ids["orders"].state, State::CompleteCommit);
}

#[test]
fn other_brokers_return_not_coordinator() {
    let mut world = World::new();
    world.init("orders").expect("the producer initializes");
    let wrong = world.coordinator("orders") % 3 + 1;
    let id = Some(world::transactional("orders"));
    let request = InitProducerIdRequest::default().with_transactional_id(id).with_transaction_timeout_ms(1_000);
    let ResponseKind::InitProducerId(response) = world.call(wrong, 5, RequestKind::InitProducerId(request)) else {
        panic!("wrong response type")
    };
    assert_eq!(response.error_code, ResponseError::NotCoordinator.code());
}

#[test]
fn producer_ids_are_never_reused_even_after_a_restart() {
    let mut world = World::new();
    let first = world.init("a").expect("the producer initializes").id;
    world.restart();
    assert!(world.init("b").expect("the producer initializes").id > first);
}

#[test]
fn unused_transactional_ids_expire() {
    let mut world = World::new();
    let producer = world.init("orders").expect("the producer initializes");
    world.pass(8 * 86_400_000);
    assert_eq!(world.end("orders", producer, false), Err(ResponseError::InvalidProducerIdMapping));
    world.restart();
    assert!(world.machine.transactions.ids.is_empty());
}
