//! Accumulators are converted together with their chunks, including the unversioned values of an earlier format.

use super::*;
use crate::stream::aggregate::{Accumulator, Collect, Collection, CountDistinct, Fold, Last, Sum, Top};

/// An accumulator with a function of every encoding. The list is its second collection.
#[derive(Clone, Debug)]
struct All<V>((Collections<V>, (Last<V>, Sum<i64>)), (Top<V, 3, false>, Fold<V>));

type Collections<V> = (CountDistinct, Collect<V>);

impl<V> Default for All<V> {
    fn default() -> Self {
        Self(Default::default(), Default::default())
    }
}

impl<V: Row> Encode for All<V> {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
}

impl<V: Row> Decode for All<V> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self(Decode::decode(cursor)?, Decode::decode(cursor)?))
    }
}

impl<V: Row> Accumulator for All<V> {
    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection)) {
        let ((distinct, list), _) = &mut self.0;
        visit(distinct);
        visit(list);
    }
}

impl<V: Row> All<V> {
    fn add(&mut self, number: i32) {
        let Self(((distinct, list), (last, sum)), (top, fold)) = self;
        distinct.add(number);
        list.add(V::of(number));
        last.add(number.into(), V::of(number));
        sum.add(number);
        top.add(&number, V::of(number));
        fold.add(|_| V::of(-number));
    }

    fn schema(fingerprint: u32, layout: Layout) -> StoreSchema {
        let of = |function: StoredFunction| function.of(V::NAME, V::SCHEMA);
        let functions = [
            StoredFunction::fixed::<CountDistinct>("count_distinct", "long"),
            of(StoredFunction::list("collect")).with_chunks(1),
            of(StoredFunction::timed("last")),
            StoredFunction::fixed::<Sum<i64>>("sum", "long"),
            of(StoredFunction::ranked("max_by")),
            of(StoredFunction::optional("fold")),
        ];
        schema(fingerprint, layout).aggregation("all", functions)
    }
}

#[test]
fn every_function_is_converted_inline_and_spilled() {
    fn table<V: Row + std::fmt::Debug>(fingerprint: u32) -> (StoreSchema, impl Store) {
        let mut table = Incremental::new(Table::<Utf8, All<V>>::new(fingerprint));
        table.update("empty", 1, |_| {});
        for (key, number) in (0..200).map(|number| ("large", number)).chain([("small", 7)]) {
            table.update(key, 1, |all| all.add(number));
        }
        (All::<V>::schema(fingerprint, Layout::Aggregation), table)
    }
    fn sliding<V: Row + std::fmt::Debug>(fingerprint: u32) -> (StoreSchema, impl Store) {
        let mut windows =
            Incremental::new(Sliding::<Utf8, All<V>>::new(fingerprint, SlidingWindows { reach: 1000, grace: 0 }));
        for number in 0..70 {
            let time = 5000 + i64::from(number) * 10;
            for window in windows.of("a", time) {
                windows.update("a", window, time, |all| all.add(number));
            }
        }
        (All::<V>::schema(fingerprint, Layout::DatedAggregation), windows)
    }
    assert_converts(table::<Old>(1), table::<New>(2));
    assert_converts(sliding::<Old>(1), sliding::<New>(2));
}

#[test]
fn other_functions_fixed_types_and_hashed_inputs_are_refused() {
    let version = |(id, fingerprint), definition, value_type, input| {
        let function =
            StoredFunction::fixed::<CountDistinct>("count_distinct", value_type).comparing("event.id", input);
        StoreSchema::new("changelog", id, fingerprint, Layout::Aggregation).aggregation(definition, [function])
    };
    let old = version((1, 1), "count_distinct", "long", "int");
    let reads = |reader| catalog(reader, &old).convert(b"a", b"\0\0\0\x01\0").is_ok();
    assert!(reads(version((2, 2), "count_distinct", "long", "int")));
    assert!(!reads(version((2, 2), "count_distinct of rows", "long", "int")));
    assert!(!reads(version((2, 2), "count_distinct", "int", "int")));
    assert!(!reads(version((2, 2), "count_distinct", "long", "long")));
    let mut same_fingerprint = SchemaCatalog::new(version((2, 1), "count_distinct", "long", "long"));
    assert!(same_fingerprint.restore(&old.key(), Some(&old.to_record())).is_err());
}

/// The catalog of `reader`, after `first` has committed to a changelog without schemas.
fn after(first: StoreSchema, reader: StoreSchema) -> SchemaCatalog {
    let mut catalog = SchemaCatalog::new(reader);
    SchemaCatalog::new(first).announce(&mut |key, value| catalog.restore(key, Some(value)).expect("it is compatible"));
    catalog
}

#[test]
fn a_whole_record_of_format_1_has_the_initial_schema() {
    fn last<V: Row>(fingerprint: u32) -> StoreSchema {
        let function = StoredFunction::timed("last").of(V::NAME, V::SCHEMA);
        schema(fingerprint, Layout::Aggregation).aggregation("last", [function]).with_unversioned(9, fingerprint.into())
    }
    let (released, marked) = (b"\0\0\0\x09\x02\x02\x0e", b"\0\0\0\x09\x04\0\0\0\0\0\0\0\x01\x02\x02\x0e");
    let read = |catalog: &mut SchemaCatalog| {
        [&released[..], marked].map(|value| catalog.convert(b"a", value).ok().map(Cow::into_owned))
    };
    let mut first = SchemaCatalog::new(last::<Old>(1));
    assert_eq!(read(&mut first), [None, None], "a later record may have the initial schema");
    first.mark_complete();
    assert_eq!(read(&mut first), [(); 2].map(|()| Some(b"\0\0\0\x01\x02\x02\x0e".to_vec())));

    let mut expected = b"\0\0\0\x02\x02\x02".to_vec();
    New::of(7).encode(&mut expected);
    assert_eq!(read(&mut after(last::<Old>(1), last::<New>(2))), [Some(expected.clone()), Some(expected)]);
    let mut too_early = SchemaCatalog::new(last::<New>(2));
    too_early.mark_complete();
    assert_eq!(read(&mut too_early)[1], None);
}

#[test]
fn a_chunk_of_format_1_has_the_initial_schema() {
    let (mut table, mut log) = (Incremental::new(Table::<Utf8, All<Old>>::new(1)), Vec::new());
    (0..32).for_each(|number| _ = table.update("a", 1, |all| all.add(number)));
    table.keep();
    commit(&mut table, &mut log);
    let (key, Some(chunk), _) = &log[0] else { panic!("elements come first: {log:?}") };
    let mut catalog = after(All::<Old>::schema(1, Layout::Aggregation), All::<New>::schema(2, Layout::Aggregation));
    let mut expected = Chunk::header(2);
    Vec::from_iter((0..32).map(New::of)).encode(&mut expected);
    assert_eq!(catalog.convert(key, Chunk::split(chunk).values).map(Cow::into_owned), Ok(expected));
    let same = after(All::<Old>::schema(1, Layout::Aggregation), All::<Old>::schema(1, Layout::Aggregation));
    assert_eq!(same.siblings().count(), 0, "a replay has nothing to remove");
}
