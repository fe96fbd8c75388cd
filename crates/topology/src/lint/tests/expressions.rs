//! Tests of the findings about expressions, and that no expression crashes lint.

use std::fmt::Write as _;

use super::{codes, filter, found, map, rendered};
use crate::diagnostic::Severity;
use crate::lint::lint;
use crate::testing::load_section;

/// A topology with one process over orders.
fn process(expression: &str) -> String {
    format!(
        "schemas: {{ order: schemas/order.avsc, payment: schemas/payment.avsc }}\n\
         topics: {{ orders: {{ key: string, value: order }}, notes: {{ key: string, value: string }} }}\n\
         producers: {{ checkout: {{ topics: [orders] }} }}\n\
         processors:\n  watch:\n    flow:\n\
         \x20     orders: {{ source: orders }}\n\
         \x20     noted:\n        from: orders\n        state: payment\n        into: string\n        process: '{expression}'\n\
         \x20     out: {{ from: noted, sink: notes }}\n\
         consumers: {{ billing: {{ topics: [notes] }} }}\n"
    )
}

/// The findings for each of these filters, with their primary labels.
fn filters(expressions: &[&str]) -> String {
    let mut out = String::new();
    for expression in expressions {
        let section = filter(expression);
        let loaded = load_section(&section);
        let findings = lint(loaded.topology.as_ref().expect("the manifest is a mapping"));
        let _ = writeln!(out, "{expression}");
        for finding in &findings {
            let _ = writeln!(out, "  {}: {}", finding.code, finding.message);
            for label in &finding.labels {
                let _ = writeln!(out, "    `{}` {}", loaded.sources.slice(label.location), label.text);
            }
            let fix = finding.fix.as_ref().map_or_default(|fix| format!(" (fix: `{}`)", fix.replacement));
            let _ = writeln!(out, "    = {}{fix}", finding.help.as_deref().unwrap_or("-"));
        }
    }
    out
}

#[test]
fn expression_errors_have_exact_locations() {
    insta::assert_snapshot!(rendered(&filter("amount > 0.0 && region = Region::Eu")));
}

#[test]
fn reports_expression_errors() {
    insta::assert_snapshot!(filters(&[
        "amount >",
        "amount > 0.0 and true",
        "status = Status::Paid",
        "type == 1",
        "a b",
        "\"",
        "(amount",
        "amout > 0.0",
        "createdAt == created_at",
        "colour == 1",
        "Paid == status",
        "status == Status::Payd",
        "status == Status::PAID",
        "status == Status::Gone",
        "event.amout > 0.0",
        "event.lines.is_empty() && event.colour",
        "amount > 0",
        "amount * 2 > 1.0",
        "status == \"PAID\"",
        "status == \"GONE\"",
        "customer == 7",
        "lines.len() > 1.5",
        "amount && true",
        "amount",
        "customer",
        "lines.len()",
        "!amount",
        "Some(amount)",
        "note",
        "Line { sku: key.to_string(), quantity: 1 }.quantity > 0",
        "Line { sku: key.to_string(), quantity: 1, cost: 2.0, price: 1.0 }.quantity > 0",
        "round(amount) > 1.0",
        "lines.iter().any(|line| line.price > amout)",
    ]));
}

#[test]
fn possibly_valid_expressions_have_no_finding() {
    let expressions = [
        "status == Status::Paid && amount > 0.0",
        "lines.iter().any(|line| line.quantity > 3)",
        "lines.iter().map(|amout| amout.price).sum::<f64>() > 1.0",
        "matches!(status, Status::Paid | Status::New)",
        "note.as_deref().unwrap_or_default().is_empty()",
        "match status { Status::Paid => amount > 1.0, other => other == Status::New }",
        "if amount > 1.0 { true } else { false }",
        "{ let total = amount * 2.0; total > 1.0 }",
        "{ fn double(x: f64) -> f64 { x * 2.0 } double(amount) > 1.0 }",
        "event.amount > 1.0 && key.len() > 2",
        "(amount as i64) % 2 == 0",
        "amount.max(1.0) > 1.0 && f64::MAX > amount",
        "created_at > TimestampMillis(5)",
        "Status::ALL.contains(&status) && status.as_str() == \"PAID\"",
        "customer.starts_with(\"a\") || *customer == *\"b\"",
        "region == Region::Eu || Region::Us == region",
        "note.is_some_and(|note| note.len() > 3)",
        "if let Some(note) = note { note.len() > 3 } else { false }",
        "format!(\"{customer}\") == \"x\"",
        "lines.len() as f64 > amount",
        "-amount < 0.0 && !customer.is_empty()",
        "lines[0].price > 1.0",
    ];
    for expression in expressions {
        assert_eq!(filters(&[expression]), format!("{expression}\n"));
    }
}

