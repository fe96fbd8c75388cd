//! Tests of which fixes are applied without review.

use crate::internal::editor::tests::Files;

const HEAD: &str = "topology: shop\nversion: 1\n";

fn fixed(sections: &str) -> String {
    let files = Files([("topology.yaml", format!("{HEAD}{sections}"))].into());
    let file = super::fix("topology.yaml", &files).unwrap().remove("topology.yaml");
    file.map_or_else(|| sections.to_owned(), |file| file.text[HEAD.len()..].to_owned())
}

#[test]
fn certain_fixes_are_applied_until_none_is_left() {
    assert_eq!(
        fixed(
            "topcis: # é\n  a-b: { value: int, partitons: \"3\", cleanup: compcat }\nproducers: { p: { topics: [A_b] } }"
        ),
        "topics: # é\n  a-b: { value: int, partitions: 3, cleanup: compact }\nproducers: { p: { topics: [a-b] } }"
    );
    assert_eq!(fixed("topics:\n  a:\n    value:\u{a0}int\n"), "topics:\n  a:\n    value: int\n");
}

#[test]
fn other_spellings_of_booleans_are_replaced() {
    let topic = |value: &str| format!("topics: {{ a: {{ value: int, protected: {value} }} }}");
    for (written, meant) in [("yes", "true"), ("On", "true"), ("\"true\"", "true"), ("NO", "false"), ("maybe", "maybe")]
    {
        assert_eq!(fixed(&topic(written)), topic(meant));
    }
    let setting = |value: &str| {
        format!(
            "{}\nconsumers: {{ c: {{ topics: [a], settings: {{ s: {{ type: bool, default: {value} }} }} }} }}",
            topic("true")
        )
    };
    assert_eq!(fixed(&setting("off")), setting("false"));
    let config =
        |value: &str| format!("topics: {{ a: {{ value: int, config: {{ preallocate: {value}, flush.ms: no }} }} }}");
    assert_eq!(fixed(&config("yes")), config("true"));
}

#[test]
fn guesses_are_not_applied() {
    for sections in [
        "topics: { a: { value: int } }\nconsumers: { c: { topics: [a], guarantee: at_most_once } }",
        "topics: { a: { value: int, retension_: 1d, retention: 2d } }",
        "topics: { a: { value: int, partitons: 1, partitins: 2 } }",
        "topics: { a: { value: int, protection: true } }",
        "topics: { a: { value: int, partitions: &n \"3\", doc: *n } }",
        "topics: { a-b: { value: int }, a.b: { value: int } }\nproducers: { p: { topics: [a_b] } }",
        "topics: { a: { value: int } }\nprocessors: { p: { flow: { s: { source: a }, o: { from: s, sink: a, partitions: 1 } } } }",
        "topics:\n  a: { value: int, partitons: 1 }\n  b: {",
    ] {
        assert_eq!(fixed(sections), sections);
    }
}
