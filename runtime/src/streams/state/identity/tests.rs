//! Two versions of an aggregation, with their functions in opposite orders, restore each other's state.

use topology_codec::state_identity::AccumulatorField;
use topology_codec::state_schema::Layout;
use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::*;
use crate::schema::format::Utf8;
use crate::stream::aggregate::{Accumulator, Collection, CountDistinct, Sum};
use crate::stream::{Incremental, State, Store, StoreSchema, StoredFunction, Table};
use crate::streams::erased::StateType;

const CHANGELOG: &str = "sums-changelog";

/// Both orders have the same types, and so the same fingerprint: a sum, two sets and a sum.
#[derive(Clone, Debug, Default)]
struct Totals((Sum<i64>, CountDistinct), (CountDistinct, Sum<i64>));

struct Sums<const IS_REVERSED: bool>(Incremental<Table<Utf8, Totals>>);

type Log = Vec<(Vec<u8>, Option<Vec<u8>>)>;

impl Encode for Totals {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
}

impl Decode for Totals {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self(Decode::decode(cursor)?, Decode::decode(cursor)?))
    }
}

impl Accumulator for Totals {
    fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection)) {
        visit(&mut self.0.1);
        visit(&mut self.1.0);
    }
}

impl<const IS_REVERSED: bool> State for Sums<IS_REVERSED> {
    fn new() -> Self {
        Self(Incremental::new(Table::new(1)).logging_distinct())
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(CHANGELOG, &mut self.0);
    }

    fn schemas() -> Vec<StoreSchema> {
        let sum = StoredFunction::fixed::<Sum<i64>>("sum", "long").with_accumulator::<Sum<i64>>(false);
        let set =
            StoredFunction::fixed::<CountDistinct>("count_distinct", "long").with_accumulator::<CountDistinct>(true);
        let schema = StoreSchema::new(CHANGELOG, IS_REVERSED.into(), 1, Layout::Aggregation);
        vec![schema.aggregation("sum, count_distinct, count_distinct, sum", [sum.clone(), set.clone(), set, sum])]
    }

    fn identities() -> Vec<StoreIdentity> {
        let field = |name: &str| AccumulatorField { name: name.to_owned(), ..AccumulatorField::default() };
        let mut fields = Vec::from(["paid", "payers", "refunds", "refunded"].map(field));
        if IS_REVERSED {
            fields.reverse();
        }
        let identity = StateIdentity { stage: "sums".to_owned(), fields, ..StateIdentity::default() };
        vec![StoreIdentity::new(CHANGELOG, serde_json::to_string(&identity).unwrap().leak())]
    }
}

fn empty<const IS_REVERSED: bool>() -> Checkpointed {
    Checkpointed::new(StateType::of::<Sums<IS_REVERSED>>())
}

fn restored(mut state: Checkpointed, log: &[(Vec<u8>, Option<Vec<u8>>)]) -> Checkpointed {
    state.each(&mut |_, store| log.iter().for_each(|(key, value)| store.restore(key, value.as_deref(), 0).unwrap()));
    state
}

/// Adds payers, and half as many refunds, and commits. Returns the results in the order of the first version.
fn run<const IS_REVERSED: bool>(state: &mut Checkpointed, payers: std::ops::Range<i64>, log: &mut Log) -> [i64; 4] {
    assert!(!state.is_misread(CHANGELOG));
    state.verify_identities("report", &FlowSettings::default()).unwrap();
    let (table, mut results) = (&mut state.state.typed::<Sums<IS_REVERSED>>().0, [0; 4]);
    for payer in payers {
        let (Totals((first, second), (third, fourth)), _) = table.update("shop", 0, |Totals((a, b), (c, d))| {
            let (paid, payers, refunds, refunded) = if IS_REVERSED { (d, c, b, a) } else { (a, b, c, d) };
            paid.add(10);
            payers.add(payer);
            refunds.add(-payer / 2);
            refunded.add(1);
        });
        results = [first.value(), second.value(), third.value(), fourth.value()];
        table.keep();
    }
    state.emit_changes(|_, key, value, _| log.push((key.to_vec(), value.map(<[u8]>::to_vec))));
    if IS_REVERSED {
        results.reverse();
    }
    results
}