#[test]
fn an_escaped_expression_is_labelled_as_a_whole() {
    let section = filter("X").replace("'X'", "\"amount > \\x30 && amout > 1.0\"");
    assert_eq!(codes(&section), ["expression::operand-type", "expression::unknown-name"]);
    insta::assert_snapshot!(rendered(&section));
}

#[test]
fn reports_errors_in_a_field_map() {
    insta::assert_snapshot!(rendered(&map(
        "{ order_id: amount, customer: status, region: '\"EU\"', amount: '1', paid_at: 'Some(created_at)' }"
    )));
}

#[test]
fn reports_errors_in_a_value_map() {
    insta::assert_snapshot!(rendered(&map("'event'")));
    insta::assert_snapshot!(rendered(&map("'Line { sku: id.to_string(), quantity: 1, price: 1.0 }'")));
}

#[test]
fn a_well_typed_map_has_no_finding() {
    let fields = "{ order_id: '\"o-\".to_string() + id', customer: '\"x\"', region: Region::Eu, amount: 'amount * 2.0', paid_at: created_at }";
    assert_eq!(rendered(&map(fields)), "");
    let whole = "'Payment { order_id: id.into(), customer: customer.into(), region, amount, paid_at: created_at }'";
    assert_eq!(rendered(&map(whole)), "");
}

#[test]
fn a_process_can_assign_to_its_state() {
    for expression in ["*state = None", "{ if event.is_none() { stage.send(key) } else { stage.set_timer(0) } }"] {
        assert_eq!(codes(&process(expression)), [""; 0], "{expression}");
    }
    insta::assert_snapshot!(rendered(&process("if amount > 0.0 { stge.send(key) }")));
}

#[test]
fn a_primitive_value_is_available_as_event() {
    let section = "\
topics: { words: { key: string, value: string }, long: { key: string, value: string } }
producers: { web: { topics: [words] } }
processors:
  pick: { flow: { in: { source: words }, some: { from: in, filter: 'event.len() > 3 && key != \"\" && word == 1' }, out: { from: some, sink: long } } }
consumers: { log: { topics: [long] } }
";
    insta::assert_snapshot!(rendered(section));
}

#[test]
fn hostile_expressions_are_refused_and_do_not_crash() {
    let hostile = [
        "(".repeat(5_000),
        "[".repeat(100) + &"]".repeat(100),
        "!".repeat(9_000),
        "-".repeat(9_000),
        "a+".repeat(4_000) + "a",
        "a.".repeat(4_000) + "a",
        "if a {} else ".repeat(600),
        "return ".repeat(1_200),
        "|a| ".repeat(2_000),
        "&mut ".repeat(1_900) + "a",
        "x".repeat(1_000_000),
        "a as b ".repeat(1_000),
        "a<".repeat(3_000),
        "\u{202e}é😀".to_owned(),
    ];
    for expression in hostile {
        let codes = codes(&filter(&expression));
        assert!(
            codes.iter().any(|code| code.starts_with("expression::")),
            "{}",
            expression.chars().take(20).collect::<String>()
        );
    }
}

#[test]
fn a_deeply_nested_map_expression_is_an_error() {
    let deep = "(".repeat(20_000) + "amount" + &")".repeat(20_000);
    let fields = "{ order_id: id, customer: customer, region: region, paid_at: created_at, amount: 'DEEP' }";
    let findings = found(&map(&fields.replace("DEEP", &deep)));
    let [finding] = &findings[..] else { panic!("one finding") };
    assert_eq!((finding.code, finding.severity), ("expression::too-complex", Severity::Error));
}

