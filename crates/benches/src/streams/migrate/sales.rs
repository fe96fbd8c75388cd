//! Writes sales, and compares the results of the service with totals that are computed here.

use std::time::{Duration, Instant};

use fastrand::Rng;
use rdkafka::consumer::BaseConsumer;
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use rdkafka::topic_partition_list::Offset;
use topology_bench::node::Node;

use crate::records;

/// A category is the last four digits of a product.
const CATEGORIES: usize = 10_000;
const TIMEOUT: Duration = Duration::from_mins(2);

pub(super) struct Sales<'n> {
    node: &'n Node,
    producer: BaseProducer,
    results: BaseConsumer,
    rng: Rng,
    products: Vec<Product>,
}

#[derive(Clone, Copy, Default)]
struct Product {
    /// The cents and the orders that were sent, and those in the latest result.
    expected: (i64, i64),
    reported: (i64, i64),
    /// The orders in the last result of the first flow. The added field must count exactly the others.
    earlier_orders: i64,
}

impl<'n> Sales<'n> {
    /// Writes one sale of each product.
    pub(super) fn fill(node: &'n Node, keys: usize) -> Self {
        let mut config = node.client();
        config.set("partitioner", "murmur2_random").set("linger.ms", "20").set("enable.idempotence", "true");
        let mut sales = Self {
            node,
            producer: config.create().expect("a client can be created"),
            results: records::reader(node, "totals", Offset::Beginning),
            rng: Rng::with_seed(1),
            products: vec![Product::default(); keys],
        };
        (0..keys).for_each(|product| sales.send(product));
        sales.producer.flush(TIMEOUT).expect("all records are acknowledged");
        sales
    }

    pub(super) fn keys(&self) -> f64 {
        u32::try_from(self.products.len()).expect("a key has nine digits").into()
    }

    /// A function that writes the sales that are due, at one a millisecond.
    pub(super) fn traffic(&mut self) -> impl FnMut() {
        let mut due = Instant::now();
        move || {
            while due < Instant::now() {
                let product = self.rng.usize(..self.products.len());
                self.send(product);
                due += Duration::from_millis(1);
            }
            self.producer.poll(Duration::ZERO);
        }
    }

    /// Reads results until every product has its expected total.
    pub(super) fn check_totals(&mut self) {
        let is_wrong = |product: &Product| usize::from(product.expected != product.reported);
        let mut wrong: usize = self.products.iter().map(is_wrong).sum();
        while wrong > 0 {
            let (key, value) = next(&self.results).unwrap_or_else(|| panic!("{wrong} totals are wrong"));
            let figures: Vec<i64> = String::from_utf8_lossy(&value).split(' ').flat_map(str::parse).collect();
            let [cents, orders, later] = figures[..] else { panic!("product {key} has no total") };
            let product = &mut self.products[key];
            wrong -= is_wrong(product);
            product.reported = (cents, orders);
            wrong += is_wrong(product);
            if later == 0 {
                product.earlier_orders = orders;
            }
            assert_eq!(product.earlier_orders + later, orders, "the added field of product {key}");
        }
    }

    /// Reads results until every category has its expected sum, which covers the products without traffic too.
    pub(super) fn check_categories(&self) {
        let mut expected = vec![0; CATEGORIES];
        for (key, product) in self.products.iter().enumerate() {
            expected[key % CATEGORIES] += product.expected.0;
        }
        let results = records::reader(self.node, "categories", Offset::Beginning);
        let mut reported = vec![0; CATEGORIES];
        while reported != expected {
            let (key, value) = next(&results).expect("the sums of the categories are right");
            reported[key] = value.try_into().map_or(0, i64::from_be_bytes);
        }
    }

    fn send(&mut self, product: usize) {
        let cents = self.rng.i64(1..10_000);
        let (sum, count) = &mut self.products[product].expected;
        *sum += cents;
        *count += 1;
        let key = format!("p{product:09}");
        let value = cents.to_be_bytes();
        let mut record = BaseRecord::to("sales").key(&key).payload(&value);
        while let Err((error, unsent)) = self.producer.send(record) {
            assert_eq!(error, KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull));
            self.producer.poll(Duration::from_millis(10));
            record = unsent;
        }
    }
}

/// The key and the value of the next result; `None` if none arrives in time.
fn next(results: &BaseConsumer) -> Option<(usize, Vec<u8>)> {
    loop {
        if let Ok(record) = results.poll(TIMEOUT)? {
            let key = String::from_utf8_lossy(record.key()?).parse().expect("a key is a number");
            return Some((key, record.payload().unwrap_or_default().to_vec()));
        }
    }
}
