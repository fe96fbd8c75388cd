//! Enforces quotas. Records each client's usage, and throttles a client that exceeds its quota by returning a throttle
//! time and muting its connection (KIP-219).

#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::time::Duration;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::{FetchResponse, ProduceRequest, RequestKind, ResponseKind};

use super::limits::{self, Limit};
use super::rate::{Bucket, Rate};
use super::throttle;
use crate::api::machine::{Context, Machine, Outcome, RequestId};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum QuotaType {
    Produce,
    Fetch,
    /// Request handling time, as a percentage of one thread.
    Time,
    Mutations,
    Connections,
}

impl QuotaType {
    fn key(self) -> &'static str {
        match self {
            Self::Produce => "producer_byte_rate",
            Self::Fetch => "consumer_byte_rate",
            Self::Time => "request_percentage",
            Self::Mutations => "controller_mutation_rate",
            Self::Connections => "connection_creation_rate",
        }
    }
}

/// Identifies the clients that share a quota. Each broker measures separately, except that the controller measures all
/// mutations.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct QuotaKey {
    broker: i32,
    of: QuotaType,
    user: Option<String>,
    client_id: Option<String>,
}

/// A request whose usage is recorded when its response is ready.
#[derive(Clone, Debug)]
pub(crate) struct Pending {
    cx: Context,
    produced: usize,
}

/// Converts nanoseconds to a percentage of one second of thread time.
const PERCENT: f64 = 100.0 / 1e9;

/// Starts quota accounting for a request before it is handled. Returns `None` if no quota is set. `spent` is the
/// handling time of the connection's earlier requests, in nanoseconds.
pub(crate) fn begin(machine: &mut Machine, cx: &Context, body: &mut RequestKind, spent: u64) -> Option<Pending> {
    if machine.metadata.quotas.is_empty() {
        return None;
    }
    machine.quotas.mutation_throttle = 0;
    if spent > 0 {
        #[expect(clippy::cast_precision_loss, reason = "a percentage of time need not be exact")]
        charge(machine, cx, QuotaType::Time, spent as f64 * PERCENT);
    }
    let produced = match body {
        RequestKind::Produce(body) => produced_bytes(body),
        RequestKind::Fetch(body) => {
            body.max_bytes = body.max_bytes.min(fetch_bound(machine, cx));
            0
        }
        RequestKind::ShareFetch(body) => {
            body.max_bytes = body.max_bytes.min(fetch_bound(machine, cx));
            0
        }
        _ => 0,
    };
    Some(Pending { cx: cx.clone(), produced })
}

/// Records a handled request's usage. Returns the milliseconds to mute the connection if the request has no response.
pub(crate) fn end(machine: &mut Machine, request_id: RequestId, pending: Pending, outcome: &mut Outcome) -> i64 {
    match outcome {
        Outcome::Reply(response) => {
            record_and_throttle(machine, &pending, response);
            0
        }
        Outcome::Parked => {
            machine.quotas.parked.insert(request_id, pending);
            0
        }
        Outcome::NoResponse => bytes(machine, &pending.cx, QuotaType::Produce, pending.produced),
        Outcome::Close | Outcome::ReplyThenClose { .. } => 0,
    }
}

/// Records the usage of a parked request when it completes.
pub(crate) fn end_parked(machine: &mut Machine, request_id: RequestId, response: &mut ResponseKind) {
    if machine.quotas.parked.is_empty() {
        return;
    }
    if let Some(pending) = machine.quotas.parked.remove(&request_id) {
        record_and_throttle(machine, &pending, response);
    }
}

/// Drops the parked requests of a closed connection.
pub(crate) fn disconnected(machine: &mut Machine, connection: crate::api::machine::ConnectionId) {
    machine.quotas.parked.retain(|_, pending| pending.cx.connection != connection);
}

/// Records the bytes that a fetch is about to return, and returns the throttle time in milliseconds. If the client is
/// throttled, the bytes are not counted, and the caller must send an empty response.
pub(crate) fn fetched(machine: &mut Machine, cx: &Context, count: usize) -> i64 {
    if machine.metadata.quotas.is_empty() {
        return 0;
    }
    let millis = bytes(machine, cx, QuotaType::Fetch, count).max(time(machine, cx));
    if millis > 0 {
        unrecord(machine, cx, QuotaType::Fetch, count);
    }
    millis
}

/// Returns the throttle time of the request quota, in milliseconds. It is at most one window.
fn time(machine: &mut Machine, cx: &Context) -> i64 {
    current_throttle(machine, cx, QuotaType::Time).min(machine.quotas.windows.size)
}

/// Records a request's usage, and sets the throttle time of its response. A share fetch has already recorded its bytes
/// when it acquired the records.
fn record_and_throttle(machine: &mut Machine, pending: &Pending, response: &mut ResponseKind) {
    let cx = &pending.cx;
    let time = time(machine, cx);
    let own = match response {
        ResponseKind::Produce(_) => bytes(machine, cx, QuotaType::Produce, pending.produced),
        ResponseKind::Fetch(fetch) => {
            let millis = fetched(machine, cx, fetched_bytes(fetch));
            if millis > 0 {
                *fetch = FetchResponse::default().with_session_id(fetch.session_id);
            }
            millis
        }
        ResponseKind::CreateTopics(_) | ResponseKind::DeleteTopics(_) | ResponseKind::CreatePartitions(_) => {
            std::mem::take(&mut machine.quotas.mutation_throttle)
        }
        _ => 0,
    };
    let millis = own.max(time);
    if millis > 0 {
        throttle::set_throttle_time(response, i32::try_from(millis).unwrap_or(i32::MAX));
    }
}

