//! Tests of the stored format, and of the decisions that depend on what a cluster has recorded. The crate `topology`
//! tests the comparison of two flows.

use super::*;
use crate::offset_metadata::{CHANGELOGS_LABEL, RetiredChangelogs, changelog_id, sinks};

const DAY: i64 = 24 * 60 * 60 * 1000;

/// A flow in `group`, with further lines that semicolons separate.
fn flow(group: &str, lines: &str) -> FlowRecord {
    let head = format!("topology shop;service {group};group {group};");
    FlowRecord::from_lines([head.as_str(), lines].concat().split(';'))
}

fn holding(group: &str) -> FlowRecord {
    flow(
        group,
        &format!("source a;sink x;changelog {group}-held-changelog;holder x stage `held`;link a x earliest {group}"),
    )
}

/// The metadata that a flow commits.
fn metadata(flow: &FlowRecord) -> String {
    let ids: Vec<String> = flow.changelogs.iter().map(|name| format!("{:016x}", changelog_id(name, [0; 16]))).collect();
    let mut metadata = format!("{CHANGELOGS_LABEL}{}", ids.concat());
    if ids.is_empty() {
        sinks::append(&mut metadata, &flow.sinks);
    }
    metadata
}

/// The history after these flows have run, a day apart. It has no offsets.
fn after(flows: &[&FlowRecord]) -> History {
    let mut history = History::default();
    for flow in flows {
        history.now += DAY;
        let record = flow.continue_from(&history).record;
        history.records.extend(flow.changelogs_on_cluster().map(|name| (name, record.clone())));
    }
    history
}

fn conflict(flow: &FlowRecord, history: &History, offsets: &[&str]) -> Option<Conflict> {
    let history = History { offsets: offsets.iter().map(ToString::to_string).collect(), ..history.clone() };
    let mut own = history.clone();
    own.records.retain(|name, _| !flow.is_other_changelog(name));
    let found = flow.continue_from(&history).conflict;
    assert!(flow.needs_other_changelogs(&own) || found == flow.continue_from(&own).conflict);
    found
}

#[test]
fn format_1_stays_readable() {
    let text = "flow 1\ntopology shop\nservice p\ngroup g\nstart latest\nprefix dev-\nstarted 5\nsource a\nsink x\n\
                changelog g-s-changelog\nformer-source b\nreset q\nholder x stage `s`\nstage s a\nrenamed old a\n\
                deletions -s-changelog {\"a b\":1}\nremoved-holder 3 y stage `t`\nlink a x latest g";
    let record = FlowRecord::read(text.as_bytes()).expect("the format is known");
    assert_eq!(record.to_bytes(), text.as_bytes());
    assert_eq!(FlowRecord::read(format!("{text}\nlater line\nlink a\n\nstarted é").as_bytes()), Some(record));
    assert_eq!(FlowRecord::read(b"flow 2\ngroup g"), None);
    let mut metadata = String::new();
    sinks::append(&mut metadata, &["a".to_owned()].into());
    assert_eq!(metadata, " changelogs1= sinks1=e40c292c");
    assert!(RetiredChangelogs::is_only_part(&metadata));
}

#[test]
fn an_abandoned_changelog_counts_until_later_offsets_are_committed() {
    let (old, stateless) = (holding("p"), flow("p", "source b;sink x"));
    let mut history = after(&[&old]);
    assert!(matches!(conflict(&stateless, &history, &[]), Some(Conflict::Stranded(_))));
    assert!(matches!(conflict(&stateless, &history, &[&metadata(&old)]), Some(Conflict::Stranded(_))));
    assert_eq!(conflict(&stateless, &history, &[""]), None);
    assert_eq!(conflict(&stateless, &history, &[&metadata(&old), &metadata(&stateless)]), None);
    assert_eq!(conflict(&FlowRecord { prefix: "dev-".to_owned(), ..stateless.clone() }, &history, &[]), None);
    history.records.values_mut().for_each(|record| record.reset_groups.extend(["p".to_owned()]));
    assert_eq!(conflict(&stateless, &history, &[]), None);
}

