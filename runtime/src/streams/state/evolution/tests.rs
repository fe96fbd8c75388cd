//! Each kind of store converts its values to the exact bytes that it would have written with the new schema.

mod aggregations;
mod migrations;

use topology_codec::state_schema::Layout;
use topology_codec::{Cursor, Decode, DecodeError, Encode, Record};

use super::*;
use crate::engine::output::Output;
use crate::schema::format::Utf8;
use crate::stream::*;
use crate::streams::state::disk::tests::{commit, compacted};

/// A row that can be made from a number.
trait Row: Record + Clone {
    fn of(number: i32) -> Self;
}

macro_rules! row {
    ($name:ident($type:ty) = $of:expr, $record:literal, $fields:literal) => {
        #[derive(Clone, Debug)]
        struct $name($type);

        impl Row for $name {
            fn of(number: i32) -> Self {
                Self($of(number))
            }
        }

        impl Encode for $name {
            fn encode(&self, out: &mut Vec<u8>) {
                self.0.encode(out);
            }
        }

        impl Decode for $name {
            fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
                Decode::decode(cursor).map(Self)
            }
        }

        impl Record for $name {
            const NAME: &'static str = $record;
            const SCHEMA: &'static str =
                concat!(r#"{"type":"record","name":""#, $record, r#"","fields":["#, $fields, "]}");
            const FINGERPRINT: u64 = 0;
        }
    };
}

