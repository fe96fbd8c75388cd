//! Tests with the metadata that each release has committed.

use super::*;

const STATEFUL: &str = "host 10.0.0.2:80 changelogs1=e40c292c462054ec packs1= skip1=9:3:e40c292c,7:0:00000001 \
                        topic1=462054ec:a718b694 writes1=e40c292c,070c2de5 pending2=sums:a final window (stage `hours`),... \
                        retired1=0123456789abcdef replaced1=b my time1=group";
const STATELESS: &str = " changelogs1= topic1=unknown sinks1=e40c292c070c2de5 reached1= time1=17 refused1=repeat";

#[test]
fn the_metadata_of_every_release_keeps_its_bytes() {
    for (writer, text) in [
        ("0.1.0-alpha", ""),
        ("0.1.0", "host -"),
        ("0.1.0", "host [::1]:80"),
        ("0.2.0-beta", "host - changelogs1=e40c292c462054ece70c2de5462054ec"),
        ("0.2.0-beta", " changelogs1=e40c292c462054ec"),
        ("0.2.0", "host - changelogs1=e40c292c462054ec pending1=sums:a final window,"),
        ("0.2.0", "host - changelogs1=e40c292c462054ec packs1= topic1=462054ec:a718b694 writes1= pending2="),
        ("0.2.0", " changelogs1=e40c292c462054ec pending2=a:the rows of stage `s`,b:stage `t`, refused1=unrecorded"),
        ("0.2.0", " changelogs1= topic1=462054ec:a718b694"),
        ("0.2.0", " changelogs1= retired1=0123456789abcdeffedcba9876543210 sinks1="),
        ("0.2.0", " refused1=loss"),
        ("0.2.0", STATELESS),
        ("0.3.0", STATEFUL),
        ("0.4.0", "host - changelogs1=e40c292c462054ec inputs1=e40c292c,e70c2de5 writes1= pending2="),
        ("a later release", "host - changelogs1=e40c292c462054ec later1=a b pending2="),
        ("another application", "{\"é\": 1} a=b c1=d "),
    ] {
        assert_eq!(OffsetMetadata::parse(text).encode(), text, "{writer}");
    }
}

#[test]
fn each_part_has_its_field() {
    let sinks = Some(vec![0xe40c_292c, 0x070c_2de5]);
    let holders = vec![("sums".to_owned(), "a final window (stage `hours`)".to_owned())];
    let skips = vec![SkipRequest::new(9, 3, Some(b"a")), SkipRequest { offset: 7, index: 0, value_hash: 1 }];
    let stateful = OffsetMetadata {
        address: "host 10.0.0.2:80".to_owned(),
        changelogs: Some(vec![0xe40c_292c_4620_54ec]),
        reads_packs: true,
        skips: SkipRequests(skips),
        topic: Some(CommittedTopic::Id { id: 0x4620_54ec, scope: 0xa718_b694 }),
        stateful_sinks: sinks.clone(),
        pending: Some(HolderList { holders, is_truncated: true, is_format_1: false }),
        retired: RetiredChangelogs(vec![0x0123_4567_89ab_cdef]),
        mark: Some(Mark::Replaced(GroupInput { group: "my time1=group".to_owned(), topic: "b".to_owned() })),
        ..OffsetMetadata::default()
    };
    assert_eq!(OffsetMetadata::parse(STATEFUL), stateful);
    let stateless = OffsetMetadata {
        changelogs: Some(Vec::new()),
        topic: Some(CommittedTopic::Unknown),
        sinks,
        reached: Some(Vec::new()),
        time: Some(17),
        mark: Some(Mark::Refused(Refusal::Repeat)),
        ..OffsetMetadata::default()
    };
    assert_eq!(OffsetMetadata::parse(STATELESS), stateless);
    // Python services append a space.
    assert_eq!(OffsetMetadata::parse(" changelogs1= topic1=462054ec:a718b694 ").topic, stateful.topic);
}

#[test]
fn damaged_metadata_is_stable_once_it_is_encoded() {
    for text in [STATEFUL, STATELESS] {
        for at in 0..text.len() {
            for damaged in [text[..at].to_owned(), format!("{}é{}", &text[..at], &text[at..])] {
                let encoded = OffsetMetadata::parse(&damaged).encode();
                assert_eq!(OffsetMetadata::parse(&encoded).encode(), encoded);
            }
        }
    }
}

#[test]
fn the_largest_flow_keeps_its_essential_parts_within_the_budget() {
    let holders = vec![("sums".to_owned(), "a final window".to_owned()); 1000];
    let large = OffsetMetadata {
        changelogs: Some((0..300).collect()),
        stateful_sinks: Some((0..300).collect()),
        pending: Some(HolderList { holders, ..HolderList::default() }),
        retired: RetiredChangelogs((0..300).collect()),
        ..OffsetMetadata::parse(STATEFUL)
    };
    let text = large.clone().encode();
    assert!(text.len() <= MAX_LENGTH);
    let kept = OffsetMetadata::parse(&text);
    assert_eq!((kept.changelog_ids().len(), kept.retired.0.len()), (MAX_CHANGELOG_IDS, 16));
    assert!(kept.pending.is_some_and(|list| list.is_truncated && !list.holders.is_empty()));
    assert_eq!((kept.skips, kept.topic, kept.mark), (large.skips, large.topic, large.mark));
}
