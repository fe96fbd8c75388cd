//! Generates input for the fixture, and computes the expected results from the complete input.
//!
//! The computation knows nothing of partitions, watermarks or the runtime. It follows the manual's description of each stage.

use std::collections::BTreeMap;

use fastrand::Rng;

pub(super) const SECOND: i64 = 1000;
pub(super) const MINUTE: i64 = 60 * SECOND;
pub(super) const HOUR: i64 = 60 * MINUTE;
/// 2026-01-01T00:00:00Z.
pub(super) const START: i64 = 1_767_225_600_000;
/// The customer of the final order, which advances event time past all others. Its results are not compared.
pub(super) const CLOSING_CUSTOMER: &str = "closing";

/// The settings of the stages in the manifest.
const DEDUPE_WITHIN: i64 = 5 * MINUTE;
const JOIN_WITHIN: i64 = 2 * MINUTE;
const VISIT_GAP: i64 = 10 * MINUTE;

/// A result: its customer, timestamp and value.
pub(super) type Row = (String, i64, i64);

/// The records of both source topics, each in event-time order.
#[derive(Clone, Debug, Default)]
pub(super) struct Input {
    pub(super) orders: Vec<Order>,
    pub(super) payments: Vec<Payment>,
}

#[derive(Clone, Debug)]
pub(super) struct Order {
    pub(super) partition: i32,
    pub(super) time: i64,
    pub(super) customer: String,
}

#[derive(Clone, Debug)]
pub(super) struct Payment {
    pub(super) time: i64,
    pub(super) customer: String,
    pub(super) receipt: i64,
}

impl Order {
    pub(super) fn new(partition: i32, time: i64, customer: &str) -> Self {
        Self { partition, time, customer: customer.to_owned() }
    }
}

impl Input {
    /// One order every `interval` for `duration`, in six partitions. Four in five are paid within three minutes, some of them too
    /// late for the join.
    pub(super) fn generate(duration: i64, interval: i64, customers: u32) -> Self {
        let mut random = Rng::with_seed(29);
        let mut input = Self::default();
        for number in 0..duration / interval {
            let (time, customer) = (START + number * interval, format!("customer-{}", random.u32(..customers)));
            input.orders.push(Order::new(random.i32(0..6), time, &customer));
            if random.u32(..5) > 0 {
                input.payments.push(Payment {
                    time: time + random.i64(0..180) * SECOND,
                    customer,
                    receipt: number + 1,
                });
            }
        }
        input.payments.sort_by_key(|payment| payment.time);
        input
    }

    pub(super) fn of(orders: impl IntoIterator<Item = Order>) -> Self {
        Self { orders: orders.into_iter().collect(), payments: Vec::new() }
    }

    /// Appends an order in partition 0 that is late enough in event time to close every window and fire every timer.
    pub(super) fn closed(mut self) -> Self {
        let last = self.orders.iter().map(|order| order.time).max().unwrap_or(START);
        self.orders.push(Order::new(0, last + HOUR, CLOSING_CUSTOMER));
        self
    }

    /// The records whose times are in a range.
    pub(super) fn during(&self, times: &impl std::ops::RangeBounds<i64>) -> Self {
        Self {
            orders: self.orders.iter().filter(|order| times.contains(&order.time)).cloned().collect(),
            payments: self.payments.iter().filter(|payment| times.contains(&payment.time)).cloned().collect(),
        }
    }

    /// The sorted rows of each output topic.
    pub(super) fn results(&self) -> [(&'static str, Vec<Row>); 4] {
        let mut customers: BTreeMap<&str, (Vec<i64>, Vec<&Payment>)> = BTreeMap::new();
        for order in self.orders.iter().filter(|order| order.customer != CLOSING_CUSTOMER) {
            customers.entry(&order.customer).or_default().0.push(order.time);
        }
        for payment in &self.payments {
            customers.entry(&payment.customer).or_default().1.push(payment);
        }
        let mut results = ["counts", "firsts", "visits", "paid"].map(|topic| (topic, Vec::new()));
        for (customer, (orders, payments)) in &customers {
            let found = [counts(orders), firsts(orders), visits(orders), paid(orders, payments)];
            for ((_, rows), mut found) in results.iter_mut().zip(found) {
                found.sort_unstable();
                rows.extend(found.into_iter().map(|(time, number)| ((*customer).to_owned(), time, number)));
            }
        }
        results
    }
}

/// The start of each minute that has orders, and its number of orders.
fn counts(orders: &[i64]) -> Vec<(i64, i64)> {
    let minutes = orders.chunk_by(|one, next| one / MINUTE == next / MINUTE);
    minutes.map(|minute| (minute[0] - minute[0] % MINUTE, count(minute))).collect()
}

/// The orders that deduplication emits: those more than [`DEDUPE_WITHIN`] after the last emitted order.
fn firsts(orders: &[i64]) -> Vec<(i64, i64)> {
    let mut firsts = orders.to_vec();
    firsts.dedup_by(|order, emitted| *order - *emitted <= DEDUPE_WITHIN);
    firsts.into_iter().map(|time| (time, 0)).collect()
}

/// The time at which the timer fires after each run of orders, and the number of orders in that run.
fn visits(orders: &[i64]) -> Vec<(i64, i64)> {
    let visits = orders.chunk_by(|one, next| next - one < VISIT_GAP);
    visits.map(|visit| (visit[visit.len() - 1] + VISIT_GAP, count(visit))).collect()
}

/// The receipt of each payment within the join window of each order, at the later of their timestamps. An order without
/// a payment has the receipt 0.
fn paid(orders: &[i64], payments: &[&Payment]) -> Vec<(i64, i64)> {
    let pairs = orders.iter().flat_map(|order| {
        let near = payments.iter().filter(|payment| (payment.time - order).abs() <= JOIN_WITHIN);
        let pairs: Vec<_> = near.map(|payment| (payment.time.max(*order), payment.receipt)).collect();
        if pairs.is_empty() { vec![(*order, 0)] } else { pairs }
    });
    pairs.collect()
}

fn count(orders: &[i64]) -> i64 {
    i64::try_from(orders.len()).expect("the count fits")
}
