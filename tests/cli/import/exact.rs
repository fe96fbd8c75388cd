//! Checks that an import declares exactly what the other tool would create, and marks unreadable input as a lint error.

use std::fs;

use topology_tests::binary;

/// The manifest that an import wrote, and the import's output.
pub(super) struct Imported {
    manifest: String,
    output: String,
}

/// Imports these files, and asserts that the import and `lint` both exit with `code`.
#[track_caller]
pub(super) fn import(tool: &str, files: &[(&str, &str)], code: i32) -> Imported {
    import_some(tool, files, files.len(), code)
}

/// Like [`import`], with only the first `named` files on the command line.
#[track_caller]
pub(super) fn import_some(tool: &str, files: &[(&str, &str)], named: usize, code: i32) -> Imported {
    let (_guard, shop) = super::folder(&[]);
    for (name, text) in files {
        super::write(&shop, name, text);
    }
    let args: Vec<&str> =
        ["import", "--from", tool].into_iter().chain(files[..named].iter().map(|file| file.0)).collect();
    let output = binary::run(&shop, &args).expect_code(code).transcript();
    let manifest = fs::read_to_string(shop.join("topology.yaml")).unwrap_or_else(|_| panic!("no manifest: {output}"));
    binary::run(&shop, &["lint"]).expect_code(code);
    Imported { manifest, output }
}

impl Imported {
    #[track_caller]
    pub(super) fn has(&self, texts: &[&str]) -> &Self {
        for text in texts {
            assert!(self.manifest.contains(text), "{text:?} is missing:\n{}\n{}", self.manifest, self.output);
        }
        self
    }

    #[track_caller]
    pub(super) fn lacks(&self, texts: &[&str]) -> &Self {
        for text in texts {
            assert!(!self.manifest.contains(text), "{text:?} is unexpected:\n{}", self.manifest);
        }
        self
    }

    #[track_caller]
    pub(super) fn reports(&self, text: &str) -> &Self {
        assert!(self.output.contains(text), "{text:?} is missing: {}", self.output);
        self
    }
}

fn strimzi(kind: &str, metadata: &str, spec: &str) -> String {
    format!("---\napiVersion: kafka.strimzi.io/v1\nkind: {kind}\nmetadata: {{ {metadata} }}\nspec: {{ {spec} }}\n")
}

fn jikkou(kind: &str, metadata: &str, rest: &str) -> String {
    format!("---\napiVersion: kafka.jikkou.io/v1\nkind: {kind}\nmetadata: {{ {metadata} }}\n{rest}\n")
}

fn strimzi_user(acls: &str) -> String {
    strimzi("KafkaUser", "name: bi", &format!("authorization: {{ type: simple, acls: [{acls}] }}"))
}

#[test]
fn a_file_with_only_acls_keeps_its_denials_and_hosts() {
    let user = strimzi_user(
        "{ resource: { type: topic, name: hr., patternType: prefix }, operations: [Read], host: 10.0.0.7 }, \
         { resource: { type: topic, name: hr.pay }, operations: [All], type: deny }, \
         { resource: { type: cluster, name: ignored }, operation: Describe }",
    );
    import("strimzi", &[("user.yaml", &user)], 0).has(&[
        r#"allow: read, topic: "hr.*", host: 10.0.0.7 }"#,
        "deny: all, topic: hr.pay }",
        "allow: describe, cluster: true }",
    ]);
}

#[test]
fn no_part_of_an_acl_is_guessed() {
    for part in ["host: [10.0.0.7]", "type: forbid", "hosts: 10.0.0.7", "host: '${HOST}'"] {
        let user = strimzi_user(&format!("{{ resource: {{ type: topic, name: pay }}, operations: [Read], {part} }}"));
        import("strimzi", &[("user.yaml", &user)], 1).has(&["- !unresolved \"user.yaml:5: "]).lacks(&["allow: read"]);
    }
}

#[test]
fn resources_of_two_clusters_are_not_merged_silently() {
    let topic = |name| {
        strimzi(
            "KafkaTopic",
            &format!("name: {name}, labels: {{ strimzi.io/cluster: {name} }}"),
            "partitions: 1, replicas: 3",
        )
    };
    import("strimzi", &[("all.yaml", &(topic("dev") + &topic("prod")))], 1).reports("several clusters");
    let user = |namespace| {
        strimzi("KafkaUser", &format!("name: bi, namespace: {namespace}"), "authentication: { type: scram-sha-512 }")
    };
    import("strimzi", &[("all.yaml", &(user("dev") + &user("prod")))], 1).reports("several clusters");
}

