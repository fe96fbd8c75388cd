//! Combines the time range, the key, the filter and the deserializers of a search, for scans and live tails alike.

use std::sync::{Arc, OnceLock};

use monitoring::messages::DETAILS;
use monitoring::search::{SearchRequest, TRANSACTION, TransactionState};
use records::internal::Tally;
use records::{Record, timestamp};
use serde_json::{Value, json};
use topology::internal::ir::TimeZone;

use super::matcher::{Match, Matcher, parse_filter};
use super::range::TimeRange;
use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::operations::monitor::decoding::{self, RecordDecoder};

/// Tests and decodes the records of a search.
pub(in crate::operations::monitor) struct Criteria<'a> {
    times: TimeRange,
    matcher: Matcher,
    decoder: RecordDecoder<'a>,
    /// The error for a time in the filter that the time zone skips or repeats.
    time_error: Arc<OnceLock<String>>,
}

impl<'a> Criteria<'a> {
    pub(in crate::operations::monitor) fn new(
        context: &'a ClusterContext,
        request: &SearchRequest,
        times: TimeRange,
    ) -> Result<Self, String> {
        let mut matcher = Matcher::new(&request.scan.key, parse_filter(&request.scan.filter)?);
        let time_error = Arc::<OnceLock<String>>::default();
        if !request.zone.is_empty() {
            let zone =
                TimeZone::named(&request.zone).ok_or_else(|| format!("`{}` is not a time zone", request.zone))?;
            let error = Arc::clone(&time_error);
            matcher = matcher.in_zone(move |local| {
                if let [instant] = zone.instants(local)[..] {
                    return instant;
                }
                let (time, zone) = (timestamp::text(local).replace('T', " ").replace('Z', ""), zone.name());
                error.get_or_init(|| {
                    format!("a clock change in {zone} skips or repeats the filter's time {time}; add its UTC offset")
                });
                local
            });
        }
        let chosen = decoding::deserializers(request.deserializers.each_ref().map(String::as_str))?;
        let decoder = RecordDecoder::new(context).map_err(|failure| failure.sentence())?.with(chosen);
        Ok(Self { times, matcher, decoder, time_error })
    }

    /// Fails if a time in the filter is not exactly one instant.
    pub(in crate::operations::monitor) fn check_times(&self) -> Result<(), Failure> {
        self.time_error.get().map_or(Ok(()), |error| Err(Failure::usage(error)))
    }

    pub(super) fn matches_all(&self) -> bool {
        self.matcher.matches_all() && self.times.to.is_none()
    }

    pub(in crate::operations::monitor) fn tally(&self) -> Tally {
        self.matcher.tally()
    }

    pub(in crate::operations::monitor) fn test(
        &mut self,
        record: &Record,
        tally: &mut Tally,
    ) -> Result<Match, Failure> {
        if self.times.contains(record.timestamp) {
            self.matcher.test(record, &mut self.decoder, tally)
        } else {
            Ok(Match::No)
        }
    }

    /// The JSON of a match.
    pub(in crate::operations::monitor) fn document(
        &mut self,
        record: &Record,
        transaction: Option<TransactionState>,
    ) -> Result<Value, Failure> {
        let mut document = self.decoder.detailed(record)?;
        if let Some(state) = transaction {
            document[DETAILS][TRANSACTION] = json!(state);
        }
        Ok(document)
    }

    pub(super) fn registry_problem(&self) -> Option<String> {
        self.decoder.registry_problem()
    }
}
