//! Tests of which edits are refused, and for which reason.

mod chains;
mod derived;
mod random;
mod sinks;
mod ttl;
mod verdicts;

use std::io;

use super::*;
use crate::diagnostic::Severity;
use crate::internal::compatibility::{Promise, STATE_CHANGED, against, edits_with_upgrade};

const MANIFEST: &str = "\
topology: shop
version: 1
environments: { local: { cluster: { provider: embedded } } }
schemas: { order: order.avsc, sums: sums.avsc, cart: cart.proto }
topics:
  orders: { key: string, value: order, cleanup: compact }
  spare:  { key: string, value: order, cleanup: compact }
  carts:  { key: string, value: cart, cleanup: compact }
  names:  { key: string, value: string, cleanup: compact }
  clicks: { key: string, value: long }
  labels: { key: string, value: string, cleanup: compact }
processors:
  report:
    functions: rules.rs
    settings: { minimum: 100, unused: 1 }
    flow:
      orders:  { table: orders }
      names:   { table: names }
      carts:   { table: carts }
      large:   { from: orders, filter: amount > settings.minimum }
      named:   { from: large, join: names, into: long, map: amount + other.len() as i64 }
      regions: { from: named, key_by: region(event) }
      sums:    { from: regions, into: sums, aggregate: { paid: sum(event), refunded: sum(event / 2) } }
      digits:  { from: sums, key_by: (paid % 10).to_string() }
      groups:  { from: digits, aggregate: count(), into: long }
      open:    { from: orders, filter: bonus == 0 }
      texts:   { from: open, map: customer, into: string }
      labels:  { from: texts, sink: labels }
      # These two stages prevent a migration from deriving their branches.
      trace-1: { from: groups, peek: event }
      trace-2: { from: open, peek: event }
      owners:  { from: orders, join: names, on: customer, into: string, map: other }
      clicks:  { source: clicks }
      recent:  { from: clicks, filter: event > 7 }
      buckets: { from: recent, aggregate: count_distinct(bucket(event)), into: long }
      minutes: { from: recent, window: { tumbling: 1m, grace: 5s }, aggregate: sum(event * 3), into: long }
";

const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [{"name": "customer", "type": "string"},
    {"name": "amount", "type": "long"}, {"name": "bonus", "type": "int", "default": 0}, {"name": "credit", "type": "long", "default": 1}]}"#;
const SUMS: &str = r#"{"type": "record", "name": "Sums", "fields": [{"name": "paid", "type": "long"}, {"name": "refunded", "type": "long"}]}"#;
const CART: &str = "syntax = \"proto3\";\nmessage Cart { int32 items = 1; }\n";
const RULES: &str = "mod scale;
pub fn region(amount: i64) -> String { (amount / scale::STEP).to_string() }
pub fn bucket(number: i64) -> i32 { (number % 100) as _ }
pub fn other_rule() -> i64 { 41 }
";

fn load(manifest: &str, edit: &dyn Fn(&str) -> String) -> Topology {
    let read = |path: &str| {
        let text = match path {
            "order.avsc" => ORDER,
            "sums.avsc" => SUMS,
            "cart.proto" => CART,
            "rules.rs" => RULES,
            "scale.rs" => "pub const STEP: i64 = 1000;",
            _ => return Err(io::Error::from(io::ErrorKind::NotFound)),
        };
        Ok(edit(text).into_bytes())
    };
    let loaded = crate::internal::load::load("topology.yaml", edit(manifest), &read);
    assert!(loaded.is_whole(), "{}\n{:?}", edit(manifest), loaded.diagnostics);
    loaded.topology.expect("the manifest has no errors")
}

/// The message and note of each `flow::state-changed` finding that has one of these severities.
fn findings(new: &Topology, old: &Topology, severities: &[Severity]) -> Vec<String> {
    let found = against(new, old, Promise::default(), &mut |file| file).into_iter();
    let found = found.filter(|finding| finding.code == STATE_CHANGED && severities.contains(&finding.severity));
    found.map(|finding| format!("{} {}", finding.message, finding.note.unwrap_or_default())).collect()
}

