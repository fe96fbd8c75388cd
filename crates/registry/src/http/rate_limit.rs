//! Limits the request rate of each client address.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::num::NonZeroU32;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::error::HttpError;

/// A token bucket for each address. A bucket refills continuously, and holds at most one second of requests.
#[derive(Debug)]
pub(crate) struct RateLimit {
    per_second: f64,
    buckets: Mutex<HashMap<IpAddr, Bucket>>,
}

#[derive(Clone, Copy, Debug)]
struct Bucket {
    tokens: f64,
    updated: Instant,
}

/// The maximum number of tracked addresses. Full buckets are evicted first, because they are the same as new buckets.
const MAX_ADDRESSES: usize = 10_000;

impl RateLimit {
    pub(crate) fn new(per_second: NonZeroU32) -> Self {
        Self { per_second: f64::from(per_second.get()), buckets: Mutex::default() }
    }

    /// Takes one token from the bucket of an address, or fails if the bucket is empty.
    pub(crate) fn take(&self, address: IpAddr, now: Instant) -> Result<(), HttpError> {
        let mut buckets = self.buckets.lock().unwrap_or_else(PoisonError::into_inner);
        if buckets.len() >= MAX_ADDRESSES {
            buckets.retain(|_, bucket| self.refilled(*bucket, now) < self.per_second);
        }
        if buckets.len() >= MAX_ADDRESSES {
            // This many active addresses indicate an attack. Clearing the buckets is the only way to bound memory.
            buckets.clear();
        }
        let bucket = buckets.entry(network(address)).or_insert(Bucket { tokens: self.per_second, updated: now });
        let tokens = self.refilled(*bucket, now);
        *bucket = Bucket { tokens, updated: now };
        if tokens < 1.0 {
            let seconds = ((1.0 - tokens) / self.per_second).ceil().max(1.0);
            return Err(HttpError::TooManyRequests { retry_after: Duration::from_secs_f64(seconds) });
        }
        bucket.tokens = tokens - 1.0;
        Ok(())
    }

    fn refilled(&self, bucket: Bucket, now: Instant) -> f64 {
        let elapsed = now.saturating_duration_since(bucket.updated).as_secs_f64();
        (bucket.tokens + elapsed * self.per_second).min(self.per_second)
    }
}

/// The key of an address's bucket: the IPv4 address, or the IPv6 /64 network, which usually belongs to one customer.
fn network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(v6) => IpAddr::V6(Ipv6Addr::from_bits(v6.to_bits() & !u128::from(u64::MAX))),
        v4 @ IpAddr::V4(_) => v4,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));

    fn limit(per_second: u32) -> RateLimit {
        RateLimit::new(NonZeroU32::new(per_second).unwrap())
    }

    #[test]
    fn each_address_is_limited_to_the_configured_rate() {
        let (limit, start) = (limit(2), Instant::now());
        let at = |millis| start + Duration::from_millis(millis);
        assert!(limit.take(ONE, at(0)).is_ok() && limit.take(ONE, at(0)).is_ok());
        let Err(HttpError::TooManyRequests { retry_after }) = limit.take(ONE, at(0)) else {
            panic!("the third request must be rejected")
        };
        assert_eq!(retry_after, Duration::from_secs(1));
        assert!(limit.take(ONE, at(400)).is_err());
        assert!(limit.take(ONE, at(600)).is_ok() && limit.take(ONE, at(600)).is_err());
        assert!(limit.take("10.0.0.2".parse().unwrap(), at(600)).is_ok());
        assert!(limit.take(ONE, at(60_000)).is_ok() && limit.take(ONE, at(60_000)).is_ok());
        assert!(limit.take(ONE, at(60_000)).is_err(), "a bucket holds at most one second of tokens");
    }

    #[test]
    fn an_ipv6_network_shares_one_bucket() {
        let (limit, now) = (limit(1), Instant::now());
        assert!(limit.take("2001:db8::1".parse().unwrap(), now).is_ok());
        assert!(limit.take("2001:db8::2".parse().unwrap(), now).is_err());
        assert!(limit.take("2001:db8:0:1::1".parse().unwrap(), now).is_ok());
        assert!(limit.take(ONE, now).is_ok());
        assert!(limit.take("::ffff:10.0.0.1".parse().unwrap(), now).is_err());
    }

    #[test]
    fn the_number_of_buckets_is_bounded() {
        let (limit, now) = (limit(1), Instant::now());
        for number in 0..30_000_u32 {
            drop(limit.take(IpAddr::V4(number.into()), now));
        }
        assert!(limit.buckets.lock().unwrap().len() <= MAX_ADDRESSES);
    }
}
