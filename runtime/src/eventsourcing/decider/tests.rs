//! Tests that the state of an aggregate equals a replay of its events, wherever it was saved and restored.

use std::collections::BTreeMap;

use super::*;
use crate::engine::RawRecord;
use crate::engine::policy::{OnError, Then};
use crate::eventsourcing::event_log::EventReplay;
use crate::processor::Processor;
use crate::record::headers::{CALL, COMMAND, VERSION};
use crate::record::message::Message;
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Long, Utf8};
use crate::schema::topic::Topic;
use crate::service::context::ServiceInfo;
use crate::streams::query::Query;
use crate::streams::state::store::Store;
use crate::streams::sub_topology::{State, SubTopology};
use crate::testing::{Harness, Outcome, message};

const COMMANDS: Topic<Utf8, Long> = Topic::new("commands");
const EVENTS: Topic<Utf8, Long> = Topic::new("events");

/// An amount that makes an account panic.
const UNLUCKY: i64 = 1313;

/// Splits an amount into events that decrease by 40. Its state depends on the order of all its events.
struct Account;

impl Decider for Account {
    type Id = str;
    type State = i64;
    type Command = i64;
    type Event = i64;

    fn decide(_: &str, state: Option<&i64>, amount: &i64) -> Result<Vec<i64>, Rejection> {
        if state.is_some_and(|state| (state + amount) % 5 == 0) {
            return Err("that would be too round".into());
        }
        Ok((1..=*amount).rev().step_by(40).collect())
    }

    fn evolve(state: Option<i64>, amount: &i64) -> i64 {
        assert_ne!(*amount, UNLUCKY, "nobody takes that");
        (state.unwrap_or_default() * 31 + amount) % 1_000_003
    }
}

struct Accounts(Aggregates<Utf8, i64>);

impl State for Accounts {
    fn new() -> Self {
        Self(Aggregates::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("changelog", &mut self.0);
    }

    fn show(&self, query: &mut Query) {
        query.stage("state", &self.0).gives::<Long>(|_, (), account| *account.state());
    }
}

fn processor() -> Processor {
    let execute = |id: &str, amount: &i64, accounts: &mut Accounts, output: &mut Output| {
        let mut events = accounts.0.decide::<Account>(id, amount, output).into_iter();
        events.try_for_each(|(version, event)| output.of_version(version, |output| output.send(&EVENTS, id, &event)))
    };
    let again = |id: &str, event: &i64, accounts: &mut Accounts, output: &mut Output| {
        accounts.0.happen::<Account>(id, event, output)
    };
    let part = SubTopology::new().input(COMMANDS, execute).past(EVENTS, again);
    Processor::new(ServiceInfo { topology: "bank", name: "account" }, "account")
        .part(part)
        .commands(COMMANDS)
        .sink(EVENTS)
}

/// Starts a replay with no accounts.
fn replay() -> Box<dyn EventReplay> {
    processor().streams.past.expect("it has one").begin()
}

fn event(id: &str, amount: i64, headers: Vec<(Vec<u8>, Option<Vec<u8>>)>) -> OwnedRecord {
    OwnedRecord { key: Some(id.into()), value: Some(amount.to_be_bytes().into()), headers, ..OwnedRecord::default() }
}

/// Replays the event of `ada` with this version.
fn happens(replay: &mut dyn EventReplay, version: u64, amount: i64) -> Result<(), String> {
    let event = event("ada", amount, vec![(VERSION.into(), Some(version.to_string().into()))]);
    replay.apply(&RawRecord::from_owned(&event)).map_err(|failure| failure.to_string())
}

/// The bytes of each account in its changelog.
fn stored(replay: &mut dyn EventReplay) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let mut stored = BTreeMap::new();
    replay.each(&mut |_, key, value, _| drop(stored.insert(key.to_vec(), value.to_vec())));
    stored
}

/// A deterministic generator of pseudo-random numbers below a bound.
fn rng(seed: u64) -> impl FnMut(u32) -> u32 {
    let mut rng = fastrand::Rng::with_seed(seed);
    move |sides| rng.u32(..sides)
}

/// The expected events, computed by the decider alone. A command id that has produced events is ignored afterwards.
fn reference(commands: &[Message<String, i64>]) -> Vec<(String, i64)> {
    let (mut states, mut ids, mut events) = (BTreeMap::<&str, i64>::new(), Vec::new(), Vec::new());
    for Message { key, value, headers, .. } in commands {
        let id = headers.get_str(COMMAND).map(|id| (key, id));
        if id.is_some_and(|id| ids.contains(&id)) {
            continue;
        }
        for event in Account::decide(key, states.get(key.as_str()), value).unwrap_or_default() {
            states.insert(key, Account::evolve(states.get(key.as_str()).copied(), &event));
            events.push((key.clone(), event));
            ids.extend(id);
        }
    }
    events
}

#[test]
fn restored_state_equals_a_replay_of_all_events() {
    for seed in 0..100 {
        let mut below = rng(seed);
        let commands = (0..below(90)).map(|_| {
            let id = (below(2) == 0).then(|| (COMMAND.to_owned(), Some(below(20).to_string().into())));
            let command = message(&COMMANDS, format!("account-{}", below(4)), i64::from(below(100)));
            Message { headers: id.into_iter().collect(), ..command }
        });
        let commands: Vec<Message<String, i64>> = commands.collect();
        // Between two sends, the accounts exist only in their changelog.
        let mut harness = Harness::from(processor());
        for together in commands.chunk_by(|_, _| below(8) > 0) {
            assert_eq!(harness.send_messages(&COMMANDS, together), Outcome::Done, "seed {seed}");
        }
        let events = harness.written(&EVENTS);
        let written: Vec<(String, i64)> = events.iter().map(|event| (event.key.clone(), event.value)).collect();
        assert_eq!(written, reference(&commands), "seed {seed}");
        let (mut from_the_beginning, mut from_the_snapshots) = (replay(), replay());
        for Message { key, value, headers, .. } in &events {
            let headers = headers.iter().map(|(name, value)| (name.into(), value.map(<[u8]>::to_vec))).collect();
            from_the_beginning.apply(&RawRecord::from_owned(&event(key, *value, headers))).expect("it is the next one");
        }
        from_the_snapshots.resume(harness.changelogs(), 0);
        assert_eq!(stored(&mut *from_the_snapshots), stored(&mut *from_the_beginning), "seed {seed}");
    }
}

