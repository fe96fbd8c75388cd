//! Tests that an error neither hides other findings nor causes false ones.

use crate::resolve::test_project;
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
    let findings = crate::check::check(&load_section(&MANIFEST.replacen(old, new, 1)));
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

#[test]
fn a_broken_key_causes_no_policy_violation() {
    let text = "\
environments:
  dev: { cluster: {}, settings: { log: { level: info } } }
  prod: { cluster: {}, services: { log: { settings: { level: info } } } }
defaults: { internal_topics: { dead_letter: { retention: 3d } } }
policies:
  all:
    reason: All are alike.
    topics: { require: [protected], retention: { max: 9d }, internal: [dead_letter] }
    services: { settings: { level: [info] } }
  small: { reason: Production is small., environments: [prod], topics: { partitions: { max: 3 } } }
topics:
  a: { value: string, retention: 2d, protected: true }
  b: { value: string, retention: 2d, protected: true, partitions: 9, environments: [dev] }
  c: { value: string, external: true }
producers: { web: { topics: [a] }, probe: { environments: [dev], topics: [b] } }
consumers: { log: { topics: [a, c], settings: { level: debug }, on_error: { then: dead_letter } } }
";
    let errors = |text: &str| -> Vec<String> {
        let found = crate::check::check(&load_section(text)).into_iter();
        found.filter(|found| found.severity == crate::Severity::Error).map(|found| found.message).collect()
    };
    assert_eq!(errors(text), [""; 0]);
    for (old, new) in [
        ("protected: true", "protected: yes"),
        ("external: true", "external: yes"),
        ("retention: 3d", "retention: soon"),
        ("log: { level: info", "log: { level: [info]"),
        ("settings: { level: info", "settings: { level: [info]"),
        ("9, environments: [dev]", "9, environments: [dve]"),
        ("[dev], topics", "[dve], topics"),
    ] {
        let found = errors(&text.replacen(old, new, 1));
        assert_eq!(found.len(), 1, "{new}: {found:?}");
    }
}

#[test]
fn a_syntax_error_in_an_included_file_withholds_only_what_that_file_may_affect() {
    let root = "include: team.yaml
topics: { wide: { value: string, partitions: 1001 } }
consumers: { log: { topics: [later] } }";
    let codes = |unread: &str| -> Vec<&str> {
        let team =
            format!("topics:\n  own: {{ value: string, partitions: 1001 }}\n\tlater: {{ value: string }}\n{unread}");
        crate::check::check(&test_project(root, &[("team.yaml", team.as_str())]))
            .iter()
            .map(|found| found.code)
            .collect()
    };
    assert_eq!(codes("producers: { web: { topics: [wide] } }"), [WIDE, "yaml::syntax"]);
    for unread in [
        "environments: { local: { topics: { wide: { partitions: 1 } } } }",
        "environments: { prod: { cluster: {} } }",
        "include: more.yaml",
    ] {
        assert_eq!(codes(unread), ["yaml::syntax"], "{unread}");
    }
}
