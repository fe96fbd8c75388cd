//! Foreign-key joins of tables: a left row contains the key of a right row.
//!
//! The two rows are in different partitions, so they communicate through two internal topics. A left row subscribes to
//! the right row that it references. The right side stores the subscription, and responds immediately and whenever its
//! row changes. A response is dropped if the left row no longer references that right row.
//!
//! Stages that add the customer's name to each order. The first and the last share the state of the orders, the other
//! two that of the customers:
//!
//! ```
//! use topology_runtime::format::{Nullable, Plain, Utf8};
//! use topology_runtime::stream::operator::foreign_key_join::{ForeignKeyIndex, Subscription, SubscriptionResponse, ask};
//! use topology_runtime::stream::{Join, Table};
//! use topology_runtime::{HandlerError, Output, Topic};
//!
//! const SUBSCRIPTIONS: Topic<Utf8, Plain<Subscription>> = Topic::new("orders-customers-questions");
//! const RESPONSES: Topic<Utf8, Plain<SubscriptionResponse<String>>> = Topic::new("orders-customers-answers");
//! const NAMED: Topic<Utf8, Nullable<Utf8>> = Topic::new("named-orders");
//!
//! struct Orders {
//!     orders: Table<Utf8, String>,
//! }
//!
//! struct Customers {
//!     customers: Table<Utf8, String>,
//!     orders: ForeignKeyIndex<Utf8, Utf8>,
//! }
//!
//! fn order(key: &str, event: &Option<String>, state: &mut Orders, output: &mut Output) -> Result<(), HandlerError> {
//!     let change = state.orders.change(key, output.time(), event.clone());
//!     let customer = |order: &String| order.split_once(' ').map(|(customer, _)| customer.to_owned());
//!     for (customer, subscription) in ask::<Utf8, _, _>(key, &change, Join::Inner, customer) {
//!         output.send(&SUBSCRIPTIONS, &customer, &subscription)?;
//!     }
//!     // No response follows for an order that has no customer, or that was deleted.
//!     if change.new.as_ref().and_then(customer).is_none() { output.send(&NAMED, key, &None) } else { Ok(()) }
//! }
//!
//! fn subscription(key: &str, event: &Subscription, state: &mut Customers, output: &mut Output) -> Result<(), HandlerError> {
//!     let Some((order, response, time)) = state.orders.ask(key, event, output.time(), state.customers.row(key)) else {
//!         return Ok(());
//!     };
//!     output.at(time, |output| output.send(&RESPONSES, &order, &response))
//! }
//!
//! fn customer(key: &str, event: &Option<String>, state: &mut Customers, output: &mut Output) -> Result<(), HandlerError> {
//!     state.customers.change(key, output.time(), event.clone());
//!     for (order, response) in state.orders.answers(key, event.as_ref()) {
//!         output.send(&RESPONSES, &order, &response)?;
//!     }
//!     Ok(())
//! }
//!
//! fn response(key: &str, event: &SubscriptionResponse<String>, state: &mut Orders, output: &mut Output) -> Result<(), HandlerError> {
//!     let Some(order) = state.orders.get(key).filter(|order| event.is_for(*order)) else { return Ok(()) };
//!     output.send(&NAMED, key, &event.row.as_ref().map(|customer| format!("{order}, {customer}")))
//! }
//! # let _ = (order, subscription, customer, response);
//! ```

use std::borrow::Borrow as _;
use std::collections::BTreeSet;
use std::fmt;
use std::hash::Hasher as _;
use std::marker::PhantomData;
use std::ops::Bound;

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::aggregate::Fnv;
use super::change::Change;
use super::hooks::{Operator, store_methods};
use super::stream_join::Join;
use super::table::written;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::keyed::KeyedStore;
use crate::streams::state::store::{ChangeSink, IncompatibleState, StateFingerprint, Store};

/// A message from a left row to the right row that it references, or no longer references.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// The key of the left row, in its state-store encoding.
    left_key: Vec<u8>,
    /// The version of the left row; `None` to unsubscribe.
    version: Option<u64>,
    /// Whether a response is required even if the right row does not exist.
    needs_response: bool,
}

/// The response of the right side to a subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubscriptionResponse<V> {
    pub(crate) addressee: Addressee,
    /// The right row, if it exists.
    pub row: Option<V>,
}

/// The subscription that a response is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Addressee {
    pub(crate) version: u64,
    /// The key of the right row, in its state-store encoding. The format `Plain` omits it.
    pub(crate) right_key: Option<Vec<u8>>,
}

