//! Compares the message browser, producing a record, following a key, and dead letters with the command line.

use std::collections::BTreeSet;
use std::time::Duration;

use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::{Value, json};
use topology_tests::poll;

use super::Console;
use crate::project::TestProject;

const DEAD_LETTERS: &str = "shop-billing-dead-letters";

/// Starts a scan, and polls it until it finishes.
fn scan(console: &Console, path: &str) -> Value {
    let id = console.document(path)["scan"].as_str().map_or_default(str::to_owned);
    poll::until("the scan ends", 60, || {
        let scan = console.document(&format!("{path}&scan={id}"));
        if scan["status"] == "running" { Err(scan["topics"].to_string()) } else { Ok(scan) }
    })
}

fn record_ids<'a>(records: impl IntoIterator<Item = &'a Value>) -> Vec<String> {
    let id = |record: &Value| {
        format!("{}:{}:{}", record["topic"].as_str().unwrap_or_default(), record["partition"], record["offset"])
    };
    records.into_iter().map(id).collect()
}

fn records(scan: &Value) -> &[Value] {
    scan["records"].as_array().unwrap_or_else(|| panic!("the scan has no records: {scan:#}"))
}

/// The sorted `topic:partition:offset` of the records on all pages of a scan.
fn all_pages(console: &Console, path: &str) -> Vec<String> {
    let (mut found, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = scan(console, &format!("{path}&cursor={cursor}"));
        found.extend(record_ids(records(&page)));
        let Some(next) = page["topics"][0]["next"].as_str() else { break };
        assert_eq!(page["is_complete"], false);
        next.clone_into(&mut cursor);
    }
    found.sort();
    found
}

fn produce(project: &TestProject, topic: &str, options: &[&str], records: impl IntoIterator<Item = Value>) {
    let lines: String = records.into_iter().map(|record| format!("{record}\n")).collect();
    project.feed(&[&["topic", "produce", topic, "--records"], options].concat(), &lines).expect_code(0);
}

pub(super) fn input<'a>(page: &'a str, name: &str) -> &'a str {
    let value = page.split(&format!("name=\"{name}\" value=\"")).nth(1).and_then(|rest| rest.split('"').next());
    value.unwrap_or_else(|| panic!("the page has no input `{name}`: {page}"))
}

#[test]
fn paging_returns_every_record_once_even_if_timestamps_are_out_of_order() {
    let mut project = TestProject::start();
    project.redeclare(&[("partitions: 2", "partitions: 2, retention: forever")]);
    let order = |number: u32| {
        let timestamp = format!("2020-01-01T00:{:02}:{:02}Z", number * 37 % 60, number % 60);
        json!({ "key": format!("o{}", number % 7), "value": { "id": "o", "amount": number }, "timestamp": timestamp })
    };
    produce(&project, "orders", &[], (0..90).map(order));
    let console = Console::start(&project, &[]);
    for (query, filter) in [
        ("from=", "offset >= 0"),
        ("from=earliest", "offset >= 0"),
        ("filter=value.amount%3E40", "value.amount > 40"),
        ("from=5&partition=1", "partition == 1 && offset >= 5"),
        ("key=o3", "key == 'o3'"),
    ] {
        let mut expected = record_ids(&project.lines(&["topic", "tail", "orders", "--until-end", "--filter", filter]));
        expected.sort();
        assert!(!expected.is_empty(), "{filter}");
        assert_eq!(all_pages(&console, &format!("/api/topics/orders/scan?limit=25&{query}")), expected, "{query}");
    }
    let page = console.wait_for_text("/topics/orders?partition=1&offset=0", "orders-value, version 1");
    assert!(page.contains("<details open>") && page.contains("&amp;topic=orders"), "{page}");
    for (query, message) in [
        ("filter=value.amont%3E1", "the schema has no field `value.amont`"),
        ("filter=headers.x%3E1", "No scanned record has <code>headers.x</code>"),
        ("partition=9", "`orders` has no partition 9"),
        ("partition=x", "`x` is not a partition number"),
        ("limit=0", "the limit must be"),
        ("cursor=1.x", "the page cursor in the URL is malformed"),
        ("partition=0&offset=9999", "No record at this offset"),
    ] {
        console.wait_for_text(&format!("/topics/orders?{query}"), message);
    }

    project.registry.process.kill();
    let page =
        console.wait_for_text("/topics/orders?filter=value.amount%3E40", "90 of the scanned records cannot be decoded");
    assert!(page.contains("The schema registry is unavailable"), "{page}");
    assert_eq!(scan(&console, "/api/topics/orders/scan?filter=value.amount%3E40")["is_complete"], false);
}

