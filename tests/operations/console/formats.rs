//! Tests the formats and the filters of undeclared topics, in the console and in `topic tail`.

use std::collections::BTreeSet;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::{Value, json};
use topology_tests::binary::assert_contains;
use topology_tests::poll;

use super::Console;
use crate::project::TestProject;

fn create(project: &TestProject, topic: &str) {
    let admin: AdminClient<DefaultClientContext> = project.client().create().expect("a valid client config");
    let topic = NewTopic::new(topic, 1, TopicReplication::Fixed(1)).set("max.message.bytes", "11000000");
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    let created = runtime.block_on(admin.create_topics([&topic], &AdminOptions::new())).expect("the cluster responds");
    assert!(created.iter().all(Result::is_ok), "{created:?}");
}

/// Creates a topic with these values. A short value is also the key, and the value of the second of two headers.
fn fill(project: &TestProject, topic: &str, values: &[Option<Vec<u8>>]) {
    create(project, topic);
    let producer: BaseProducer =
        project.client().set("message.max.bytes", "11000000").create().expect("a valid client config");
    for value in values {
        let short = value.as_deref().filter(|value| value.len() < 100);
        let headers = OwnedHeaders::new().insert(Header { key: "<u>", value: Some("first") });
        let headers = headers.insert(Header { key: "<u>", value: short });
        let record = BaseRecord { key: short, payload: value.as_deref(), ..BaseRecord::to(topic) };
        producer.send(record.headers(headers)).expect("the queue has room");
    }
    producer.flush(Duration::from_secs(30)).expect("the records are delivered");
}

/// A record of the schema of `orders`, with the id `tea` and the amount 2.
fn order(project: &TestProject) -> Vec<u8> {
    let version = ureq::get(format!("{}/subjects/orders-value/versions/1", project.registry.url)).call();
    let version: Value = version.and_then(|mut response| response.body_mut().read_json()).expect("the subject exists");
    let id = version["id"].as_u64().expect("an id").to_be_bytes();
    [&id[3..], b"\x06tea", &2_f64.to_le_bytes(), b"\0"].concat()
}

fn scan(console: &Console, topic: &str, query: &str) -> Value {
    let query = query.replace(' ', "%20").replace('>', "%3E").replace('"', "%22");
    let (path, mut id) = (format!("/api/topics/{topic}/scan?from=earliest&{query}"), String::new());
    poll::until("the scan ends", 60, || {
        let scan: Value = serde_json::from_str(&console.get(&format!("{path}&scan={id}"), None).1).expect("JSON");
        scan["scan"].as_str().unwrap_or_default().clone_into(&mut id);
        if scan["status"] == "running" { Err(scan["topics"].to_string()) } else { Ok(scan) }
    })
}

fn offsets(records: &Value) -> Vec<i64> {
    let records = records.as_array().unwrap_or_else(|| panic!("expected records, found {records}"));
    records.iter().filter_map(|record| record["offset"].as_i64()).collect()
}

/// The text of some markup, without its tags and with its whitespace collapsed.
fn text(markup: &str) -> String {
    let texts = markup.split('<').map(|part| part.split_once('>').map_or(part, |(_, text)| text));
    texts.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}

