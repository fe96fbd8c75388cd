//! Produces and consumes an application's Serde type, with and without framing.

use std::time::Duration;

use tags_model::Event;
use tags_relay::testing::{Harness, Outcome};
use tags_relay::{Context, HandlerError, Message, Relay, RelayOutput, topics};
use tags_web::SendError;

struct Forward;

impl Relay for Forward {
    async fn events(
        &self,
        message: Message<String, Event>,
        _: &Context,
        mut output: RelayOutput<'_>,
    ) -> Result<(), HandlerError> {
        output.send_latest(&message.key, if message.key == "lost" { &Event::Lost } else { &message.value })?;
        Ok(())
    }
}

fn main() {
    let placed = || Event::Placed { cents: 5, coupon: Some("undeclared".to_owned()) };
    let mut harness = Harness::from(tags_relay::consumer(Forward));
    assert_eq!(harness.send(&topics::EVENTS, "k", &placed()), Outcome::Done);
    assert_eq!(harness.written(&topics::LATEST)[0].value, Some(placed()));
    for (key, value, error) in [
        ("k", r#"{"kind":"placed","cents":-1}"#, "`tags_model::Event` rejects it: invalid value: integer `-1`"),
        ("k", r#"{"kind":"lost"}"#, "the tag `kind` is `lost`"),
        ("lost", r#"{"kind":"placed","cents":1}"#, "does not match the topic's schema"),
    ] {
        harness.send_bytes(&topics::EVENTS, Some(key.as_bytes()), Some(value.as_bytes()));
        let letter = harness.dead_letters().remove(0);
        assert!(letter.error.contains(error), "{}", letter.error);
        assert_eq!(letter.value.as_deref(), Some(value.as_bytes()));
    }

    let written = tags_web::run_in_memory(Duration::from_secs(60), |web, _| async move {
        let error = web.send_events("k", &Event::Lost).await.expect_err("the schema lacks the tag");
        assert!(matches!(&error, SendError::Refused { reason, .. } if reason.contains("the tag `kind`")), "{error}");
        web.send_events("k", &placed()).await?;
        Ok(())
    });
    let records = written.expect("the producer succeeds").take(&tags_web::topics::EVENTS);
    let [record] = records.as_slice() else { panic!("{records:?}") };
    assert_eq!((&record.value, record.headers.get("source")), (&placed(), Some(&b"shop"[..])));
}
