//! Tests that old names behave like the current names, and are never suggested.

use super::{CODES, stable_code};
use crate::check::check;
use crate::explain::{explain, rules};
use crate::testing::{load_section, section_findings};

/// A processor with extra keys, and a stage `counts` that reads `clicks`.
fn manifest(keys: &str, stage: &str) -> String {
    format!(
        "topics: {{ clicks: {{ key: string, value: string }}, counts: {{ key: string, value: long }} }}\n\
         producers: {{ web: {{ topics: [clicks] }} }}\n\
         processors:\n  count:\n    {keys}\n    flow:\n\
         \x20     clicks: {{ source: clicks }}\n\
         \x20     counts: {{ from: clicks, into: long, {stage} }}\n\
         \x20     out: {{ from: counts, sink: counts }}\n\
         consumers: {{ log: {{ topics: [counts] }} }}\n"
    )
}

fn codes(keys: &str, stage: &str) -> Vec<&'static str> {
    check(&load_section(&manifest(keys, stage))).iter().map(|finding| finding.code).collect()
}

#[test]
fn either_name_of_a_key_or_variable_is_accepted_silently() {
    for key in ["state", "keeps"] {
        for variable in ["state", "kept"] {
            assert_eq!(codes("", &format!("{key}: long, process: '*{variable} = None'")), [""; 0]);
        }
    }
    for keys in ["store: disk", "state: disk"] {
        assert_eq!(codes(keys, "aggregate: count()"), [""; 0]);
        assert_eq!(codes(keys, "map: '1'"), ["flow::nothing-on-disk"]);
    }
}

#[test]
fn both_names_at_once_are_an_error() {
    const BOTH: [&str; 1] = ["manifest::duplicate-key"];
    assert_eq!(codes("", "state: long, keeps: long, process: '*state = None'"), BOTH);
    assert_eq!(codes("state: disk\n    store: disk", "aggregate: count()"), BOTH);
    let allow = "standby: true\n    allow: { flow::nothing-to-copy: soon, flow::standby-without-state: soon }";
    assert_eq!(codes(allow, "map: '1'"), BOTH);
    assert_eq!(codes("", "state: long, process: '*state = *kept'"), ["expression::unknown-name"]);
}

#[test]
fn an_old_key_is_never_suggested() {
    assert!(!section_findings(&manifest("", "keep: long, process: '*state = None'")).contains("keeps"));
    assert!(!section_findings(&manifest("stat: disk", "aggregate: count()")).contains("`state`"));
}

#[test]
fn state_disk_on_a_stage_points_to_store() {
    let findings = |stage| section_findings(&manifest("", stage));
    assert!(findings("state: disk, process: '*state = None'").contains("`store` on the processor"));
    assert!(findings("state: disk, aggregate: count()").contains("write `store: disk` on the processor"));
}

#[test]
fn an_old_code_is_explained_and_allowed() {
    for (old, current) in CODES {
        assert_eq!(explain(old).map(|rule| rule.code), Some(current));
        assert_eq!(stable_code(current), old);
        assert!(rules().all(|rule| rule.code != old));
    }
    assert_eq!(codes("standby: true", "map: '1'"), ["flow::standby-without-state"]);
    assert_eq!(codes("standby: true\n    allow: { flow::nothing-to-copy: soon }", "map: '1'"), [""; 0]);
}
