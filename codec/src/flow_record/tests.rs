//! Tests of the stored format, and of the decisions that depend on what a cluster has recorded. The crate `topology`
//! tests the comparison of two flows.

mod model;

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
        let first = flow.sources.first().and_then(|source| flow.sinks_from(source));
        sinks::append_reached(&mut metadata, &first.unwrap_or_default());
        sinks::append_time(&mut metadata, 100 * DAY);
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

/// The first conflict that waiting does not resolve, if each offset in the first source has this metadata.
fn conflict(flow: &FlowRecord, history: &History, offsets: &[&str]) -> Option<Conflict> {
    let offset = |metadata: &&str| (flow.sources.first().cloned().unwrap_or_default(), (*metadata).to_owned());
    let history = History { offsets: offsets.iter().map(offset).collect(), ..history.clone() };
    let mut own = history.clone();
    own.records.retain(|name, _| !flow.is_other_changelog(name));
    let [found, without_others] = [&history, &own].map(|history| {
        let mut conflicts = flow.continue_from(history).conflicts;
        conflicts.retain(|conflict| !matches!(conflict, Conflict::Unrecorded(_)));
        conflicts
    });
    assert!(flow.needs_other_changelogs(&own) || found == without_others);
    found.into_iter().next()
}

/// Whether the first conflict is a certain repeat or a possible one; `None` without a conflict.
fn repeats(flow: &FlowRecord, history: &History, offsets: &[&str]) -> Option<bool> {
    let found = conflict(flow, history, offsets)?;
    let Conflict::Repeated(repeat) = &found else { panic!("{found}") };
    Some(repeat.is_certain)
}

/// A flow in `group` of a manifest with these links, each written as `input output group`. Group `p` is stateful.
fn among(group: &str, links: &[&str]) -> FlowRecord {
    let mut lines = Vec::new();
    for link in links {
        let [input, output, owner] = link.split(' ').collect::<Vec<_>>()[..] else { panic!("{link}") };
        lines.push(format!("link {input} {output} earliest {owner}"));
        lines.extend((owner == group).then(|| format!("source {input};sink {output}")));
        lines.extend((owner == group && group == "p").then(|| format!("stage n {input};changelog p-n-changelog")));
    }
    let mut flow = flow(group, &lines.join(";"));
    if group != "p" {
        let upstream = TopicGraph::upstream(&flow.links);
        let feeding = upstream.reachable(flow.links.iter().filter(|it| it.group == "p").map(|it| it.input.as_str()));
        let sinks = flow.sinks.iter().filter(|sink| feeding.contains(sink.as_str()));
        flow.downstream_stores = sinks.map(|sink| (sink.clone(), "p-n-changelog".to_owned())).collect();
    }
    flow
}

