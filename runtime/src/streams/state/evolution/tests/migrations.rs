//! A migration finds the end of every function, keeps shared logs, and leaves closed windows closed.

use topology_codec::Decimal;

use super::*;
use crate::stream::aggregate::{
    Accumulator, Average, Collect, Collection, Count, CountDistinct, Fold, Last, Min, Sum, Top,
};
use crate::streams::state::disk::tests::restore;

fn migration(old: Vec<StoredFunction>, new: Vec<StoredFunction>, sources: &[Option<usize>]) -> FieldMigration {
    let old = schema(1, Layout::Aggregation).aggregation("old", old);
    let new = schema(2, Layout::Aggregation).aggregation("new", new);
    FieldMigration::new(&new, sources.to_vec(), &BTreeMap::from([(old.key(), old.describe())]), Some(1))
}

fn stored(fingerprint: u32, value: &impl Encode) -> Vec<u8> {
    let mut bytes = fingerprint.to_be_bytes().to_vec();
    value.encode(&mut bytes);
    bytes
}

/// Drops a function and adds it again, beside one whose schema evolves. `values` is an Avro schema or a Rust type.
#[track_caller]
fn assert_restarts<A: Encode + Decode + Default>(name: &'static str, values: &'static str, add: fn(&mut A)) {
    let function = StoredFunction::fixed::<A>(name, values);
    let function = if values.contains('"') { function.of(name, values) } else { function };
    let fold = |schema| StoredFunction::optional("fold").of("User", schema);
    let mut fields =
        migration(vec![function.clone(), fold(Old::SCHEMA)], vec![fold(New::SCHEMA), function], &[Some(1), None]);
    let mut accumulator = A::default();
    add(&mut accumulator);
    let old = stored(1, &(accumulator, Some(Old::of(7))));
    let (new, _) = fields.accumulator(b"a", &old).expect("it is readable");
    let decoded = <(Option<New>, A)>::decode(&mut Cursor::new(&new[4..])).expect("it has the new functions");
    assert_eq!(stored(2, &decoded), stored(2, &(Some(New::of(7)), A::default())));
    assert!(fields.accumulator(b"a", &[&old[..], &[0]].concat()).is_none());
}

#[test]
fn every_function_can_be_dropped_and_added() {
    let decimal = r#"{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}"#;
    assert_restarts::<Count>("count", "I64", Count::add);
    assert_restarts::<Average>("avg", "F64", |average| average.add(1.5_f64));
    assert_restarts::<CountDistinct>("count_distinct", "I64", |set| set.add(1));
    assert_restarts::<Sum<f64>>("sum", r#""double""#, |sum| sum.add(1.5));
    assert_restarts::<Sum<f32>>("sum", "Option(F32, First)", Sum::make_nullable);
    assert_restarts::<Sum<Decimal<2>>>("sum", decimal, |_| {});
    assert_restarts::<Min<Vec<u8>>>("min", r#""bytes""#, |min| min.add([1_u8, 2]));
    assert_restarts::<Last<New>>("last", New::SCHEMA, |last| last.add(900, New::of(1)));
    assert_restarts::<Collect<Option<i64>>>("collect", r#"["long","null"]"#, |list| list.add(Some(900_i64)));
    assert_restarts::<Collect<String>>("collect", "Option(Vec(String), First)", |list| list.add("tea"));
    assert_restarts::<Top<String, 3, false>>("max_by", "Vec(String)", |top| top.add(&1_i64, "tea"));
    assert_restarts::<Fold<BTreeMap<String, i64>>>("fold", r#"{"type":"map","values":"long"}"#, |fold| {
        fold.add(|_| BTreeMap::from([("tea".to_owned(), 900_i64)]));
    });
}

#[test]
fn a_kept_function_with_an_incompatible_schema_is_unreadable() {
    let fold = |schema| StoredFunction::optional("fold").of("User", schema);
    let mut fields = migration(vec![fold(Date::SCHEMA)], vec![fold(Time::SCHEMA), fold(Old::SCHEMA)], &[Some(0), None]);
    assert!(fields.accumulator(b"a", &stored(1, &Some(Date::of(7)))).is_none());
}

type Sets = (CountDistinct, CountDistinct);

impl Accumulator for Sets {
    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection)) {
        visit(&mut self.0);
        visit(&mut self.1);
    }
}

#[test]
fn a_distinct_count_keeps_the_log_that_it_shared_with_a_dropped_one() {
    let add = |table: &mut Incremental<Table<Utf8, Sets>>, number: i64| {
        table.update("a", 1, |(first, second)| {
            first.add(number);
            second.add(number);
        });
        table.keep();
    };
    for sources in [[Some(1), None], [None, Some(1)], [None, Some(0)]] {
        let [mut old, mut new] = [1, 2].map(|fingerprint| Incremental::new(Table::new(fingerprint)).logging_distinct());
        let mut log = Vec::new();
        (0..300).for_each(|number| add(&mut old, number));
        commit(&mut old, &mut log);
        let functions = vec![StoredFunction::fixed::<CountDistinct>("count_distinct", "long"); 2];
        let mut fields = migration(functions.clone(), functions, &sources);
        let entries = compacted(&log);
        let (value, mut moved) = fields.accumulator(b"a", entries[&b"a"[..]]).expect("it is readable");
        moved.extend(entries.keys().filter_map(|key| Some((key.to_vec(), fields.element_key(key)?))));
        let elements = moved.into_iter().map(|(from, to)| (to, Some(entries[&from[..]].to_vec()), 1));
        restore(&mut new, &elements.chain([(b"a".to_vec(), Some(value), 1)]).collect::<Vec<_>>());
        (100..400).chain(100..400).for_each(|number| add(&mut new, number));
        let (first, second) = new.get("a").expect("it has a row");
        assert_eq!([first.value::<i64>(), second.value()], sources.map(|source| source.map_or(300, |_| 400)));
    }
}

/// At the time of the migration, the longer grace period accepts exactly the records that the shorter one did.
#[test]
fn no_kind_of_window_reopens() {
    let accepted = |grace: i64, watermark: i64, time: i64| {
        let mut hopping = Windows::<Utf8, Count>::new(1, TimeWindows { size: 10, every: 5, grace });
        let mut sliding = Sliding::<Utf8, Count>::new(1, SlidingWindows { reach: 10, grace });
        let mut sessions = Sessions::<Utf8, Count>::new(1, SessionWindows { gap: 10, grace });
        for store in [&mut hopping as &mut dyn Store, &mut sliding, &mut sessions] {
            store.reset_clock(watermark);
            store.close_until(if grace > 5 { 95 } else { i64::MIN });
        }
        let windows =
            [hopping.of(time).count(), sliding.of("a", time).count(), sessions.of("a", time, Count::merge).count()];
        (windows, hopping.has_closed(time), sliding.has_closed(time))
    };
    for time in 40..160 {
        assert_eq!([100, 145].map(|watermark| accepted(50, watermark, time)), [accepted(5, 100, time); 2], "{time}");
        assert_eq!(accepted(50, 165, time), accepted(5, 120, time), "{time}");
    }
}
