//! The rules for resolving services and their flows.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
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
        code: crate::rule::UNINFERRED,
        severity: Severity::Error,
        summary: "A stage without `into` whose output type cannot be inferred.",
        why: "Types are inferred from fields, literals, operators, everyday methods, aggregate functions and the \
              signatures of `functions`. Any other field needs a `type`, and any other value an `into`.",
        example: "\
topics: { texts: { key: string, value: string } }
processors:
  count:
    flow:
      texts: { source: texts }
      made: { from: texts, map: { first: \"char::from(event.as_bytes()[0])\" } }
      rows: { to_table: made }
",
        fix: "\
topics: { texts: { key: string, value: string } }
processors:
  count:
    flow:
      texts: { source: texts }
      made: { from: texts, map: { first: { type: String, value: \"char::from(event.as_bytes()[0])\" } } }
      rows: { to_table: made }
",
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
];
