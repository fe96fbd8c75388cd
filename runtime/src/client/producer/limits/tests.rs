//! Which records are probed after a refusal.

use RDKafkaErrorCode::{InvalidRecord, InvalidTimestamp, MessageSizeTooLarge};

use super::*;

const DECLARED: usize = 1000;

fn sized(size: i64) -> Measures {
    Measures([size, 0, 0])
}

fn aged(age: i64) -> Measures {
    Measures([10, age, -age])
}

fn expire(rules: &mut LearnedLimits) {
    for refused in rules.bounds.iter_mut().filter_map(|bound| bound.refused.as_mut()) {
        refused.at -= REFUSAL_TTL;
    }
}

#[test]
fn only_a_record_above_the_declared_size_is_probed_at_first() {
    let mut rules = LearnedLimits::default();
    assert_eq!(rules.predict(aged(i64::MAX), DECLARED), Prediction::Accepted);
    assert_eq!(rules.predict(sized(1001), DECLARED), Prediction::Unknown);
    rules.accepted(sized(2000));
    assert_eq!(rules.predict(sized(1001), DECLARED), Prediction::Accepted);
}

#[test]
fn a_refused_size_is_never_predicted_to_pass_because_a_larger_record_compressed_well() {
    let mut rules = LearnedLimits::default();
    rules.accepted(sized(900));
    rules.mispredicted(sized(600), MessageSizeTooLarge, 1);
    assert_eq!(rules.predict(sized(600), DECLARED), Prediction::Refused(MessageSizeTooLarge));
    expire(&mut rules);
    rules.accepted(sized(900));
    let predictions = [299, 300, 600].map(|size| rules.predict(sized(size), DECLARED));
    assert_eq!(predictions, [Prediction::Accepted, Prediction::Unknown, Prediction::Unknown]);
}

#[test]
fn a_timestamp_limit_applies_in_one_direction_until_it_is_raised() {
    let mut rules = LearnedLimits::default();
    rules.mispredicted(aged(-7200), InvalidTimestamp, 1);
    expire(&mut rules);
    assert_eq!(rules.predict(aged(7200), DECLARED), Prediction::Accepted);
    assert_eq!(rules.predict(aged(-7200), DECLARED), Prediction::Unknown);
    rules.accepted(aged(-7200));
    assert_eq!(rules.predict(aged(-9000), DECLARED), Prediction::Accepted);
}

#[test]
fn after_an_unexplained_refusal_all_records_of_the_transaction_are_probed() {
    let mut rules = LearnedLimits::default();
    rules.mispredicted(sized(10), InvalidRecord, 2);
    for _ in 0..2 {
        assert_eq!(rules.predict(sized(5), DECLARED), Prediction::Unknown);
        rules.accepted(sized(5));
    }
    assert_eq!(rules.predict(sized(5), DECLARED), Prediction::Accepted);
}