#[test]
fn a_scan_reaches_the_oldest_record_and_downloads_are_exact() {
    let project = TestProject::start();
    let formulas = ["=1+1", "+1", "-1", "@x", "\tx", "\rx"];
    produce(&project, "notes", &[], formulas.map(|text| json!({ "key": "formula", "value": text })));
    produce(
        &project,
        "notes",
        &[],
        (0..5_000).map(|number| json!({ "key": format!("n{number}"), "value": "a \"b\", c" })),
    );
    project
        .run(&["topic", "produce", "refunds", "--key", "9007199254740993", r#"{"order":"o","cents":1}"#])
        .expect_code(0);
    let console = Console::start(&project, &[]);

    let found = scan(&console, "/api/topics/notes/scan?key=formula");
    assert!(found["is_complete"] == true && found["topics"][0]["records_scanned"] == 5_006, "{found:#}");
    let csv = console.get("/topics/notes/download?key=formula&format=csv", None).1;
    assert!(formulas.iter().all(|text| csv.contains(&format!(",\"'{text}\","))), "{csv}");
    let csv = console.get("/topics/notes/download?limit=1&format=csv", None).1;
    assert!(csv.contains(",\"n4999\",\"a \"\"b\"\", c\","), "{csv}");
    for path in ["/topics/refunds?", "/topics/refunds/download?format=json&", "/topics/refunds/download?format=csv&"] {
        console.wait_for_text(&format!("{path}key=9007199254740993"), "9007199254740993");
    }
    assert!(records(&scan(&console, "/api/topics/refunds/scan?key=9007199254740992")).is_empty());
}

#[test]
fn a_record_is_produced_only_if_it_is_valid_and_confirmed() {
    let project = TestProject::start();
    assert_eq!(Console::start(&project, &[]).get("/topics/orders/produce", None).0, 403);
    let console = Console::start_with(&project, &["--allow-writes"], &[]);
    let form = console.get("/topics/orders/produce", None).1;
    let (token, own, valid) = (input(&form, "token"), console.address.as_str(), r#"{"id":"<b>","amount":2.5}"#);
    let post = |origin, token, value, confirm| {
        let fields = [("key", "k"), ("value", value), ("headers", "a=b=c"), ("token", token), ("confirm", confirm)];
        console.post("/topics/orders/produce", origin, &fields)
    };
    assert_eq!(post("http://example.com", token, valid, "yes").0, 403);
    assert_eq!(post(own, "guessed", valid, "yes").0, 403);
    let (status, page) = post(own, token, r#"{"id":"o","amount":"much"}"#, "yes");
    assert!(status == 409 && page.contains("not a valid record"), "{page}");
    assert!(post(own, token, "null", "yes").1.contains("a null value is a tombstone"));
    let (status, page) = post(own, token, valid, "");
    assert!(status == 200 && page.contains("topology topic produce --key=k --header=a=b=c"), "{page}");
    assert!(!page.contains("<b>"), "{page}");
    assert!(project.lines(&["topic", "tail", "orders", "--until-end"]).is_empty());

    let fields = [("key", "k"), ("value", valid), ("headers", "a=b=c"), ("token", token), ("confirm", "yes")];
    let fields = [&fields[..], &[("preview", input(&page, "preview"))]].concat();
    let confirm = || console.post("/topics/orders/produce", own, &fields);
    let double_click = std::thread::scope(|scope| {
        [scope.spawn(confirm), scope.spawn(confirm)].map(std::thread::ScopedJoinHandle::join)
    });
    let reload = confirm();
    assert!(
        reload.0 == 200 && double_click.iter().all(|response| response.as_ref().is_ok_and(|click| *click == reload))
    );
    let written = project.lines(&["topic", "tail", "orders", "--until-end"]);
    assert_eq!((written.len(), &written[0]["headers"]), (1, &json!({ "a": "b=c" })));
    assert_eq!(written[0]["value"], json!({ "id": "<b>", "amount": 2.5, "lines": [] }));
}

#[test]
fn a_json_number_is_never_rounded() {
    let (project, number) = (TestProject::start(), "123456789012345678901234567890");
    let value = format!(r#"{{"page":"home","seconds":{number}}}"#);
    let refused = project.run(&["topic", "produce", "visits", &value]).expect_code(1);
    assert!(refused.stderr.contains("would be rounded"), "{}", refused.stderr);
    let id = ureq::get(format!("{}/subjects/visits-value/versions/1", project.registry.url)).call();
    let id: Value =
        id.and_then(|mut response| response.body_mut().read_json()).expect("the registry accepts the request");
    let id = u32::try_from(id["id"].as_u64().expect("an id")).expect("the number fits");
    let producer: BaseProducer = project.client().create().expect("a valid client config");
    let bytes = [&[0][..], &id.to_be_bytes(), value.as_bytes()].concat();
    producer.send(BaseRecord::<(), _>::to("visits").payload(&bytes)).expect("the queue has room");
    producer.flush(Duration::from_secs(30)).expect("the record is delivered");
    assert_eq!(
        records(&scan(&Console::start(&project, &[]), "/api/topics/visits/scan?"))[0]["value"]["seconds"],
        number
    );
}

#[test]
fn a_live_tail_finds_an_integer_key_without_a_manifest() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "refunds", "--key", "42", r#"{"order":"found"}"#]).expect_code(0);
    let elsewhere = tempfile::tempdir().expect("a temporary directory");
    let console = Console::start_in(elsewhere.path(), &["--bootstrap-servers", &project.servers], &[]);
    assert_eq!(records(&scan(&console, "/api/topics/refunds/scan?key=42")).len(), 1);
    console.wait_for_text("/topics/refunds?live=yes&key=42", "1 so far");
}

fn dead_letter(offset: u32, error: &str) -> Value {
    let headers = json!({
        "topology-topic": "orders", "topology-partition": "0", "topology-offset": offset.to_string(),
        "topology-timestamp": "1000", "topology-tries": "1", "topology-kind": "failed", "topology-error": error,
        "topology-service": "billing", "topology-failed-at": (1000 * (offset + 1)).to_string(),
    });
    json!({ "key": format!("o{offset}"), "value": "text", "headers": headers })
}

#[test]
fn a_key_is_followed_through_every_partition_of_the_lineage() {
    let project = TestProject::start();
    let processor = "processors:\n  split:\n    flow:\n      all: { source: orders }\n      same: { from: all, sink: copies }\n      \
                     by-id: { from: all, key_by: id }\n      out: { from: by-id, sink: regrouped }\nconsumers:";
    let topics =
        "topics:\n  copies: { key: string, value: order }\n  regrouped: { key: string, value: order }\n  orders:";
    project.redeclare(&[("topics:\n  orders:", topics), ("consumers:", processor)]);
    let order = |key: &str| json!({ "key": key, "value": { "id": "o", "amount": 1 } });
    for (topic, partition) in [("orders", "0"), ("orders", "1"), ("copies", "0")] {
        produce(&project, topic, &["--partition", partition], [order("other"), order("o1")]);
    }
    produce(&project, DEAD_LETTERS, &[], [dead_letter(1, "no")]);
    produce(&project, "notes", &[], [json!({ "key": "o1", "value": "not downstream" })]);
    let console = Console::start(&project, &[]);

    let followed = scan(&console, "/api/follow?key=o1&topic=orders");
    let expected = ["orders:0:1", "orders:1:1", "copies:0:1", "shop-billing-dead-letters:0:0"];
    assert_eq!(record_ids(records(&followed)), expected, "{followed:#}");
    assert_eq!(followed["is_complete"], true, "{followed:#}");
    let lineage = followed["lineage"].as_array().into_iter().flatten();
    let rekeyed: Vec<_> =
        lineage.filter(|topic| topic["key_changes"] != json!([])).map(|topic| &topic["topic"]).collect();
    assert_eq!(rekeyed, ["regrouped"]);
    console.wait_for_text("/follow?key=o1&topic=orders", "changes the key in stage <code>by-id</code>");
    assert_eq!(records(&scan(&console, "/api/follow?key=o1")).len(), expected.len() + 1);
    assert!(!console.wait_for_text("/follow?key=%3Cb%3E&topic=gone", "The timeline is incomplete").contains("<b>"));
}

#[test]
fn dead_letters_are_grouped_by_error_and_a_selection_is_replayed() {
    let project = TestProject::start();
    let errors =
        ["order o-1 timed out after 30 s", "<b> is unknown", "order o-22 timed out after 31 s", "<b> is unknown"];
    produce(&project, DEAD_LETTERS, &[], (0..).zip(errors).map(|(offset, error)| dead_letter(offset, error)));
    let console = Console::start_with(&project, &["--allow-writes"], &[]);
    let groups = console.document("/api/dead-letters/errors?service=billing")["services"][0]["groups"].take();
    assert_eq!((&groups[1]["error"], &groups[1]["count"]), (&json!("order * timed out after * s"), &json!(2)));
    assert_eq!(groups[1]["first_failed_at"], "1970-01-01T00:00:01.000Z");
    assert_eq!(groups[1]["last_failed_at"], "1970-01-01T00:00:03.000Z");
    assert!(!console.wait_for_text("/dead-letters", "&lt;b&gt; is unknown").contains("<b>"));

    let replayed = || {
        let letters = project.lines(&["dlq", "list", "billing"]);
        record_ids(letters.iter().filter(|letter| letter["replayed"] == true)).into_iter().collect::<BTreeSet<_>>()
    };
    let confirm = |letter: &str, token: &str| {
        console
            .post("/actions/replay", &console.address, &[("name", "billing"), ("letter", letter), ("token", token)])
            .0
    };
    let id = groups[1]["id"].as_str().unwrap_or_default();
    let preview = console
        .wait_for_text(&format!("/dead-letters/replay?service=billing&error={id}"), "would replay 2 dead letters");
    assert!(preview.contains("action=\"/actions/replay\""), "{preview}");
    assert_eq!(console.get("/dead-letters/replay?service=billing", None).0, 400, "an empty selection is rejected");
    assert_eq!(confirm(" ", input(&preview, "token")), 409);
    assert!(replayed().is_empty());
    produce(&project, DEAD_LETTERS, &[], [dead_letter(4, "order o-4 timed out after 30 s")]);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| assert_eq!(confirm(input(&preview, "letter"), input(&preview, "token")), 200));
        }
    });
    assert_eq!(project.lines(&["topic", "tail", "shop-billing-retry", "--from", "earliest", "--until-end"]).len(), 2);
    let group = poll::until("the group of the replay is listed", 90, || {
        let groups = console.document("/api/groups")["groups"].take();
        let found =
            groups.as_array().into_iter().flatten().find(|group| group["group"] == format!("{DEAD_LETTERS}-replay"));
        found.cloned().ok_or_else(|| groups.to_string())
    });
    assert!(group["lag"].is_null(), "{group}");
    assert_eq!(replayed(), ["orders:0:0", "orders:0:2"].map(str::to_owned).into());

    let selection = "/dead-letters/replay?service=billing&letter=orders:0:1&letter=orders:0:3";
    let page = Console::start(&project, &[]).wait_for_text(selection, "topology dlq replay --env=local");
    assert!(page.contains(" billing orders:0:1 orders:0:3<"), "{page}");
}
