//! Tests acquisitions, acknowledgements and limits in one share partition.

use super::*;

const LIMIT: i16 = 2;

fn member(name: &str) -> Arc<str> {
    Arc::from(name)
}

fn ack(first: i64, last: i64, kinds: &[i8]) -> AckBatch {
    AckBatch { first, last, kinds: kinds.to_vec() }
}

#[test]
fn two_members_never_acquire_the_same_record() {
    let mut queue = Queue::new(0);
    assert_eq!(queue.acquire(&member("a"), 10, 0..3), [Acquired { first: 0, last: 2, deliveries: 1 }]);
    assert_eq!(queue.acquire(&member("b"), 10, 0..5), [Acquired { first: 3, last: 4, deliveries: 1 }]);
    assert_eq!(queue.acknowledge("b", &[ack(0, 0, &[1])], LIMIT, 99), Err(ResponseError::InvalidRecordState));
}

#[test]
fn start_offset_advances_over_finished_records() {
    let mut queue = Queue::new(0);
    queue.acquire(&member("a"), 10, 0..4);
    assert_eq!(queue.acknowledge("a", &[ack(1, 2, &[1, 3])], LIMIT, 99), Ok(()));
    assert_eq!(queue.start(), 0);
    assert_eq!(queue.acknowledge("a", &[ack(0, 0, &[1])], LIMIT, 99), Ok(()));
    assert_eq!(queue.start(), 3);
}

#[test]
fn released_record_is_redelivered_up_to_the_delivery_limit() {
    let mut queue = Queue::new(0);
    queue.acquire(&member("a"), 10, 0..1);
    assert_eq!(queue.acknowledge("a", &[ack(0, 0, &[2])], LIMIT, 99), Ok(()));
    assert_eq!(queue.acquire(&member("a"), 10, 0..1), [Acquired { first: 0, last: 0, deliveries: 2 }]);
    assert_eq!(queue.acknowledge("a", &[ack(0, 0, &[2])], LIMIT, 99), Ok(()));
    assert_eq!(queue.start(), 1);
}

#[test]
fn lock_released_by_timeout_or_session_close_counts_as_a_delivery() {
    for ends in [|queue: &mut Queue| queue.expire(10, LIMIT), |queue: &mut Queue| queue.release("a", LIMIT)] {
        let mut queue = Queue::new(0);
        queue.acquire(&member("a"), 10, 0..1);
        assert!(!queue.expire(9, LIMIT));
        assert!(ends(&mut queue));
        assert!(!ends(&mut queue), "the record is released only once");
        assert_eq!(queue.acquire(&member("b"), 20, 0..1), [Acquired { first: 0, last: 0, deliveries: 2 }]);
        assert!(queue.release("b", LIMIT));
        assert_eq!(queue.start(), 1, "the delivery limit is reached");
    }
}

#[test]
fn withdrawn_records_do_not_count_as_delivered() {
    let mut queue = Queue::new(0);
    let acquired = queue.acquire(&member("a"), 10, 0..3);
    queue.withdraw(&acquired);
    assert_eq!(queue.acquire(&member("b"), 10, 0..3), acquired);
}

#[test]
fn queue_is_restored_from_its_persisted_state() {
    let mut queue = Queue::new(5);
    queue.acquire(&member("a"), 10, 5..10);
    assert_eq!(queue.acknowledge("a", &[ack(6, 7, &[1]), ack(8, 8, &[2])], LIMIT, 99), Ok(()));
    let restored = Queue::restored(queue.start(), &queue.state_batches());
    assert_eq!(restored.state_batches(), queue.state_batches());
    assert_eq!((restored.start(), restored.next(100)), (5, Some(5)));
}

#[test]
fn in_flight_records_are_limited() {
    let mut queue = Queue::new(0);
    queue.acquire(&member("a"), 10, 0..3);
    assert_eq!(queue.next(3), None);
    assert_eq!(queue.next(4), Some(3));
}

#[test]
fn renewal_extends_the_lock_without_counting_as_a_delivery() {
    let mut queue = Queue::new(0);
    queue.acquire(&member("a"), 10, 0..2);
    assert_eq!(queue.acknowledge("a", &[ack(0, 1, &[RENEW, 1])], LIMIT, 20), Ok(()));
    assert!(!queue.expire(10, LIMIT));
    assert_eq!(queue.deadline(), Some(20));
    assert!(queue.expire(20, LIMIT));
    assert_eq!(queue.acquire(&member("b"), 30, 0..2), [Acquired { first: 0, last: 0, deliveries: 2 }]);
}

#[test]
fn lag_counts_unfinished_records() {
    let mut queue = Queue::new(2);
    queue.acquire(&member("a"), 10, 2..6);
    assert_eq!(queue.acknowledge("a", &[ack(3, 4, &[1, 3])], LIMIT, 99), Ok(()));
    assert_eq!((queue.start(), queue.lag(10)), (2, 6));
}
