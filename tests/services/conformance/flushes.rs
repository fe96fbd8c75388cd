//! Concurrent callers each get the result of their own records, and an exit reports the total of lost ones.

use std::collections::BTreeSet;

use rustix::process::Signal;
use topology_tests::binary::assert_contains;
use topology_tests::poll;

use super::subject::Subject;
use super::system::{System, numbered, refuse_writes};
use crate::admin;
use crate::process::Service;

const CALLERS: usize = 20;

pub(super) fn flushes_fail_for_every_caller_whose_record_is_lost(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "strict");
    // The default of two minutes would only make the outages longer.
    let mut producer = system.start_producer(subject.short_delivery_timeout());
    let call = |prefix: &str, gate: &str| {
        let lines: Vec<String> = numbered(prefix, CALLERS).iter().map(|value| format!("call {value}{gate}")).collect();
        system.put("requests", &lines.join("\n"));
    };
    call("before", "");
    assert_eq!(confirmed(&producer, "before"), CALLERS, "{}", producer.output());

    // The records are lost while their callers flush.
    refuse_writes(&cluster, "NOT_ENOUGH_REPLICAS");
    call("during", "");
    assert_eq!(confirmed(&producer, "during"), 0, "{}", producer.output());

    // They are lost before their callers flush, and another caller hears of it first.
    call("earlier", " gate");
    producer.wait_for("queued earlier-", CALLERS);
    system.put("requests", "flush");
    producer.wait_for("unflushed: ", 1);
    cluster.lift_all().expect("the faults can be lifted");
    system.put("gate", "");
    assert_eq!(confirmed(&producer, "earlier"), 0, "{}", producer.output());

    // Reported losses fail nobody else.
    call("after", "");
    assert_eq!(confirmed(&producer, "after"), CALLERS, "{}", producer.output());

    refuse_writes(&cluster, "NOT_ENOUGH_REPLICAS");
    system.put("requests", &numbered("queue last", 7).join("\n"));
    producer.wait_for("queued last-", 7);
    producer.signal(Signal::TERM);
    assert_eq!(producer.wait_exit(), 1, "{}", producer.output());
    let lost = producer.output().matches("queued during-").count() + CALLERS + 7;
    assert_contains(&producer.output(), &[&format!("{lost} queued records were not written in total")]);
    let written: BTreeSet<String> = admin::committed_values(&system, "notes").into_iter().collect();
    assert_eq!(written, numbered("before", CALLERS).into_iter().chain(numbered("after", CALLERS)).collect());
}

/// Waits until all callers with this prefix have a result, and counts those whose flush has succeeded.
fn confirmed(producer: &Service, prefix: &str) -> usize {
    poll::until("every caller has a result", 60, || {
        let output = producer.output();
        let [flushed, unsent] = ["flushed", "unsent"].map(|word| output.matches(&format!("{word} {prefix}-")).count());
        if flushed + unsent == CALLERS { Ok(flushed) } else { Err(output) }
    })
}
