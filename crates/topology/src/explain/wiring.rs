//! Rules that environments, topics, services, flows and tests must satisfy in order to be resolved.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "cluster::version",
        severity: Severity::Error,
        summary: "A value that is not a Kafka version.",
        why: "The version determines which Kafka release is downloaded and how it is started.",
        example: "environments: { local: { cluster: { provider: kafka, version: \"4\" } } }\n",
        fix: "environments: { local: { cluster: { provider: kafka, version: \"4.3.1\" } } }\n",
    },
    Rule {
        code: "cluster::no-zookeeper",
        severity: Severity::Error,
        summary: "ZooKeeper with Kafka 4 or later.",
        why: "Kafka 4.0 removed ZooKeeper; 3.9 is the last line that runs on it.",
        example: "environments: { local: { cluster: { provider: kafka, version: \"4.3.1\", coordination: zookeeper } } }\n",
        fix: "environments: { local: { cluster: { provider: kafka, version: \"3.9.1\", coordination: zookeeper } } }\n",
    },
    Rule {
        code: "cluster::bootstrap-server",
        severity: Severity::Error,
        summary: "An address that is not `host:port`.",
        why: "Clients need the address of at least one broker to connect to a cluster.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [b1.example.com] } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1.example.com:9092\"] } } }\n",
    },
    Rule {
        code: "cluster::unused-credentials",
        severity: Severity::Error,
        summary: "Credentials that the security protocol, the SASL mechanism or the token source does not use.",
        why: "The credentials are never sent, so clients do not authenticate with them.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl, username: \"${USER}\" } } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } } } }\n",
    },
    Rule {
        code: "cluster::token",
        severity: Severity::Error,
        summary: "A `token` without exactly one source, or a SASL extension or HTTP header that cannot be sent.",
        why: "Clients could not authenticate, or would have to guess which identity is meant.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: sasl_ssl, mechanism: oauthbearer, token: { file: token.jwt, command: [print-token] } } } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: sasl_ssl, mechanism: oauthbearer, token: { file: token.jwt } } } } }\n",
    },
    Rule {
        code: "access::written-password",
        severity: Severity::Error,
        summary: "A user's password in plain text in the manifest.",
        why: "Anyone who can read the manifest or its version history can authenticate as that user.",
        example: "access: { users: { billing: { password: secret } } }\n",
        fix: "access: { users: { billing: { password: \"${BILLING_PASSWORD}\" } } }\n",
    },
    Rule {
        code: "access::two-passwords",
        severity: Severity::Error,
        summary: "A user with both `password` and `password_file`.",
        why: "A user has one password, so the two sources conflict.",
        example: "access: { users: { billing: { password: \"${BILLING_PASSWORD}\", password_file: billing.txt } } }\n",
        fix: "access: { users: { billing: { password_file: billing.txt } } }\n",
    },
    Rule {
        code: "access::ambiguous-acl",
        severity: Severity::Error,
        summary: "An entry of `acls` with both `allow` and `deny`, or with several resource types.",
        why: "Operations differ between resource types, so an entry has one permission and one resource type.",
        example: "access: { acls: [{ principal: \"User:bi\", allow: read, topic: orders, group: bi }] }\n",
        fix: "access: { acls: [{ principal: \"User:bi\", allow: read, topic: orders }, { principal: \"User:bi\", allow: read, group: bi }] }\n",
    },
    Rule {
        code: "access::quota-twice",
        severity: Severity::Error,
        summary: "Two quotas for the same clients.",
        why: "Brokers store one quota per entity, so one of the two would have no effect.",
        example: "access: { quotas: [{ user: a, consumer_byte_rate: 1MiB }, { user: a, producer_byte_rate: 1MiB }] }\n",
        fix: "access: { quotas: [{ user: a, consumer_byte_rate: 1MiB, producer_byte_rate: 1MiB }] }\n",
    },
    Rule {
        code: "access::pattern",
        severity: Severity::Error,
        summary: "A grant with a pattern that Kafka does not support.",
        why: "Kafka ACLs match a literal name or a prefix. Any other pattern would be treated as a literal name and \
              match nothing.",
        example: "\
topics: { eu-clicks: { value: string } }
access: { grants: [{ principal: \"User:analytics\", read: [\"*-clicks\"] }] }
",
        fix: "\
topics: { eu-clicks: { value: string } }
access: { grants: [{ principal: \"User:analytics\", read: [\"eu-*\"] }] }
",
    },
    Rule {
        code: "registry::url",
        severity: Severity::Error,
        summary: "A registry URL that is not an HTTP or HTTPS URL.",
        why: "Clients access a schema registry over HTTP.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }, registry: { url: \"registry:8081\" } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }, registry: { url: \"http://registry:8081\" } } }\n",
    },
    Rule {
        code: "registry::secured-cluster",
        severity: Severity::Error,
        summary: "A local registry on a secured cluster.",
        why: "The registry that `up` starts stores its schemas in the cluster, and this version cannot connect it \
              with TLS or SASL.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } }, registry: local } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } }, registry: { url: \"https://registry.example.com\" } } }\n",
    },
    Rule {
        code: "topic::not-a-record",
        severity: Severity::Error,
        summary: "A topic whose key or value schema is not a record.",
        why: "A record can evolve by adding fields. Any other type cannot change without breaking its consumers.",
        example: "\
schemas: { area: region.avsc }
topics: { areas: { value: area } }
",
        fix: "\
schemas: { order: schemas/order.avsc }
topics: { areas: { value: order } }
",
    },
    Rule {
        code: "topic::setting-twice",
        severity: Severity::Error,
        summary: "A topic setting that is specified both as a key and under `config`.",
        why: "It is ambiguous which value applies.",
        example: "topics: { clicks: { value: string, retention: 7d, config: { retention.ms: 1000 } } }\n",
        fix: "topics: { clicks: { value: string, retention: 7d } }\n",
    },
    Rule {
        code: crate::compatibility::STARTS_OVER,
        severity: Severity::Warning,
        summary: "A service with a new consumer group that reads the same topic as a removed service.",
        why: "A consumer group is named after its service, so a renamed service starts at the earliest offset and \
              reprocesses every record. `was: OLD-NAME` keeps the committed offsets; adding `group: NAME` confirms that the \
              new group is intended. If the service already had a `group`, `allow` this code instead.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::STATE_CHANGED,
        severity: Severity::Error,
        summary: "A stateful stage whose schema, key type, functions, windows, partition count or retracted \
                  expressions differ from an earlier revision, or a removed stage whose results a sink still needs.",
        why: "The existing state was written by the earlier flow. An edit that would make results wrong is an error, \
              and the service refuses to start until `topology replay` has rebuilt the state. That includes removing, bypassing or \
              renaming a stage that holds back results, or whose rows a compacted topic has. `allow` can suppress this error. An edit \
              that applies only to later records is a warning. A compatible change of a stored schema needs no rebuild.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::STATE_LEFT_BEHIND,
        severity: Severity::Warning,
        summary: "A new stateful stage that appears to be a removed stage under another name.",
        why: "A state store is identified by the name of its stage, so the stage starts with empty state. `was: \
              OLD-NAME` keeps the existing state.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::TOPIC_ABANDONED,
        severity: Severity::Warning,
        summary: "A repartition topic, or a subscription (`-questions`) or response (`-answers`) topic of a \
                  foreign-key join, that a flow no longer reads.",
        why: "Internal topics are named after stages. Records that are unread when the old flow stops are never \
              processed, because their source offsets are already committed. `was: OLD-NAME` continues with the old \
              topic.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::KEYS_MOVE,
        severity: Severity::Warning,
        summary: "A change that sends keys with a schema to other partitions than their state.",
        why: "Producers of a declared topic hash the schema id with the key, and any change of the schema, even of a \
              `doc`, makes a new id. Internal topics are not affected, so a `key_by: key` upstream of the stateful \
              stage avoids this.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::AGGREGATES_MOVED,
        severity: Severity::Error,
        summary: "An aggregate whose partition count differs from an earlier revision.",
        why: "Keys would move to partitions that do not have their events, so each aggregate would restart with empty \
              state.",
        example: "",
        fix: "",
    },
    Rule {
        code: "service::no-topics",
        severity: Severity::Error,
        summary: "A service without topics.",
        why: "The service would have nothing to produce or consume.",
        example: "consumers: { log: { topics: [] } }\n",
        fix: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks] } }
",
    },
    Rule {
        code: "service::topic-twice",
        severity: Severity::Error,
        summary: "A service that lists a topic twice.",
        why: "The service would have two handlers for one topic.",
        example: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks, clicks] } }
",
        fix: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks] } }
