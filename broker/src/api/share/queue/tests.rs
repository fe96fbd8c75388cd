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
fn two_members_never_hold_the_same_record() {
    let mut queue = Queue::new(0);
    assert_eq!(queue.acquire(&member("a"), 10, 0..3), [Acquired { first: 0, last: 2, deliveries: 1 }]);
    assert_eq!(queue.acquire(&member("b"), 10, 0..5), [Acquired { first: 3, last: 4, deliveries: 1 }]);
    assert_eq!(queue.acknowledge("b", &[ack(0, 0, &[1])], LIMIT, 99), Err(ResponseError::InvalidRecordState));
}

#[test]
fn the_start_moves_over_what_is_dealt_with() {
    let mut queue = Queue::new(0);
    queue.acquire(&member("a"), 10, 0..4);
    assert_eq!(queue.acknowledge("a", &[ack(1, 2, &[1, 3])], LIMIT, 99), Ok(()));
    assert_eq!(queue.start(), 0);
    assert_eq!(queue.acknowledge("a", &[ack(0, 0, &[1])], LIMIT, 99), Ok(()));
    assert_eq!(queue.start(), 3);
}

#[test]
fn a_released_record_comes_again_until_its_last_delivery() {
    let mut queue = Queue::new(0);
    queue.acquire(&member("a"), 10, 0..1);
    assert_eq!(queue.acknowledge("a", &[ack(0, 0, &[2])], LIMIT, 99), Ok(()));
    assert_eq!(queue.acquire(&member("a"), 10, 0..1), [Acquired { first: 0, last: 0, deliveries: 2 }]);
    assert_eq!(queue.acknowledge("a", &[ack(0, 0, &[2])], LIMIT, 99), Ok(()));
    assert_eq!(queue.start(), 1);
}

#[test]
fn a_hold_ends_with_its_time_or_with_its_members_session_and_counts_as_a_delivery() {
    for ends in [|queue: &mut Queue| queue.expire(10, LIMIT), |queue: &mut Queue| queue.release("a", LIMIT)] {
        let mut queue = Queue::new(0);
        queue.acquire(&member("a"), 10, 0..1);
        assert!(!queue.expire(9, LIMIT));
        assert!(ends(&mut queue));
        assert!(!ends(&mut queue), "it comes back once");
        assert_eq!(queue.acquire(&member("b"), 20, 0..1), [Acquired { first: 0, last: 0, deliveries: 2 }]);
        assert!(queue.release("b", LIMIT));
        assert_eq!(queue.start(), 1, "that was its last delivery");
    }
}

#[test]
fn what_is_withdrawn_was_not_delivered() {
    let mut queue = Queue::new(0);
    let acquired = queue.acquire(&member("a"), 10, 0..3);
    queue.withdraw(&acquired);
    assert_eq!(queue.acquire(&member("b"), 10, 0..3), acquired);
}

#[test]
fn it_comes_back_from_what_is_kept_of_it() {
    let mut queue = Queue::new(5);
    queue.acquire(&member("a"), 10, 5..10);
    assert_eq!(queue.acknowledge("a", &[ack(6, 7, &[1]), ack(8, 8, &[2])], LIMIT, 99), Ok(()));
    let restored = Queue::restored(queue.start(), &queue.state_batches());
    assert_eq!(restored.state_batches(), queue.state_batches());
    assert_eq!((restored.start(), restored.next(100)), (5, Some(5)));
}

#[test]
fn no_more_than_so_many_are_in_flight() {
    let mut queue = Queue::new(0);
    queue.acquire(&member("a"), 10, 0..3);
    assert_eq!(queue.next(3), None);
    assert_eq!(queue.next(4), Some(3));
}

#[test]
fn a_renewed_hold_lasts_longer_and_is_no_delivery() {
    let mut queue = Queue::new(0);
    queue.acquire(&member("a"), 10, 0..2);
    assert_eq!(queue.acknowledge("a", &[ack(0, 1, &[RENEW, 1])], LIMIT, 20), Ok(()));
    assert!(!queue.expire(10, LIMIT));
    assert_eq!(queue.deadline(), Some(20));
    assert!(queue.expire(20, LIMIT));
    assert_eq!(queue.acquire(&member("b"), 30, 0..2), [Acquired { first: 0, last: 0, deliveries: 2 }]);
}

#[test]
fn lag_is_what_is_not_dealt_with() {
    let mut queue = Queue::new(2);
    queue.acquire(&member("a"), 10, 2..6);
    assert_eq!(queue.acknowledge("a", &[ack(3, 4, &[1, 3])], LIMIT, 99), Ok(()));
    assert_eq!((queue.start(), queue.lag(10)), (2, 6));
}
