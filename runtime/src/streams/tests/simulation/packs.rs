//! Truncated packs and poison records in the repartition topic of one hot key, with all faults at once.

use topology_codec::pack::{self, Pack, PackWriter};

use super::sales::{input, read, totals};
use super::*;
use crate::engine::RawRecord;
use crate::engine::failure_router::FailureTopics;
use crate::engine::policy::{OnError, Then};

const ALL: Topic<Utf8, Long> = Topic::new("all-repartition");
const DEAD_LETTERS: &str = "given-up";
const POISON: i64 = 3;
/// The header that lists the amounts that a truncation has removed from a pack, one in each byte.
const REMOVED: &str = "removed";

struct Sum(Table<Utf8, i64>);

impl State for Sum {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("sum-changelog", &mut self.0);
    }
}

fn add(key: &str, amount: &i64, state: &mut Sum, output: &mut Output) -> Result<(), HandlerError> {
    let (total, _) = state.0.update(key, output.time(), |total| *total += amount);
    output.send(&TOTALS, key, total)?;
    if *amount == POISON { Err(HandlerError::reject("it is poison")) } else { Ok(()) }
}

fn in_offset_order() -> Processor {
    processor(SubTopology::new().input(ALL, add))
        .flow(SALES, |_, amount, output| output.send(&ALL, "all", amount))
        .on_error(OnError { then: Then::DeadLetter, ..OnError::default() })
        .failure_topics(FailureTopics { dead_letters: Some(DEAD_LETTERS), ..FailureTopics::default() })
        .repartition(ALL)
        .sink(TOTALS)
}

fn in_event_time_order() -> Processor {
    let writers = vec![Writer { inputs: vec![SALES.name()].leak(), after: &[] }].leak();
    in_offset_order().shuffle(Shuffle { topic: ALL.name(), writers, is_timed: true })
}

/// Truncates most packs within one of their records.
fn truncate(mut record: OwnedRecord) -> OwnedRecord {
    let raw = RawRecord::from_owned(&record);
    let Some(Ok(pack)) = raw.header(pack::HEADER).zip(raw.value).map(|(header, value)| Pack::read(header, value))
    else {
        return record;
    };
    let intact = pack.record(0).timestamp as usize / 7 % (pack.count() + 1);
    if intact < pack.count() {
        let mut writer = PackWriter::default();
        (0..=intact).for_each(|index| writer.push(pack.record(index), pack.headers(index)));
        record.value = writer.value().split_last().map(|(_, start)| start.to_vec());
        let amounts = (intact..pack.count()).filter_map(|index| pack.record(index).value?.last().copied());
        record.headers.push((REMOVED.into(), Some(amounts.collect())));
    }
    record
}

#[test]
fn the_rest_of_a_truncated_pack_and_a_poison_record_are_dead_lettered_once() {
    with_seeds(SEEDS, |seed| {
        let service = if seed % 2 == 0 { in_offset_order } else { in_event_time_order };
        let simulation = Simulation::new(seed, service, &[SALES.name(), ALL.name()]);
        simulation.world.broker().damage = Some(truncate);
        let mut committed = simulation.run(&[TOTALS.name(), ALL.name(), DEAD_LETTERS]);
        let [written, dead] = [ALL.name(), DEAD_LETTERS].map(|topic| committed.remove(topic).unwrap_or_default());
        let removed = Vec::from_iter(written.iter().filter_map(|record| RawRecord::from_owned(record).header(REMOVED)));
        assert!(seed > 1 || !removed.is_empty(), "no pack was truncated");
        let mut amounts: Vec<i64> = input().iter().map(|record| read(record).2).collect();
        for amount in removed.concat() {
            amounts.swap_remove(amounts.iter().position(|own| *own == i64::from(amount)).expect("it was sold"));
        }
        let poison = amounts.extract_if(.., |amount| *amount == POISON).count();
        let rests = dead.iter().filter(|record| record.key.is_none()).count();
        assert_eq!((rests, dead.len() - rests), (removed.len(), poison));
        assert_eq!(totals(&mut outputs(committed), &TOTALS)["all"], amounts.iter().sum::<i64>());
    });
}