row!(Old(i32) = |number| number, "User", r#"{"name":"age","type":"int"}"#);
row!(
    New((String, f64)) = |number| ("none".to_owned(), f64::from(number)),
    "User",
    r#"{"name":"town","type":"string","default":"none"},{"name":"age","type":"double"}"#
);
row!(Other(i32) = |number| number, "Order", r#"{"name":"age","type":"int"}"#);
row!(Date(i32) = |number| number, "User", r#"{"name":"age","type":{"type":"int","logicalType":"date"}}"#);
row!(Time(i32) = |number| number, "User", r#"{"name":"age","type":{"type":"int","logicalType":"time-millis"}}"#);

fn schema(fingerprint: u32, layout: Layout) -> StoreSchema {
    StoreSchema::new("changelog", fingerprint.into(), fingerprint, layout)
}

/// The catalog of a reader that has seen the record of a writer.
fn catalog(reader: StoreSchema, writer: &StoreSchema) -> SchemaCatalog {
    let mut catalog = SchemaCatalog::new(reader);
    catalog.restore(&writer.key(), Some(&writer.to_record())).expect("the fingerprints differ");
    catalog
}

#[track_caller]
fn assert_converts(writer: (StoreSchema, impl Store), reader: (StoreSchema, impl Store)) {
    let log = |store: &mut dyn Store| {
        let mut log = Vec::new();
        store.keep();
        commit(store, &mut log);
        log
    };
    let ((written, mut old), (read, mut new)) = (writer, reader);
    let (mut catalog, mut old, new) = (catalog(read, &written), log(&mut old), log(&mut new));
    assert!(compacted(&old).len() > 1 && compacted(&old) != compacted(&new));
    for (key, value, _) in &mut old {
        *value = value.as_deref().map(|value| catalog.convert(key, value).expect("it is compatible").into_owned());
    }
    assert_eq!(compacted(&old), compacted(&new));
}

#[test]
fn tables_are_converted_and_can_become_a_choice_of_schemas() {
    fn table<V: Encode + Decode + Clone + Send + Sync>(fingerprint: u32, row: fn(i32) -> V) -> impl Store {
        let mut table = Table::<Utf8, V>::new(fingerprint);
        table.replace("a", 1, Some(row(7)));
        table.replace("", 1, Some(row(-300)));
        table
    }
    let old = || (schema(1, Layout::Table).avro::<Old>(), table(1, Old::of));
    let new = || (schema(2, Layout::Table).avro::<New>(), table(2, New::of));
    assert_converts(old(), new());
    assert_converts(old(), (schema(2, Layout::Table).whole::<New>(), table(2, |number| Whole(New::of(number)))));
    assert_converts((schema(1, Layout::Table).whole::<Old>(), table(1, |number| Whole(Old::of(number)))), new());
}

#[test]
fn versions_and_deletions_are_converted() {
    fn table<V: Row>(fingerprint: u32) -> (StoreSchema, impl Store) {
        let mut table = VersionedTable::<Utf8, V>::new(fingerprint, 10_000);
        table.change("a", 1, Some(V::of(7)));
        table.change("a", 500, None);
        (schema(fingerprint, Layout::VersionedTable).avro::<V>(), table)
    }
    assert_converts(table::<Old>(1), table::<New>(2));
}

#[test]
fn suppressed_updates_are_converted_with_their_retractions() {
    fn buffer<V: Row>(fingerprint: u32) -> (StoreSchema, impl Store) {
        let mut buffer = SuppressBuffer::<Utf8, V>::new(fingerprint, SuppressConfig { wait: 1000, most: 9 });
        for (key, old, new) in [("a", None, Some(1)), ("b", Some(2), Some(3)), ("c", Some(4), None)] {
            buffer.put_change(key, (), Change { old: old.map(V::of), new: new.map(V::of), time: 100 });
        }
        (schema(fingerprint, Layout::Suppress).avro::<V>(), buffer)
    }
    assert_converts(buffer::<Old>(1), buffer::<New>(2));
}

#[test]
fn process_state_is_converted_with_its_timers() {
    fn timers<V: Row>(fingerprint: u32) -> (StoreSchema, impl Store) {
        let mut timers = Timers::<Utf8, V>::new(fingerprint);
        timers.pass(5);
        for (key, timer, state) in [("a", None, Some(1)), ("", Some(900), Some(3)), ("c", Some(0), None)] {
            let mut turn = timers.turn::<()>(key, 5);
            turn.value = state.map(V::of);
            timer.into_iter().for_each(|timer: i64| turn.stage.set_timer(timer));
            timers.put(key, turn);
        }
        (schema(fingerprint, Layout::Process).avro::<V>(), timers)
    }
    assert_converts(timers::<Old>(1), timers::<New>(2));
}

#[test]
fn each_side_of_a_join_is_converted_by_its_own_schema() {
    fn join<V: Row>(fingerprint: u32) -> (StoreSchema, impl Store) {
        let window = JoinWindow { before: 500, after: 500, grace: 0 };
        let mut join = StreamJoin::<Utf8, Vec<u8>, V>::new(fingerprint, window, Join::Outer);
        join.left("a", 1, vec![1, 200]);
        join.right("a", 2, V::of(7));
        join.right("b", 300, V::of(8));
        (schema(fingerprint, Layout::StreamJoin).primitive("bytes").avro::<V>(), join)
    }
    assert_converts(join::<Old>(1), join::<New>(2));
}

#[test]
fn aggregates_are_converted_with_their_versions() {
    struct Last<V>(V);

    impl<V: Row> Decider for Last<V> {
        type Id = str;
        type State = V;
        type Command = i32;
        type Event = i32;

        fn decide(_: &str, _: Option<&V>, command: &i32) -> Result<Vec<i32>, Rejection> {
            Ok(vec![*command])
        }

        fn evolve(_: Option<V>, event: &i32) -> V {
            V::of(*event)
        }
    }

    fn aggregates<V: Row>(fingerprint: u32) -> (StoreSchema, impl Store) {
        let mut aggregates = Aggregates::<Utf8, V>::new(fingerprint);
        for key in ["a", "b", "a"] {
            aggregates.happen::<Last<V>>(key, &7, &mut Output::new(None)).expect("it is the next event");
        }
        (schema(fingerprint, Layout::Aggregate).avro::<V>(), aggregates)
    }
    assert_converts(aggregates::<Old>(1), aggregates::<New>(2));
}

#[test]
fn values_that_could_be_misread_are_refused() {
    let (table, value) = (schema(1, Layout::Table), b"\0\0\0\x01\x0e");
    let reads =
        |writer: &StoreSchema| catalog(schema(2, Layout::Table).avro::<New>(), writer).convert(b"a", value).is_ok();
    assert!(reads(&table.clone().avro::<Old>()));
    assert!(!reads(&table.clone().avro::<Old>().without_evolution()));
    assert!(!reads(&table.clone().avro::<Other>()), "it is another record");
    assert!(!reads(&schema(1, Layout::Process).avro::<Old>()), "it is another kind of store");
    assert!(!reads(&schema(3, Layout::Table).avro::<Old>()), "its schema was not recorded");
    let mut narrower = catalog(schema(2, Layout::Table).avro::<Old>(), &table.avro::<New>());
    assert!(narrower.convert(b"a", b"\0\0\0\x01\0\0\0\0\0\0\0\0\0").is_err());
}

#[test]
fn a_retracted_row_does_not_lose_its_symbol() {
    row!(
        Wide(i32) = |number| number,
        "User",
        r#"{"name":"tier","type":{"type":"enum","name":"T","symbols":["A","B","C"],"default":"A"}}"#
    );
    row!(
        Narrow(i32) = |number| number,
        "User",
        r#"{"name":"tier","type":{"type":"enum","name":"T","symbols":["A","B"],"default":"A"}}"#
    );
    let (old, new) = (schema(1, Layout::Table).avro::<Wide>(), schema(2, Layout::Table).avro::<Narrow>());
    let reads = |reader: StoreSchema| {
        [2, 4].map(|symbol| catalog(reader.clone(), &old).convert(b"a", &[0, 0, 0, 1, symbol]).is_ok())
    };
    assert_eq!([reads(new.clone()), reads(new.retracted())], [[true, true], [true, false]]);
}

#[test]
fn a_renamed_record_is_read_through_its_alias() {
    const RENAMED: &str =
        r#"{"type":"record","name":"Member","aliases":["User"],"fields":[{"name":"age","type":"int"}]}"#;
    let version = |fingerprint, name, text| {
        schema(fingerprint, Layout::Aggregation).aggregation("fold", [StoredFunction::optional("fold").of(name, text)])
    };
    let (old, value) = (version(1, "User", Old::SCHEMA), b"\0\0\0\x01\x02\x0e");
    let converted = catalog(version(2, "Member", RENAMED), &old).convert(b"a", value).map(Cow::into_owned);
    assert_eq!(converted, Ok(b"\0\0\0\x02\x02\x0e".to_vec()));
    assert!(catalog(version(2, "Order", Other::SCHEMA), &old).convert(b"a", value).is_err());
}

#[test]
fn the_previous_version_reads_a_renamed_field_under_its_old_name() {
    row!(Before(i32) = |number| number, "User", r#"{"name":"age","type":"int","default":0}"#);
    row!(After(i32) = |number| number, "User", r#"{"name":"years","aliases":["age"],"type":"int","default":0}"#);
    let (before, after) = (schema(1, Layout::Table).avro::<Before>(), schema(2, Layout::Table).avro::<After>());
    let converted = catalog(before, &after).convert(b"a", b"\0\0\0\x02\x0e").map(Cow::into_owned);
    assert_eq!(converted, Ok(b"\0\0\0\x01\x0e".to_vec()));
}

#[test]
fn a_renamed_field_is_not_lost_to_a_missing_alias_or_a_reused_name() {
    row!(First(i32) = |number| number, "User", r#"{"name":"age","type":"int"}"#);
    row!(Renamed(i32) = |number| number, "User", r#"{"name":"years","aliases":["age"],"type":"int"}"#);
    row!(Bare(i32) = |number| number, "User", r#"{"name":"years","type":"int","default":0}"#);
    row!(
        Reused((i32, i32)) = |number| (number, 0),
        "User",
        r#"{"name":"years","aliases":["age"],"type":"int","default":0},{"name":"age","type":"int"}"#
    );
    let (first, value) = (schema(1, Layout::Table).avro::<First>(), b"\0\0\0\x01\x0e");
    assert!(catalog(schema(3, Layout::Table).avro::<Reused>(), &first).convert(b"a", value).is_err());

    let (bare, renamed) = (schema(3, Layout::Table).avro::<Bare>(), schema(2, Layout::Table).avro::<Renamed>());
    let mut early = catalog(bare.clone(), &first);
    assert!(early.convert(b"a", value).is_ok() && !early.has_lost_fields(), "the rename is later in the changelog");
    early.restore(&renamed.key(), Some(&renamed.to_record())).expect("the fingerprints differ");
    let mut again = catalog(bare, &first);
    again.inherit_history(&early);
    assert!(early.has_lost_fields() && again.convert(b"a", value).is_err());
}

#[test]
fn another_logical_type_is_refused_although_the_fingerprint_is_the_same() {
    let version = |id| StoreSchema::new("changelog", id, 1, Layout::Table);
    let mut catalog = SchemaCatalog::new(version(1).avro::<Date>());
    let mut restore = |writer: StoreSchema| catalog.restore(&writer.key(), Some(&writer.to_record())).is_ok();
    assert_eq!([version(2).avro::<Old>(), version(3).avro::<Time>()].map(&mut restore), [true, false]);
    assert_eq!(catalog.siblings().count(), 2);
}
