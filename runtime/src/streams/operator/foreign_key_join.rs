//! Joins of tables where a row on the left names the key of the one on the right.
//!
//! The two rows are in different partitions, so they write to each other. A row on the left asks the one that it names, which
//! remembers who refers to it, and answers now and whenever it changes. An answer says which version of the row on the left has
//! asked: if that has changed since, the answer comes too late and says nothing.
//!
//! Stages that put the name of its customer to each order. The first and the last share the state of the orders, the others
//! that of the customers:
//!
//! ```
//! use topology_runtime::format::{Nullable, Plain, Utf8};
//! use topology_runtime::stream::references::{Answer, Question, References, ask};
//! use topology_runtime::stream::{Join, Table};
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const QUESTIONS: Topic<Utf8, Plain<Question>> = Topic::new("orders-customers-questions");
//! const ANSWERS: Topic<Utf8, Plain<Answer<String>>> = Topic::new("orders-customers-answers");
//! const NAMED: Topic<Utf8, Nullable<Utf8>> = Topic::new("named-orders");
//!
//! struct Orders {
//!     orders: Table<Utf8, String>,
//! }
//!
//! struct Customers {
//!     customers: Table<Utf8, String>,
//!     orders: References<Utf8, Utf8>,
//! }
//!
//! fn order(key: &str, event: &Option<String>, state: &mut Orders, output: &mut Output) -> Result<(), HandlerError> {
//!     let change = state.orders.change(key, output.time(), event.clone());
//!     let customer = |order: &String| order.split_once(' ').map(|(customer, _)| customer.to_owned());
//!     for (customer, question) in ask::<Utf8, _, _>(key, &change, Join::Inner, customer) {
//!         output.send(&QUESTIONS, &customer, &question)?;
//!     }
//!     // Nobody answers for an order that names no customer, or that is gone.
//!     if change.new.as_ref().and_then(customer).is_none() { output.send(&NAMED, key, &None) } else { Ok(()) }
//! }
//!
//! fn question(key: &str, event: &Question, state: &mut Customers, output: &mut Output) -> Result<(), HandlerError> {
//!     let Some((order, answer, time)) = state.orders.ask(key, event, output.time(), state.customers.row(key)) else {
//!         return Ok(());
//!     };
//!     output.at(time, |output| output.send(&ANSWERS, &order, &answer))
//! }
//!
//! fn customer(key: &str, event: &Option<String>, state: &mut Customers, output: &mut Output) -> Result<(), HandlerError> {
//!     state.customers.change(key, output.time(), event.clone());
//!     for (order, answer) in state.orders.answers(key, event.as_ref()) {
//!         output.send(&ANSWERS, &order, &answer)?;
//!     }
//!     Ok(())
//! }
//!
//! fn answer(key: &str, event: &Answer<String>, state: &mut Orders, output: &mut Output) -> Result<(), HandlerError> {
//!     let Some(order) = state.orders.get(key).filter(|order| event.is_for(*order)) else { return Ok(()) };
//!     output.send(&NAMED, key, &event.row.as_ref().map(|customer| format!("{order}, {customer}")))
//! }
//! # let _ = (order, question, customer, answer);
//! ```

use std::collections::BTreeSet;
use std::fmt;
use std::hash::Hasher as _;
use std::marker::PhantomData;
use std::ops::Bound;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::aggregate::Fnv;
use super::change::Change;
use super::stream_join::Join;
use super::table::written;
use crate::streams::state::key::Key;
use crate::streams::state::key_value::KeyValueStore;
use crate::streams::state::store::{ChangeSink, IncompatibleState, StateFingerprint, Store};

/// What a row on the left has to say to the one that it refers to, or did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// The key of the row on the left, as state has it.
    by: Vec<u8>,
    /// Its version; none if it no longer refers to the other.
    version: Option<u64>,
    /// Whether it must know if there is no row on the right.
    must_know: bool,
}

/// What the row on the right says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscriptionResponse<V> {
    /// The version of the row on the left that has asked.
    version: u64,
    /// The row on the right, if there is one.
    pub row: Option<V>,
}