",
    },
    Rule {
        code: "flow::empty",
        severity: Severity::Error,
        summary: "A flow without stages.",
        why: "The processor would have nothing to read and nothing to write.",
        example: "processors: { pick: { flow: {} } }\n",
        fix: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { flow: { in: { source: a }, out: { from: in, sink: b } } } }
",
    },
    Rule {
        code: "flow::no-operation",
        severity: Severity::Error,
        summary: "A stage without an operation.",
        why: "A stage is a `source`, or reads another stage with `from` and applies one operation, such as `filter`, \
              `map` or `sink`.",
        example: "\
topics: { a: { value: string } }
processors: { pick: { flow: { in: { source: a }, out: { from: in } } } }
",
        fix: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { flow: { in: { source: a }, out: { from: in, sink: b } } } }
",
    },
    Rule {
        code: "flow::two-operations",
        severity: Severity::Error,
        summary: "A stage with more than one operation.",
        why: "The order of the operations would be ambiguous.",
        example: concat!("topics: { a: { value: string }, b: { value: string } }\n", "processors: { pick: { flow: { in: { source: a }, out: { from: in, filter: \"true\", sink: b } } } }\n"),
        fix: concat!("topics: { a: { value: string }, b: { value: string } }\n", "processors: { pick: { flow: { in: { source: a }, all: { from: in, filter: \"true\" }, out: { from: all, sink: b } } } }\n"),
    },
    Rule {
        code: "flow::misplaced-key",
        severity: Severity::Error,
        summary: "A key that does not apply to the operation of its stage.",
        why: "The key would be ignored.",
        example: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { flow: { in: { source: a, from: out }, out: { from: in, sink: b } } } }
