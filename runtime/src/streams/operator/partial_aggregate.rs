//! Partial aggregation: combines the records of one key before they are repartitioned.
//!
//! A count needs only the number of records, not the records themselves. So when a stage aggregates re-keyed records,
//! they are pre-aggregated before the repartition topic: one record there represents all records of a key in one
//! commit.
//!
//! Earlier releases wrote each record unchanged, and such records are still read. Those releases reject a partial
//! aggregate, because none of their formats matches its bytes, so they never count several records as one.

use topology_codec::{Cursor, Decode, Encode};

use crate::record::partial_aggregate::MARK;

/// An accumulator that can be merged with another. Generated code implements it.
pub trait Total: Encode + Decode + Send + Sync + 'static {
    /// The fingerprint of its definition, which differs between incompatible encodings.
    const FORM: u32;

    /// Merges another accumulator into this one.
    fn merge(&mut self, other: Self);

    /// Decodes an accumulator with another fingerprint, if that fingerprint differs only in the [order](function_order)
    /// of the functions.
    fn decode_reordered(_form: u32, _cursor: &mut Cursor<'_>) -> Option<Self> {
        None
    }
}

/// Finds the permutation of `functions` that has the fingerprint `form`. A fingerprint is the FNV-1a hash of `stage`
/// followed by one line for each function.
pub fn function_order(form: u32, stage: &str, functions: &[&str]) -> Option<Vec<usize>> {
    let hash = |hash: u32, text: &str| {
        text.bytes().fold(hash, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
    };
    let mut prefixes = vec![(hash(0x811c_9dc5, stage), Vec::new())];
    while let Some((prefix, order)) = prefixes.pop() {
        if order.len() == functions.len() && prefix == form {
            return Some(order);
        }
        let unused = functions.iter().enumerate().filter(|(position, _)| !order.contains(position));
        prefixes.extend(
            unused.map(|(position, line)| (hash(hash(prefix, "\n"), line), [&order[..], &[position]].concat())),
        );
    }
    None
}

/// A value in a repartition topic that may hold partial aggregates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subtotal<V, T> {
    /// A single record.
    One(V),
    /// The partial aggregate of several records.
    Of(T),
}

pub(crate) fn write(total: &impl Total, out: &mut Vec<u8>) {
    out.extend_from_slice(&MARK);
    out.extend_from_slice(&form_of(total).to_be_bytes());
    total.encode(out);
}

fn form_of<T: Total>(_: &T) -> u32 {
    T::FORM
}

/// Decodes a partial aggregate; `None` if the bytes are not a partial aggregate of the functions of `T`.
pub(crate) fn read<T: Total>(bytes: &[u8]) -> Option<T> {
    let (form, body) = bytes.strip_prefix(&MARK)?.split_first_chunk()?;
    let (form, mut cursor) = (u32::from_be_bytes(*form), Cursor::new(body));
    let total = if form == T::FORM { T::decode(&mut cursor).ok()? } else { T::decode_reordered(form, &mut cursor)? };
    cursor.finish().is_ok().then_some(total)
}

/// Merges two encoded partial aggregates into `out`. Returns whether both could be decoded.
pub(crate) fn join<T: Total>(earlier: &[u8], later: &[u8], out: &mut Vec<u8>) -> bool {
    let (Some(mut total), Some(other)) = (read::<T>(earlier), read::<T>(later)) else { return false };
    total.merge(other);
    write(&total, out);
    true
}

#[cfg(test)]
mod tests {
    use topology_codec::DecodeError;

    use super::*;
    use crate::engine::output::Output;
    use crate::processor::Processor;
    use crate::record::error::HandlerError;
    use crate::schema::format::{Format, Int, Long, Utf8};
    use crate::schema::topic::Topic;
    use crate::schema::topic_schemas::{SideSchemas, TopicSchemas, Undecodable};
    use crate::service::context::ServiceInfo;
    use crate::streams::operator::aggregate::Count;
    use crate::streams::operator::table::Table;
    use crate::streams::state::store::Store;
    use crate::streams::sub_topology::{State, SubTopology};
    use crate::testing::{Harness, Outcome};

    const INFO: ServiceInfo = ServiceInfo { topology: "texts", name: "words" };
    const LINES: Topic<Utf8, Utf8> = Topic::new("lines");
    const BY_WORD: Topic<Utf8, Utf8> = Topic::new("texts-words-by-word-repartition");
    const COUNTS: Topic<Utf8, Long> = Topic::new("counts");

    /// The count of a word. `FORM` varies its fingerprint.
    #[derive(Clone, Debug, Default, PartialEq)]
    struct Words<const FORM: u32>(Count);

