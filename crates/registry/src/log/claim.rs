//! Leader claims: the records by which a registry announces that it has become the leader.
//!
//! A claim is stored in the headers of the `NOOP` record that a new leader writes to find the end of the log. It is
//! therefore ordered with all other records and needs no extra record. Other registry implementations accept `NOOP`
//! records and ignore headers, whereas a new key type would stop Confluent's reader.
//!
//! A claim only tells followers where to forward writes. Mutual exclusion comes from the fencing of the transactional
//! id.

use std::fmt::Write as _;
use std::hash::{BuildHasher as _, Hasher as _, RandomState};

use rdkafka::message::{Header, Headers, OwnedHeaders};

const URL: &str = "topology-leader";
const INSTANCE: &str = "topology-instance";

/// One of the registry processes that share a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Instance {
    /// The advertised URL.
    pub(crate) url: Box<str>,
    /// A random id, which changes at every start of the process.
    pub(crate) id: Box<str>,
}

impl Instance {
    pub(crate) fn new(url: &str) -> Self {
        let mut id = String::new();
        for _ in 0..2 {
            // Each `RandomState` has different keys, and 128 random bits do not collide.
            write!(id, "{:016x}", RandomState::new().build_hasher().finish()).expect("writing to a String cannot fail");
        }
        Self { url: url.trim_end_matches('/').into(), id: id.into() }
    }

    pub(crate) fn headers(&self) -> OwnedHeaders {
        OwnedHeaders::new()
            .insert(Header { key: URL, value: Some(self.url.as_bytes()) })
            .insert(Header { key: INSTANCE, value: Some(self.id.as_bytes()) })
    }
}

/// An instance's claim to be the leader, with the offset of its record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Claim {
    pub(crate) instance: Instance,
    pub(crate) offset: i64,
}

impl Claim {
    /// Parses the claim in a record's headers, if there is one.
    pub(crate) fn read(headers: &impl Headers, offset: i64) -> Option<Self> {
        let text = |name: &str| {
            let value = headers.iter().find(|header| header.key == name)?.value?;
            Some(Box::<str>::from(str::from_utf8(value).ok()?))
        };
        Some(Self { instance: Instance { url: text(URL)?, id: text(INSTANCE)? }, offset })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn claim_headers_round_trip() {
        let instance = Instance::new("http://a:8081/");
        let claim = Claim::read(&instance.headers(), 7).unwrap();
        assert_eq!((&*claim.instance.url, claim.offset), ("http://a:8081", 7));
        assert_eq!(claim.instance, instance);
    }

    #[test]
    fn instances_with_the_same_url_have_different_ids() {
        assert_ne!(Instance::new("http://a"), Instance::new("http://a"));
    }

    #[test]
    fn a_claim_requires_both_headers() {
        let headers = OwnedHeaders::new().insert(Header { key: URL, value: Some("http://a") });
        assert_eq!(Claim::read(&headers, 0), None);
    }
}
