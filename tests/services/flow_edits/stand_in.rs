//! A processor with the group, the topics and the changelogs of a flow record. Every store counts the records of each key.

use std::sync::LazyLock;

use runtime::format::{Long, Utf8};
use runtime::stream::aggregate::Count;
use runtime::stream::{State, Store, SubTopology, Table};
use runtime::{HandlerError, Output, Processor, ServiceInfo, Start, Topic};

pub(crate) const ROLE: &str = "stand-in";
/// The variable with the lines of the flow record.
pub(super) const FLOW: &str = "STAND_IN_FLOW";
/// The fingerprint of a generated `count()`, so that `plan` accepts the state of that stage.
const FINGERPRINT: u32 = 801_519_965;

static RECORD: LazyLock<String> = LazyLock::new(|| std::env::var(FLOW).expect("the test has set the flow"));

struct Counts(Vec<(&'static str, Table<Utf8, Count>)>);

impl State for Counts {
    fn new() -> Self {
        Self(fields(&RECORD, "changelog").into_iter().map(|changelog| (changelog, Table::new(FINGERPRINT))).collect())
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        self.0.iter_mut().for_each(|(changelog, store)| visit(changelog, store));
    }
}

pub(crate) fn processor(info: fn(&'static str) -> ServiceInfo) -> Processor {
    let processor = Processor::new(info(first("service")), first("group"))
        .start(if first("start") == "latest" { Start::Latest } else { Start::Earliest })
        .flow_record(&RECORD.lines().collect::<Vec<_>>())
        .sink(topic("sink"));
    if fields(&RECORD, "changelog").is_empty() {
        return processor.flow(topic("source"), |key, value, output| output.send(&topic("sink"), key, value));
    }
    let holders = fields(&RECORD, "holder").into_iter().filter_map(|holder| holder.split_once(' '));
    processor
        .holds_back(holders.collect::<Vec<_>>().leak())
        .replay_scope(&[], &[])
        .part(SubTopology::<Counts>::new().input(topic("source"), count))
}

/// The rest of each line that starts with a keyword.
pub(super) fn fields<'r>(record: &'r str, keyword: &str) -> Vec<&'r str> {
    record.lines().filter_map(|line| line.strip_prefix(keyword)?.strip_prefix(' ')).collect()
}

fn first(keyword: &str) -> &'static str {
    fields(&RECORD, keyword)[0]
}

fn topic(keyword: &str) -> Topic<Utf8, Long> {
    Topic::new(first(keyword))
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "handlers take values by reference")]
fn count(key: &str, _: &i64, counts: &mut Counts, output: &mut Output) -> Result<(), HandlerError> {
    let updated = counts.0.iter_mut().map(|(_, store)| store.update(key, output.time(), Count::add).0.value::<i64>());
    let smallest = updated.min().unwrap_or_default();
    output.send(&topic("sink"), key, &smallest)
}