#[test]
fn expressions_at_the_limits_do_not_crash() {
    let limits = [
        "!".repeat(200) + "true",
        "-".repeat(199) + "1",
        "a+".repeat(200) + "a",
        "a.".repeat(200) + "a",
        "return ".repeat(199) + "a",
        "|a|".repeat(66) + " a",
        "&".repeat(200) + "a",
        "if a {} else ".repeat(100) + "{}",
        "a<".repeat(25) + "a",
        "a::<".repeat(18) + "a" + &">".repeat(18),
        "a::<a,".repeat(18) + "a" + &">".repeat(18),
        "a as a<".repeat(20) + "a" + &">".repeat(20),
        "(".repeat(64) + &")".repeat(64),
        "a as &".repeat(100) + "a",
        "move || ".repeat(66) + "a",
        "(".repeat(64) + &"!".repeat(130) + "a" + &")".repeat(64),
        "(".repeat(32) + &"f(".repeat(32) + &"a+".repeat(190) + "a" + &")".repeat(64),
        "{".repeat(64) + &"!".repeat(130) + "a" + &"}".repeat(64),
        "[".repeat(64) + &"!".repeat(130) + "a" + &"]".repeat(64),
        "Line { a: f(x), b: 1, c: 2.0 }, ".repeat(300),
    ];
    for expression in limits {
        let _either = codes(&filter(&expression));
    }
}

#[test]
fn a_deeply_nested_aggregate_is_rejected() {
    let deep = format!("aggregate: \"sum({}amount{})\"\n        into: long", "(".repeat(4000), ")".repeat(4000));
    assert!(codes(&filter("true").replace("filter: 'true'", &deep)).contains(&"expression::too-complex"));
}

/// A topology with one stage that reads a topic with this key and value type, and with a global table that has `long`
/// keys.
fn stage([key, value]: [&str; 2], stage: &str) -> String {
    format!(
        "schemas: {{ order: schemas/order.avsc, setting: setting.avsc, note: titled.json }}\n\
         topics: {{ in: {{ key: {key}, value: {value} }}, names: {{ key: long, value: string, cleanup: compact }} }}\n\
         processors:\n  one:\n    flow:\n      in: {{ source: in }}\n      names: {{ global: names }}\n\
         \x20     it: {{ from: in, {stage} }}\n"
    )
}

#[test]
fn finds_nulls_hidden_variables_and_types_that_would_not_compile() {
    const ORDERS: [&str; 2] = ["string", "order"];
    for (topic, body, expected) in [
        (ORDERS, "key_by: note", Some("flow::nullable-key")),
        (["string", "note"], "key_by: text", Some("flow::nullable-key")),
        (ORDERS, "key_by: event", Some("flow::expression-type")),
        (ORDERS, "key_by: customer, into: long", Some("flow::expression-type")),
        (ORDERS, "key_by: created_at, into: long", None),
        (["setting", "order"], "key_by: key", None),
        (ORDERS, "join: names, on: note, map: other, into: string", Some("flow::expression-type")),
        (["int", "order"], "join: names, on: key, map: other, into: string", None),
        (ORDERS, "sink: in, headers: { note: note }", Some("flow::expression-type")),
        (ORDERS, "aggregate: count(note), into: long", None),
        (ORDERS, "aggregate: max(note), into: string", Some("flow::aggregate-type")),
        (ORDERS, "aggregate: count_distinct(amount), into: long", Some("flow::aggregate-type")),
        (ORDERS, "aggregate: 'max_by(customer, (amount, id))', into: string", None),
        (ORDERS, "aggregate: 'max_by(customer, lines)', into: string", Some("flow::aggregate-type")),
        (ORDERS, "aggregate: 'max_by(customer, note)', into: string", Some("flow::aggregate-type")),
        (ORDERS, "aggregate: 'min_by(customer, amount, limit = 2)', into: string", Some("flow::aggregate-type")),
        (ORDERS, "aggregate: 'last(customer, filter = amount > 1.0)', into: string", Some("flow::aggregate-type")),
        (ORDERS, "aggregate: count(filter = amount), into: long", Some("flow::filter-type")),
        (ORDERS, "aggregate: count(filter = amont > 1.0), into: long", Some("expression::unknown-name")),
        (ORDERS, "aggregate: key, into: long", Some("flow::map-type")),
        (ORDERS, "flat_map: lines, into: string", Some("flow::map-type")),
        (ORDERS, "filter: amount(1)", Some("expression::unknown-name")),
        (["string", "setting"], "map: key, into: string", Some("expression::hidden-variable")),
        (["string", "setting"], "map: 'format!(\"{key}\")', into: string", Some("expression::hidden-variable")),
        (["string", "setting"], "map: event.key, into: string", None),
    ] {
        let mut codes = codes(&stage(topic, body));
        codes.retain(|code| code.starts_with("expression") || code.ends_with("-type") || code.ends_with("-key"));
        assert_eq!(codes, Vec::from_iter(expected), "{body}");
    }
}
