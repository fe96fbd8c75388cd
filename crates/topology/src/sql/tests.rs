//! The stages of queries, and their errors. `tests/services/queries.rs` compares their results with PostgreSQL's.

use serde_json::{Map, Value};

use crate::check::check;
use crate::diagnostic::Severity;
use crate::internal::compatibility::{Promise, against};
use crate::internal::load::{Loaded, load};
use crate::testing::{chapters, render};
use crate::yaml::Document;

const MANIFEST: &str = "\
topology: shop
version: 2
schemas: { order: order.avsc, payment: payment.proto, customer: customer.avsc, region: region.json, seat: seat.avsc }
topics:
  orders:    { key: string, value: order }
  payments:  { key: string, value: payment }
  customers: { key: string, value: customer, cleanup: compact }
  regions:   { key: string, value: region, cleanup: compact }
  seats:     { key: seat, value: long, cleanup: compact }
  totals:    { key: string, value: long, cleanup: compact }
processors:
  report:
    flow:
      orders:    { source: orders }
      payments:  { source: payments }
      customers: { table: customers }
      regions:   { table: regions }
";

/// Loads [`MANIFEST`] with more stages.
fn with_stages(stages: &str) -> Loaded {
    let read = |path: &str| {
        let text = match path {
            "order.avsc" => include_str!("../../../../tests/fixtures/sql-stages/schemas/order.avsc"),
            "payment.proto" => include_str!("../../../../tests/fixtures/sql-stages/schemas/payment.proto"),
            "customer.avsc" => include_str!("../../../../tests/fixtures/sql-stages/schemas/customer.avsc"),
            "region.json" => include_str!("../../../../tests/fixtures/sql-stages/schemas/region.json"),
            "seat.avsc" => {
                r#"{"type": "record", "name": "Seat", "fields": [{"name": "a", "type": "int"}, {"name": "b", "type": "int"}]}"#
            }
            "good.sql" => "\u{feff}-- Sums.\r\nselect KEY, Sum(Product) /* all */\r\n  from Orders group by key;\r\n",
            "bad.sql" => "SELECT key,\n  sum(prodcut)\nFROM orders GROUP BY key\n",
            _ => return Err(std::io::ErrorKind::NotFound.into()),
        };
        Ok(text.as_bytes().to_vec())
    };
    let stages: Vec<String> = stages.lines().map(|line| format!("      {line}\n")).collect();
    load("topology.yaml", format!("{MANIFEST}{}", stages.concat()), &read)
}

/// The stage `q` with a query.
fn stage(query: &str) -> String {
    format!("q:\n  sql: |\n    {}\n", query.replace('\n', "\n    "))
}

/// The stages of all queries, and the names of the inferred types.
fn lowered(stages: &str) -> String {
    let loaded = with_stages(stages);
    assert!(loaded.diagnostics.is_empty(), "{}", render(&loaded.sources, &loaded.diagnostics));
    let topology = loaded.topology.as_ref().expect("the manifest is valid");
    let queries = topology.processors().flat_map(|(_, processor)| &processor.queries);
    let stages: Map<String, Value> =
        queries.flat_map(|query| query.stages.clone()).map(|(name, keys)| (name, keys.into())).collect();
    let types = topology.schemas().filter_map(|(_, schema)| schema.file.value.strip_prefix("/inferred_"));
    format!("{}types: {}\n", Document::new(stages.into()), types.collect::<Vec<_>>().join(" "))
}

fn errors(stages: &str) -> String {
    let loaded = with_stages(stages);
    let mut findings = check(&loaded);
    findings.retain(|finding| finding.severity == Severity::Error && !finding.code.starts_with("flow::dead"));
    render(&loaded.sources, &findings)
}