/// The subscription messages for a change of a left row, each with the key of its right row. `to` extracts the foreign
/// key of a row, if it has one.
pub fn ask<K: Key, V: Encode, F: PartialEq>(
    key: &K::Borrowed,
    change: &Change<V>,
    join: Join,
    to: impl Fn(&V) -> Option<F>,
) -> impl Iterator<Item = (F, Subscription)> {
    let (from, to) = (change.old.as_ref().and_then(&to), change.new.as_ref().and_then(&to));
    let has_moved = from.is_some() && from != to;
    // If there was no result before, none has to be retracted.
    let needs_response = from.is_some() || join != Join::Inner;
    let version = change.new.as_ref().map(version);
    let mut left_key = Vec::new();
    K::write(key, &mut left_key);
    let gone = from.filter(|_| has_moved).map(|from| {
        let subscription = Subscription { left_key: left_key.clone(), version: None, needs_response: false };
        (from, subscription)
    });
    gone.into_iter().chain(to.map(|to| (to, Subscription { left_key, version, needs_response })))
}

/// A hash that identifies a version of a row, and is stable across processes.
fn version(row: &impl Encode) -> u64 {
    let (mut bytes, mut hasher) = (Vec::new(), Fnv::default());
    row.encode(&mut bytes);
    hasher.write(&bytes);
    hasher.finish()
}

impl Subscription {
    /// Whether this message subscribes rather than unsubscribes.
    pub fn subscribes(&self) -> bool {
        self.version.is_some()
    }
}

impl<V> SubscriptionResponse<V> {
    /// Whether this response is for this version of the left row.
    pub fn is_for(&self, row: &impl Encode) -> bool {
        self.addressee.version == version(row)
    }

    /// Whether this response is from the right row that `row` references. `to` extracts the foreign key. Unlike
    /// [`is_for`](Self::is_for), this check survives a change of the left row's schema. It requires that every
    /// subscription gets a response, as in a left join.
    pub fn applies_to<F: Key, L: Encode>(&self, row: &L, to: impl FnOnce(&L) -> Option<F::Value>) -> bool {
        let Some(right_key) = &self.addressee.right_key else { return self.is_for(row) };
        to(row).is_some_and(|key| written::<F>(&mut Vec::new(), key.borrow()) == right_key)
    }
}

/// The subscriptions of left rows, indexed by the right row that they reference.
pub struct ForeignKeyIndex<F, K> {
    /// The version of each subscribed left row, keyed by the right and the left key.
    slots: KeyedStore<u64>,
    /// The keys of `slots` in order, including keys that the record in flight has removed. If the store is on disk,
    /// this holds only the keys that were used since the last commit.
    order: BTreeSet<Box<[u8]>>,
    /// The keys that the record in flight has changed.
    touched: Vec<Box<[u8]>>,
    key: Vec<u8>,
    value: Vec<u8>,
    keys: PhantomData<fn() -> (F, K)>,
}

impl<F: Key, K: Key> ForeignKeyIndex<F, K> {
    /// An empty store. `fingerprint` identifies the keys' definition.
    pub fn new(fingerprint: u32) -> Self {
        Self {
            slots: KeyedStore::new(StateFingerprint(fingerprint)),
            order: BTreeSet::new(),
            touched: Vec::new(),
            key: Vec::new(),
            value: Vec::new(),
            keys: PhantomData,
        }
    }

    /// Applies a subscription message. Returns the left key, the response and its time, if a response is needed. `row`
    /// is the right row.
    pub fn ask<V: Clone>(
        &mut self,
        key: &F::Borrowed,
        subscription: &Subscription,
        time: i64,
        row: Option<(&V, i64)>,
    ) -> Option<(K::Value, SubscriptionResponse<V>, i64)> {
        self.begin(key);
        self.key.extend_from_slice(&subscription.left_key);
        self.slots.replace(&self.key, time, subscription.version);
        self.order.insert(self.key.as_slice().into());
        self.touched.push(self.key.as_slice().into());
        let version = subscription.version.filter(|_| subscription.needs_response || row.is_some())?;
        let time = row.map_or(time, |(_, at)| time.max(at));
        let addressee = Addressee { version, right_key: Some(self.value.clone()) };
        let response = SubscriptionResponse { addressee, row: row.map(|(row, _)| row.clone()) };
        Some((K::read(&subscription.left_key)?, response, time))
    }

    /// The responses to all subscribers of a changed right row, each with its left key.
    pub fn answers<V: Clone>(
        &mut self,
        key: &F::Borrowed,
        row: Option<&V>,
    ) -> Vec<(K::Value, SubscriptionResponse<V>)> {
        self.begin(key);
        self.slots.fetch_prefix(&self.key, |full_key| self.order.extend([full_key.into()]));
        let from = (Bound::Included(self.key.as_slice()), Bound::Unbounded);
        let all = self
            .order
            .range::<[u8], _>(from)
            .map_while(|full_key| Some((&**full_key, full_key.strip_prefix(&*self.key)?)));
        let respond = |(full_key, left_key): (&[u8], &[u8])| {
            let (version, _) = self.slots.get(full_key)?;
            let addressee = Addressee { version: *version, right_key: Some(self.value.clone()) };
            Some((K::read(left_key)?, SubscriptionResponse { addressee, row: row.cloned() }))
        };
        all.filter_map(respond).collect()
    }

