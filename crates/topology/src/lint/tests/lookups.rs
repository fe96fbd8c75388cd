//! Tests of the order in which stream-table joins process records with equal event times.

use super::codes;

/// A processor with one stream-table join for each pair of a stream and a table topic.
fn lookups(pairs: &[(&str, &str)]) -> String {
    let joins = pairs.iter().flat_map(|(stream, table)| {
        [
            format!("{table}-rows: {{ to_table: {table} }}"),
            format!("{stream}-joined: {{ from: {stream}, join: {table}-rows, map: other, into: long }}"),
            format!("{stream}-out: {{ from: {stream}-joined, sink: joined }}"),
        ]
    });
    format!(
        "\
topics:
  a: {{ key: string, value: long }}
  b: {{ key: string, value: long }}
  c: {{ key: string, value: long }}
  joined: {{ key: string, value: long }}
producers: {{ till: {{ topics: [a, b, c] }} }}
consumers: {{ board: {{ topics: [joined] }} }}
processors:
  report:
    flow:
      a: {{ source: a }}
      b: {{ source: b }}
      c: {{ source: c }}
      {}
",
        joins.collect::<Vec<_>>().join("\n      ")
    )
}

#[test]
fn a_chain_of_lookups_has_an_order_and_a_cycle_is_a_warning() {
    for chain in [[("a", "b"), ("b", "c")], [("c", "b"), ("b", "a")]] {
        assert_eq!(codes(&lookups(&chain)), [""; 0], "{chain:?}");
    }
    assert_eq!(codes(&lookups(&[("a", "b"), ("b", "c"), ("c", "a")])), ["flow::lookup-in-loop"]);
}
