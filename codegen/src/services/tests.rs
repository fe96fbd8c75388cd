//! Tests how names and environments affect the generated crates.

use topology::internal::ir::Topology;

use crate::file::File;
use crate::internal::crates::service_crates;

fn load(manifest: &str) -> Topology {
    let read = |_: &str| Err(std::io::Error::from(std::io::ErrorKind::NotFound));
    let loaded = topology::internal::load::load("topology.yaml", manifest, &read);
    assert!(loaded.is_whole(), "{:#?}", loaded.diagnostics);
    loaded.topology.expect("the manifest has no errors")
}

fn with(topology: &str, environment: &str, config: &str, producers: &[&str]) -> Topology {
    let producers: Vec<String> = producers.iter().map(|name| format!("  {name}: {{ topics: [texts] }}")).collect();
    let producers = producers.join("\n");
    load(&format!(
        "topology: {topology}\nversion: 1\nenvironments:\n  local: {environment}\n\
         topics:\n  texts: {{ value: string, config: {{ {config} }} }}\nproducers:\n{producers}"
    ))
}

/// The line of the service's `Cargo.toml` that links the runtime.
fn runtime_line(topology: &Topology) -> String {
    let is_manifest = |file: &File| file.path == "generated/writer/Cargo.toml";
    let manifest = super::files(topology).into_iter().find(is_manifest).expect("every service has a Cargo.toml");
    let line = manifest.text.lines().find(|line| line.starts_with("topology-runtime"));
    line.expect("every service links the runtime").to_owned()
}

const LOCAL: &str = r#"{ cluster: { provider: kafka, version: "4.3.1", brokers: 3 } }"#;

fn external(security: &str, registry: &str) -> String {
    format!(
        "{{ cluster: {{ provider: external, bootstrap_servers: [b1:9092], security: {security} }}, registry: {{ url: \
         \"{registry}\" }} }}"
    )
}