",
        fix: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { flow: { in: { source: a }, out: { from: in, sink: b } } } }
",
    },
    Rule {
        code: "flow::reads-sink",
        severity: Severity::Error,
        summary: "A stage that reads a sink.",
        why: "A sink emits no records to other stages.",
        example: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { flow: { in: { source: a }, out: { from: in, sink: b }, more: { from: out, sink: b } } } }
",
        fix: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { flow: { in: { source: a }, out: { from: in, sink: b } } } }
",
    },
    Rule {
        code: "flow::functions",
        severity: Severity::Error,
        summary: "A `functions` file that is not valid Rust.",
        why: "Expressions call the functions in this file, so the processor cannot be compiled.",
        example: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { functions: broken.rs, flow: { in: { source: a }, out: { from: in, sink: b } } } }
",
        fix: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { functions: long.rs, flow: { in: { source: a }, some: { from: in, filter: is_long(event) }, out: { from: some, sink: b } } } }
",
    },
    Rule {
        code: "flow::cycle",
        severity: Severity::Error,
        summary: "A cycle between the stages of a flow.",
        why: "Records flow from sources to sinks, so no record would ever reach a stage in the cycle.",
        example: "processors: { pick: { flow: { a: { from: b, filter: \"true\" }, b: { from: a, filter: \"true\" } } } }\n",
        fix: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { flow: { in: { source: a }, out: { from: in, sink: b } } } }