#[test]
fn a_replay_reports_a_version_gap_and_retains_the_earlier_state() {
    let mut replay = replay();
    assert_eq!(happens(&mut *replay, 1, 5), Ok(()));
    let before = stored(&mut *replay);
    let mut refusal = |version, amount| happens(&mut *replay, version, amount).expect_err("it cannot happen");
    assert_eq!(refusal(3, 7), "found event 3 of this aggregate, but event 2 is missing");
    assert_eq!(refusal(9, 7), "found event 9 of this aggregate, but events 2 to 8 are missing");
    assert_eq!(refusal(1, 7), "event 1 of this aggregate is a duplicate: that version was already applied");
    assert!(refusal(2, UNLUCKY).contains("nobody takes that"));
    assert_eq!(stored(&mut *replay), before);
}

#[test]
fn aggregate_state_does_not_grow_with_two_million_events() {
    let mut account = AggregateState::default();
    for command in 0..2_000_000 {
        account.happen::<Account>(&1);
        account.record_command(command);
    }
    let mut bytes = Vec::new();
    account.encode(&mut bytes);
    assert!(account.version == 2_000_000 && bytes.len() < 1300, "{} bytes", bytes.len());
    assert_eq!(AggregateState::decode(&mut Cursor::new(&bytes)), Ok(account.clone()));
    let oldest = 2_000_000 - MAX_RECENT_COMMANDS as u64;
    assert_eq!((account.version_after(oldest - 1), account.version_after(oldest)), (None, Some(oldest + 1)));
}

#[test]
fn a_busy_aggregate_deduplicates_for_the_whole_window_and_across_restarts() {
    const START: i64 = 1_700_000_000_000;
    // The decider rejects some amounts in some states, but never both 1 and 2.
    let command = |key: &str, id: &str, amount: i64, after: i64| {
        let headers = [(COMMAND.to_owned(), Some(id.into()))].into_iter().collect();
        Message { headers, timestamp: Some(START + after), ..message(&COMMANDS, key.to_owned(), amount) }
    };
    let others = |key: &str, after: i64| -> Vec<_> {
        (0..1200).map(|number| command(key, &format!("{after}-{number}"), number % 2 + 1, after)).collect()
    };
    let mut harness = Harness::from(processor());
    let mut payments = 0;
    let mut payments_after = |commands: &[Message<String, i64>]| {
        assert_eq!(harness.send_messages(&COMMANDS, commands), Outcome::Done);
        let events = harness.written(&EVENTS);
        payments += events.iter().filter(|event| event.headers.get_str(COMMAND) == Some("payment")).count();
        payments
    };
    let payment = |key: &str, after: i64| [1, 2].map(|amount| command(key, "payment", amount, after));
    assert_eq!(payments_after(&[&payment("shop", 0)[..], &others("shop", 1), &payment("shop", 2)].concat()), 1);
    assert_eq!(payments_after(&others("shop", deduplication::WINDOW)), 1);
    assert_eq!(payments_after(&payment("shop", deduplication::WINDOW)), 1, "the ids are restored from the changelog");
    let of_another = [&others("bar", deduplication::WINDOW)[..], &payment("bar", deduplication::WINDOW)].concat();
    assert_eq!(payments_after(&of_another), 2, "an id belongs to one aggregate");
    assert_eq!(payments_after(&others("shop", 2 * deduplication::WINDOW)), 2);
    assert_eq!(payments_after(&payment("shop", 3)), 2, "later timestamps of other commands expire nothing at once");
}

/// An attempt of the command `payment`. The amount differs between attempts only to select their outcomes.
fn attempt(call: &str, amount: i64) -> Message<String, i64> {
    let headers = [(COMMAND, "payment"), (CALL, call)].map(|(name, value)| (name.to_owned(), Some(value.into())));
    Message { headers: headers.into_iter().collect(), ..message(&COMMANDS, "ada".to_owned(), amount) }
}

#[test]
fn an_answer_without_events_fences_earlier_attempts() {
    // In the state 1, these amounts are rejected, accepted without events, and fail.
    for amount in [4, 0, UNLUCKY] {
        // A resend with the token, a retry of the last answered record, and an attempt of 0.2.0.
        for decided in ["15:13", "13:11", "15"] {
            let mut harness = Harness::from(processor().on_error(OnError { then: Then::Skip, ..OnError::default() }));
            let mut events_of = |command| {
                harness.send_messages(&COMMANDS, &[command]);
                harness.written(&EVENTS).len()
            };
            assert_eq!(events_of(message(&COMMANDS, "ada".to_owned(), 1)), 1);
            for (call, amount) in [("11:0", amount), ("12:0", 1), ("13:11", amount), ("14:11", 1), ("10:0", 1)] {
                assert_eq!(events_of(attempt(call, amount)), 0, "{call} with {amount}");
            }
            assert_eq!(events_of(attempt(decided, 1)), 1, "{decided} after {amount}");
            assert_eq!(events_of(attempt("16:13", 1)), 0, "the command has taken effect");
        }
    }
}
