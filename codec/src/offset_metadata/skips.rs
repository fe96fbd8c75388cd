//! Lists the records that an operator has asked a stateful processor to skip.
//!
//! Moving the committed offset cannot skip one record of a pack, or of a topic that is processed in event-time order. So
//! `offsets skip --index` names the record in the metadata of its partition's offset. The processor repeats the request
//! with every commit until the offset has passed the record.

use super::{CHANGELOGS_LABEL, hash, ids_after};

/// Precedes the requests, after the changelog ids. The number is the format version.
const LABEL: &str = " skip1=";
/// Brokers limit the size of the metadata, so a further request replaces the oldest. A processor that stops at a record
/// commits the earlier ones, and so normally needs only the newest request.
const MAX_REQUESTS: usize = 4;

/// Identifies one record of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SkipRequest {
    offset: i64,
    index: usize,
    /// Distinguishes the record from another at the same position of a recreated or mirrored topic.
    value_hash: u32,
}

/// The requests for one partition, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SkipRequests(Vec<SkipRequest>);

impl SkipRequest {
    /// The request for the record at `index` of the pack at `offset`. A record outside a pack has index 0.
    pub fn new(offset: i64, index: usize, value: Option<&[u8]>) -> Self {
        Self { offset, index, value_hash: hash(value.unwrap_or_default()) }
    }

    fn parse(text: &str) -> Option<Self> {
        let mut fields = text.splitn(3, ':');
        Some(Self {
            offset: fields.next()?.parse().ok()?,
            index: fields.next()?.parse().ok()?,
            value_hash: u32::from_str_radix(fields.next()?, 16).ok()?,
        })
    }
}

impl SkipRequests {
    /// Whether this metadata can hold requests, which requires that a stateful processor has committed it.
    pub fn are_supported_by(metadata: &str) -> bool {
        ids_after(CHANGELOGS_LABEL, metadata).next().is_some()
    }

    /// Parses the requests from offset metadata.
    pub fn of(metadata: &str) -> Self {
        let list = metadata.split_once(LABEL).map_or("", |(_, rest)| split_at_next_part(rest).0);
        Self(list.split(',').filter_map(SkipRequest::parse).collect())
    }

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

    /// Replaces the requests in the metadata of the offset `committed` with those that this offset has not passed.
    pub fn to_metadata(&self, metadata: &str, committed: i64) -> String {
        let (before, rest) = metadata.split_once(LABEL).unwrap_or((metadata, ""));
        let mut metadata = format!("{before}{}", split_at_next_part(rest).1);
        let pending = self.0.iter().filter(|request| request.offset >= committed);
        let entries: Vec<String> = pending
            .map(|SkipRequest { offset, index, value_hash }| format!("{offset}:{index}:{value_hash:08x}"))
            .collect();
        if !entries.is_empty()
            && Self::are_supported_by(&metadata)
            && let Some((_, rest)) = metadata.split_once(CHANGELOGS_LABEL)
        {
            let after_ids = metadata.len() - split_at_next_part(rest).1.len();
            metadata.insert_str(after_ids, &format!("{LABEL}{}", entries.join(",")));
        }
        metadata
    }
}

fn split_at_next_part(text: &str) -> (&str, &str) {
    text.split_at(text.find(' ').unwrap_or(text.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATEFUL: &str = "host - changelogs1=e40c292c462054ec pending2=sums:a final window,";

    fn request(offset: i64) -> SkipRequest {
        SkipRequest::new(offset, 3, Some(b"a"))
    }

    #[test]
    fn format_1_lists_a_request_until_the_offset_has_passed_it() {
        let requests = SkipRequests(vec![request(9), request(7)]);
        let metadata = requests.to_metadata(STATEFUL, 7);
        assert_eq!(metadata, STATEFUL.replace(" pending2", " skip1=9:3:e40c292c,7:3:e40c292c pending2"));
        assert_eq!(SkipRequests::of(&metadata), requests);
        assert_eq!(SkipRequests::of(&requests.to_metadata(&metadata, 8)).0, [request(9)]);
        assert_eq!(requests.to_metadata(&metadata, 10), STATEFUL);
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
            assert_eq!(SkipRequests(vec![request(9)]).to_metadata(metadata, 0), metadata);
        }
        assert_eq!(SkipRequests::of(" skip1=,é,1:2,1:-2:3,1:2:3:4"), SkipRequests::default());
    }
}