/// What a change on the left leads to: a question for each row on the right that it concerns, by its key. `to` says which one a
/// row refers to, if any.
pub fn ask<K: Key, V: Encode, F: PartialEq>(
    key: &K::Borrowed,
    change: &Change<V>,
    join: Join,
    to: impl Fn(&V) -> Option<F>,
) -> impl Iterator<Item = (F, Subscription)> {
    let (from, to) = (change.old.as_ref().and_then(&to), change.new.as_ref().and_then(&to));
    let has_moved = from.is_some() && from != to;
    // Where there was no result, none has to be taken back.
    let must_know = from.is_some() || join != Join::Inner;
    let version = change.new.as_ref().map(version);
    let mut by = Vec::new();
    K::write(key, &mut by);
    let gone = from.filter(|_| has_moved).map(|from| {
        let question = Subscription { by: by.clone(), version: None, must_know: false };
        (from, question)
    });
    gone.into_iter().chain(to.map(|to| (to, Subscription { by, version, must_know })))
}

/// Tells versions of a row apart, and is the same in every process.
fn version(row: &impl Encode) -> u64 {
    let (mut bytes, mut hasher) = (Vec::new(), Fnv::default());
    row.encode(&mut bytes);
    hasher.write(&bytes);
    hasher.finish()
}

impl Subscription {
    /// Whether the row on the left refers to the row that it asks, and does not just end its subscription.
    pub fn subscribes(&self) -> bool {
        self.version.is_some()
    }
}

impl<V> SubscriptionResponse<V> {
    /// Whether it is the answer to this version of the row on the left.
    pub fn is_for(&self, row: &impl Encode) -> bool {
        self.version == version(row)
    }
}

/// Which rows on the left refer to a row on the right.
pub struct ForeignKeyIndex<F, K> {
    /// The version of each that refers, by both keys.
    slots: KeyValueStore<u64>,
    /// The keys of `slots` in order, and those that the record in work has removed.
    order: BTreeSet<Box<[u8]>>,
    /// Those that the record in work has changed.
    touched: Vec<Box<[u8]>>,
    form: StateFingerprint,
    key: Vec<u8>,
    value: Vec<u8>,
    keys: PhantomData<fn() -> (F, K)>,
}

impl<F: Key, K: Key> ForeignKeyIndex<F, K> {
    /// An empty store. `form` differs between keys that mean different things.
    pub fn new(form: u32) -> Self {
        Self {
            slots: KeyValueStore::default(),
            order: BTreeSet::new(),
            touched: Vec::new(),
            form: StateFingerprint(form),
            key: Vec::new(),
            value: Vec::new(),
            keys: PhantomData,
        }
    }

    /// Remembers who asks, and gives the answer with its time, and the key that it is for. `row` is the one on the right.
    pub fn ask<V: Clone>(
        &mut self,
        key: &F::Borrowed,
        question: &Subscription,
        time: i64,
        row: Option<(&V, i64)>,
    ) -> Option<(K::Value, SubscriptionResponse<V>, i64)> {
        self.begin(key);
        self.key.extend_from_slice(&question.by);
        self.slots.replace(&self.key, time, question.version);
        self.order.insert(self.key.as_slice().into());
        self.touched.push(self.key.as_slice().into());
        let version = question.version.filter(|_| question.must_know || row.is_some())?;
        let time = row.map_or(time, |(_, at)| time.max(at));
        Some((K::read(&question.by)?, SubscriptionResponse { version, row: row.map(|(row, _)| row.clone()) }, time))
    }

    /// The answers that a changed row on the right gives to all that refer to it, by their keys.
    pub fn answers<V: Clone>(
        &mut self,
        key: &F::Borrowed,
        row: Option<&V>,
    ) -> Vec<(K::Value, SubscriptionResponse<V>)> {
        self.begin(key);
        let from = (Bound::Included(self.key.as_slice()), Bound::Unbounded);
        let all =
            self.order.range::<[u8], _>(from).map_while(|whole| Some((&**whole, whole.strip_prefix(&*self.key)?)));
        let answer = |(whole, by): (&[u8], &[u8])| {
            let (version, _) = self.slots.get(whole)?;
            Some((K::read(by)?, SubscriptionResponse { version: *version, row: row.cloned() }))
        };
        all.filter_map(answer).collect()
    }

    /// Begins a key with that of the row on the right, and its length: no other row has keys that begin the same.
    fn begin(&mut self, key: &F::Borrowed) {
        let length = written::<F>(&mut self.value, key).len();
        self.key.clear();
        self.key.extend_from_slice(&u32::try_from(length).unwrap_or(u32::MAX).to_be_bytes());
        self.key.extend_from_slice(&self.value);
    }

