//! An error hides no other finding, and causes no false one.

use crate::testing::load_section;

const MANIFEST: &str = "\
policies: { kept: { reason: Audits need the records., topics: { retention: { min: 1d } } } }
schemas: { order: schemas/order.avsc }
topics:
  orders: { key: string, value: order, retention: 7d, partitions: 2 }
  paid: { key: string, value: order, retention: 2d, partitions: 2 }
  clicks: { value: string, retention: 3d, partitions: 1001 }
producers: { web: { topics: [orders, clicks], instances: 1 } }
processors:
  pick: { flow: { in: { source: orders }, some: { from: in, filter: 'true' }, out: { from: some, sink: paid } } }
consumers: { billing: { topics: [paid], instances: 2 } }
";

/// The warnings of [`MANIFEST`]: one about an absence, and one about a value.
const UNREAD: &str = "topic::no-consumer";
const WIDE: &str = "topic::too-many-partitions";

#[track_caller]
fn assert_codes(old: &str, new: &str, expected: &[&str]) {
    assert!(MANIFEST.contains(old), "{old}");
    let findings = crate::check(&load_section(&MANIFEST.replacen(old, new, 1)));
    let (mut codes, mut expected) = (findings.iter().map(|it| it.code).collect::<Vec<_>>(), expected.to_vec());
    codes.sort_unstable();
    expected.sort_unstable();
    assert_eq!(codes, expected, "{new}");
}

#[test]
fn a_misspelt_key_is_one_more_finding() {
    assert_codes("", "", &[UNREAD, WIDE]);
    for (old, new) in [
        ("retention: 7d", "retension: 7d"),
        ("value: order", "valeu: order"),
        ("7d, partitions", "7d, partitons"),
        ("\ntopics:", "\ntopcis:"),
        ("consumers:", "consumer:"),
        ("filter:", "fliter:"),
        ("from: some", "form: some"),
        ("instances: 2", "colour: blue"),
    ] {
        assert_codes(old, new, &["manifest::unknown-key", UNREAD, WIDE]);
    }
}

#[test]
fn a_broken_value_withholds_only_the_findings_that_depend_on_it() {
    assert_codes("retention: 7d", "retention: soon", &["manifest::unit", UNREAD, WIDE]);
    assert_codes("2d, partitions: 2", "2d, partitions: many", &["manifest::wrong-type", UNREAD, WIDE]);
    assert_codes(
        "retention: 2d, partitions: 2",
        "partitions: many",
        &["manifest::wrong-type", "policy::violation", UNREAD, WIDE],
    );
    assert_codes("instances: 1", "instances: one", &["manifest::wrong-type", UNREAD, WIDE]);
}

#[test]
fn a_broken_reference_withholds_the_findings_about_absences() {
    assert_codes("topics: [paid]", "topics: [payd]", &["reference::unresolved", WIDE]);
    assert_codes("sink: paid", "sink: payd", &["reference::unresolved", WIDE]);
    assert_codes("schemas/order.avsc", "missing.avsc", &["schema::file-not-found", WIDE]);
}

#[test]
fn a_syntax_error_withholds_every_warning() {
    assert_codes("consumers:", "\tconsumers:", &["yaml::syntax"]);
}
