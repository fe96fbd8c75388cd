//! A hand-written processor that looks up the price of each order, and sums the prices in final windows.

use runtime::format::{Long, Utf8};
use runtime::stream::{State, Store, StoreIdentity, SubTopology, Table, Tick, TimeWindows, Watermark, Windows};
use runtime::{HandlerError, Output, Processor, ServiceInfo, Topic};
use serde_json::json;

pub(crate) const ROLE: &str = "windowed spend";
/// The variable with the size of the windows, in hours. If ` eager` follows, they declare no pending results.
pub(super) const HOURS: &str = "STAND_IN_HOURS";
pub(super) const PRICES_CHANGELOG: &str = "shop-summary-prices-changelog";
pub(super) const SUMS_CHANGELOG: &str = "shop-summary-sums-changelog";

const ORDERS: Topic<Utf8, Long> = Topic::new("orders");
const PRICES: Topic<Utf8, Long> = Topic::new("prices");
const SUMS: Topic<Utf8, Long> = Topic::new("sums");

struct Spend {
    prices: Table<Utf8, i64>,
    sums: Windows<Utf8, i64>,
}

impl State for Spend {
    fn new() -> Self {
        Self { prices: Table::new(1), sums: Windows::new(1, TimeWindows { size: size(), every: size(), grace: 0 }) }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(PRICES_CHANGELOG, &mut self.prices);
        visit(SUMS_CHANGELOG, &mut self.sums);
    }

    fn identities() -> Vec<StoreIdentity> {
        let properties = json!({ "its window": format!("{0} every {0} + 0 ", size()), "its `emit`": "true" });
        let identity = json!({ "stage": "sums", "properties": properties });
        vec![StoreIdentity::new(SUMS_CHANGELOG, identity.to_string().leak())]
    }
}

pub(crate) fn processor(info: ServiceInfo) -> Processor {
    let watermark = Watermark {
        stage: "sums",
        changelog: Some(SUMS_CHANGELOG),
        inputs: &["orders"],
        delay: 0,
        after: &[],
        drops_late: true,
        fire: Some(close as Tick<Spend>),
    };
    let part = SubTopology::<Spend>::new()
        .input(PRICES, |key, price, spend, output| {
            spend.prices.replace(key, output.time(), Some(*price));
            Ok(())
        })
        .input(ORDERS, |key, count, spend, output| {
            let price = spend.prices.get(key).copied().unwrap_or_default();
            for window in spend.sums.of(output.time()) {
                spend.sums.update(key, window, output.time(), |sum| *sum += count * price);
            }
            Ok(())
        });
    Processor::new(info, super::GROUP)
        .part(part.watermark(watermark))
        .replay_scope(&[], &[])
        .table_lookups(&[("prices", Some(PRICES_CHANGELOG), SUMS_CHANGELOG)])
        .holds_back(if hours().ends_with("eager") { &[] } else { &[("sums", "a final window (stage `sums`)")] })
        .sink(SUMS)
}

fn hours() -> String {
    std::env::var(HOURS).expect("the test has set the size")
}

fn size() -> i64 {
    super::HOUR * hours().trim_end_matches(" eager").parse::<i64>().expect("the size is a number")
}

fn close(_: i64, spend: &mut Spend, output: &mut Output) -> Result<bool, HandlerError> {
    let mut has_closed = false;
    while let Some(closed) = spend.sums.next_final() {
        has_closed = true;
        output.at(closed.time, |output| output.send(&SUMS, &closed.key, &closed.value))?;
    }
    Ok(has_closed)
}