/// These names and expressions identify stored state. A change of this snapshot needs a migration.
#[test]
fn the_stages_of_queries_are_a_stored_format() {
    let queries = [
        "SELECT c.region, count(*) AS orders, sum(o.price * o.quantity) AS total, avg(o.product) AS usual\n\
         FROM orders o JOIN customers c ON o.customer = c.key WHERE o.status = 'PAID' GROUP BY c.region",
        "SELECT window_end, max(weight), count(DISTINCT address.town) FILTER (WHERE gift) AS towns\n\
         FROM TABLE(HOP(TABLE orders, DESCRIPTOR(event_time), INTERVAL '1' MINUTE, INTERVAL '1' HOUR))\n\
         GROUP BY key, window_start, window_end",
        "SELECT o.id, p.method, o.event_time AS placed FROM orders o LEFT JOIN payments p\n\
         ON p.order_id = o.id AND p.event_time BETWEEN o.event_time AND o.event_time + INTERVAL '1' DAY",
        "SELECT c.level, coalesce(r.name, r.key) AS region FROM customers c LEFT JOIN regions r ON c.region = r.key AND r.rate > 0",
        "SELECT * FROM (SELECT id, ROW_NUMBER() OVER (PARTITION BY product ORDER BY price DESC, id) AS n FROM orders) t WHERE n <= 3",
        "SELECT DISTINCT ON (id) * FROM orders ORDER BY id, event_time",
        "SELECT CASE WHEN tag LIKE 'a%' THEN upper(tag) END AS text FROM orders, UNNEST(tags) AS t(tag)\n\
         UNION ALL SELECT note || cents FROM payments",
    ];
    insta::assert_snapshot!(chapters(queries.map(|query| (query, lowered(&stage(query))))));
}

#[test]
fn layout_comments_and_case_change_nothing() {
    assert_eq!(lowered("q: { sql: good.sql }"), lowered(&stage("SELECT key, sum(product) FROM orders GROUP BY key")));
}

#[test]
fn a_renamed_query_keeps_the_names_of_its_state() {
    let query = "sql: 'SELECT count(*) AS n FROM orders o JOIN customers c ON o.customer = c.key GROUP BY c.level'";
    let origins = |stages: &str| {
        let topology = with_stages(stages).topology.expect("the manifest is valid");
        let stages = topology.processors().flat_map(|(_, processor)| &processor.flow);
        stages.map(|stage| stage.origin().to_string()).collect::<Vec<_>>()
    };
    assert_eq!(origins(&format!("new: {{ was: old, {query} }}")), origins(&format!("old: {{ {query} }}")));
}

/// The notes and the help of the findings for an edit of a stage that is written to `totals`.
fn edit(old: &str, new: &str) -> String {
    let flow = |stage: &str| {
        let name = stage.split(':').next().expect("a stage has a name");
        with_stages(&format!("{stage}\nout: {{ from: {name}, sink: totals }}")).topology.expect("the flow is valid")
    };
    let findings = against(&flow(new), &flow(old), Promise::default(), &mut |file| file);
    findings.into_iter().flat_map(|it| [Some(it.message), it.note, it.help]).flatten().collect::<Vec<_>>().join("\n")
}

#[test]
fn the_alias_of_the_first_table_and_a_new_join_keep_an_average() {
    let query = |from: &str| stage(&format!("SELECT avg(product) AS usual FROM {from} GROUP BY status"));
    let joined = query("orders o JOIN customers c ON o.customer = c.key");
    assert_eq!(edit(&joined, &query("orders x JOIN customers c ON x.customer = c.key")), "");
    let report = edit(&query("orders"), &joined);
    assert!(report.contains("no longer reads its topic") && !report.contains("starts empty)\n"), "{report}");
    let report = edit(&joined, &joined.replace("avg(product)", "avg(id)"));
    assert!(report.contains("usual_sum_") && report.contains("usual_count_"), "{report}");
}

#[test]
fn groups_of_a_table_are_derived_again_although_their_column_is_nullable() {
    let query = stage("SELECT sum(level) FROM customers WHERE region IS NOT NULL GROUP BY region");
    let report = edit(&query, &query.replace("WHERE", "WHERE level > 0 AND"));
    assert!(report.contains("derive (from the rows of `customers`)") && !report.contains("cannot"), "{report}");
}

