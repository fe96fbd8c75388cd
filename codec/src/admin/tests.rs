//! Checks that the messages of version 0.1 round-trip unchanged.

use serde_json::json;

use super::*;

#[track_caller]
fn assert_round_trips<O: Operation>(requests: &[Value], replies: &[Value]) {
    for json in requests {
        let request = Request::<O>::deserialize(json).expect("it is a request");
        assert!(!request.status_replies);
        assert_eq!(json!(request.operation), *json);
    }
    for json in replies {
        assert_eq!(json!(Reply::<O::Output>::deserialize(json).expect("it is a reply")), *json);
    }
    let error = json!(ErrorReply::from_text("it failed"));
    assert!(Reply::<O::Output>::deserialize(error).is_err());
}

#[test]
fn released_replay_messages_round_trip() {
    let topic = json!({ "topic": "counts", "rows": 5, "changed": 1, "added": 2, "removed": 3, "moving": 4 });
    assert_round_trips::<ReplayRequest>(
        &[json!({ "tables": ["counts"], "swap": true })],
        &[
            json!({ "read": 1, "of": 2 }),
            json!({ "compared": 1, "of": 2 }),
            json!({ "topics": [topic], "left_out": 7 }),
            json!({ "ready": true }),
            json!({ "replaced": 6 }),
        ],
    );
}

#[test]
fn released_history_messages_round_trip() {
    let (none, some) = (json!({ "version": null, "state": null }), json!({ "version": 1, "state": { "sum": 0.5 } }));
    assert_round_trips::<HistoryRequest>(
        &[
            json!({ "key": "YWRh", "version": null, "time": -1, "limit": 1000 }),
            json!({ "verify": true }),
            json!({ "rebuild": true }),
        ],
        &[
            json!({
                "version": null, "time": null, "partition": 0, "offset": 3, "command": null, "name": "",
                "event": 5, "state": null,
            }),
            json!({ "hidden": 2 }),
            json!({ "key": "ada", "replayed": some, "kept": none, "problem": null }),
            json!({ "events": 3, "aggregates": 2, "differ": 1 }),
            json!({ "events": 3, "aggregates": 2 }),
        ],
    );
}

#[test]
fn an_event_line_preserves_the_field_order_of_the_event() {
    let name = "Opened".to_owned();
    let metadata = EventMetadata { command: None, name, offset: 3, partition: 0, time: None, version: Some(1) };
    let line = metadata.to_line(r#"{"b":1,"a":2}"#, "7").expect("it is serialisable");
    assert!(line.contains(r#"{"b":1,"a":2}"#), "{line}");
    let parsed: TimelineEvent = serde_json::from_str(&line).expect("it is an event");
    assert_eq!((parsed.metadata.offset, parsed.event, parsed.state), (3, json!({ "a": 2, "b": 1 }), json!(7)));
}