#[test]
fn format_1_stays_readable() {
    let text = "flow 1\ntopology shop\nservice p\ngroup g\nstart latest\nprefix dev-\nstarted 5\nwaiting true\nacls derived\nsource a\nsink x\n\
                changelog g-s-changelog\nformer-source b\nreset q\nholder x stage `s`\nstage s a\nformer-stage s b\n\
                downstream x h-s-changelog\nrenamed old a\ndeletions -s-changelog {\"a b\":1}\nremoved-holder 3 y stage `t`\nlink a x latest g\n\
                former-link b x earliest g\nrepeating-link 4 a x latest g";
    let record = FlowRecord::read(text.as_bytes()).expect("the format is known");
    assert_eq!(record.to_bytes(), text.as_bytes());
    assert_eq!(FlowRecord::read(format!("{text}\nlater line\nlink a\n\nstarted é").as_bytes()), Some(record));
    assert_eq!(FlowRecord::read(b"flow 2\ngroup g"), None);
    let mut metadata = String::new();
    sinks::append(&mut metadata, &["a".to_owned()].into());
    assert_eq!(metadata, " changelogs1= sinks1=e40c292c");
    assert!(RetiredChangelogs::is_only_part(&metadata));
    let (successor, marked) =
        (GroupInput { group: "g".to_owned(), topic: "b".to_owned() }, format!("{metadata} replaced1=b g"));
    assert_eq!((successor.mark(&marked), GroupInput::unmark(&marked)), (marked.clone(), metadata));
    assert_eq!(GroupInput::successor_in(&marked), Some(successor));
    let mut metadata = " changelogs1= sinks1=e40c292ce70c2de5".to_owned();
    sinks::append_reached(&mut metadata, &["a".to_owned()].into());
    let refused = Refusal::Repeat.mark(&Refusal::Loss.mark(&metadata));
    assert_eq!(refused, " changelogs1= sinks1=e40c292ce70c2de5 reached1=e40c292c refused1=repeat");
    assert_eq!((Refusal::of(&refused), GroupInput::unmark(&refused)), (Some(Refusal::Repeat), metadata));
    assert!(Refusal::is_placeholder(" refused1=loss") && !Refusal::is_placeholder(&refused));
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
fn the_offsets_of_a_stateful_processor_show_its_new_sinks() {
    let before = flow("q", "source a;sink a;sink b;changelog q-s-changelog");
    let mut listing = format!("{} pending2=", metadata(&before));
    sinks::insert(&mut listing, &before.sinks);
    assert_eq!(listing, format!("{} writes1=e40c292c,e70c2de5 pending2=", metadata(&before)));
    let history = History { offsets: vec![("a".to_owned(), listing)], ..History::default() };
    assert_eq!(
        flow("q", "source a;sink b;sink x;changelog q-s-changelog").new_sinks(&history),
        ["x".to_owned()].into()
    );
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
    assert!(matches!(&switch.conflicts[..], [Conflict::Repeated(only)] if !only.is_certain && only.lacks_offsets));
    assert_eq!(switch.new_sources, ["y".to_owned()].into());
    let history = after(&[&reading("a"), &reading("y")]);
    assert_eq!(repeats(&reading("a"), &history, &[&metadata(&reading("a"))]), Some(true));
}

#[test]
fn a_store_includes_the_records_of_all_flows_since_it_was_rebuilt() {
    let [first, other, copy] = ["a x p", "b x p", "y x p"].map(|link| among("p", &[link, "a y q"]));
    assert_eq!(repeats(&other, &after(&[&first]), &[]), None);
    let mut history = after(&[&first, &other, &other]);
    assert_eq!(repeats(&copy, &history, &[]), Some(true));
    assert_eq!(repeats(&first, &history, &[&metadata(&first)]), None);
    assert_eq!(repeats(&copy, &after(&[&first, &other, &copy]), &[]), None);
    history.records.values_mut().for_each(|record| record.former_stage_sources.clear());
    assert_eq!(repeats(&copy, &history, &[]), None);
}

#[test]
fn the_writer_of_repeats_is_refused_until_its_group_has_offsets() {
    let old = ["a y copy", "a z q", "z x p"];
    for (group, new) in [
        ("q", &["a y copy", "y z q", "z x p"][..]),
        ("new", &["a y copy", "a z new", "z x p"]),
        // Every new step of a path is refused.
        ("other", &["a w other", "w z q", "z x p"]),
        ("q", &["a w other", "w z q", "z x p"]),
    ] {
        let (before, reader) = (among("p", &old), among("p", new));
        let writer = among(group, new);
        assert_eq!(repeats(&reader, &after(&[&before]), &[&metadata(&before)]), None);
        for (mut history, is_recorded) in [(after(&[&before]), false), (after(&[&before, &reader, &reader]), true)] {
            assert_eq!(repeats(&writer, &history, &[]), Some(true));
            assert_eq!(repeats(&writer, &history, &[""]), None);
            assert_eq!(repeats(&writer, &history, &[&metadata(&writer)]).is_none(), is_recorded);
            assert_eq!(repeats(&among("copy", new), &history, &[]), None);
            assert_eq!(repeats(&FlowRecord { starts_at_end: true, ..writer.clone() }, &history, &[]), Some(false));
            history.declared.insert("p".to_owned(), flow("p", "source z;sink x"));
            assert_eq!(repeats(&writer, &history, &[]), None);
        }
    }
}

#[test]
fn a_writer_that_continues_from_other_offsets_may_repeat_records() {
    let (old, moved) = (["a y r", "a z q", "z x p"], ["a y r", "a z r", "z x p"]);
    let (history, writer) = (after(&[&among("p", &old)]), among("r", &moved));
    assert_eq!(repeats(&writer, &history, &[&metadata(&among("r", &old))]), Some(false));
    let (mut history, returned) = (after(&[&among("p", &old), &among("p", &moved)]), among("q", &old));
    assert_eq!(repeats(&writer, &history, &[&metadata(&writer)]), None);
    // The record of the store does not show that the link has run, and an idle partition does not hide the edit.
    assert_eq!(repeats(&writer, &history, &[&metadata(&among("r", &old)), ""]), Some(false));
    history.offsets.push(("a".to_owned(), metadata(&returned)));
    assert!(matches!(&returned.continue_from(&history).conflicts[..], [Conflict::Repeated(_)]));
}

#[test]
fn a_plan_does_not_trust_the_offsets_of_a_link_that_the_store_has_not_recorded() {
    let (old, new) = (["a z q", "z x p"], ["a z r", "z x p"]);
    let (mut history, writer) = (after(&[&among("p", &old)]), among("r", &new));
    history.offsets.push(("a".to_owned(), metadata(&writer)));
    history.declared.insert("p".to_owned(), among("p", &new));
    assert!(matches!(&writer.continue_from(&history).conflicts[..], [Conflict::Repeated(it), ..] if !it.is_certain));
}

#[test]
fn a_link_that_returns_cannot_continue_from_its_old_offsets() {
    let old = ["a z q", "z x p"];
    let (store, writer) = (among("p", &old), among("q", &old));
    // The second path reads a copy that no link relates to `a`.
    for (other, is_suspected) in [("a z r", false), ("b z r", true)] {
        let history = after(&[&store, &among("p", &[other, "z x p"]), &store, &store]);
        let counts = |metadata: String| {
            let history = History { offsets: vec![("a".to_owned(), metadata)], ..history.clone() };
            assert!(writer.needs_other_changelogs(&history));
            let found = writer.continue_from(&history);
            (found.conflicts.len(), found.suspected.len())
        };
        let committed = |time| {
            let mut metadata = String::new();
            sinks::append(&mut metadata, &writer.sinks);
            sinks::append_time(&mut metadata, time);
            metadata
        };
        assert_eq!(counts(committed(DAY)), (usize::from(!is_suspected), usize::from(is_suspected)));
        assert_eq!([committed(3 * DAY + 1), String::new()].map(counts), [(0, 0); 2]);
    }
}

#[test]
fn the_offsets_of_a_new_source_do_not_cover_its_new_writer() {
    let new = ["a y q", "y x p"];
    let (mut history, writer) = (after(&[&among("p", &["a x p"]), &among("p", &new)]), among("q", &new));
    assert_eq!(repeats(&writer, &history, &[]), Some(true));
    assert_eq!(repeats(&writer, &history, &[&metadata(&writer)]), None);
    // A replay has rebuilt the store.
    history.records.values_mut().for_each(|record| record.former_stage_sources.clear());
    assert_eq!(repeats(&writer, &history, &[]), None);
}

#[test]
fn a_writer_cannot_swap_the_sources_of_its_sinks() {
    let (old, new) = (["a b copy", "a y q", "b z q", "z x p"], ["a b copy", "a z q", "b y q", "z x p"]);
    let (history, writer) = (after(&[&among("p", &old), &among("p", &new)]), among("q", &new));
    assert_eq!(repeats(&writer, &history, &[&metadata(&among("q", &old))]), Some(false));
    assert_eq!(repeats(&writer, &history, &[&metadata(&writer)]), None);
}

#[test]
fn a_stateful_writer_still_waits_after_a_replay() {
    let lines = |source| {
        format!("source {source};sink z;changelog q-s-changelog;link {source} z earliest q;link z x earliest p")
    };
    let (old, new) = (flow("q", &lines("a")), flow("q", &lines("b")));
    let mut history = after(&[&among("p", &["a z q", "z x p"]), &old, &new]);
    assert!(new.needs_other_changelogs(&history));
    assert!(matches!(&new.continue_from(&history).conflicts[..], [Conflict::Unrecorded(_)]));
    history.records.insert("p-n-changelog".to_owned(), among("p", &["b z q", "z x p"]));
    let started = new.continue_from(&history);
    assert!(started.conflicts.is_empty() && !started.record.is_waiting);
}

#[test]
fn a_writer_in_a_loop_waits_for_a_store_that_does_not_wait_for_it() {
    let pair = |source: &str| {
        let links = format!("link {source} z earliest q;link x w earliest q;link z x earliest p");
        let writer = flow("q", &format!("source {source};source x;sink z;stage s x;changelog q-s-changelog;{links}"));
        (writer, flow("p", &format!("source z;sink x;stage n z;changelog p-n-changelog;{links}")))
    };
    let ((old, old_store), (new, store)) = (pair("a"), pair("b"));
    assert_eq!(old_store.continue_from(&after(&[&old])).conflicts, []);
    let history = after(&[&old, &old_store]);
    assert!(matches!(&new.continue_from(&history).conflicts[..], [Conflict::Unrecorded(_)]));
    assert_eq!(store.continue_from(&history).conflicts, []);
    assert_eq!(new.continue_from(&after(&[&old, &old_store, &store])).conflicts, []);
}

#[test]
fn a_hidden_store_stops_only_the_new_links_that_need_no_derived_acl() {
    let writer = |links: &[&str], has_derived_acls| FlowRecord {
        downstream_stores: [("z".to_owned(), "p-n-changelog".to_owned())].into(),
        has_derived_acls,
        ..among("q", links)
    };
    let stateful = format!("host -{CHANGELOGS_LABEL}0123456789abcdef");
    for derived in [false, true] {
        let new = writer(&["a z q", "b y q"], derived);
        let waits = |metadata: Option<&str>| {
            let offsets = Vec::from_iter(metadata.map(|metadata| ("a".to_owned(), metadata.to_owned())));
            let suspected = new.continue_from(&History { offsets, ..History::default() }).suspected;
            matches!(&suspected[..], [Conflict::Unchecked(_)])
        };
        assert!(waits(Some(&metadata(&writer(&["a y q", "b z q"], derived)))));
        assert_eq!([waits(None), waits(Some(&metadata(&writer(&["a y q"], derived))))], [!derived; 2]);
        // The offsets of this flow, of a tool, and of an earlier release.
        assert!(![metadata(&new).as_str(), "", stateful.as_str()].into_iter().any(|metadata| waits(Some(metadata))));
    }
}

#[test]
fn restarts_added_paths_and_exact_continuations_repeat_nothing() {
    let old = ["a y q", "y z r", "z x p"];
    let edits: [&[&str]; 6] = [
        &old,
        &["a z q", "z x p"],
        &["a y q", "y w r", "w x p"],
        &["a y q", "y z r", "a z new", "z x p"],
        &["b y q", "y z r", "z x p"],
        &["a y new", "y z r"],
    ];
    for new in edits {
        let (before, reader) = (among("p", &old), among("p", new));
        for history in [after(&[&before]), after(&[&before, &reader])] {
            for group in ["p", "q", "r", "new"] {
                let flow = among(group, new);
                assert_eq!(conflict(&flow, &history, &[]), None, "{group} in {new:?}");
                let reads_other_records = flow.sources.contains("b");
                assert_eq!(flow.continue_from(&history).suspected.len(), usize::from(reads_other_records), "{flow:?}");
            }
        }
    }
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