#[test]
fn was_is_advised_only_for_a_whole_query() {
    let query = stage("SELECT count(*) FROM orders o JOIN customers c ON o.customer = c.key GROUP BY c.level");
    let renamed = query.replace("q:", "r:");
    let report = edit(&query, &renamed);
    assert!(report.contains("`was: q` on stage `r`") && !report.contains("`was: q-"), "{report}");
    assert_eq!(edit(&query, &renamed.replace("  sql:", "  was: q\n  sql:")), "");
    let report =
        edit(&query, &query.replace(" c ON o.customer = c.key GROUP BY c.", " d ON o.customer = d.key GROUP BY d."));
    assert!(report.contains("topology migrate") && !report.contains("`was"), "{report}");
}

#[test]
fn a_repartition_topic_is_replaced_when_its_type_gets_another_name() {
    let topics = |alias: &str| {
        let query = format!("SELECT n FROM (SELECT product, count(*) AS n FROM orders GROUP BY 1) {alias} GROUP BY n");
        let stages = lowered(&stage(&query));
        stages.lines().find(|line| line.starts_with("q-key-")).expect("it is grouped again").to_owned()
    };
    assert_ne!(topics("one"), topics("other"));
}

#[test]
fn queries_and_other_stages_read_each_other() {
    let stages = "\
        out: { from: second, sink: totals }\n\
        second: { sql: 'SELECT key, sum(twice) FROM doubled GROUP BY key' }\n\
        doubled: { from: first, map: { twice: n * 2 } }\n\
        first: { sql: 'SELECT product + 1 AS n FROM orders' }";
    assert_eq!(errors(stages), errors("out: { from: n, sink: totals }\nn: { from: orders, aggregate: count() }"));
    assert!(lowered(stages).contains("sum(i64::from(twice))"));
}

#[test]
fn the_fields_of_a_key_are_matched_by_name() {
    let to_seats =
        |query| lowered(&format!("seats: {{ source: seats }}\n{}out: {{ from: q, sink: seats }}", stage(query)));
    assert!(!to_seats("SELECT count(*) FROM seats GROUP BY key.b, key.a").contains("key_by"));
    assert!(
        to_seats("SELECT key.b AS a, key.a AS b, value FROM seats").contains("a: record_key_b\n    b: record_key_a")
    );
}

#[test]
fn a_rounded_quotient_stays_rounded() {
    for value in [
        "round(round(price / 3, 2), 1)",
        "CAST(round(price / 3, 2) AS double precision)",
        "CAST(round(price / 3, 2) AS integer)",
    ] {
        let stages = lowered(&stage(&format!("SELECT {value} AS n FROM orders")));
        assert!(stages.contains("sql::quotient(sql::numeric(price?), sql::dec!(3), 2)"), "{stages}");
    }
}

#[test]
fn rows_never_share_a_key_in_silence() {
    let message = |stages: &str| with_stages(stages).diagnostics.into_iter().map(|it| it.message).collect::<String>();
    for (stages, expected) in [
        (
            "q: { sql: 'SELECT level AS a, level AS b, count(*) FROM customers GROUP BY level, region' }\nout: { from: q, sink: seats }",
            "lacks `region`",
        ),
        (
            "q: { sql: 'SELECT level AS key, count(*) FROM customers GROUP BY level, region' }\nout: { from: q, sink: totals }",
            "lacks `region`",
        ),
        (
            "q: { sql: 'SELECT id AS a, 0.5 * id AS b, id FROM orders' }\nout: { from: q, sink: seats }",
            "would be rounded",
        ),
        (
            "t: { sql: 'SELECT region AS key, level FROM customers QUALIFY row_number() OVER (ORDER BY level) <= 3' }\n\
             q: { sql: 'SELECT level FROM orders o JOIN t ON t.key = o.key' }",
            "can have several rows for a key",
        ),
        (
            "all: { global: regions }\n\
             q: { sql: 'SELECT n FROM (SELECT key, count(*) AS n FROM orders GROUP BY key) g JOIN \"all\" r ON r.key = g.key' }",
            "cannot follow the changes of a global table",
        ),
    ] {
        assert!(message(stages).contains(expected), "{stages}: {}", message(stages));
    }
}