#[test]
fn different_bytes_look_different_and_survive_a_copy() {
    let project = TestProject::start();
    let texts = [
        "",
        " ",
        "null",
        "3q2+7w==",
        "0xdeadbeef",
        "a",
        "a ",
        "a\u{200b}",
        "\u{202e}a",
        "a\n",
        "a\\n",
        "=1",
        "'=1",
        "7",
        r#"{"a":1}"#,
        r#"{"a": 1}"#,
        r#"{"a":1.0}"#,
        r#"{"a":0,"a":1}"#,
        r#"{"<i>":"<b>"}"#,
        r#"{"a": 1, "b"#,
    ];
    let binary: [&[u8]; 6] =
        [b"\xde\xad\xbe\xef", b"caf\xe9!", &[0, 7], &7_i32.to_be_bytes(), &7_i64.to_be_bytes(), b"\0\0\0\x03\xe7 lost"];
    let long = ["a", "b"].map(|end| ("x".repeat(5_000) + end).into_bytes());
    // The last number of the second record is an overlong zero, which Avro accepts.
    let framed = [order(&project), [&order(&project)[..17], b"\x80\0"].concat()];
    let values = texts.map(Vec::from).into_iter().chain(binary.map(Vec::from)).chain(long).chain(framed);
    let values: Vec<_> = values.map(Some).chain([None]).collect();
    fill(&project, "blobs", &values);
    let assert_distinct = |what: &str, shown: Vec<String>| {
        assert_eq!(
            (shown.len(), shown.iter().collect::<BTreeSet<_>>().len()),
            (values.len(), values.len()),
            "{what}: {shown:#?}"
        );
    };
    let tail = |topic: &str| {
        let lines = project.run(&["topic", "tail", topic, "--until-end", "--format", "json"]).expect_code(0).stdout;
        lines.lines().map(|line| line[line.find("\"key\"").expect("a key")..].to_owned()).collect::<Vec<_>>()
    };
    assert_distinct("JSON", tail("blobs"));
    let lines = project.run(&["topic", "tail", "blobs", "--until-end"]).expect_code(0).stdout;
    assert_contains(&lines, &["  (int32) 7  ", "  0xdeadbeef  ", r#"  "\u{202e}a"  "#, "(avro) {", "no schema 999"]);

    let console = Console::start(&project, &[]);
    let page = console.wait_for_text("/topics/blobs", "Download");
    assert!(["<b>", "<i>", "<u>"].iter().all(|markup| !page.contains(markup)), "markup is not escaped");
    assert!(!text(&page).contains(['\u{202e}', '\u{200b}']), "an invisible character is not escaped");
    assert_distinct(
        "page",
        page.split("record-body").skip(1).map(|row| text(&row[..row.find(">Key").unwrap_or(0)])).collect(),
    );
    let csv = console.get("/topics/blobs/download?format=csv", None).1;
    assert_contains(&csv, &[",\"'=1\",", ",\"''=1\",", ",\"0xdeadbeef\",\r\n"]);
    assert_distinct(
        "CSV",
        csv.split_terminator("\r\n").skip(1).filter_map(|line| line.rsplit(',').nth(1)).map(str::to_owned).collect(),
    );

    create(&project, "copy");
    let without_schema =
        |lines: Vec<String>| lines.into_iter().filter(|line| !line.contains("\"avro\"")).collect::<Vec<_>>();
    let input: String = without_schema(tail("blobs")).iter().map(|line| format!("{{{line}\n")).collect();
    project.feed(&["topic", "produce", "copy", "--records"], &input).expect_code(0);
    assert_eq!(tail("copy"), without_schema(tail("blobs")));
}

#[test]
fn the_console_and_the_command_line_filter_mixed_formats_alike() {
    let project = TestProject::start();
    let order = order(&project);
    let deep = "[".repeat(100_000) + &"]".repeat(100_000);
    let values: [&[u8]; 7] = [
        br#"{"id": 9007199254740993, "amount": 11}"#,
        b"Green Tea",
        &order,
        &order[..10],
        &1_772_357_400_000_i64.to_be_bytes(),
        deep.as_bytes(),
        &[&order[..5], deep.as_bytes()].concat(),
    ];
    fill(&project, "mixed", &values.map(|value| Some(value.to_vec())));
    let console = Console::start(&project, &[]);
    let tail = |args: &[&str]| project.lines(&[&["topic", "tail", "mixed", "--until-end"], args].concat());
    for (filter, expected) in [
        ("value.amount > 1", json!([0, 2])),
        ("value.id == 9007199254740993", json!([0])),
        ("value.id == 9007199254740992", json!([])),
        ("tea", json!([1, 2, 3])),
        (r#"value contains "tea""#, json!([2, 3])),
        ("unreadable != null", json!([3, 6])),
        ("key == 1772357400000", json!([4])),
    ] {
        assert_eq!(json!(offsets(&tail(&["--filter", filter]).into())), expected, "{filter}");
        assert_eq!(
            json!(offsets(&scan(&console, "mixed", &format!("filter={filter}"))["records"])),
            expected,
            "{filter}"
        );
    }
    let page = console.wait_for_text("/topics/mixed", "cannot be decoded");
    assert!(page.len() < 200_000 && page.contains("<span class=\"numeric\">9007199254740993<"), "{page}");

    let filter = r#"value.amount > "much""#;
    let error = r#"`value.amount` is a number, which cannot be compared with the string "much""#;
    let refused = project.run(&["topic", "tail", "mixed", "--until-end", "--filter", filter]).expect_code(2);
    assert_contains(&refused.stderr, &[error]);
    assert_contains(
        scan(&console, "mixed", &format!("filter={filter}"))["error"].as_str().unwrap_or_default(),
        &[error],
    );
    let partial =
        project.run(&["topic", "tail", "mixed", "--until-end", "--filter", "value.amount > 99"]).expect_code(0);
    assert_contains(&partial.stderr, &["does not apply to 3 records", "2 records cannot be decoded"]);

    let chosen = tail(&["--key-deserializer", "integer", "--value-deserializer", "binary"]);
    assert_eq!((&chosen[4]["key"], &chosen[1]["value"]), (&json!(1_772_357_400_000_i64), &json!("R3JlZW4gVGVh")));
    assert_eq!(chosen[1]["unreadable"]["key"]["reason"], "an integer takes 1, 2, 4 or 8 bytes, found 9");
}

#[test]
fn tail_prints_json_in_declared_bytes_as_text() {
    let project = TestProject::start();
    fill(&project, "raw", &[Some(br#"{"id":1}"#.to_vec()), Some(b"{".to_vec()), Some(vec![0xff; 100])]);
    let manifest = project.path().join("topology.yaml");
    topology_tests::project::edit(&manifest, "  notes: ", "  raw: { key: bytes, value: bytes }\n  notes: ");
    let shown = project.run(&["topic", "tail", "raw", "--until-end"]).expect_code(0);
    assert_contains(&shown.stdout, &[r#"  {"id":1}  {"id":1}  "#, "  0x7b  0x7b  ", "  -  0xffff"]);
    let chosen = project.run(&["topic", "tail", "raw", "--until-end", "--value-deserializer", "binary"]);
    assert_contains(&chosen.stdout, &["0x7b226964223a317d"]);
}

#[test]
fn the_link_of_a_key_selects_only_that_key() {
    let project = TestProject::start();
    let texts = ["1", "\"1\"", "0xdeadbeef", "3q2+7w==", "", "a ", "\"a \"", "test", "{\n}"];
    let binary: [&[u8]; 4] = [b"\xde\xad\xbe\xef", b"\xb5\xeb\x2d", &1_i32.to_be_bytes(), b"\0\0\0"];
    let keys: Vec<_> = texts.map(Vec::from).into_iter().chain(binary.map(Vec::from)).map(Some).collect();
    fill(&project, "keys", &keys);
    let console = Console::start(&project, &[]);
    let page = console.wait_for_text("/topics/keys?from=earliest", "Download");
    let links = page.split("href=\"/follow?key=").skip(1).filter_map(|rest| rest.split('&').next());
    let found: Vec<_> = links.map(|key| offsets(&scan(&console, "keys", &format!("key={key}"))["records"])).collect();
    assert_eq!(found, (0..13).map(|offset| vec![offset]).collect::<Vec<_>>());

    // Without quotes, a number or base64 finds every key that it can stand for.
    assert_eq!(offsets(&scan(&console, "keys", "key=1")["records"]), [0, 11]);
    assert_eq!(offsets(&scan(&console, "keys", "key=3q2%2B7w%3D%3D")["records"]), [3, 9]);
    let bytes = scan(&console, "keys", "key=0xdeadbeef");
    assert_contains(bytes["filter_warning"].as_str().unwrap_or_default(), &["search for \"0xdeadbeef\""]);
    let csv = console.get("/topics/keys/download?format=csv", None).1;
    assert!(!csv.contains('\0') && csv.contains(r#","\u{0}\u{0}\u{0}","#), "{csv}");
}

#[test]
fn schemas_are_found_by_a_header_and_in_the_context_of_the_topic() {
    let project = TestProject::start();
    let version = project.registry.get("/subjects/orders-value/versions/1");
    let guid =
        u128::from_str_radix(&version["guid"].as_str().expect("a GUID").replace('-', ""), 16).expect("hexadecimal");
    let header = [&[1][..], &guid.to_be_bytes()].concat();
    let headers = OwnedHeaders::new().insert(Header { key: "__value_schema_id", value: Some(&header) });
    create(&project, "named");
    let producer: BaseProducer = project.client().create().expect("a valid client config");
    // The second record has a prefix, and a header that it has inherited.
    let prefixed = order(&project);
    for value in [&prefixed[5..], &prefixed] {
        let record = BaseRecord::<(), _>::to("named").payload(value).headers(headers.clone());
        producer.send(record).expect("the queue has room");
    }
    producer.flush(Duration::from_secs(30)).expect("the records are delivered");
    // The default context has another schema with this id.
    assert_eq!(project.registry.register(":.east:linked-value", r#""string""#), 1);
    fill(&project, "linked", &[Some(b"\0\0\0\0\x01\x0aPorto".to_vec())]);

    let tail = |topic| project.lines(&["topic", "tail", topic, "--until-end"]);
    let named = tail("named");
    assert_eq!(named.iter().map(|record| &record["value"]["id"]).collect::<Vec<_>>(), ["tea", "tea"]);
    assert_eq!(named[0]["value_schema"], version["id"]);
    assert_eq!(tail("linked")[0]["value"], "Porto");
    let console = Console::start(&project, &[]);
    assert_eq!(offsets(&scan(&console, "named", "filter=value.amount > 1")["records"]).len(), 2);

    let copy = json!({ "key": "k", "value": named[0]["value"], "headers": named[0]["headers"] });
    project.feed(&["topic", "produce", "orders", "--records"], &copy.to_string()).expect_code(0);
    assert_eq!(tail("orders")[0]["headers"], json!({}));
}
