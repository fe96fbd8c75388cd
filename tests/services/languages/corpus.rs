//! Every language writes the corpus, and every language reads what all have written.
//!
//! The writers prove that equal values are serialized equally. The copiers prove that deserialization is its inverse.
//! Values are compared as `topic tail` shows them, because the order of map entries and JSON properties is free.

use std::collections::BTreeSet;
use std::time::Duration;

use rdkafka::message::Message as _;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::Value;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::poll;

use super::versions::{self, Version};
use super::{LANGUAGES, Raw, System, group, header, poison};
use crate::admin;

/// The topics of the writers, with the number of records that each writer produces.
const WRITTEN: [(&str, usize); 9] = [
    ("samples", 5),
    ("longs", 6),
    ("ints", 5),
    ("blobs", 9),
    ("rows", 6),
    ("parcels", 2),
    ("clicks", 2),
    ("notes", 2),
    ("changes", 2),
];

/// The fields of `topic tail` that do not depend on who wrote a record, or when.
const CONTENT: [&str; 9] = [
    "partition",
    "key",
    "key_base64",
    "key_schema",
    "value",
    "value_schema",
    "value_type",
    "value_format",
    "unreadable",
];

pub(crate) fn every_language_reads_what_every_language_writes_on_apache_kafka() {
    let kafka = Kafka::shared_exclusively(SharedCluster::Single);
    let system = System::on(&kafka);
    for language in LANGUAGES {
        let mut writer = system.start(language, "writer", &[]);
        assert_eq!(writer.wait_exit(), 0, "{language}: {}", writer.output());
    }
    let mut faults: Vec<String> =
        WRITTEN.iter().flat_map(|(topic, count)| compare_writers(&system, topic, *count)).collect();

    for topic in ["samples", "rows", "parcels", "clicks", "notes", "letters"] {
        system.run(&["topic", "produce", topic, "--sample", "50", "--seed", "57"]);
    }
    // Plain Protobuf from a stock client: a parcel with the number 1, and one with only defaults.
    system.write(&[vec![0x08, 1], Vec::new()].map(|value| Raw { topic: "letters", key: None, value: Some(value) }));
    let double = |value: Vec<u8>| Raw { topic: "doubles", key: Some("rate".into()), value: Some(value) };
    system.write(&[1.5, -0.0, f64::MIN_POSITIVE, f64::INFINITY].map(|number| double(number.to_be_bytes().into())));
    system.run(&["topic", "produce", "doubles", "--key", "rate", "0.1"]);
    assert_eq!(admin::committed_pairs(&system, "doubles")[4].1, 0.1_f64.to_be_bytes());
    assert_eq!(system.tail("doubles")[0]["value"], 1.5);
    // The click would also be a valid like, so only its header has its type.
    for reaction in [r#"{"Like":{"id":1}}"#, r#"{"Click":{"id":2,"ratio":1.5,"class":"in","referrer":null}}"#] {
        system.run(&["topic", "produce", "reactions", reaction]);
    }
    let (versions, extreme) = (versions::register(&system), poison::extreme(&system));
    let mut poison = poison::malformed(&system);
    poison.push(double(vec![0; 4]));
    system.write(&poison);
    system.write(&extreme);
    system.write(&versions.iter().map(|version| version.record.clone()).collect::<Vec<_>>());
    poison.extend(versions.iter().filter(|version| version.expected.is_none()).map(|version| version.record.clone()));

    let topics = || WRITTEN.iter().map(|(topic, _)| *topic).chain(["letters", "reactions", "profiles", "doubles"]);
    for (language, copier) in LANGUAGES.map(|language| (language, system.start(language, "copier", &[]))) {
        for topic in topics() {
            poll::until(&format!("{language} has read `{topic}`"), 90, || {
                admin::check_caught_up(&system, &group(language), topic).map_err(|lag| lag + &copier.output())
            });
        }
        copier.stop();
    }
    let dead = LANGUAGES.map(|language| check_dead_letters(&system, language, (&poison, &extreme), &mut faults));
    for topic in topics() {
        faults.extend(compare_copies(&system, topic, &dead, &versions));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));

    let copies = admin::committed_messages(&system, "reactions-copies");
    let types: Vec<String> = copies.iter().map(|copy| header(copy, "ce_type")).collect();
    assert_eq!(types, ["copy.liked", "copy.clicked"].repeat(LANGUAGES.len()), "the first header of each copy");
    for language in LANGUAGES {
        let mut errors = system.dead_letters(language).into_iter().map(|letter| header(&letter, "topology-error"));
        let expected = "the header `ce_type` is missing, but must be one of `page.liked`, `page.clicked`";
        assert!(errors.any(|error| error.contains(expected)), "{language}");
    }
    check_shared_dead_letters(&system);
}

