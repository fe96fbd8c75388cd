//! Computes the results of the current flow from all orders, without the engine.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde_json::{Value, json};

pub(super) const CUSTOMERS: i64 = 97;
/// The number of orders that span more than the longest window and its grace period.
pub(super) const OPEN_ORDERS: i64 = 120;

type Rows = BTreeMap<String, Value>;

pub(super) struct Order {
    pub(super) id: i64,
    pub(super) customer: String,
    pub(super) product: String,
    pub(super) cents: i64,
    pub(super) time: i64,
}

impl Order {
    /// Products go out of stock, so most rows get no update after an edit. An order with 0 cents is unpaid.
    pub(super) fn new(id: i64, opened: i64) -> Self {
        let category = ["tea", "Tea", "cup"][usize::try_from(id % 3).expect("ids are positive")];
        Self {
            id,
            customer: format!("c{}", id * id % CUSTOMERS),
            product: format!("{category}-{}", id / 200 + id % 7),
            cents: id * 37 % 101 * 10,
            time: opened + id * 5000,
        }
    }
}

pub(super) struct Reference {
    pub(super) manifest: String,
    pub(super) orders: Vec<Order>,
    /// The field `large` includes no order before this range of ids, and every order after it.
    pub(super) first_large: Range<i64>,
}

impl Reference {
    /// Returns the first difference from the records of the output topics.
    pub(super) fn compare(&self, records: &dyn Fn(&str) -> Vec<Value>) -> Result<(), String> {
        self.compare_totals(rows(&records("totals")))?;
        equal("rankings", &rows(&records("rankings")), &self.rankings())?;
        if self.has("sink: spending") {
            equal("spending", &rows(&records("spending")), &self.spending())?;
        }
        self.compare_windows(&records("periods"))
    }

    fn has(&self, text: &str) -> bool {
        self.manifest.contains(text)
    }

    fn group(&self, above: i64, key: impl Fn(&Order) -> String) -> BTreeMap<String, Vec<&Order>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for order in self.orders.iter().filter(|order| order.cents > above) {
            groups.entry(key(order)).or_default().push(order);
        }
        groups
    }

    fn products(&self) -> BTreeMap<String, Vec<&Order>> {
        let is_lowercase = self.has("to_lowercase");
        let above = if self.has("filter: cents > 100") { 100 } else { 50 };
        self.group(above, |order| if is_lowercase { order.product.to_lowercase() } else { order.product.clone() })
    }

    fn sum(&self, orders: &[&Order]) -> i64 {
        orders.iter().map(|order| order.cents).sum::<i64>() * if self.has("cents * 10") { 10 } else { 1 }
    }

    fn compare_totals(&self, mut actual: Rows) -> Result<(), String> {
        let mut expected = Rows::new();
        for (product, orders) in self.products() {
            let cents = self.sum(&orders);
            if self.has("from: even") && cents / 100 % 2 == 1 {
                continue;
            }
            let buyers: BTreeSet<_> = orders.iter().map(|order| &order.customer).collect();
            let mut row = json!({"cents": cents, "buyers": buyers.len()});
            if let Some(found) = actual.get_mut(&product).and_then(Value::as_object_mut) {
                // A row that has not changed may still have an earlier schema.
                if self.has("orders: count()") {
                    row["orders"] = orders.len().into();
                } else {
                    found.remove("orders");
                }
                let large = found.remove("large").and_then(|large| large.as_u64()).unwrap_or(0);
                let since = |id| orders.iter().filter(|order| order.id >= id && order.cents > 500).count() as u64;
                let allowed = since(self.first_large.end)..=since(self.first_large.start);
                if self.has("large:") && !allowed.contains(&large) {
                    return Err(format!("`large` of {product} is {large}, and not in {allowed:?}"));
                }
            }
            expected.insert(product, row);
        }
        equal("totals", &actual, &expected)
    }

    fn rankings(&self) -> Rows {
        let mut sums = BTreeMap::<_, Vec<_>>::new();
        for (product, orders) in self.products() {
            sums.entry(product[..3].to_owned()).or_default().push(self.sum(&orders));
        }
        let ranked = sums.into_iter().map(|(category, mut top)| {
            top.sort_unstable_by(|one, other| other.cmp(one));
            top.truncate(if self.has("limit = 3") { 3 } else { 5 });
            (category, json!({"top": top}))
        });
        ranked.collect()
    }

    fn spending(&self) -> Rows {
        let customers = self.group(0, |order| order.customer.clone()).into_iter();
        customers.map(|(name, orders)| (name, orders.iter().map(|order| order.cents).sum::<i64>().into())).collect()
    }

    /// Every paid order is in exactly one result, whose window contains its time, unless that window may be open.
    fn compare_windows(&self, results: &[Value]) -> Result<(), String> {
        let mut windows = BTreeMap::<_, Vec<_>>::new();
        for result in results.iter().map(|record| &record["value"]) {
            for id in result["ids"].as_array().into_iter().flatten().filter_map(Value::as_str) {
                windows.entry(id).or_default().push(result["start"].as_i64()..result["end"].as_i64());
            }
        }
        let last_closed = self.orders.last().map_or(0, |order| order.id) - OPEN_ORDERS;
        for Order { id, cents, time, .. } in &self.orders {
            match windows.get(id.to_string().as_str()).map(Vec::as_slice) {
                None if *cents == 0 || *id > last_closed => {}
                Some([window]) if *cents > 0 && window.contains(&Some(*time)) => {}
                other => return Err(format!("order {id} of {} at {time} is in {other:?}", self.orders.len())),
            }
        }
        Ok(())
    }
}

/// The rows of a compacted topic.
fn rows(records: &[Value]) -> Rows {
    let key = |record: &Value| record["key"].as_str().unwrap_or_default().to_owned();
    let mut rows: Rows = records.iter().map(|record| (key(record), record["value"].clone())).collect();
    rows.retain(|_, value| !value.is_null());
    rows
}

fn equal(topic: &str, actual: &Rows, expected: &Rows) -> Result<(), String> {
    match actual.keys().chain(expected.keys()).find(|key| actual.get(*key) != expected.get(*key)) {
        Some(key) => Err(format!("{key} in `{topic}` is {:?} instead of {:?}", actual.get(key), expected.get(key))),
        None => Ok(()),
    }
}
