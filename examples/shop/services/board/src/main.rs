//! The service `board`.

use std::process::ExitCode;

use shop_board::{Board, Context, HandlerError, Message, events};

fn main() -> ExitCode {
    shop_board::run(Handlers)
}

/// Logs each result of the processor `report` as a sentence.
struct Handlers;

impl Board for Handlers {
    async fn revenue_per_minute(
        &self,
        message: Message<String, events::Revenue>,
        _: &Context,
    ) -> Result<(), HandlerError> {
        tracing::info!("{}", revenue_line(&message.value));
        Ok(())
    }

    async fn note_words(&self, message: Message<String, Option<i64>>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}", word_line(&message.key, message.value));
        Ok(())
    }
}

fn revenue_line(revenue: &events::Revenue) -> String {
    let events::Revenue { region, total, payments, .. } = revenue;
    let minute_of_day = revenue.minute.0.div_euclid(60_000).rem_euclid(24 * 60);
    let (hour, minute) = (minute_of_day / 60, minute_of_day % 60);
    let noun = if *payments == 1 { "payment" } else { "payments" };
    format!("revenue in {region} for the minute from {hour:02}:{minute:02} UTC: {total} EUR from {payments} {noun}")
}

/// The topic is compacted, so a count can be null: a tombstone.
fn word_line(word: &str, count: Option<i64>) -> String {
    match count {
        None => format!("the word \"{word}\" is no longer counted"),
        Some(1) => format!("customers have written \"{word}\" once in their notes"),
        Some(count) => format!("customers have written \"{word}\" {count} times in their notes"),
    }
}

#[cfg(test)]
mod tests {
    use super::{Handlers, revenue_line, word_line};
    use shop_board::testing::{Harness, Outcome};
    use shop_board::{events, topics};

    #[test]
    fn results_read_as_sentences() {
        let total = events::Decimal::from_unscaled(2050);
        let revenue = events::Revenue::new("EU".to_owned(), events::TimestampMillis(1_767_258_300_000), total, 2);
        assert_eq!(revenue_line(&revenue), "revenue in EU for the minute from 09:05 UTC: 20.50 EUR from 2 payments");
        assert_eq!(word_line("tea", Some(3)), "customers have written \"tea\" 3 times in their notes");
    }

    #[test]
    fn handles_revenue_per_minute() {
        let number: u32 = 1;
        let mut harness = Harness::from(shop_board::consumer(Handlers));
        let outcome = harness.send(
            &topics::REVENUE_PER_MINUTE,
            &format!("key-{number}"),
            &events::Revenue::new(
                format!("region-{number}"),
                events::TimestampMillis::now(),
                events::Decimal::from_unscaled(i128::from(number)),
                i64::from(number),
            ),
        );
        assert_eq!(outcome, Outcome::Done);
    }
}
