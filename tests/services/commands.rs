//! HTTP clients send Protobuf commands in Protobuf's JSON mapping.

use std::process::ExitCode;
use std::sync::OnceLock;

use prost::Message;
use runtime::codec::{Contract, Event, ReadError, SchemaFormat};
use runtime::format::{Protobuf, Utf8};
use runtime::stream::{AggregateState, Decider, Query, Rejection, State, Store, SubTopology, Table, apply, decide};
use runtime::{Output, Processor, ServiceInfo, Topic};
use schema::{Document, Format, Source, Strictness};
use serde_json::{Value, json};

use crate::admin;
use crate::mock_registry::MockRegistry;
use crate::process::Service;

const COMMANDS: Topic<Utf8, Protobuf<Sale>> = Topic::new("sales");
const EVENTS: Topic<Utf8, Utf8> = Topic::new("sold");
const CHANGELOG: &str = "sales-state-changelog";

const SCHEMA: &str = r#"syntax = "proto3";
package shop;
message Sale {
  string article_name = 1;
  int64 cents = 2;
  Way way = 3;
  bytes mark = 4;
  oneof buyer {
    string member = 5;
    int32 table = 6;
  }
  repeated Line lines = 7;
}
message Line { int32 count = 1; }
enum Way { CASH = 0; CARD = 1; }
"#;

#[derive(Clone, PartialEq, Message)]
struct Sale {
    #[prost(string, tag = "1")]
    article_name: String,
    #[prost(int64, tag = "2")]
    cents: i64,
    #[prost(enumeration = "Way", tag = "3")]
    way: i32,
    #[prost(bytes = "vec", tag = "4")]
    mark: Vec<u8>,
    #[prost(oneof = "Buyer", tags = "5, 6")]
    buyer: Option<Buyer>,
    #[prost(message, repeated, tag = "7")]
    lines: Vec<Line>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Buyer {
    #[prost(string, tag = "5")]
    Member(String),
    #[prost(int32, tag = "6")]
    Table(i32),
}

#[derive(Clone, Copy, PartialEq, Message)]
struct Line {
    #[prost(int32, tag = "1")]
    count: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
enum Way {
    Cash = 0,
    Card = 1,
}

impl Event for Sale {
    const CONTRACTS: &'static [Contract] =
        &[Contract { format: SchemaFormat::Protobuf, indexes: &[0], ..Contract::avro("shop.Sale", SCHEMA) }];

    fn write(&self, out: &mut Vec<u8>) {
        self.encode(out).expect("a vector grows as needed");
    }

    fn read(_: usize, bytes: &[u8]) -> Result<Self, ReadError> {
        Self::decode(bytes).map_err(ReadError::protobuf)
    }
}

/// An aggregate whose events are the `Debug` output of each sale.
struct Till;

impl Decider for Till {
    type Id = str;
    type State = i64;
    type Command = Sale;
    type Event = String;

    fn decide(_: &str, _: Option<&i64>, sale: &Sale) -> Result<Vec<String>, Rejection> {
        Ok(vec![format!("{sale:?}")])
    }

    fn evolve(sales: Option<i64>, _: &String) -> i64 {
        sales.unwrap_or_default() + 1
    }
}

#[derive(Debug)]
struct Tills {
    tills: Table<Utf8, AggregateState<i64>>,
}

impl State for Tills {
    fn new() -> Self {
        Self { tills: Table::new(1) }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(CHANGELOG, &mut self.tills);
    }

    fn show(&self, query: &mut Query) {
        query.describe("shop.Sale", descriptor_set());
        query.stage("tills", &self.tills).gives::<runtime::format::Long>(|_, (), till| *till.state());
    }
}

/// The serialized descriptor set of the schema, as `protoc` would write it.
fn descriptor_set() -> &'static [u8] {
    static DESCRIPTOR_SET: OnceLock<Vec<u8>> = OnceLock::new();
    DESCRIPTOR_SET.get_or_init(|| {
        let parsed = Document::parse(&Source::new(Format::Protobuf, SCHEMA), Strictness::Strict);
        match parsed.or_reason() {
            Ok(Document::Protobuf(document)) => document.file().parent_pool().encode_to_vec(),
            other => panic!("{other:?}"),
        }
    })
}

/// The aggregate service.
pub(crate) fn till(info: ServiceInfo) -> ExitCode {
    let on_command = |id: &str, sale: &Sale, state: &mut Tills, output: &mut Output| {
        let events = decide::<Till, _>(&mut state.tills, id, sale, output).into_iter();
        events
            .into_iter()
            .try_for_each(|(version, event)| output.of_version(version, |output| output.send(&EVENTS, id, &event)))
    };
    let on_event = |id: &str, event: &str, state: &mut Tills, output: &mut Output| {
        apply::<Till, _>(&mut state.tills, id, &event.to_owned(), output)
    };
    Processor::new(info, "tills")
        .part(SubTopology::<Tills>::new().input(COMMANDS, on_command).past(EVENTS, on_event))
        .commands(COMMANDS)
        .sink(EVENTS)
        .run()
}

pub(crate) fn protobuf_commands_are_accepted_as_json() {
    let (cluster, registry) = (admin::cluster(), MockRegistry::start());
    registry.set_up(true);
    admin::create_all(&cluster, &[COMMANDS.name(), EVENTS.name()], 1, &[]);
    admin::create(&cluster, CHANGELOG, 1, &[("cleanup.policy", "compact")]);
    let till = Service::start("till", &cluster, &[("TOPOLOGY_SCHEMA_REGISTRY_URL", registry.url())]);
    till.wait_ready();
    let send = |sale: &Value| till.post("/commands?key=north", sale);

    let canonical = json!({
        "articleName": "tea", "cents": "9007199254740993", "way": "CARD", "mark": "AQI=", "table": 4, "lines": [{ "count": 2 }],
    });
    let original_names = json!({
        "article_name": "tea", "cents": 9_007_199_254_740_993_i64, "way": 1, "mark": "AQI", "table": 4, "lines": [{ "count": 2 }],
    });
    for (sale, version) in [canonical, original_names].iter().zip(1..) {
        assert_eq!(send(sale), (200, json!({ "accepted": true, "version": version })));
    }
    for (invalid, expected) in [
        (json!({ "cents": "much" }), "`cents`"),
        (json!({ "lines": [{ "count": 1 }, { "count": true }] }), "`lines[1].count`"),
        (json!({ "lines": [{ "cuont": 1 }] }), "cuont"),
        (json!({ "way": "BARTER" }), "`way`"),
        (json!({ "member": "ada", "table": 4 }), "buyer"),
        (json!("tea"), "tea"),
    ] {
        let (status, response) = send(&invalid);
        let error = response["error"].as_str().unwrap_or_default();
        assert!(status == 400 && error.contains(expected), "{invalid}: {status} {response}");
    }
    till.stop();

    let sale = Sale {
        article_name: "tea".to_owned(),
        cents: 9_007_199_254_740_993,
        way: Way::Card.into(),
        mark: vec![1, 2],
        buyer: Some(Buyer::Table(4)),
        lines: vec![Line { count: 2 }],
    };
    let event = ("north".as_bytes().to_vec(), format!("{sale:?}").into_bytes());
    assert_eq!(admin::committed_pairs(&cluster, EVENTS.name()), [event.clone(), event]);
}