    impl<const FORM: u32> Encode for Words<FORM> {
        fn encode(&self, out: &mut Vec<u8>) {
            self.0.encode(out);
        }
    }

    impl<const FORM: u32> Decode for Words<FORM> {
        fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
            Count::decode(cursor).map(Self)
        }
    }

    impl<const FORM: u32> Total for Words<FORM> {
        const FORM: u32 = FORM;

        fn merge(&mut self, other: Self) {
            self.0.merge(other.0);
        }
    }

    fn one<const FORM: u32>() -> Words<FORM> {
        let mut words = Words::default();
        words.0.add();
        words
    }

    struct Kept(Table<Utf8, Words<1>>);

    impl State for Kept {
        fn new() -> Self {
            Self(Table::new(1))
        }

        fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
            visit("texts-words-counts-changelog", &mut self.0);
        }
    }

    fn split<const FORM: u32>(_: &str, line: &str, output: &mut Output) -> Result<(), HandlerError> {
        line.split(' ').try_for_each(|word| output.subtotal(&BY_WORD, word, one::<FORM>()))
    }

    fn count(
        word: &str,
        partial: &Subtotal<String, Words<1>>,
        state: &mut Kept,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        let (words, time) = match partial {
            Subtotal::One(_) => state.0.update(word, output.time(), |words| words.0.add()),
            Subtotal::Of(other) => state.0.update(word, output.time(), |words| Total::merge(words, other.clone())),
        };
        output.at(time, |output| output.update(&COUNTS, word, &words.0.value()))
    }

    /// A processor whose first sub-topology writes partial aggregates with this fingerprint.
    fn counter<const FORM: u32>() -> Harness {
        let part = SubTopology::<Kept>::new().input(BY_WORD.with_subtotals::<Words<1>>(), count);
        Harness::from(
            Processor::new(INFO, "texts-words").flow(LINES, split::<FORM>).part(part).sink(COUNTS).repartition(BY_WORD),
        )
    }

    fn counts(harness: &mut Harness) -> Vec<(String, i64)> {
        harness.written(&COUNTS).into_iter().map(|record| (record.key, record.value)).collect()
    }

    #[test]
    fn subtotals_combine_with_the_records_of_an_earlier_release() {
        let mut harness = counter::<1>();
        assert_eq!(harness.send(&LINES, "", "a b a"), Outcome::Done);
        assert_eq!(harness.send_bytes(&BY_WORD, Some(b"a"), Some(b"a")), Outcome::Done);
        let expected = [("a", 1), ("b", 1), ("a", 2), ("a", 3)];
        assert_eq!(counts(&mut harness), expected.map(|(word, count)| (word.to_owned(), count)));
    }

    #[test]
    fn partial_aggregates_of_a_removed_stage_are_skipped() {
        let mut harness = counter::<2>();
        assert_eq!(harness.send(&LINES, "", "a"), Outcome::Done);
        assert_eq!(counts(&mut harness), []);
    }

    #[test]
    fn the_fingerprint_of_a_partial_aggregate_shows_the_order_of_its_functions() {
        let order = |functions: &[&str]| function_order(0x3cfb_8783, "subtotal sums", functions);
        assert_eq!(order(&["count", "max", "sum"]), Some(vec![2, 0, 1]));
        assert_eq!((order(&["count", "min", "sum"]), order(&["sum", "count"])), (None, None));
    }

    #[test]
    fn subtotals_merge() {
        let [mut first, mut both] = [Vec::new(), Vec::new()];
        write(&one::<1>(), &mut first);
        assert!(join::<Words<1>>(&first, &first, &mut both));
        assert_eq!(read::<Words<1>>(&both).map(|words| words.0.value()), Some(2));
        assert!(read::<Words<2>>(&both).is_none() && !join::<Words<2>>(&first, &first, &mut both));
    }

    /// Checks each format in which a release without partial aggregates may read the topic.
    #[test]
    fn earlier_releases_do_not_mistake_a_subtotal_for_a_record() {
        fn refuses<F: Format>(bytes: &[u8]) -> bool {
            let schemas = TopicSchemas::of(Topic::<F, F>::new("t"));
            F::decode(Some(bytes), &schemas.value).is_err()
        }
        let mut bytes = Vec::new();
        write(&Words::<0>::default(), &mut bytes);
        // Even without a body, a partial aggregate is longer than any number.
        bytes.truncate(MARK.len() + size_of::<u32>());
        assert!(refuses::<Utf8>(&bytes) && refuses::<Int>(&bytes) && refuses::<Long>(&bytes));
        let framed = SideSchemas::new("t-value".to_owned(), &[], &[]).read_frame(&bytes, |_, _| Ok(()));
        assert!(matches!(framed, Err(Undecodable::NotFramed(_))));
    }
}