#[test]
fn errors_point_into_the_query() {
    let queries = [
        "SELECT id FROM order",
        "SELECT prodcut FROM orders",
        "SELECT key FROM orders o JOIN customers c ON o.customer = c.key",
        "SELECT id, FROM orders WHERE",
        "SELECT id FROM orders o LEFT JION customers c ON o.customer = c.key",
        "SELECT id + customer AS n FROM orders",
        "SELECT id FROM orders WHERE status = 'PAYED'",
        "SELECT id FROM orders WHERE customer = NULL",
        "SELECT id, count(*) FROM orders GROUP BY customer",
        "SELECT o.id FROM orders o JOIN payments p ON p.order_id = o.id",
        "SELECT o.id FROM orders o JOIN customers c ON c.region = o.customer",
        "SELECT id FROM orders ORDER BY id",
        "SELECT lag(id) OVER (ORDER BY event_time) AS before FROM orders",
        "SELECT id FROM orders WHERE id IN (SELECT order_id FROM payments)",
        "CREATE TABLE t AS SELECT id FROM orders",
        "SELECT id FROM orders EMIT CHANGES",
        "SELECT id FROM q",
    ];
    let others = [
        "q: { sql: bad.sql }\nout: { from: q, sink: totals }",
        "q: { sql: 'SELECT customer, count(*) FROM orders GROUP BY customer' }\nout: { from: q, sink: totals }",
        "q: { sql: 'SELECT id FROM orders', emit: final }",
        "q: { sql: 'SELECT count(*) FROM orders' }\nq-groups: { from: orders, filter: 'true' }",
    ];
    let parts = queries.map(|query| (query, errors(&stage(query)))).into_iter();
    insta::assert_snapshot!(chapters(parts.chain(others.map(|stages| (stages, errors(stages))))));
}

#[test]
fn a_huge_query_is_refused() {
    let nested =
        |open: &str, inner: &str, close: &str| format!("{}{inner}{}", open.repeat(10_000), close.repeat(10_000));
    let doubling = (1..40).map(|it| format!(", t{it} AS (SELECT id + id AS id FROM t{})", it - 1)).collect::<Vec<_>>();
    let stars = (1..40).map(|it| format!(", t{it} AS (SELECT *, *, * FROM t{})", it - 1)).collect::<Vec<_>>();
    for query in [
        format!("WITH t0 AS (SELECT id FROM orders){} SELECT 1 AS n FROM t39", stars.concat()),
        format!("SELECT {} AS n FROM orders", nested("(", "id", ")")),
        format!("SELECT {} AS n FROM orders", nested("NOT ", "gift", "")),
        format!("SELECT {} AS n FROM orders", nested("id + ", "id", "")),
        nested("SELECT id FROM (", "SELECT id FROM orders", ") t"),
        format!("WITH t0 AS (SELECT id FROM orders){} SELECT id FROM t39", doubling.concat()),
    ] {
        let messages: Vec<String> = with_stages(&stage(&query)).diagnostics.into_iter().map(|it| it.message).collect();
        assert_eq!(messages, ["the query is too long or too deeply nested"], "{}", &query[..60]);
    }
}

#[test]
fn text_stays_text() {
    let stages = lowered(&stage(r#"SELECT 'it''s "{}"); panic!(\' AS "type" FROM orders"#));
    let stages: Value =
        serde_json::from_str(stages.lines().find_map(|it| it.trim().strip_prefix("value: ")).expect("it has a field"))
            .expect("the expression is quoted");
    assert_eq!(stages, r#""it's \"{}\"); panic!(\\".to_owned()"#);
}