#[test]
fn references_within_kafka_bindings_are_followed_or_unresolved() {
    let document = |reference: &str| {
        format!(
            "asyncapi: 3.0.0\nchannels: {{ pay: {{ address: pay, bindings: {{ kafka: {{ $ref: '{reference}' }} }} }} }}\n\
             components: {{ channelBindings: {{ std: {{ kafka: {{ partitions: 7, topicConfiguration: {{ retention.ms: -1 }} }} }} }} }}\n"
        )
    };
    let within = document("#/components/channelBindings/std/kafka");
    import("asyncapi", &[("api.yaml", &within)], 0).has(&["partitions: 7", "retention: forever"]);
    import("asyncapi", &[("api.yaml", &document("other.yaml#/kafka"))], 1).has(&["!unresolved"]);
}

#[test]
fn helm_number_formats_are_read_and_unreadable_values_are_not_defaulted() {
    let topic = |spec: &str| strimzi("KafkaTopic", "name: ledger", spec);
    let printed =
        topic("partitions: 2.0, replicas: 3, config: { retention.ms: 2.592e+09, min.cleanable.dirty.ratio: 0.5 }");
    import("strimzi", &[("T.YAML", &format!("\u{feff}{printed}"))], 0).has(&["partitions: 2", "retention: 30d", "0.5"]);
    let unreadable = [
        ("partitions: 2.5, replicas: 3", "partitions: !unresolved"),
        ("partitions: 2", "replication_factor: !unresolved"),
        ("partitions: 2, replicas: 3, config: { retention.ms: a year }", "retention.ms: !unresolved"),
        ("partitions: 2, replicas: 3, config: [a]", "other-settings: !unresolved"),
        ("partitions: 2, replicas: 3, config: { confluent.value.schema.validation: true }", "confluent.value.schema"),
        ("partitions: 2, replicas: 3, config: { message.format.version: '2.8' }", "message.format.version: 2.8"),
    ];
    for (spec, marked) in unreadable {
        import("strimzi", &[("topic.yaml", &topic(spec))], 1).has(&[marked]).reports("import::unresolved");
    }
    let odd = topic("partitions: 2, replicas: 1, config: { min.insync.replicas: 2, cleanup.policy: '' }");
    import("strimzi", &[("topic.yaml", &odd)], 0).has(&["min.insync.replicas: 2", "cleanup.policy: \"\""]);
}

#[test]
fn resources_that_the_other_tool_deletes_or_ignores_are_not_declared() {
    let (spec, deleted) = ("spec: { partitions: 1, replicas: 3 }", "annotations: { jikkou.io/delete: true }");
    let acl = |topic| {
        format!(
            "{{ resource: {{ type: topic, pattern: {topic}, patternType: LITERAL }}, type: ALLOW, operations: [READ] }}"
        )
    };
    let resources = [
        jikkou("KafkaTopic", "name: orders", spec),
        jikkou("KafkaTopic", "name: trial", spec),
        jikkou("KafkaTopicList", deleted, &format!("items: [{{ metadata: {{ name: trial }}, {spec} }}]")),
        jikkou("KafkaTopic", "name: draft, annotations: { jikkou.io/ignore: 'TRUE' }", spec),
        jikkou(
            "KafkaPrincipalAuthorization",
            "name: 'User:bi'",
            &format!("spec: {{ acls: [{}, {}] }}", acl("orders"), acl("pay")),
        ),
        jikkou(
            "KafkaPrincipalAuthorization",
            &format!("name: 'User:bi', {deleted}"),
            &format!("spec: {{ acls: [{}] }}", acl("pay")),
        ),
    ];
    import("jikkou", &[("all.yaml", &resources.concat())], 0)
        .has(&["read: [orders]"])
        .lacks(&["trial", "draft", "pay"]);
    let unmanaged = strimzi("KafkaTopic", "name: trial, annotations: { strimzi.io/managed: 'false' }", "");
    let user = strimzi_user("{ resource: { type: group, name: bi }, operations: [Read] }");
    import("strimzi", &[("all.yaml", &(unmanaged + &user))], 0).lacks(&["trial"]);
}

#[test]
fn the_last_config_map_of_jikkou_wins_and_a_matching_denial_is_not_narrowed() {
    let resources = [
        jikkou("ConfigMap", "name: day", "data: { retention.ms: 86400000 }"),
        jikkou("ConfigMap", "name: keep", "data: { retention.ms: -1 }"),
        jikkou(
            "KafkaTopic",
            "name: ledger",
            "spec: { partitions: 1, replicas: 3, configs: { retention.ms: 1 }, configMapRefs: [day, keep] }",
        ),
    ];
    let matching = |permission| {
        let acl = format!(
            "{{ resource: {{ type: topic, pattern: 'l.*r', patternType: MATCH }}, type: {permission}, operations: [READ] }}"
        );
        resources.concat()
            + &jikkou("KafkaPrincipalAuthorization", "name: 'User:bi'", &format!("spec: {{ acls: [{acl}] }}"))
    };
    import("jikkou", &[("all.yaml", &matching("ALLOW"))], 0).has(&["retention: forever", "read: [ledger]"]);
    import("jikkou", &[("all.yaml", &matching("DENY"))], 1).has(&["deny: read, topic: ledger", "- !unresolved"]);
}

