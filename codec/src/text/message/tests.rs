//! Tests the JSON of messages written in the style of `prost`. The tests of generated crates cover every field type.

use std::collections::BTreeMap;

use serde_json::{from_str, to_string};

#[derive(Clone, Debug, Default, PartialEq)]
struct Order {
    id: String,
    total_cents: i64,
    ratio: f64,
    state: i32,
    states: BTreeMap<bool, i32>,
    seal: Option<Vec<u8>>,
    next: Option<Box<Order>>,
    payment: Option<Payment>,
}

#[derive(Clone, Debug, PartialEq)]
enum Payment {
    Card(String),
    Points(u64),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum State {
    Open,
    Paid,
}

impl State {
    fn as_str_name(self) -> &'static str {
        if self == Self::Open { "STATE_OPEN" } else { "STATE_PAID" }
    }

    fn from_str_name(name: &str) -> Option<Self> {
        [Self::Open, Self::Paid].into_iter().find(|state| state.as_str_name() == name)
    }
}

impl TryFrom<i32> for State {
    type Error = ();

    fn try_from(number: i32) -> Result<Self, ()> {
        [Self::Open, Self::Paid].into_iter().find(|state| *state as i32 == number).ok_or(())
    }
}

impl From<State> for i32 {
    fn from(state: State) -> Self {
        state as Self
    }
}

crate::serde_as_enumeration!(State);
crate::serde_as_one_of! { Payment { "card" Card, "points" Points, } }
crate::serde_as_message! {
    Order {
        "totalCents" | "total_cents" total_cents, "ratio" ratio, "state" state as State, "states" states as State,
        "seal" seal, "next" next,
    }
    required { "id" id, }
    oneof payment
}

#[test]
fn messages_follow_the_protobuf_json_mapping() {
    let next = Order { payment: Some(Payment::Card("1".to_owned())), ..Default::default() };
    let order = Order {
        id: "o-1".to_owned(),
        total_cents: i64::MIN,
        ratio: f64::INFINITY,
        state: 1,
        states: [(true, 0), (false, 7)].into(),
        seal: Some(vec![0xfb, 0xff]),
        next: Some(Box::new(next)),
        payment: Some(Payment::Points(0)),
    };
    let json = r#"{"id":"o-1","totalCents":"-9223372036854775808","ratio":"Infinity","state":"STATE_PAID","states":{"false":7,"true":"STATE_OPEN"},"seal":"+/8=","next":{"id":"","card":"1"},"points":"0"}"#;
    assert_eq!(to_string(&order).unwrap(), json);
    assert_eq!(from_str::<Order>(json).unwrap(), order);
    assert_eq!(to_string(&Order::default()).unwrap(), r#"{"id":""}"#);
}

#[test]
fn alternative_notations_are_accepted() {
    let json = r#"{"total_cents": 1e3, "ratio": "2.5", "state": 1, "seal": "-_8", "points": "1", "card": null, "next": null, "new": {}}"#;
    let order: Order = from_str(json).unwrap();
    let expected = Order {
        total_cents: 1000,
        ratio: 2.5,
        state: 1,
        seal: Some(vec![0xfb, 0xff]),
        payment: Some(Payment::Points(1)),
        ..Default::default()
    };
    assert_eq!(order, expected);
    assert_eq!(from_str::<State>("1").unwrap(), State::Paid);
    assert_eq!(from_str::<Payment>(r#"{"card": "1"}"#).unwrap(), Payment::Card("1".to_owned()));
}

#[test]
fn invalid_field_values_are_rejected() {
    for json in [
        r#"{"totalCents": 1.5}"#,
        r#"{"totalCents": 9223372036854775808}"#,
        r#"{"totalCents": true}"#,
        r#"{"state": "PAID"}"#,
        r#"{"states": {"1": 1}}"#,
        r#"{"seal": "?"}"#,
        r#"{"id": 1}"#,
        r#"[]"#,
    ] {
        from_str::<Order>(json).expect_err(json);
    }
    from_str::<State>("7").expect_err("there is no such value");
    from_str::<Payment>("{}").expect_err("there is no member");
}

#[test]
fn field_mask_paths_are_one_string() {
    let paths = ["user.display_name".to_owned(), "photo".to_owned()];
    assert_eq!(super::paths_to_text(&paths), "user.displayName,photo");
    assert_eq!(super::paths_of_text("user.displayName,photo"), paths);
    assert!(super::paths_of_text("").is_empty());
}