#[test]
fn a_local_build_needs_neither_openssl_nor_zstd() {
    let topology = with("shop", LOCAL, "", &["writer"]);
    assert_eq!(runtime_line(&topology), r#"topology-runtime = { path = "../runtime" }"#);
}

#[test]
fn runtime_features_follow_the_environments() {
    const BOTH: &str = r#"topology-runtime = { path = "../runtime", features = ["tls", "zstd"] }"#;
    const ZSTD: &str = r#"topology-runtime = { path = "../runtime", features = ["zstd"] }"#;
    let scram = "{ protocol: sasl_plaintext, mechanism: scram-sha-512, username: \"${U}\", password: \"${P}\" }";
    for (security, registry, expected) in [
        ("{ protocol: plaintext }", "http://registry", ZSTD),
        ("{ protocol: plaintext }", "https://registry", BOTH),
        ("{ protocol: ssl }", "http://registry", BOTH),
        (scram, "http://registry", BOTH),
    ] {
        let topology = with("shop", &external(security, registry), "", &["writer"]);
        assert_eq!(runtime_line(&topology), expected, "{security} {registry}");
    }
    let topology = with("shop", LOCAL, "compression.type: zstd", &["writer"]);
    assert_eq!(runtime_line(&topology), ZSTD);
}

#[test]
fn an_outbox_enables_the_feature_of_its_database() {
    for (outbox, features) in [("", ""), (", outbox: postgres", r#", features = ["outbox-postgres"]"#)] {
        let topology = load(&format!(
            "topology: shop\nversion: 1\ntopics: {{ texts: {{ value: string }} }}\n\
             producers: {{ writer: {{ topics: [texts]{outbox} }} }}"
        ));
        assert_eq!(runtime_line(&topology), format!(r#"topology-runtime = {{ path = "../runtime"{features} }}"#));
    }
}

#[test]
fn packages_never_share_a_name() {
    let topology = with("a", LOCAL, "", &["b", "a-b", "deps", "tokio", "a-events", "writer"]);
    let crates = service_crates(&topology);
    let packages: Vec<_> = crates.iter().map(|crates| (crates.library.as_str(), crates.binary.as_str())).collect();
    assert_eq!(
        packages,
        [
            ("a-b", "b"),
            ("a-a-b", "a-b-service"),
            ("a-deps", "deps-service"),
            ("a-tokio", "tokio-service"),
            ("a-a-events", "a-events-service"),
            ("a-writer", "writer"),
        ]
    );
}

#[test]
fn topic_constants_include_max_message_bytes() {
    let topology = with("shop", LOCAL, "max.message.bytes: 5MiB", &["writer"]);
    let files = super::files(&topology);
    let topics = files.iter().find(|file| file.path == "generated/writer/src/topics.rs").expect("a service has topics");
    assert!(topics.text.contains(".with_max_message_bytes(5242880);"), "{}", topics.text);
}

/// The code for a flow that reads the table `texts`.
fn flow(stages: &str) -> String {
    let topology = load(&format!(
        "topology: shop\nversion: 1\ntopics:\n  texts: {{ key: string, value: string, cleanup: compact }}\n  \
         numbers: {{ key: string, value: long, cleanup: compact }}\nprocessors:\n  count:\n    flow:\n{stages}"
    ));
    let files = super::files(&topology).into_iter().filter(|file| file.path.starts_with("generated/count/"));
    files.map(|file| file.text).collect()
}

#[test]
fn updates_supersede_each_other_only_if_one_stage_writes_the_topic() {
    const COUNT: &str = "      texts: { table: texts }\n      count: { from: texts, aggregate: count(), into: long }\n      \
                         out: { from: count, sink: numbers }\n";
    const SUM: &str = "      sum: { from: texts, aggregate: sum(event.len() as i64), into: long }\n      \
                       more: { from: sum, sink: numbers }\n";
    assert!(flow(COUNT).contains("output.update("));
    assert!(!flow(&format!("{COUNT}{SUM}")).contains("output.update("));
}

#[test]
fn adding_history_to_a_table_changes_its_fingerprint() {
    let fingerprint = |history: &str, store: &str| {
        let code =
            flow(&format!("      texts: {{ table: texts{history} }}\n      out: {{ from: texts, sink: texts }}\n"));
        let code: String = code.split_whitespace().collect();
        let (_, arguments) = code.split_once(&format!("stream::{store}::new(")).expect("the flow stores the table");
        arguments.split([',', ')']).next().unwrap_or_default().to_owned()
    };
    assert_ne!(fingerprint("", "Table"), fingerprint(", history: 1h", "VersionedTable"));
}

#[test]
fn protobuf_state_embeds_descriptors_for_queries() {
    let manifest = "topology: shop\nversion: 1\nschemas: { sale: sale.proto }\n\
                    topics: { sales: { key: string, value: sale, cleanup: compact }, copies: { key: string, value: sale } }\n\
                    processors: { writer: { flow: { sales: { OPERATION: sales }, copies: { from: sales, sink: copies } } } }";
    let generated = |operation: &str| {
        let read = |_: &str| Ok(b"syntax = \"proto3\"; message Sale { int64 pieces = 1; }".to_vec());
        let loaded = topology::internal::load::load("topology.yaml", manifest.replace("OPERATION", operation), &read);
        let topology = loaded.topology.expect("it has no errors");
        let state = super::files(&topology).into_iter().find(|file| file.path == "generated/writer/src/state.rs");
        (runtime_line(&topology), state.is_some_and(|file| file.text.contains(r#""Sale""#)))
    };
    let line = |features: &str| format!(r#"topology-runtime = {{ path = "../runtime"{features} }}"#);
    assert_eq!(generated("table"), (line(r#", features = ["streams", "protobuf"]"#), true));
    assert_eq!(generated("source"), (line(""), false));
}

#[test]
fn protobuf_commands_embed_their_descriptors() {
    let manifest = "topology: shop\nversion: 1\nschemas: { sale: sale.proto }\ntopics:\n  \
                    sales: { key: string, value: sale }\n  sold: { key: string, value: string, retention: forever }\n\
                    aggregates: { writer: { commands: sales, events: sold, state: long, functions: writer.rs } }";
    let read = |path: &str| match path {
        "sale.proto" => Ok(b"syntax = \"proto3\"; message Sale { int64 pieces = 1; }".to_vec()),
        _ => Ok(b"impl crate::Aggregate for crate::Writer { fn decide() {} fn evolve() {} }".to_vec()),
    };
    let topology =
        topology::internal::load::load("topology.yaml", manifest, &read).topology.expect("it can be generated");
    let state = super::files(&topology).into_iter().find(|file| file.path == "generated/writer/src/state.rs");
    assert!(state.is_some_and(|file| file.text.contains(r#""Sale""#)));
    assert!(runtime_line(&topology).contains(r#""protobuf""#), "{}", runtime_line(&topology));
}

const ADDER: &str = "\
topology: units
version: 1
topics:
  readings: { key: string, value: long }
  raw:      { key: string, value: long }
  totals:   { key: string, value: long }
producers: { writer: { topics: [readings] } }
processors:
  adder:
    on_error: { then: stop }
    flow:
      readings: { source: readings }
      by-unit:  { from: readings, key_by: key.to_uppercase() }
      total:    { from: by-unit, into: long, aggregate: sum(event) }
      thousand: { from: total, into: long, map: event / 1000 }
      out:      { from: thousand, sink: totals }
consumers: { reader: { topics: [totals] } }
";

#[test]
fn partial_aggregation_is_used_only_where_it_is_unobservable() {
    let flow = |manifest: &str| {
        let flow = super::files(&load(manifest)).into_iter().find(|file| file.path == "generated/adder/src/flow.rs");
        flow.expect("it has a flow").text
    };
    let pre_aggregates = |old: &str, new: &str| {
        assert!(ADDER.contains(old), "{old}");
        flow(&ADDER.replace(old, new)).contains(".combine(")
    };
    for function in
        ["sum(event * 2)", "count(filter = event > 1)", "count_distinct(event)", "min(event)", "last(event)"]
    {
        assert!(pre_aggregates("sum(event)", &format!("'{function}'")), "{function}");
    }
    assert!(pre_aggregates("aggregate:", "window: { tumbling: 1m, emit: final }, aggregate:"));
    assert!(pre_aggregates("aggregate:", "window: { session: 1m, emit: final }, aggregate:"));
    let eager = ADDER.replace("aggregate:", "window: { tumbling: 1m }, aggregate:");
    assert!(!flow(&eager).contains(".combine("));
    assert!(flow(&eager.replace("totals:   {", "totals: { cleanup: compact,")).contains(".combine("));
    // A flow that gains a `late` stage writes whole records, and merges the partial aggregates in flight.
    let late = "      too-late: { late: total }\n      late-out: { from: too-late, sink: raw }\nconsumers:";
    let late = flow(&eager.replace("1m }", "1m, emit: final }").replace("consumers:", late));
    assert!(!late.contains(".combine(") && late.contains("Subtotal::Of(partial)"), "{late}");
    for (old, new) in [
        ("then: stop", "then: skip"),
        ("then: stop", "retry_topics: [1m]"),
        ("aggregate: sum(event)", "window: { tumbling: 1m, emit: final }, aggregate: last(event)"),
        ("aggregate:", "window: { session: 1m }, aggregate:"),
        ("into: long, map: event / 1000", "filter: event > 1000"),
        ("from: thousand, sink: totals", "from: thousand, sink: totals }\n      more: { from: by-unit, sink: totals"),
        ("consumers:", "      copy: { from: readings, sink: raw }\nconsumers:"),
    ] {
        assert!(!pre_aggregates(old, new), "{new}");
    }
}

#[test]
fn only_the_strings_that_no_stage_sees_are_skipped() {
    const SALE: &str = r#"{"type": "record", "name": "Sale", "fields": [{"name": "amount", "type": "long"},
        {"name": "shopName", "type": "string"}, {"name": "note", "type": "string"}]}"#;
    let skipped = |stages: &str| {
        let manifest = format!(
            "topology: shop\nversion: 2\nschemas:\n  sale: {{ file: sale.avsc }}\ntopics:\n  sales: {{ key: string, value: sale }}\n  \
             copies: {{ key: string, value: sale }}\n  numbers: {{ key: string, value: long }}\nprocessors:\n  count:\n    \
             flow: {{ sales: {{ source: sales }}, out: {{ from: result, sink: numbers }}, {stages} }}\n"
        );
        let loaded = topology::internal::load::load("topology.yaml", manifest.as_str(), &|_: &str| Ok(SALE.into()));
        assert!(loaded.is_whole(), "{stages}: {:#?}", loaded.diagnostics);
        let files = super::files(&loaded.topology.expect("the manifest has no errors"));
        let library = files.iter().find(|file| file.path == "generated/count/src/lib.rs").expect("it has a library");
        let text: String = library.text.split_whitespace().collect();
        let (_, rest) = text.split_once(".without_strings(&[")?;
        let (positions, rest) = rest.split_once("])")?;
        Some(format!("{positions}{}", if rest.starts_with(".with_original_values()") { " or all" } else { "" }))
    };
    let map = |from: &str, expression: &str| format!("result: {{ from: {from}, into: long, map: '{expression}' }}");
    let after = |stage: &str, from: &str| format!("first: {{ from: sales, {stage} }}, {}", map(from, "amount"));
    let regrouped = |function: &str| {
        format!(
            "first: {{ from: sales, key_by: note }}, result: {{ from: first, into: long, aggregate: '{function}' }}"
        )
    };
    for (stages, expected) in [
        (map("sales", "amount + event.amount"), Some("1,2")),
        (map("sales", "event.shop_name.len() as i64"), Some("2")),
        (map("sales", r#"format!("{note}").len() as i64"#), Some("1")),
        (map("sales", r#"format!("{event:?}").len() as i64"#), None),
        (map("sales", "event.clone().amount"), None),
        (after("filter: note.is_empty()", "first"), Some("1")),
        (after("carry: all, map: {}", "first"), None),
        (after("sink: copies", "sales"), None),
        (after("dedupe: 1m", "first"), None),
        (regrouped("sum(amount)"), Some("1 or all")),
        (regrouped("fold(before.unwrap_or(0) + amount)"), None),
    ] {
        assert_eq!(skipped(&stages).as_deref(), expected, "{stages}");
    }
}

#[test]
fn one_build_serves_every_environment() {
    let topology = load(
        r#"
topology: shop
version: 1
environments:
  local: { cluster: { provider: embedded } }
  large:
    cluster: { provider: embedded }
    registry: { url: "${REGISTRY_URL}" }
    topics: { lanes: { partitions: 48, config: { compression.type: zstd } } }
    services: { writer: { instances: 6 } }
topics: { texts: { value: string }, lanes: { value: string, partitions: 3 } }
producers: { script: { topics: [texts], command: [python3, script.py] } }
processors:
  writer: { flow: { texts: { source: texts }, out: { from: texts, sink: lanes, partition: event.len() } } }
consumers: { elsewhere: { topics: [lanes], external: true } }
"#,
    );
    let generated = |environment| {
        let options = crate::Options { vendored: Vec::new() };
        let files = crate::internal::generate(&topology.with_environment(Some(environment)), &options);
        files.into_iter().map(|file| (file.path, file.text)).collect::<Vec<_>>()
    };
    let files = generated("local");
    assert_eq!(files, generated("large"));
    assert!(files.iter().any(|(_, text)| text.contains("output.select_partition(")));
    assert!(files.iter().all(|(path, _)| !path.contains("script") && !path.contains("elsewhere")));
    assert_eq!(runtime_line(&topology), r#"topology-runtime = { path = "../runtime", features = ["tls", "zstd"] }"#);
}

/// A quadratic pass would take minutes, and a recursive one would overflow the stack of the test's thread.
#[test]
fn a_chain_of_thousands_of_stages_is_generated() {
    for source in ["source", "table"] {
        let stage = |number: usize| format!("      s{number}: {{ from: s{}, filter: event > {number} }}\n", number - 1);
        let chain: String = (1..=3000).map(stage).collect();
        let code =
            flow(&format!("      s0: {{ {source}: numbers }}\n{chain}      out: {{ from: s3000, sink: numbers }}\n"));
        assert!(code.contains("output.count(3001)"));
    }
}