#[test]
fn a_moved_sink_is_refused_for_a_week_after_its_processor_has_dropped_it() {
    let kept = "source a;changelog p-held-changelog;sink y;link a y earliest p";
    let (before, moved) = (flow("q", "source b;sink z"), flow("q", "source b;sink z;sink x"));
    for history in [after(&[&holding("p")]), after(&[&holding("p"), &flow("p", kept), &flow("p", kept)])] {
        assert!(matches!(conflict(&moved, &history, &[&metadata(&before)]), Some(Conflict::TakenOver { .. })));
        assert_eq!(conflict(&moved, &history, &[&metadata(&before), &metadata(&moved)]), None);
        assert_eq!(conflict(&moved, &history, &[""]), None);
    }
    let later = History { now: 10 * DAY, ..after(&[&holding("p"), &flow("p", kept)]) };
    assert_eq!(conflict(&moved, &later, &[&metadata(&before)]), None);
}

#[test]
fn a_second_writer_and_a_replaced_writer_are_not_taken_over() {
    let second = flow("q", "start latest;source b;sink x;link b x latest q;link a x earliest p");
    assert_eq!(conflict(&second, &after(&[&holding("p")]), &[]), None);
    let (without_holder, third) = (flow("q", "sink x;changelog q-s-changelog"), flow("r", "start latest;sink x"));
    assert!(conflict(&third, &after(&[&holding("p")]), &[]).is_some());
    assert_eq!(conflict(&third, &after(&[&holding("p"), &without_holder]), &[]), None);
}

#[test]
fn starting_at_the_end_does_not_protect_a_source_in_which_the_group_has_offsets() {
    let reading = |topic: &str| {
        flow("p", &format!("start latest;source {topic};stage n {topic};changelog p-n-changelog;link a y earliest q"))
    };
    let switch = reading("y").continue_from(&after(&[&reading("a")]));
    assert_eq!((switch.conflict, switch.new_sources), (None, ["y".to_owned()].into()));
    let history = after(&[&reading("a"), &reading("y")]);
    assert!(matches!(conflict(&reading("a"), &history, &[&metadata(&reading("a"))]), Some(Conflict::Repeated(_))));
}

#[test]
fn a_store_cannot_return_and_cannot_leave_without_offsets() {
    let one = flow("p", "source a;changelog p-a-changelog");
    let both = flow("p", "source a;changelog p-a-changelog;changelog p-b-changelog");
    assert_eq!(conflict(&one, &after(&[&both]), &[&metadata(&both)]), None);
    assert_eq!(conflict(&one, &after(&[&both]), &[]), Some(Conflict::LostCheckpoint));
    assert_eq!(conflict(&both, &after(&[&one]), &[]), None);
    let (history, outdated) = (after(&[&both, &one]), Some(Conflict::Outdated("p-b-changelog".to_owned())));
    assert_eq!(conflict(&both, &history, &[]), outdated);
    assert_eq!(conflict(&both, &history, &[&metadata(&one)]), outdated);
    // During a rolling upgrade, instances of both flows write records.
    assert_eq!(conflict(&both, &history, &[&metadata(&one), &metadata(&both)]), None);
}

#[test]
fn the_search_passes_aborted_records_and_gives_up_in_other_changelogs() {
    let value = holding("p").to_bytes();
    let search = |key_at: &dyn Fn(i64) -> Option<&'static [u8]>| {
        let (mut search, mut count) = (TailSearch::new(0..1_000_000), 0);
        while let Some(range) = search.next_range() {
            for key in range.filter_map(key_at) {
                search.add(Some(key), Some(&value));
                count += 1;
            }
        }
        (search.record().is_some(), count)
    };
    assert_eq!(search(&|offset| (offset == 7).then_some(KEY)), (true, 1));
    assert_eq!(search(&|_| Some(b"key")), (false, 256));
    assert_eq!(search(&|_| Some(b"\xff\xfftopology-offsets")), (false, 5376));
}