/// The copiers share a declared topic, and each has a queue of its own in it.
fn check_shared_dead_letters(system: &System) {
    let stock: BaseProducer = admin::client(system, &[]);
    let written = admin::committed_messages(system, "failures");
    for key in written.iter().filter_map(|letter| letter.key()).collect::<BTreeSet<_>>() {
        stock.send(BaseRecord::to("failures").key(key).payload("of another framework")).expect("the queue has room");
    }
    stock.flush(Duration::from_secs(30)).expect("the records are written");
    let all = admin::committed_messages(system, "failures");
    let keyed = all.iter().filter_map(|record| Some((record.key().filter(|key| !key.is_empty())?, record.partition())));
    let places: BTreeSet<_> = keyed.collect();
    assert_eq!(places.iter().map(|(key, _)| key).collect::<BTreeSet<_>>().len(), places.len(), "keys have moved");

    system.run(&["dlq", "replay", "python-copier"]);
    assert_eq!(
        admin::committed_messages(system, "corpus-python-copier-retry").len(),
        system.dead_letters("python").len()
    );
    for language in LANGUAGES {
        let listed = system.json(&["dlq", "list", &format!("{language}-copier")]);
        assert_eq!(listed.len(), system.dead_letters(language).len(), "{language}");
        assert!(listed.iter().all(|letter| letter["replayed"] == (language == "python")), "{listed:?}");
    }
}

/// The writers ran in turn, so each partition has the same records three times.
fn compare_writers(system: &System, topic: &str, count: usize) -> Vec<String> {
    let records = system.tail(topic);
    assert_eq!(records.len(), count * LANGUAGES.len(), "{topic}: {records:#?}");
    assert!(records.iter().all(|record| record["unreadable"].is_null()), "{topic}: {records:#?}");
    let mut faults = Vec::new();
    for partition in records.chunk_by(|left, right| left["partition"] == right["partition"]) {
        let contents: Vec<String> = partition.iter().map(content).collect();
        assert!(contents.len().is_multiple_of(LANGUAGES.len()), "{topic}: the partitions differ: {records:#?}");
        let writers: Vec<&[String]> = contents.chunks(contents.len() / LANGUAGES.len()).collect();
        for (language, written) in LANGUAGES.iter().zip(&writers) {
            faults.extend(difference(&format!("{language} writes `{topic}`"), writers[0], written));
        }
    }
    faults
}

/// Checks that a language has dead-lettered all `required` records unchanged, and no others except `allowed` ones.
/// Returns their locations, as `TOPIC:PARTITION:OFFSET`.
fn check_dead_letters(
    system: &System,
    language: &str,
    (required, allowed): (&[Raw], &[Raw]),
    faults: &mut Vec<String>,
) -> BTreeSet<String> {
    let (mut missing, mut locations) = (required.to_vec(), BTreeSet::new());
    for letter in system.dead_letters(language) {
        let [topic, partition, offset, kind, error] =
            ["topic", "partition", "offset", "kind", "error"].map(|name| header(&letter, &format!("topology-{name}")));
        let is_same = |raw: &Raw| {
            raw.topic == topic && raw.key.as_deref() == letter.key() && raw.value.as_deref() == letter.payload()
        };
        let is_expected = required.iter().chain(allowed).any(is_same);
        if !is_expected || kind != "poison" || error.is_empty() {
            faults.push(format!("{language} dead-letters {topic}:{partition}:{offset} as {kind}: {error}"));
        }
        missing.retain(|raw| !is_same(raw));
        locations.insert(format!("{topic}:{partition}:{offset}"));
    }
    faults.extend(missing.iter().map(|Raw { topic, key, .. }| {
        format!(
            "{language} accepts the poison record `{}` of `{topic}`",
            key.as_deref().unwrap_or_default().escape_ascii()
        )
    }));
    locations
}

/// Each language has copied every record that it has not dead-lettered, in order, with its timestamp.
fn compare_copies(system: &System, topic: &str, dead: &[BTreeSet<String>], versions: &[Version]) -> Vec<String> {
    let (mut originals, copies) = (system.tail(topic), system.tail(&format!("{topic}-copies")));
    for original in originals.iter_mut().filter(|_| topic == "profiles") {
        if let Some(version) = versions.iter().find(|version| original["key"] == version.name) {
            original["value"] = version.expected.clone().unwrap_or_default();
            original["value_schema"] = copies[0]["value_schema"].clone();
        }
    }
    let describe = |record: &Value| format!("{} at {}", content(record), record["timestamp"]);
    let differences = LANGUAGES.iter().zip(dead).filter_map(|(language, dead)| {
        let is_dead = |record: &Value| dead.contains(&format!("{topic}:{}:{}", record["partition"], record["offset"]));
        let expected: Vec<String> = originals.iter().filter(|record| !is_dead(record)).map(describe).collect();
        let found: Vec<String> =
            copies.iter().filter(|copy| copy["headers"]["copier"] == *language).map(describe).collect();
        difference(&format!("{language} copies `{topic}`"), &expected, &found)
    });
    differences.collect()
}

/// The content as text, in which 0 and -0 differ.
fn content(record: &Value) -> String {
    let mut fields = Value::from_iter(CONTENT.map(|field| record[field].clone()));
    fields.sort_all_objects();
    fields.to_string()
}

fn difference(what: &str, expected: &[String], found: &[String]) -> Option<String> {
    let (expected, found) = (expected.join("\n") + "\n", found.join("\n") + "\n");
    let diff = || similar::TextDiff::from_lines(&expected, &found).unified_diff().context_radius(0).to_string();
    (expected != found).then(|| format!("{what} differently:\n{}", diff()))
}