    /// Has those in order that are there.
    fn settle(&mut self) {
        for key in self.touched.drain(..) {
            if self.slots.get(&key).is_some() {
                self.order.insert(key);
            } else {
                self.order.remove(&key);
            }
        }
    }
}

impl<F: Key, K: Key> Store for ForeignKeyIndex<F, K> {
    fn has_clock(&self) -> bool {
        false
    }

    fn keep(&mut self) {
        self.slots.keep();
        self.settle();
    }

    fn undo(&mut self) {
        self.slots.undo();
        self.settle();
    }

    fn changes(&mut self, tell: ChangeSink<'_>) {
        self.slots.changes(self.form.told(&mut self.value, tell));
    }

    fn uncommitted(&mut self, tell: ChangeSink<'_>) {
        self.slots.uncommitted(self.form.told(&mut self.value, tell));
    }

    fn all(&mut self, tell: ChangeSink<'_>) {
        self.slots.tell_all(self.form.told(&mut self.value, tell));
    }

    fn restore(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        self.slots.restore(key, value.map(|value| self.form.read(value)).transpose()?, time);
        self.touched.push(key.into());
        self.settle();
        Ok(())
    }

    fn len(&self) -> usize {
        self.slots.len()
    }
}

impl<F, K> fmt::Debug for ForeignKeyIndex<F, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("References").field(&self.slots).finish()
    }
}

impl Encode for Subscription {
    fn encode(&self, out: &mut Vec<u8>) {
        self.by.encode(out);
        self.version.encode(out);
        self.must_know.encode(out);
    }
}

impl Decode for Subscription {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { by: Decode::decode(cursor)?, version: Decode::decode(cursor)?, must_know: Decode::decode(cursor)? })
    }
}

impl<V: Encode> Encode for SubscriptionResponse<V> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.version.encode(out);
        self.row.encode(out);
    }
}

impl<V: Decode> Decode for SubscriptionResponse<V> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self { version: Decode::decode(cursor)?, row: Decode::decode(cursor)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    fn change(old: Option<&str>, new: Option<&str>) -> Change<String> {
        Change { old: old.map(str::to_owned), new: new.map(str::to_owned), time: 0 }
    }

    /// The questions of a row whose first letter is the key that it refers to.
    fn asked(old: Option<&str>, new: Option<&str>) -> Vec<(char, Subscription)> {
        ask::<Utf8, _, _>("a", &change(old, new), Join::Inner, |row| row.chars().next()).collect()
    }

    #[test]
    fn a_row_that_refers_to_another_leaves_the_one_before() {
        let asked = asked(Some("x1"), Some("y1"));
        let versions: Vec<_> = asked.iter().map(|(key, question)| (*key, question.version.is_some())).collect();
        assert_eq!(versions, [('x', false), ('y', true)]);
    }

    #[test]
    fn an_answer_to_an_older_version_is_late() {
        let mut references = ForeignKeyIndex::<Utf8, Utf8>::new(1);
        let mut answer = |old, new: &str| {
            let (_, question) = asked(old, Some(new)).pop().expect("it asks");
            references.ask("x", &question, 0, Some((&"right".to_owned(), 0))).expect("there is a row").1
        };
        let (first, second) = (answer(None, "x1"), answer(Some("x1"), "x2"));
        assert_eq!([first.is_for(&"x2".to_owned()), second.is_for(&"x2".to_owned())], [false, true]);
    }

    #[test]
    fn a_row_answers_those_that_refer_to_it_and_no_others() {
        let mut references = ForeignKeyIndex::<Utf8, Utf8>::new(1);
        let mut put = |right: &str, left: &str, version, is_kept| {
            let question = Subscription { by: left.into(), version, must_know: false };
            references.ask::<()>(right, &question, 0, None);
            if is_kept {
                references.keep()
            } else {
                references.undo()
            }
            let rights = ["x", "xa", ""].map(|right| references.answers(right, Some(&())));
            rights.map(|answers| answers.into_iter().map(|(key, _)| key).collect::<Vec<_>>().concat())
        };
        put("x", "a", Some(1), true);
        put("x", "b", Some(1), true);
        assert_eq!(put("xa", "c", Some(1), true), ["ab", "c", ""]);
        assert_eq!(put("x", "a", None, false), ["ab", "c", ""]);
        assert_eq!(put("", "d", Some(1), false), ["ab", "c", ""]);
        assert_eq!(put("x", "a", None, true), ["b", "c", ""]);
    }
}