/// The errors, and the warnings about stages that the service refuses to lose without a migration.
fn errors_and_drops(new: &Topology, old: &Topology) -> Vec<String> {
    let drops = findings(new, old, &[Severity::Warning]).into_iter().filter(|it| it.contains(": drop (they"));
    findings(new, old, &[Severity::Error]).into_iter().chain(drops).collect()
}

/// The findings after these replacements in all files.
fn after(replacements: &[(&str, &str)], severities: &[Severity]) -> Vec<String> {
    let all = [MANIFEST, ORDER, SUMS, CART, RULES, "1000"].concat();
    assert!(replacements.iter().all(|(old, _)| all.contains(old)), "{replacements:?}");
    let edit = |text: &str| replacements.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new));
    findings(&load(MANIFEST, &edit), &load(MANIFEST, &str::to_owned), severities)
}

#[test]
fn an_edit_that_would_corrupt_state_is_an_error_that_names_the_stage_and_the_cause() {
    let reader = "      tally: { from: regions, aggregate: count(), into: long }\n      clicks:  {";
    let reused = r#""limit", "aliases": ["credit"], "type": "long", "default": 0}, {"name": "credit""#;
    let overridden = "embedded }, services: { report: { settings: { minimum: 5 } } }";
    for (old, new, stage, cause) in [
        ("amount > settings", "amount >= settings", "sums", "stage `large` or its input has changed"),
        ("from: large, join", "from: orders, join", "sums", "stage `named` or its input"),
        ("amount + other", "amount - other", "sums", "stage `named` or its input"),
        ("event / 2", "event / 3", "sums", "would retract other values than it has added"),
        ("minimum: 100", "minimum: 50", "sums", "the setting `minimum` has changed"),
        ("embedded }", overridden, "sums", "the setting `minimum` has changed"),
        ("1000", "10", "sums", "`STEP` in `functions` has changed"),
        (r#""amount", "type": "long""#, r#""amount", "type": "long", "default": 0"#, "", ""),
        ("paid % 10", "paid % 7", "groups", "stage `digits` or its input"),
        ("      clicks:  {", reader, "tally", "would retract existing rows that it has never added"),
        ("bonus == 0", "bonus == 1", "labels", "would never be deleted"),
        (r#""int", "default": 0"#, r#""int", "default": 5"#, "labels", "the default of `Order.bonus`"),
        (r#""int""#, r#""double""#, "labels", "the type of `Order.bonus`"),
        ("on: customer", "on: customer.to_uppercase()", "owners", "its definition or its input"),
        ("table: orders", "table: spare", "orders", "the rows of another topic"),
        (
            "orders:  { table: orders }",
            "all: { source: spare }\n      orders: { to_table: all }",
            "orders",
            "another topic",
        ),
        (r#""credit""#, reused, "orders", "`limit` under its earlier name `credit`, which another field has now"),
    ] {
        let errors = after(&[(old, new)], &[Severity::Error]);
        let is_expected =
            |error: &String| error.contains(&format!("stage `{stage}` of `report`")) && error.contains(cause);
        assert!(
            if stage.is_empty() { errors.is_empty() } else { errors.iter().any(is_expected) },
            "{new}: {errors:#?}"
        );
    }
}

#[test]
fn an_accepted_edit_is_reported_with_its_verbs() {
    for (old, new, severity, verb) in [
        ("grace: 5s", "grace: 6s", Severity::Warning, "grace of 6s: from now"),
        ("event > 7", "event > 8", Severity::Advice, "the edit of `recent` applies to new records"),
        ("filter: event > 7", "peek: event", Severity::Advice, "value: from now (continues)"),
    ] {
        let found = after(&[(old, new)], &[Severity::Error, severity]);
        assert!(!found.is_empty() && found.iter().all(|finding| finding.contains(verb)), "{new}: {found:#?}");
    }
    assert_eq!(after(&[("recent", "latest"), ("event > 7", "event>7")], &[Severity::Advice]), [""; 0]);
}

#[test]
fn a_store_over_a_stream_that_can_keep_nothing_starts_empty() {
    for (old, new, stage) in [
        ("-> i32", "-> i64", "buckets"),
        ("bucket(event)", "event", "buckets"),
        ("aggregate: count_distinct(bucket(event)), into: long", "dedupe: 1m", "buckets"),
        ("sum(event * 3)", "max(event * 3)", "minutes"),
        ("clicks: { key: string", "clicks: { key: long", "minutes"),
    ] {
        let found = after(&[(old, new)], &[Severity::Error, Severity::Warning]);
        assert!(
            found.concat().contains(&format!("stage `{stage}` of `report` needs a migration")),
            "{new}: {found:#?}"
        );
        assert!(found.iter().all(|finding| finding.contains("value: from now (starts empty)")), "{new}: {found:#?}");
    }
}

#[test]
fn a_store_is_kept_after_a_migration_if_only_the_records_in_flight_would_be_misread() {
    let original = load(PENDING, &str::to_owned);
    let edited = load(PENDING, &|text| text.replace("event + 1, into: long", "event.to_string(), into: string"));
    for (new, old) in [(&edited, &original), (&original, &edited)] {
        assert!(stored_refusals(new, old)[0].contains("the repartition topic of `keyed`"));
        let found = findings(new, old, &[Severity::Error, Severity::Warning]);
        assert!(
            matches!(&found[..], [one] if one.contains("needs a migration") && one.contains("continues")),
            "{found:?}"
        );
    }
}

#[test]
fn harmless_edits_have_no_finding() {
    let peek = "      seen: { from: large, peek: amount }\n      named:   { from: seen,";
    let repartitioned =
        "updates: { source: names }\n      keyed: { from: updates, key_by: key }\n      names: { to_table: keyed }";
    let renamed = (r#""name": "bonus""#, r#""name": "rebate", "aliases": ["bonus"]"#);
    let edits: [&[(&str, &str)]; 13] = [
        &[("paid: sum(event), refunded: sum(event / 2)", "refunded: sum(event / 2), paid: sum(event)")],
        &[("amount > settings.minimum", "amount>settings . minimum /* cents */")],
        &[("large", "expensive")],
        &[("      named:   { from: large,", peek)],
        &[("orders:  { table: orders }", "rows: { table: orders, was: orders }"), ("from: orders", "from: rows")],
        &[("  orders: { key", "  sales: { was: orders, key"), ("table: orders", "table: sales")],
        &[("names:   { table: names }", repartitioned)],
        &[renamed, ("bonus == 0", "rebate == 0")],
        &[("unused: 1", "unused: 2"), ("{ 41 }", "{ 42 }"), ("\"default\": 1", "\"default\": 2")],
        &[("pub fn bucket", "/// Buckets.\n#[inline]\npub fn\nbucket")],
        // The remaining edits apply only to later records.
        &[("event > 7", "event > 8"), ("grace: 5s", "grace: 1s")],
        &[("map: customer", "map: customer.to_uppercase()")],
        &[("map: other }", "map: other.to_uppercase() }")],
    ];
    for replacements in edits {
        assert_eq!(after(replacements, &[Severity::Error, Severity::Warning]), [""; 0], "{replacements:?}");
    }
}

#[test]
fn the_table_and_the_aggregation_both_refuse_an_edit_between_them() {
    let identities = |edit: &dyn Fn(&str) -> String| {
        let topology = load(MANIFEST, edit);
        topology.state_identities(&topology.services[0], None)
    };
    let refusing = |old: &str, new: &str| -> Vec<String> {
        let pairs =
            identities(&|text| text.replace(old, new)).into_values().zip(identities(&str::to_owned).into_values());
        let stages = pairs.filter(|(own, recorded)| own.adopt(recorded).is_err()).map(|(own, _)| own.stage);
        stages.collect::<BTreeSet<_>>().into_iter().collect()
    };
    assert_eq!(refusing("amount > settings", "amount < settings"), ["names", "orders", "sums"]);
    assert_eq!(refusing("int32", "sint32"), ["carts"]);
    assert_eq!(refusing("int32", "int64"), [""; 0]);
}

const PENDING: &str = "\
topology: shop
version: 1
schemas: { sums: sums.avsc }
topics: { a: &t { key: string, value: long }, b: *t, rows: *t, pairs: *t, minutes: *t, sums: *t, priced: *t, slow: *t, late: *t }
processors:
  report:
    flow:
      left:    { source: a }
      right:   { source: b }
      pairs:   { from: left, join: right, within: 1m, kind: left, map: event, into: long }
      paired:  { from: pairs, sink: pairs }
      hours:   { from: left, window: { tumbling: 1h, emit: final }, aggregate: sum(event), into: long }
      minutes: { from: left, window: { tumbling: 1m, grace: 1s, emit: final }, aggregate: sum(event), into: long }
      closed:  { from: minutes, sink: minutes }
      totals:  { from: right, aggregate: sum(event), into: long }
      seldom:  { from: totals, suppress: 1m }
      summed:  { from: seldom, sink: sums }
      rows:    { table: rows, history: 1h }
      priced:  { from: left, join: rows, grace: 2s, map: event * other, into: long }
      out:     { from: priced, sink: priced }
      alone:   { from: right, suppress: 2m }
      slow:    { from: alone, sink: slow }
      unsunk:  { from: right, suppress: 3m }
      counted: { from: unsunk, aggregate: count(), into: long }
      typed:   { from: left, map: event + 1, into: long }
      keyed:   { from: typed, key_by: key.to_uppercase() }
      once:    { from: keyed, dedupe: 1m }
      seen:    { from: once, peek: event }
      both:    { cogroup: [left, right], into: sums, aggregate: { paid: left.count(), refunded: right.count() } }
  sampler:
    flow:
      all:     { source: a }
      only:    { from: all, suppress: 4m }
      late:    { from: only, sink: late }
";

/// The reasons why the service and `plan` refuse the changelog identities and the offset metadata of an earlier
/// revision. Generated code has the declared identities, and `plan` has the resolved identities.
fn stored_refusals(new: &Topology, old: &Topology) -> Vec<String> {
    let mut reasons = Vec::new();
    for ((service, processor), (earlier, before)) in new.processors().zip(old.processors()) {
        let (planned, recorded) = (new.state_identities(service, None), old.state_identities(earlier, None));
        for (id, declared) in new.declared_identities(service) {
            let own = declared.resolve(&FunctionIndex::default());
            assert_eq!(own, planned[&id]);
            let record = same_stage(before, processor.stage(id)).and_then(|id| recorded.get(&id));
            let edit = record.and_then(|record| own.adopt_record(&record.to_bytes(), Some(false)).err());
            reasons.extend(edit.map(|edit| edit.reason));
        }
        let metadata = old.pending_results(earlier, before).to_metadata("");
        reasons.extend(new.pending_results(service, processor).stranded("a", &metadata));
    }
    reasons
}

#[test]
fn lint_plan_and_the_service_refuse_an_edit_that_would_strand_or_misread_pending_results() {
    let (original, stateless) = (load(PENDING, &str::to_owned), "filter: event > 0");
    for (old, new, cause, is_refused_in_reverse) in [
        ("from: left, join: right", "from: right, join: left", "the side of", true),
        (
            "source: a }\n      right:   { source: b",
            "source: b }\n      right:   { source: a",
            "the side of topic",
            true,
        ),
        ("1h, emit: final", "1h", "its `emit` has changed", true),
        ("suppress: 1m", stateless, "`seldom` has held back would never reach topic `sums`", false),
        ("grace: 2s, ", "", "`priced` has held back would never reach topic `priced`", false),
        ("suppress: 2m", stateless, "`alone` has held back would never reach topic `slow`", false),
        ("suppress: 3m", stateless, "`unsunk` has held back would never reach", false),
        ("suppress: 4m", stateless, "`only` has held back would never reach topic `late`", false),
        ("only", "sole", "`only` has held back", true),
        ("from: minutes, sink", "from: left, sink", "a final window (stage `minutes`) has held back", false),
        ("from: pairs, sink", "from: left, sink", "a stream-stream join (stage `pairs`) has held back", false),
    ] {
        let edited = load(PENDING, &|text| text.replace(old, new));
        // A migration drops results for a sink, but not the suppressed updates for the store `counted`.
        let is_dropped = cause.contains("has held back") && !cause.contains("unsunk");
        assert_eq!(findings(&edited, &original, &[Severity::Error]).is_empty(), is_dropped, "{old}");
        for found in [errors_and_drops(&edited, &original), stored_refusals(&edited, &original)] {
            assert!(matches!(&found[..], [finding] if finding.contains(cause)), "{old}: {found:?}");
        }
        for found in [errors_and_drops(&original, &edited), stored_refusals(&original, &edited)] {
            assert_eq!(!found.is_empty(), is_refused_in_reverse, "{old}: {found:?}");
        }
    }
}

#[test]
fn lint_names_the_stage_of_a_changelog_that_would_lose_results() {
    let edited = load(PENDING, &|text| text.replace("suppress: 3m", "filter: event > 0"));
    let original = load(PENDING, &str::to_owned);
    assert!(findings(&edited, &original, &[Severity::Error])[0].contains("reach the state of stage `counted`"));
    assert!(stored_refusals(&edited, &original)[0].ends_with("reach topic `shop-report-counted-changelog`"));
}

#[test]
fn pending_results_follow_a_renamed_sink() {
    let rename = |text: &str| {
        text.replace("late: *t", "later: { key: string, value: long, was: late }").replace("sink: late", "sink: later")
    };
    let original = load(PENDING, &str::to_owned);
    assert_eq!(stored_refusals(&load(PENDING, &rename), &original), [""; 0]);
    let edited = load(PENDING, &|text| rename(text).replace("suppress: 4m", "filter: event > 0"));
    assert_eq!(
        stored_refusals(&edited, &original),
        ["the results that stage `only` has held back would never reach topic `late`"]
    );
}

#[test]
fn a_stage_that_holds_back_results_can_change_or_leave_with_its_sink() {
    let edits: [&[(&str, &str)]; 5] = [
        &[("kind: left, ", ""), ("suppress: 1m", "suppress: 5s"), ("within: 1m", "within: 2m")],
        &[("only:    {", "sole: { was: only,"), ("from: only", "from: sole")],
        &[("minutes: { from", "fresh: { was: minutes, from"), ("from: minutes", "from: fresh")],
        &[("      alone:   { from: right, suppress: 2m }\n      slow:    { from: alone, sink: slow }\n", "")],
        &[("dedupe: 1m", "filter: event > 0")],
    ];
    let original = load(PENDING, &str::to_owned);
    for edit in edits {
        let edited =
            load(PENDING, &|text| edit.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new)));
        let found = [findings(&edited, &original, &[Severity::Error]), stored_refusals(&edited, &original)];
        assert_eq!(found.concat(), [""; 0], "{edit:?}");
    }
}

#[test]
fn renamed_fields_of_a_cogroup_follow_their_inputs() {
    let both = |edit: &dyn Fn(&str) -> String| {
        let topology = load(PENDING, edit);
        let mut identities = topology.declared_identities(&topology.services[0]).into_values();
        identities.find(|identity| identity.stage == "both").expect("it is stateful")
    };
    let edited = both(&|text| {
        let text =
            text.replace("paid: left.count(), refunded: right.count()", "refunded: right.count(), paid: left.count()");
        text.replace("paid", "bought").replace("refunded", "returned")
    });
    assert_eq!(edited.order_of(&both(&str::to_owned)), Some(vec![1, 0]));
}

#[test]
fn an_edit_that_needs_an_identity_is_an_error_together_with_the_upgrade() {
    let found = |old: &str, new: &str| -> Vec<String> {
        let (edited, original) = (load(MANIFEST, &|text| text.replace(old, new)), load(MANIFEST, &str::to_owned));
        edits_with_upgrade(&edited, &original).into_iter().map(|finding| finding.message).collect()
    };
    assert_eq!(
        found("paid: sum(event), refunded: sum(event / 2)", "refunded: sum(event / 2), paid: sum(event)"),
        ["in `report`, the functions of stage `sums` are reordered together with the upgrade from 0.1.0"]
    );
    assert_eq!(
        found("minutes: {", "fresh: {"),
        ["in `report`, the state store of stage `minutes` is removed together with the upgrade from 0.1.0"]
    );
    assert_eq!(found("minutes: {", "fresh: { was: minutes,"), [""; 0]);
}