#[test]
fn kafka_gitops_gives_custom_acls_to_their_user_and_reads_included_files() {
    let state = "settings: { files: { users: users.yaml }, services: { acls: { describeTopicEnabled: true } } }\n\
                 services: { till: { type: application, principal: 'User:till', produces: [pay] } }\n\
                 customUserAcls:\n  ops: { a: { name: raw., type: TOPIC, pattern: PREFIXED, operation: READ } }\n  \
                 gone: { a: { name: secret, type: TOPIC, pattern: LITERAL, operation: READ, principal: 'User:gone' } }\n";
    let files = [("state.yaml", state), ("users.yaml", "users: { ops: { principal: 'User:ops' } }")];
    import_some("kafka-gitops", &files, 1, 0)
        .has(&[r#""User:ops", allow: read, topic: "raw.*""#, "allow: [write, describe], topic: pay"])
        .lacks(&["secret"]);
}

const DESCRIPTOR: &str = "context: acme\nenv: PROD\nprojects:\n  - name: pay\n    consumers: [{ principal: 'User:bi' }]\n    \
                          topics: [{ name: orders, config: { num.partitions: 1, replication.factor: 3 } }]\n";

#[test]
fn the_properties_of_julie_decide_names_and_acls() {
    let with = |properties, code| import("julie", &[("d.yaml", DESCRIPTOR), ("J.PROPERTIES", properties)], code);
    let cases = [
        ("topology.topic.prefix.format={{env|lower}}.\\\n  {{topic}}", "\n  prod.orders:"),
        ("\u{feff}topology.topic.prefix.format name", "\n  orders:"),
        ("topology.topic.prefix.separator: _", "\n  acme_PROD_pay_orders:"),
        ("topology.topic.prefix.format={{topic}}{% if dataType is defined %}.{{dataType}}{% endif %}", "\n  orders:"),
        ("topology.dlq.topics.generate=true", "\n  acme.PROD.pay.orders.dlq:"),
        ("topology.acls.optimized=true", r#"read: ["acme.PROD.pay.*"]"#),
        ("bootstrap.servers=kafka:9092", r#"allow: read, group: "*""#),
    ];
    for (properties, expected) in cases {
        with(properties, 0).has(&[expected]);
    }
    with("topology.topic.prefix.format={{env|title}}.{{topic}}", 1).reports("Jinja").lacks(&["\ntopics:"]);
    with("topology.topic.managed.prefixes.0=other", 0).lacks(&["orders"]);
}

#[test]
fn a_custom_role_of_julie_needs_its_definition() {
    let descriptor = format!("{DESCRIPTOR}    auditor: [{{ principal: 'User:audit', topic: books }}]\n");
    let roles = "roles: [{ name: auditor, acls: [{ resourceType: Topic, resourceName: '{{topic}}', patternType: PREFIXED, \
                 host: '*', operation: DESCRIBE, permissionType: ALLOW }] }]";
    import("julie", &[("d.yaml", &descriptor), ("roles.yaml", roles)], 0).has(&[r#"allow: describe, topic: "books*""#]);
    import("julie", &[("d.yaml", &descriptor)], 1).reports("the custom role `auditor`");
}

#[test]
fn only_kafka_channels_with_an_address_become_topics() {
    let document = |more: &str| {
        format!(
            "asyncapi: 3.0.0\nservers: {{ k: {{ protocol: kafka }}, q: {{ protocol: amqp }} }}\nchannels:\n  \
             reply: {{ address: null }}\n  queue: {{ address: jobs, servers: [{{ $ref: '#/servers/q' }}] }}\n  \
             quotes: {{ address: 'quotes-{{v}}', parameters: {{ v: {{ enum: [{more}] }} }} }}\n"
        )
    };
    import("asyncapi", &[("api.yaml", &document("v1"))], 0).has(&["quotes-v1:"]).lacks(&["reply", "jobs"]);
    let web = "asyncapi: 2.6.0\nchannels: { hook: { publish: { bindings: { http: {} } } }, notes: {} }";
    import("asyncapi", &[("api.yaml", web)], 0).has(&["notes:"]).lacks(&["hook"]);
    import("asyncapi", &[("api.yaml", &document("v1, v2"))], 1).has(&["\"quotes-{v}\":"]);
}
