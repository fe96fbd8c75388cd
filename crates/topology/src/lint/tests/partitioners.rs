//! Tests which flows may read a topic with `partitioner: crc32`.

use super::codes;

const CRC32: &str = ", partitioner: crc32";

/// Whether these stages are refused. `left` and `right` end the declarations of those topics.
fn is_refused([left, right]: [&str; 2], stages: &str) -> bool {
    let section = format!(
        "topics:\n  left: {{ key: string, value: string, cleanup: compact{left} }}\n  \
         right: {{ key: string, value: string, cleanup: compact{right} }}\n\
         processors: {{ job: {{ flow: {{ {stages} }} }} }}\n"
    );
    codes(&section).contains(&"flow::mixed-partitioners")
}

#[test]
fn the_inputs_of_a_keyed_stage_need_one_partitioner() {
    let join = "a: { source: left }, b: { table: right }, c: { from: a, join: b, into: string, map: other }";
    let merge = "a: { source: left }, b: { source: right }, c: { merge: [a, b] }";
    let count = &format!("{merge}, d: {{ from: c, aggregate: count(), into: long }}");
    for stages in [join, count] {
        assert!(is_refused([CRC32, ""], stages) && is_refused(["", CRC32], stages), "{stages}");
        assert!(!is_refused([CRC32, CRC32], stages), "{stages}");
    }
    assert!(!is_refused([CRC32, ""], merge));
    assert!(!is_refused([CRC32, ""], &join.replace("table: right", "global: right")));
}

#[test]
fn a_repartition_topic_has_murmur2() {
    let join = "c: { from: k, join: t, into: string, map: other }";
    let rekeyed = format!("a: {{ source: left }}, k: {{ from: a, key_by: key }}, {join}");
    let table = format!("{rekeyed}, t: {{ table: right }}");
    assert!(!is_refused([CRC32, ""], &table));
    assert!(is_refused([CRC32, CRC32], &table));
    let remedy = "b: { source: right }, r: { from: b, key_by: key }, t: { to_table: r }";
    assert!(!is_refused([CRC32, CRC32], &format!("{rekeyed}, {remedy}")));
}

#[test]
fn both_sides_of_a_foreign_key_join_need_murmur2() {
    let join = "a: { table: left }, b: { table: right }, c: { from: a, join: b, on: event, into: string, map: other }";
    assert!(is_refused([CRC32, CRC32], join));
    assert!(!is_refused(["", ""], join));
}
