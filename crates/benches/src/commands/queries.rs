//! Measures `lint` on a manifest with many SQL queries.

use std::path::Path;

use serde_json::{Map, Value, json};
use topology_bench::{cli, meter};
use topology_tests::binary::target;

use crate::write;

const COUNT: usize = 200;

/// A filter, a join with a table, a window, a join of two streams and a top N. `N` is the number of the query.
const QUERIES: [&str; 5] = [
    "SELECT id + N FROM orders WHERE status = 'PAID' AND price * quantity > 100",
    "SELECT sum(o.product + N) FROM orders o JOIN customers c ON o.customer = c.key GROUP BY c.level",
    "SELECT count(DISTINCT product + N) FROM TABLE(TUMBLE(TABLE orders, DESCRIPTOR(event_time), INTERVAL '1' MINUTE)) \
     GROUP BY status, window_start, window_end",
    "SELECT b.id + N FROM orders a JOIN orders b \
     ON a.product = b.product AND b.event_time BETWEEN a.event_time AND a.event_time + INTERVAL '1' HOUR",
    "SELECT id + N FROM (SELECT id, ROW_NUMBER() OVER (PARTITION BY product ORDER BY price DESC) AS place FROM orders) t \
     WHERE place <= 3",
];

pub(super) fn run() {
    println!("\nlint of {COUNT} queries, whole process, median of 7:");
    let directory = Path::new(&target()).join("bench-lint-queries");
    write(&directory.join("order.avsc"), include_str!("../../../../tests/fixtures/sql-stages/schemas/order.avsc"));
    write(
        &directory.join("customer.avsc"),
        include_str!("../../../../tests/fixtures/sql-stages/schemas/customer.avsc"),
    );
    for processors in [40, 1] {
        write(&directory.join("topology.yaml"), &format!("{:#}", manifest(processors)));
        let cost = meter::median(7, |_| cli::measure(&directory, &["lint", "--quiet"]));
        println!("  {} in each processor: {cost}", COUNT / processors);
    }
}

/// Each query has a separate output topic.
fn manifest(processors: usize) -> Value {
    let mut topics = json!({
        "orders": { "key": "string", "value": "order" },
        "customers": { "key": "string", "value": "customer", "cleanup": "compact" },
    });
    let inputs = json!({ "orders": { "source": "orders" }, "customers": { "table": "customers" } });
    let mut flows = vec![inputs; processors];
    for (number, query) in QUERIES.iter().cycle().take(COUNT).enumerate() {
        let (name, flow) = (format!("q{number}"), &mut flows[number * processors / COUNT]);
        flow[&name] = json!({ "sql": query.replace("+ N", &format!("+ {number}")) });
        flow[format!("{name}-out")] = json!({ "from": name, "sink": name });
        topics[name] = json!({ "key": "string", "value": "long", "cleanup": "compact" });
    }
    let processor = |(number, flow)| (format!("p{number}"), json!({ "idle": "1m", "flow": flow }));
    json!({
        "topology": "queries",
        "version": 2,
        "allow": { "topic::no-producer": "it is only linted", "topic::no-consumer": "it is only linted" },
        "schemas": { "order": "order.avsc", "customer": "customer.avsc" },
        "topics": topics,
        "processors": flows.into_iter().enumerate().map(processor).collect::<Map<_, _>>(),
    })
}
