//! Writes and reads JSON types that have defaults and tags.

use tags_events::json::event::{Cancelled, Event, Placed, PlacedKind};
use tags_events::json::sample::{Payment, PaymentCaptured, Sample, Step, StepWalk};
use topology_codec::Event as _;

fn main() {
    for case in include_str!("cases.txt").lines().skip(1) {
        let [name, given, expected] = case.split(" | ").collect::<Vec<_>>()[..] else { panic!("{case}") };
        match Sample::read(0, format!("{{\"{name}\":{given}}}").as_bytes()) {
            Ok(sample) => {
                let expected = if expected == "=" { given } else { expected };
                assert_eq!(text(&sample), format!("{{\"{name}\":{expected}}}"));
            }
            Err(error) => {
                let error = format!("{error:?}");
                assert!(expected.strip_prefix('!').is_some_and(|part| error.contains(part)), "{case}: {error}");
            }
        }
    }
    assert_eq!(Placed::default(), Placed { kind: PlacedKind::Placed, cents: 0, notify: true });
    assert_eq!(text(&Event::Cancelled(Cancelled::default())), r#"{"kind":"cancelled","reason":null}"#);
    let (payment, step) = (Payment::Captured(PaymentCaptured::default()), Step::Walk(StepWalk { walk: 1 }));
    let sample = Sample { payment: Some(payment), step: Some(step), ..Sample::default() };
    assert_eq!(text(&sample), r#"{"payment":{"type":"Captured"},"step":{"Walk":1}}"#);
}

fn text(value: &impl topology_codec::Event) -> String {
    let mut bytes = Vec::new();
    value.write(&mut bytes);
    String::from_utf8(bytes).expect("JSON is UTF-8")
}
