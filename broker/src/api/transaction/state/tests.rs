//! Tests Kafka's transition table for `EndTxn`, and the epochs of `InitProducerId`.

use super::*;

const NOW: Timestamp = 5_000;

fn transaction_in(state: State, epoch: i16) -> Transaction {
    let mut transaction = Transaction::new(7, 60_000, 1_000);
    (transaction.state, transaction.producer.epoch) = (state, epoch);
    transaction
}

fn no_id() -> Result<i64, ResponseError> {
    Err(ResponseError::UnknownServerError)
}

fn end(transaction: &Transaction, epoch: i16, commit: bool, bumps: bool) -> Result<Option<i16>, ResponseError> {
    let end_request = EndRequest { producer: Producer { id: 7, epoch }, commit, bumps };
    transaction.end(end_request, NOW, no_id).map(|end| match end {
        End::Done => None,
        End::Prepared(next) => Some(next.producer.epoch),
    })
}

#[test]
fn transaction_version_2_detects_a_retry_by_its_epoch() {
    let (fenced, invalid) = (Err(ResponseError::ProducerFenced), Err(ResponseError::InvalidTxnState));
    let table = [
        (State::Empty, [fenced, Ok(Some(6)), fenced, invalid]),
        (State::CompleteAbort, [Ok(None), Ok(Some(6)), invalid, invalid]),
        (State::CompleteCommit, [invalid, Ok(Some(6)), Ok(None), invalid]),
        (State::Ongoing, [fenced, Ok(Some(6)), fenced, Ok(Some(6))]),
        (State::PrepareCommit, [invalid, fenced, Err(ResponseError::ConcurrentTransactions), fenced]),
    ];
    for (state, expected) in table {
        let transaction = transaction_in(state, 5);
        let requested = [(4, false), (5, false), (4, true), (5, true)];
        assert_eq!(requested.map(|(epoch, commit)| end(&transaction, epoch, commit, true)), expected, "{state:?}");
    }
}

#[test]
fn older_transaction_versions_detect_a_retry_by_the_state() {
    assert_eq!(end(&transaction_in(State::Ongoing, 5), 5, true, false), Ok(Some(5)));
    assert_eq!(end(&transaction_in(State::CompleteCommit, 5), 5, true, false), Ok(None));
    assert_eq!(end(&transaction_in(State::CompleteCommit, 5), 5, false, false), Err(ResponseError::InvalidTxnState));
    assert_eq!(end(&transaction_in(State::Empty, 5), 5, false, false), Err(ResponseError::InvalidTxnState));
    assert_eq!(end(&transaction_in(State::Ongoing, 5), 4, true, false), Err(ResponseError::ProducerFenced));
}

#[test]
fn epoch_exhaustion_rotates_the_producer_id_and_a_retry_returns_it() {
    let open = transaction_in(State::Ongoing, i16::MAX - 1);
    let end_request = EndRequest { producer: open.producer, commit: true, bumps: true };
    let Ok(End::Prepared(prepared)) = open.end(end_request, NOW, || Ok(90)) else {
        panic!("the transaction was not prepared")
    };
    assert_eq!(prepared.producer, Producer { id: 7, epoch: i16::MAX });
    let complete = prepared.complete(NOW);
    assert_eq!(complete.producer, Producer { id: 90, epoch: 0 });
    assert_eq!(complete.end(end_request, NOW, no_id), Ok(End::Done));
}

#[test]
fn init_bumps_the_epoch_and_is_idempotent_on_retry() {
    let inactive = transaction_in(State::CompleteCommit, 5);
    assert_eq!(inactive.init(None, 1, NOW, no_id).map(|next| next.producer.epoch), Ok(6));
    let expected = Some(Producer { id: 7, epoch: 5 });
    let bumped = inactive.init(expected, 1, NOW, no_id).expect("the epoch is current");
    assert_eq!((bumped.producer.epoch, bumped.last_epoch), (6, 5));
    assert_eq!(bumped.init(expected, 1, NOW, no_id).map(|next| next.producer.epoch), Ok(6));
    let stale = Some(Producer { id: 7, epoch: 4 });
    assert_eq!(bumped.init(stale, 1, NOW, no_id), Err(ResponseError::ProducerFenced));
}

#[test]
fn init_after_the_last_epoch_rotates_the_producer_id() {
    let inactive = transaction_in(State::CompleteCommit, i16::MAX - 1);
    let next = inactive.init(None, 1, NOW, || Ok(90)).expect("a producer id is available");
    assert_eq!((next.producer, next.previous_id), (Producer { id: 90, epoch: 0 }, 7));
    assert!(next.expects(Producer { id: 7, epoch: i16::MAX - 1 }));
    assert!(!next.expects(Producer { id: 7, epoch: 3 }));
}

#[test]
fn fencing_bumps_the_epoch_once_in_every_version() {
    let open = transaction_in(State::Ongoing, 5);
    assert_eq!(open.fence(true, NOW, no_id).map(|next| next.producer.epoch), Ok(6));
    assert_eq!(open.fence(false, NOW, no_id).map(|next| next.producer.epoch), Ok(6));
}