",
    },
    Rule {
        code: "flow::unknown-field",
        severity: Severity::Error,
        summary: "A mapped field that does not exist in the `into` schema.",
        why: "The output record cannot hold the value.",
        example: "\
schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }
topics: { orders: { key: string, value: order }, payments: { key: string, value: payment } }
processors:
  pay:
    flow:
      orders: { source: orders }
      paid: { from: orders, into: payment, map: { order_id: id, customer: customer, region: region, amount: amount, paid_at: created_at, colour: id } }
      out: { from: paid, sink: payments }
",
        fix: "\
schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }
topics: { orders: { key: string, value: order }, payments: { key: string, value: payment } }
processors:
  pay:
    flow:
      orders: { source: orders }
      paid: { from: orders, into: payment, map: { order_id: id, customer: customer, region: region, amount: amount, paid_at: created_at } }
      out: { from: paid, sink: payments }
",
    },
    Rule {
        code: "flow::missing-field",
        severity: Severity::Error,
        summary: "A map that omits a required field of the `into` schema.",
        why: "A field can be omitted only if the schema gives it a default, which the record then gets. A default \
              that has no Rust representation, such as that of a decimal on a `fixed`, does not count.",
        example: "\
schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }
topics: { orders: { key: string, value: order }, payments: { key: string, value: payment } }
processors:
  pay:
    flow:
      orders: { source: orders }
      paid: { from: orders, into: payment, map: { order_id: id } }
      out: { from: paid, sink: payments }
",
        fix: "\
schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }
topics: { orders: { key: string, value: order }, payments: { key: string, value: payment } }
processors:
  pay:
    flow:
      orders: { source: orders }
      paid: { from: orders, into: payment, map: { order_id: id, customer: customer, region: region, amount: amount, paid_at: created_at } }
      out: { from: paid, sink: payments }
",
    },
    Rule {
        code: "flow::two-of-oneof",
        severity: Severity::Error,
        summary: "A map that sets two fields of the same Protobuf `oneof`.",
        why: "A message holds at most one field of a `oneof`, so setting the second would clear the first.",
        example: "",
        fix: "",
    },
    Rule {
        code: "flow::no-fields",
        severity: Severity::Error,
        summary: "A field-by-field map into a schema without named fields.",
        why: "Only Avro records, Protobuf messages and JSON objects with `properties` have fields. Any other value \
              needs a single expression.",
        example: concat!("schemas: { area: region.avsc }\n", "topics: { a: { value: string } }\n", "processors: { pick: { flow: { in: { source: a }, made: { from: in, into: area, map: { x: \"1\" } } } } }\n"),
        fix: "",
    },
    Rule {
        code: "flow::merge-mismatch",
        severity: Severity::Error,
        summary: "A `merge` of stages with different key or value types.",
        why: "Downstream stages need one key type and one value type.",
        example: "\
topics: { a: { value: string }, b: { value: long } }
processors: { all: { flow: { one: { source: a }, other: { source: b }, both: { merge: [one, other] } } } }
",
        fix: "\
topics: { a: { value: string }, b: { value: string } }
processors: { all: { flow: { one: { source: a }, other: { source: b }, both: { merge: [one, other] } } } }
",
    },
    Rule {
        code: "flow::unknown-function",
        severity: Severity::Error,
        summary: "An unknown aggregate function.",
        why: "An `aggregate` supports a fixed set of functions. Compute anything else from their results in a \
              downstream `map`.",
        example: "\
topics: { a: { key: string, value: string } }
processors: { all: { flow: { in: { source: a }, counts: { from: in, aggregate: cout(), into: long } } } }
",
        fix: "\
topics: { a: { key: string, value: string } }
processors: { all: { flow: { in: { source: a }, counts: { from: in, aggregate: count(), into: long } } } }
",
    },
    Rule {
        code: "flow::function-without-stage",
        severity: Severity::Error,
        summary: "A function in a `cogroup` that does not name an input stage.",
        why: "The inputs have different record types, so each function aggregates one input, as in `orders.count()`.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: long } }
processors: { all: { flow: { a: { source: a }, b: { source: b }, both: { cogroup: [a, b], aggregate: count(), into: long } } } }
",
        fix: "",
    },
    Rule {
        code: "flow::function-arguments",
        severity: Severity::Error,
        summary: "An aggregate function with too many or too few arguments.",
        why: "A function takes one expression, which is evaluated for each record. For `count` it is optional, and `min_by` \
              and `max_by` take a second one. The named arguments are `filter` for any function, `limit` for `min_by` and \
              `max_by`, and `merge` and `remove` for `fold`.",
        example: "\
topics: { a: { key: string, value: string } }
processors: { all: { flow: { in: { source: a }, counts: { from: in, aggregate: sum(), into: long } } } }
",
        fix: "\
topics: { a: { key: string, value: string } }
processors: { all: { flow: { in: { source: a }, counts: { from: in, aggregate: count(), into: long } } } }
",
    },
    Rule {
        code: "flow::two-windows",
        severity: Severity::Error,
        summary: "A window with two window types.",
        why: "A window has one type. Tumbling windows are adjacent, hopping windows overlap, sliding windows can \
              start at any record, and session windows last as long as records keep arriving.",
        example: "\
topics: { a: { key: string, value: string } }
processors:
  all:
    flow:
      in: { source: a }
      counts: { from: in, window: { tumbling: 1m, hopping: 5m }, aggregate: count(), into: long }
",
        fix: "\
topics: { a: { key: string, value: string } }
processors:
  all:
    flow:
      in: { source: a }
      counts: { from: in, window: { hopping: 5m, every: 1m }, aggregate: count(), into: long }
",
    },
    Rule {
        code: "test::unread-topic",
        severity: Severity::Error,
        summary: "A test with an input record for a topic that the processor does not read.",
        why: "The processor would never receive the record.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: b, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
    },
    Rule {
        code: "test::unwritten-topic",
        severity: Severity::Error,
        summary: "A test that expects records in a topic that the processor does not write.",
        why: "A test can check only the topics that the flow writes.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], expect: { a: [{ key: k, value: v }] } } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
    },
    Rule {
        code: "test::no-dead-letters",
        severity: Severity::Error,
        summary: "A test that expects dead letters from a processor without a dead-letter topic.",
        why: "A failed record stops the service or is skipped, unless `on_error` has `then: dead_letter`.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], dead_letters: [] } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    on_error: { then: dead_letter }
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], dead_letters: [] } }
",
    },
    Rule {
        code: "test::no-commands",
        severity: Severity::Error,
        summary: "A test that expects rejected commands from a processor that is not an aggregate.",
        why: "Only aggregates reject commands. In a processor, a failed record stops the service, is skipped or is \
              dead-lettered.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], rejected: [] } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a string is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k }] } } }
",
    },
];
