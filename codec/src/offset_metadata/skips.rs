//! Lists the records that an operator has asked a stateful processor to skip.
//!
//! Moving the committed offset cannot skip one record of a pack, or of a topic that is processed in event-time order. So
//! `offsets skip --index` names the record in the metadata of its partition's offset. The processor repeats the request
//! with every commit until the offset has passed the record.

use super::hash;
#[cfg(any(test, feature = "dynamic"))]
use super::parts::OffsetMetadata;

/// Brokers limit the size of the metadata, so a further request replaces the oldest. A processor that stops at a record
/// commits the earlier ones, and so normally needs only the newest request.
const MAX_REQUESTS: usize = 4;

/// Identifies one record of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SkipRequest {
    pub(super) offset: i64,
    pub(super) index: usize,
    /// Distinguishes the record from another at the same position of a recreated or mirrored topic.
    pub(super) value_hash: u32,
}

/// The requests for one partition, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SkipRequests(pub(super) Vec<SkipRequest>);

impl SkipRequest {
    /// The request for the record at `index` of the pack at `offset`. A record outside a pack has index 0.
    pub fn new(offset: i64, index: usize, value: Option<&[u8]>) -> Self {
        Self { offset, index, value_hash: hash(value.unwrap_or_default()) }
    }
}

impl SkipRequests {
    /// Adds a request as the newest.
    pub fn add(&mut self, request: SkipRequest) {
        self.0.retain(|other| *other != request);
        self.0.push(request);
        self.0.drain(..self.0.len().saturating_sub(MAX_REQUESTS));
    }

    /// Whether the list has this request.
    pub fn contains(&self, request: SkipRequest) -> bool {
        self.0.contains(&request)
    }
}

#[cfg(any(test, feature = "dynamic"))]
impl OffsetMetadata {
    /// Whether it can hold skip requests, which requires that a stateful processor has committed it.
    pub fn supports_skips(&self) -> bool {
        !self.changelog_ids().is_empty()
    }

    /// Replaces the skip requests with those that the offset `committed` has not passed.
    pub fn set_skips(&mut self, mut requests: SkipRequests, committed: i64) {
        requests.0.retain(|request| self.supports_skips() && request.offset >= committed);
        self.skips = requests;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATEFUL: &str = "host - changelogs1=e40c292c462054ec pending2=sums:a final window,";

    fn with_skips(requests: &SkipRequests, text: &str, committed: i64) -> String {
        let mut metadata = OffsetMetadata::parse(text);
        metadata.set_skips(requests.clone(), committed);
        metadata.encode()
    }

    fn skips_in(text: &str) -> SkipRequests {
        OffsetMetadata::parse(text).skips
    }

    fn request(offset: i64) -> SkipRequest {
        SkipRequest::new(offset, 3, Some(b"a"))
    }

    #[test]
    fn format_1_lists_a_request_until_the_offset_has_passed_it() {
        let requests = SkipRequests(vec![request(9), request(7)]);
        let metadata = with_skips(&requests, STATEFUL, 7);
        assert_eq!(metadata, STATEFUL.replace(" pending2", " skip1=9:3:e40c292c,7:3:e40c292c pending2"));
        assert_eq!(skips_in(&metadata), requests);
        assert_eq!(skips_in(&with_skips(&requests, &metadata, 8)).0, [request(9)]);
        assert_eq!(with_skips(&requests, &metadata, 10), STATEFUL);
        assert!(!requests.contains(SkipRequest::new(9, 3, Some(b"b"))));
    }

    #[test]
    fn a_full_list_drops_its_oldest_request() {
        let mut requests = SkipRequests::default();
        for offset in [1, 2, 3, 4, 1, 5] {
            requests.add(request(offset));
        }
        assert_eq!(requests.0, [3, 4, 1, 5].map(request));
    }

    #[test]
    fn other_metadata_holds_no_request() {
        for metadata in ["", "host -", " changelogs1= retired1=0123456789abcdef"] {
            assert_eq!(with_skips(&SkipRequests(vec![request(9)]), metadata, 0), metadata);
        }
        assert_eq!(skips_in(" skip1=,é,1:2,1:-2:3,1:2:3:4"), SkipRequests::default());
    }
}