    /// Writes the right key to `value`, and to `key` with a length prefix that makes prefix scans unambiguous.
    fn begin(&mut self, key: &F::Borrowed) {
        let length = written::<F>(&mut self.value, key).len();
        self.key.clear();
        self.key.extend_from_slice(&u32::try_from(length).unwrap_or(u32::MAX).to_be_bytes());
        self.key.extend_from_slice(&self.value);
    }

    fn update_order(&mut self) {
        for key in self.touched.drain(..) {
            if self.slots.get(&key).is_some() {
                self.order.insert(key);
            } else {
                self.order.remove(&key);
            }
        }
    }
}

impl<F: Key, K: Key> Operator for ForeignKeyIndex<F, K> {
    fn inner(&self) -> &impl Store {
        &self.slots
    }

    fn inner_mut(&mut self) -> &mut impl Store {
        &mut self.slots
    }

    fn layout(&self) -> Option<KeyLayout> {
        Some(KeyLayout::with_length::<F>())
    }

    fn commit_record(&mut self) {
        self.slots.keep();
        self.update_order();
    }

    fn rollback_record(&mut self) {
        self.slots.undo();
        self.update_order();
    }

    fn emit_changes(&mut self, sink: ChangeSink<'_>) {
        self.slots.changes(sink);
        if self.slots.is_attached() {
            self.order.clear();
        }
    }

    fn restore_record(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        self.slots.restore(key, value, time)?;
        if !self.slots.is_attached() {
            self.touched.push(key.into());
            self.update_order();
        }
        Ok(())
    }
}

impl<F: Key, K: Key> Store for ForeignKeyIndex<F, K> {
    store_methods!();
}

impl<F, K> fmt::Debug for ForeignKeyIndex<F, K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ForeignKeyIndex").field(&self.slots).finish()
    }
}

impl Encode for Subscription {
    fn encode(&self, out: &mut Vec<u8>) {
        self.left_key.encode(out);
        self.version.encode(out);
        self.needs_response.encode(out);
    }
}

impl Decode for Subscription {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self {
            left_key: Decode::decode(cursor)?,
            version: Decode::decode(cursor)?,
            needs_response: Decode::decode(cursor)?,
        })
    }
}

impl<V: Encode> Encode for SubscriptionResponse<V> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.addressee.version.encode(out);
        self.row.encode(out);
    }
}

impl<V: Decode> Decode for SubscriptionResponse<V> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let addressee = Addressee { version: Decode::decode(cursor)?, right_key: None };
        Ok(Self { addressee, row: Decode::decode(cursor)? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::format::Utf8;

    fn change(old: Option<&str>, new: Option<&str>) -> Change<String> {
        Change { old: old.map(str::to_owned), new: new.map(str::to_owned), time: 0 }
    }

    /// The subscription messages of a row whose first character is its foreign key.
    fn subscriptions(old: Option<&str>, new: Option<&str>) -> Vec<(char, Subscription)> {
        ask::<Utf8, _, _>("a", &change(old, new), Join::Inner, |row| row.chars().next()).collect()
    }

    #[test]
    fn a_changed_foreign_key_unsubscribes_from_the_old_row() {
        let subscriptions = subscriptions(Some("x1"), Some("y1"));
        let versions: Vec<_> =
            subscriptions.iter().map(|(key, subscription)| (*key, subscription.version.is_some())).collect();
        assert_eq!(versions, [('x', false), ('y', true)]);
    }

    #[test]
    fn a_response_to_an_older_version_is_stale() {
        let mut references = ForeignKeyIndex::<Utf8, Utf8>::new(1);
        let mut respond = |old, new: &str| {
            let (_, subscription) = subscriptions(old, Some(new)).pop().expect("a subscription is sent");
            references.ask("x", &subscription, 0, Some((&"right".to_owned(), 0))).expect("there is a row").1
        };
        let (first, second) = (respond(None, "x1"), respond(Some("x1"), "x2"));
        assert_eq!([first.is_for(&"x2".to_owned()), second.is_for(&"x2".to_owned())], [false, true]);
        let applies = |row: &str| first.applies_to::<Utf8, _>(&row.to_owned(), |row| row.get(..1).map(str::to_owned));
        assert_eq!(["x2", "y1", ""].map(applies), [true, false, false]);
    }

    #[test]
    fn a_row_responds_only_to_its_subscribers() {
        let mut references = ForeignKeyIndex::<Utf8, Utf8>::new(1);
        let mut put = |right: &str, left: &str, version, is_kept| {
            let subscription = Subscription { left_key: left.into(), version, needs_response: false };
            references.ask::<()>(right, &subscription, 0, None);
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