/// Returns the maximum size of a fetch: the most that the client can get in a full quota window without throttling.
fn fetch_bound(machine: &Machine, cx: &Context) -> i32 {
    let Some(limit) = limit(machine, cx, QuotaType::Fetch) else { return i32::MAX };
    let bytes = limit.value * machine.quotas.windows.whole_seconds();
    #[expect(clippy::cast_possible_truncation, reason = "a limit beyond the type's range means no limit")]
    let bound = (bytes as i64).clamp(0, i64::from(i32::MAX)) as i32;
    bound
}

/// Records a controller mutation of `count` partitions (KIP-599). If the quota is exhausted, requests of version
/// `strict_from` or later are rejected; older requests succeed and are throttled.
///
/// # Errors
///
/// `THROTTLING_QUOTA_EXCEEDED` if the request is rejected.
pub(crate) fn mutate(machine: &mut Machine, cx: &Context, strict_from: i16, count: usize) -> Result<(), ResponseError> {
    if machine.metadata.quotas.is_empty() {
        return Ok(());
    }
    let Some(limit) = limit(machine, cx, QuotaType::Mutations) else { return Ok(()) };
    let (now, value) = (machine.now(), limit.value);
    let quota_key = QuotaKey { broker: 0, of: QuotaType::Mutations, user: limit.user, client_id: limit.client_id };
    let quotas = &mut machine.quotas;
    let windows = quotas.mutation_windows;
    let bucket = quotas.buckets.entry(quota_key).or_insert_with(|| Bucket::new(windows, now, value));
    let before = bucket.throttle(windows, now, value);
    if cx.version >= strict_from && before > 0 {
        quotas.mutation_throttle = quotas.mutation_throttle.max(before);
        return Err(ResponseError::ThrottlingQuotaExceeded);
    }
    bucket.take(amount(count));
    if cx.version < strict_from {
        quotas.mutation_throttle = quotas.mutation_throttle.max(bucket.throttle(windows, now, value));
    }
    Ok(())
}

/// Records a new connection. If its IP address exceeds the connection rate quota, returns the delay before the
/// connection is closed.
pub(crate) fn connection_delay(machine: &mut Machine, broker: i32, peer: IpAddr) -> Option<Duration> {
    if machine.metadata.quotas.is_empty() {
        return None;
    }
    let address = peer.to_string();
    let limit = limits::of_address(&machine.metadata.quotas, &address)?;
    let (now, windows) = (machine.now(), machine.quotas.windows);
    let quota_key = QuotaKey { broker, of: QuotaType::Connections, user: None, client_id: Some(address) };
    let rate = machine.quotas.rates.entry(quota_key).or_default();
    rate.record(windows, now, 1.0);
    let millis = rate.throttle(windows, now, limit).min(windows.size);
    if millis == 0 {
        return None;
    }
    rate.record(windows, now, -1.0);
    u64::try_from(millis).ok().map(Duration::from_millis)
}

impl Machine {
    /// Whether any `request_percentage` quota is set, so that requests must be timed.
    pub(crate) fn times_requests(&self) -> bool {
        self.metadata.quotas.values().any(|quotas| quotas.contains_key(QuotaType::Time.key()))
    }
}

fn limit(machine: &Machine, cx: &Context, of: QuotaType) -> Option<Limit> {
    limits::of(&machine.metadata.quotas, of.key(), &cx.principal.name, &cx.client_id)
}

/// Returns the client's rate and its limit, or `None` if no quota applies.
fn rate_and_limit<'a>(machine: &'a mut Machine, cx: &Context, of: QuotaType) -> Option<(&'a mut Rate, f64)> {
    let limit = limit(machine, cx, of)?;
    let quota_key = QuotaKey { broker: cx.broker, of, user: limit.user, client_id: limit.client_id };
    Some((machine.quotas.rates.entry(quota_key).or_default(), limit.value))
}

/// Records bytes, and returns the throttle time in milliseconds.
fn bytes(machine: &mut Machine, cx: &Context, of: QuotaType, count: usize) -> i64 {
    charge(machine, cx, of, amount(count))
}

fn charge(machine: &mut Machine, cx: &Context, of: QuotaType, amount: f64) -> i64 {
    let (now, windows) = (machine.now(), machine.quotas.windows);
    let Some((rate, limit)) = rate_and_limit(machine, cx, of) else { return 0 };
    rate.record(windows, now, amount);
    rate.throttle(windows, now, limit)
}

fn unrecord(machine: &mut Machine, cx: &Context, of: QuotaType, count: usize) {
    charge(machine, cx, of, -amount(count));
}

/// Returns the throttle time for the usage so far, in milliseconds, without recording any.
fn current_throttle(machine: &mut Machine, cx: &Context, of: QuotaType) -> i64 {
    let (now, windows) = (machine.now(), machine.quotas.windows);
    rate_and_limit(machine, cx, of).map_or(0, |(rate, limit)| rate.throttle(windows, now, limit))
}

#[expect(clippy::cast_precision_loss, reason = "request sizes fit in an `f64` exactly")]
fn amount(count: usize) -> f64 {
    count as f64
}

fn produced_bytes(request: &ProduceRequest) -> usize {
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    partitions.filter_map(|partition| partition.records.as_ref()).map(bytes::Bytes::len).sum()
}

fn fetched_bytes(response: &FetchResponse) -> usize {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    partitions.filter_map(|partition| partition.records.as_ref()).map(bytes::Bytes::len).sum()
}
