//! Rules of environments, topics, services, flows and their tests that must hold for them to have a meaning.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "cluster::version",
        severity: Severity::Error,
        summary: "Text that is not a version of Kafka.",
        why: "The version decides what is fetched and how it is started.",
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
        why: "Clients find a cluster through the address of at least one broker.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [b1.example.com] } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1.example.com:9092\"] } } }\n",
    },
    Rule {
        code: "cluster::unused-credentials",
        severity: Severity::Error,
        summary: "Credentials beside a protocol that sends none.",
        why: "Somebody believes that clients authenticate themselves, and they do not.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl, username: \"${USER}\" } } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } } } }\n",
    },
    Rule {
        code: "access::written-password",
        severity: Severity::Error,
        summary: "The password of a user, written in the manifest.",
        why: "Whoever can read the manifest, now or in its history, can log in as that user.",
        example: "access: { users: { billing: { password: secret } } }\n",
        fix: "access: { users: { billing: { password: \"${BILLING_PASSWORD}\" } } }\n",
    },
    Rule {
        code: "access::two-passwords",
        severity: Severity::Error,
        summary: "A user with both `password` and `password_file`.",
        why: "It has one password, and nobody could tell which.",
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
        why: "Brokers keep one, so that one of the two would have no effect.",
        example: "access: { quotas: [{ user: a, consumer_byte_rate: 1MiB }, { user: a, producer_byte_rate: 1MiB }] }\n",
        fix: "access: { quotas: [{ user: a, consumer_byte_rate: 1MiB, producer_byte_rate: 1MiB }] }\n",
    },
    Rule {
        code: "access::pattern",
        severity: Severity::Error,
        summary: "A grant with a pattern that Kafka does not know.",
        why: "Kafka grants rights to one name, or to all names with a common beginning. Others would be taken as they are written, \
              and mean nothing.",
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
        summary: "The address of a registry that is not an HTTP address.",
        why: "A registry speaks HTTP.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }, registry: { url: \"registry:8081\" } } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"] }, registry: { url: \"http://registry:8081\" } } }\n",
    },
    Rule {
        code: "registry::secured-cluster",
        severity: Severity::Error,
        summary: "A local registry over a cluster with security.",
        why: "The registry that `up` starts keeps its schemas in the cluster, and cannot connect with TLS or SASL in this version.",
        example: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } }, registry: local } }\n",
        fix: "environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"b1:9092\"], security: { protocol: ssl } }, registry: { url: \"https://registry.example.com\" } } }\n",
    },
    Rule {
        code: "topic::not-a-record",
        severity: Severity::Error,
        summary: "A topic whose key or value is a schema that is not a record.",
        why: "A record can gain fields later; any other type can never change without breaking its readers.",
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
        summary: "One setting of a topic written in two ways.",
        why: "Which of the two counts would be a guess.",
        example: "topics: { clicks: { value: string, retention: 7d, config: { retention.ms: 1000 } } }\n",
        fix: "topics: { clicks: { value: string, retention: 7d } }\n",
    },
    Rule {
        code: crate::compatibility::STARTS_OVER,
        severity: Severity::Warning,
        summary: "A service whose consumer group is new, where a service that is gone has read the same topic.",
        why: "A group is called after its service. Under a new name a service begins with the oldest record and handles \
              everything again. `was: OLD-NAME` lets it go on; `group: NAME` says that it begins anew on purpose.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::STATE_CHANGED,
        severity: Severity::Warning,
        summary: "A stage that keeps another schema, other keys, functions, windows or partitions than at an earlier revision.",
        why: "What is kept was made by the earlier flow. The service does not start with it, does not find it, or mixes old results with new ones. \
              `topology replay` makes it anew.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::STATE_LEFT_BEHIND,
        severity: Severity::Warning,
        summary: "A stage with a new name, where one that kept the same is gone.",
        why: "State belongs to a stage by its name, so it begins with nothing. `was: OLD-NAME` lets it go on.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::TOPIC_ABANDONED,
        severity: Severity::Warning,
        summary: "A repartition, questions or answers topic that a flow read at an earlier revision and no longer reads.",
        why: "Internal topics are named after stages. Records that are unread when the old flow stops are never processed, because \
              their source offsets are already committed. `was: OLD-NAME` continues with the old topic.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::KEYS_MOVE,
        severity: Severity::Warning,
        summary: "A change after which keys with a schema go to other partitions than their state is in.",
        why: "Producers of a declared topic hash the schema id with the key, and any change of the schema, even of a `doc`, makes a \
              new id. Internal topics are not affected, so a `key_by: key` upstream of the stateful stage avoids this.",
        example: "",
        fix: "",
    },
    Rule {
        code: crate::compatibility::AGGREGATES_MOVED,
        severity: Severity::Error,
        summary: "An aggregate with more or fewer partitions than in the revision that it is compared with.",
        why: "Keys would move to partitions that know nothing of their histories, and each would begin anew.",
        example: "",
        fix: "",
    },
    Rule {
        code: "service::no-topics",
        severity: Severity::Error,
        summary: "A service without topics.",
        why: "It would have nothing to write or to read.",
        example: "consumers: { log: { topics: [] } }\n",
        fix: "\
topics: { clicks: { value: string } }
consumers: { log: { topics: [clicks] } }
",
    },
    Rule {
        code: "service::topic-twice",
        severity: Severity::Error,
        summary: "A service that names one topic twice.",
        why: "It would have two handlers for one topic.",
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
        summary: "A stage that does nothing.",
        why: "A stage is a `source`, or reads another stage with `from` and does one thing with its records, such as `filter`, `map` or `sink`.",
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
        why: "Which of them comes first would be a guess.",
        example: concat!("topics: { a: { value: string }, b: { value: string } }\n", "processors: { pick: { flow: { in: { source: a }, out: { from: in, filter: \"true\", sink: b } } } }\n"),
        fix: concat!("topics: { a: { value: string }, b: { value: string } }\n", "processors: { pick: { flow: { in: { source: a }, all: { from: in, filter: \"true\" }, out: { from: all, sink: b } } } }\n"),
    },
    Rule {
        code: "flow::misplaced-key",
        severity: Severity::Error,
        summary: "A key of a stage that does not go with its operation.",
        why: "It would be ignored.",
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
        why: "Nothing comes out of a sink.",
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
        summary: "A file of `functions` that is not Rust.",
        why: "Expressions call what is in it, and none of them could be compiled.",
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
        summary: "Stages of one flow that read each other in a circle.",
        why: "Records flow from a source to a sink; in a circle none ever arrives.",
        example: "processors: { pick: { flow: { a: { from: b, filter: \"true\" }, b: { from: a, filter: \"true\" } } } }\n",
        fix: "\
topics: { a: { value: string }, b: { value: string } }
processors: { pick: { flow: { in: { source: a }, out: { from: in, sink: b } } } }
",
    },
    Rule {
        code: "flow::unknown-field",
        severity: Severity::Error,
        summary: "A field in a map that the record of `into` does not have.",
        why: "There is no place for its value.",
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
        summary: "A map that leaves out a field that the record of `into` needs.",
        why: "Only a field that has a default in the schema may be left out: a record gets that default. One that has no value \
              in Rust, such as that of a decimal on a `fixed`, does not count.",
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
        summary: "A map that makes two fields of one `oneof` of a Protobuf message.",
        why: "A message has one field of a `oneof`; setting the second would remove the first.",
        example: "",
        fix: "",
    },
    Rule {
        code: "flow::no-fields",
        severity: Severity::Error,
        summary: "A map of fields into a schema whose values have no named fields.",
        why: "Avro records, Protobuf messages and JSON objects with `properties` have fields; any other value is made whole.",
        example: concat!("schemas: { area: region.avsc }\n", "topics: { a: { value: string } }\n", "processors: { pick: { flow: { in: { source: a }, made: { from: in, into: area, map: { x: \"1\" } } } } }\n"),
        fix: "",
    },
    Rule {
        code: "flow::merge-mismatch",
        severity: Severity::Error,
        summary: "A `merge` of stages whose keys or values are not of one kind.",
        why: "Who reads the merged records takes all of them for the same.",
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
        summary: "A function over records that does not exist.",
        why: "An aggregate is one of a few functions of all records of a key; what else is to be done with the result stands in a \
              `map` behind it.",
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
        summary: "A function in a `cogroup` that names none of its stages.",
        why: "The stages have different records, and each function goes over those of one: `orders.count()`.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: long } }
processors: { all: { flow: { a: { source: a }, b: { source: b }, both: { cogroup: [a, b], aggregate: count(), into: long } } } }
",
        fix: "",
    },
    Rule {
        code: "flow::function-arguments",
        severity: Severity::Error,
        summary: "A function over records with too many expressions, or without the one that it needs.",
        why: "Every function takes one expression of each record; `count` also works without one. Only a `fold` \
              takes more, and by their names: `merge` and `remove`.",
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
        summary: "A window of two kinds.",
        why: "Tumbling windows follow each other, hopping ones overlap, sliding ones begin with any record, and sessions last as long as \
              records come.",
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
        summary: "A test that gives a processor a record of a topic that it does not read.",
        why: "Nothing could come of the record.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a text is copied: { given: [{ in: b, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a text is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
    },
    Rule {
        code: "test::unwritten-topic",
        severity: Severity::Error,
        summary: "A test that expects records in a topic that the processor does not write.",
        why: "Only what the flow writes can be compared.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a text is copied: { given: [{ in: a, key: k, value: v }], expect: { a: [{ key: k, value: v }] } } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a text is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k, value: v }] } } }
",
    },
    Rule {
        code: "test::no-dead-letters",
        severity: Severity::Error,
        summary: "A test that speaks of dead letters, of a processor that has none.",
        why: "A record that fails stops the service or is skipped, unless `on_error` says `then: dead_letter`.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a text is copied: { given: [{ in: a, key: k, value: v }], dead_letters: [] } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    on_error: { then: dead_letter }
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a text is copied: { given: [{ in: a, key: k, value: v }], dead_letters: [] } }
",
    },
    Rule {
        code: "test::no-commands",
        severity: Severity::Error,
        summary: "A test that speaks of rejected commands, of a processor that is no aggregate.",
        why: "Only aggregates decide about commands. What a processor cannot handle stops it, is skipped or becomes a dead letter.",
        example: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a text is copied: { given: [{ in: a, key: k, value: v }], rejected: [] } }
",
        fix: "\
topics: { a: { key: string, value: string }, b: { key: string, value: string } }
processors:
  copy:
    flow: { in: { source: a }, out: { from: in, sink: b } }
    tests: { a text is copied: { given: [{ in: a, key: k, value: v }], expect: { b: [{ key: k }] } } }
",
    },
];