#[test]
fn reordered_functions_retain_their_values_and_write_the_same_changelog() {
    let (mut first, mut log) = (empty::<false>(), Log::new());
    run::<false>(&mut first, 0..0, &mut log);
    assert_eq!(run::<false>(&mut first, 0..400, &mut log), [4000, 400, 200, 400]);
    let (mut reversed, mut unedited) = (restored(empty::<true>(), &log), log.clone());
    assert!(reversed.has_reordered_functions() && !restored(empty::<false>(), &log).has_reordered_functions());
    assert_eq!(run::<true>(&mut reversed, 200..600, &mut log), [8000, 600, 300, 800]);
    run::<false>(&mut first, 200..600, &mut unedited);
    let values =
        |log: &Log| log.iter().filter(|(key, _)| key != KEY).cloned().collect::<std::collections::BTreeMap<_, _>>();
    assert_eq!(values(&log), values(&unedited));
    assert_eq!(run::<false>(&mut restored(empty::<false>(), &log), 0..1, &mut Log::new()), [8010, 600, 300, 801]);
}

#[test]
fn values_before_the_identity_are_read_again() {
    let mut log = Log::new();
    run::<false>(&mut empty::<false>(), 0..400, &mut log);
    log.retain(|(key, _)| key != KEY);
    let mut adopting = restored(empty::<false>(), &log);
    assert!(adopting.lacks_identity(CHANGELOG));
    run::<false>(&mut adopting, 0..0, &mut log);

    let misread = restored(empty::<true>(), &log);
    assert!(misread.is_misread(CHANGELOG));
    assert_eq!(
        run::<true>(&mut restored(misread.restarted(CHANGELOG), &log), 0..1, &mut Log::new()),
        [4010, 400, 200, 401]
    );
}

#[test]
fn the_last_identity_lets_values_before_it_be_read_once() {
    let mut log = Log::new();
    run::<false>(&mut empty::<false>(), 0..400, &mut log);
    assert!(restored(empty::<true>(), &log).is_misread(CHANGELOG) && empty::<true>().lacks_order(CHANGELOG));
    let mut state = restored(empty::<true>(), &log[log.len() - 1..]);
    state.fix_order(CHANGELOG);
    assert!(!state.lacks_order(CHANGELOG));
    assert_eq!(run::<true>(&mut restored(state, &log), 0..1, &mut Log::new()), [4010, 400, 200, 401]);
}

#[test]
fn local_files_are_used_only_in_their_own_order() {
    let (mut first, mut log) = (empty::<false>(), Log::new());
    run::<false>(&mut first, 0..0, &mut log);
    run::<false>(&mut first, 0..400, &mut log);
    let load = |from: &mut Checkpointed, mut into: Checkpointed| {
        let (mut entries, mut is_loaded) = (Vec::new(), false);
        from.each(&mut |_, store| {
            store.all(&mut |key, value, _| entries.push((key.to_vec(), value.unwrap().to_vec())))
        });
        into.each(&mut |_, store| {
            is_loaded = entries.iter().all(|(key, value)| store.load(key, value, 0).is_ok());
            store.loaded();
        });
        (is_loaded && !into.is_misread(CHANGELOG)).then_some(into)
    };
    let mut reversed = restored(empty::<true>(), &log);
    assert!(load(&mut first, empty::<true>()).is_none() && load(&mut reversed, empty::<false>()).is_none());
    let mut loaded = load(&mut reversed, empty::<true>()).expect("they are its own");
    assert_eq!(run::<true>(&mut loaded, 0..1, &mut log), [4010, 400, 200, 401]);
    assert_eq!(run::<false>(&mut restored(empty::<false>(), &log), 0..1, &mut Log::new()), [4020, 400, 200, 402]);
}

#[test]
fn an_unreadable_identity_stops_the_task_with_the_remedy() {
    let mut state = restored(empty::<false>(), &[(KEY.to_vec(), Some(b"\x02later".to_vec()))]);
    let error = state.verify_identities("report", &FlowSettings::default()).unwrap_err().to_string();
    assert!(error.starts_with("cannot migrate stage `sums`") && error.contains("`topology replay report`"), "{error}");
}
