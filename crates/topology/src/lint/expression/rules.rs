//! The explanations of the findings about expressions.

use crate::diagnostic::Severity;
use crate::rule::Rule;

/// An example manifest with this filter expression.
macro_rules! filter {
    ($expression:literal) => {
        concat!(
            "schemas: { order: schemas/order.avsc }\n",
            "topics: { orders: { key: string, value: order }, large: { key: string, value: order } }\n",
            "producers: { checkout: { topics: [orders] } }\n",
            "processors:\n",
            "  pick:\n",
            "    flow:\n",
            "      orders: { source: orders }\n",
            "      picked: { from: orders, filter: '",
            $expression,
            "' }\n",
            "      out: { from: picked, sink: large }\n",
            "consumers: { billing: { topics: [large] } }\n",
        )
    };
}

/// An example manifest that computes the field `amount` of a payment with this expression.
macro_rules! map {
    ($expression:literal) => {
        concat!(
            "schemas: { order: schemas/order.avsc, payment: schemas/payment.avsc }\n",
            "topics: { orders: { key: string, value: order }, payments: { key: string, value: payment } }\n",
            "producers: { checkout: { topics: [orders] } }\n",
            "processors:\n",
            "  pay:\n",
            "    flow:\n",
            "      orders: { source: orders }\n",
            "      paid:\n",
            "        from: orders\n",
            "        into: payment\n",
            "        map: { order_id: id, customer: customer, region: region, paid_at: created_at, amount: '",
            $expression,
            "' }\n",
            "      out: { from: paid, sink: payments }\n",
            "consumers: { billing: { topics: [payments] } }\n",
        )
    };
}

/// An example manifest that aggregates the clicks on each page to an integer.
macro_rules! aggregate {
    ($expression:literal) => {
        concat!(
            "topics: { clicks: { key: string, value: string }, counts: { key: string, value: long } }\n",
            "producers: { web: { topics: [clicks] } }\n",
            "processors:\n",
            "  count:\n",
            "    flow:\n",
            "      clicks: { source: clicks }\n",
            "      counts: { from: clicks, into: long, aggregate: '",
            $expression,
            "' }\n",
            "      out: { from: counts, sink: counts }\n",
            "consumers: { log: { topics: [counts] } }\n",
        )
    };
}

/// An example manifest that aggregates the clicks of each session to an integer.
macro_rules! sessions {
    ($expression:literal) => {
        concat!(
            "topics: { clicks: { key: string, value: string }, counts: { key: string, value: long } }\n",
            "producers: { web: { topics: [clicks] } }\n",
            "processors:\n",
            "  count:\n",
            "    flow:\n",
            "      clicks: { source: clicks }\n",
            "      counts: { from: clicks, window: { session: 30m }, into: long, aggregate: '",
            $expression,
            "' }\n",
            "      out: { from: counts, sink: counts }\n",
            "consumers: { log: { topics: [counts] } }\n",
        )
    };
}

pub(super) const SYNTAX: Rule = Rule {
    code: "expression::syntax",
    severity: Severity::Error,
    summary: "An expression that is not valid Rust.",
    why: "Expressions are compiled verbatim into the generated crate.",
    example: filter!("amount >"),
    fix: filter!("amount > 0.0"),
};

pub(super) const TOO_COMPLEX: Rule = Rule {
    code: "expression::too-complex",
    severity: Severity::Error,
    summary: "An expression that exceeds the limits of 10,000 bytes, 200 nested operators or 64 nested brackets.",
    why: "Expressions are meant to be short. Longer logic is easier to read and test as Rust code in a service.",
    example: filter!(
        "((((((((((((((((((((((((((((((((((((((((((((((((((((((((((((((((((true))))))))))))))))))))))))))))))))))))))))))))))))))))))))))))))))))"
    ),
    fix: filter!("true"),
};

pub(super) const UNKNOWN_NAME: Rule = Rule {
    code: "expression::unknown-name",
    severity: Severity::Error,
    summary: "A name in an expression that is not in scope.",
    why: "An expression can use the fields of the value by their Rust names (`createdAt` is `created_at`), the whole \
          value as `event`, the key as `key`, and the types of the events crate. A `process` has `event`, `key`, \
          `state` and `stage`.",
    example: filter!("amout > 0.0"),
    fix: filter!("amount > 0.0"),
};

pub(super) const UNKNOWN_FIELD: Rule = Rule {
    code: "expression::unknown-field",
    severity: Severity::Error,
    summary: "An access to a field that the record does not have.",
    why: "The generated crate would not compile. Fields have their Rust names: `createdAt` is `created_at`.",
    example: filter!("event.amout > 0.0"),
    fix: filter!("event.amount > 0.0"),
};

pub(super) const MISSING_FIELD: Rule = Rule {
    code: "expression::missing-field",
    severity: Severity::Error,
    summary: "A struct literal that omits a field.",
    why: "Rust requires a value for every field. A default in the schema applies only when old records are read.",
    example: filter!("Line { sku: key.to_string(), quantity: 1 }.quantity == 1"),
    fix: filter!("Line { sku: key.to_string(), quantity: 1, price: 0.0 }.quantity == 1"),
};

pub(super) const UNKNOWN_VARIANT: Rule = Rule {
    code: "expression::unknown-variant",
    severity: Severity::Error,
    summary: "An enum variant that does not exist.",
    why: "The generated crate would not compile. Variants have their Rust names: the symbol `PAID` is `Paid`.",
    example: filter!("status == Status::Payd"),
    fix: filter!("status == Status::Paid"),
};

pub(super) const ASSIGNMENT: Rule = Rule {
    code: "expression::assignment",
    severity: Severity::Error,
    summary: "An expression with `=` where `==` is meant.",
    why: "`=` assigns and `==` compares. An expression cannot modify the record.",
    example: filter!("status = Status::Paid"),
    fix: filter!("status == Status::Paid"),
};

pub(super) const OPERAND_TYPE: Rule = Rule {
    code: "expression::operand-type",
    severity: Severity::Error,
    summary: "An operator whose operands have incompatible types.",
    why: "Rust has no implicit conversions: compare a `double` with `0.0` rather than `0`, and an enum with a variant \
          rather than a string.",
    example: filter!("amount > 0"),
    fix: filter!("amount > 0.0"),
};

pub(super) const NULL_ORDER: Rule = Rule {
    code: "expression::null-order",
    severity: Severity::Warning,
    summary: "An ordering comparison of a value that may be null. It is an error in manifest version 2.",
    why: "Rust orders `None` before every `Some`, so `age < Some(18)` is true for every record without an age. In SQL, \
          such a comparison is never true.",
    example: filter!("note.as_deref() < Some(\"m\")"),
    fix: filter!("note.as_deref().is_some_and(|note| note < \"m\")"),
};

pub(super) const FILTER_TYPE: Rule = Rule {
    code: "flow::filter-type",
    severity: Severity::Error,
    summary: "A filter that is not a boolean expression.",
    why: "A filter emits the records for which its expression is `true`.",
    example: filter!("amount * 2.0"),
    fix: filter!("amount * 2.0 > 10.0"),
};

pub(super) const MAP_TYPE: Rule = Rule {
    code: "flow::map-type",
    severity: Severity::Error,
    summary: "A map expression whose type does not match its field or the `into` type.",
    why: "The generated crate would not compile. A value converts by itself only if nothing is lost: to a nullable \
          or wider field, from `&str` to a string, and between decimals.",
    example: map!("lines.len()"),
    fix: map!("lines.len() as f64"),
};

pub(super) const AGGREGATE_TYPE: Rule = Rule {
    code: "flow::aggregate-type",
    severity: Severity::Error,
    summary: "An aggregate function whose result type does not match its field.",
    why: "`count` and `count_distinct` return an integer, `avg` a `double`, `sum` a number and `collect` a list. The \
          other functions return the type of their argument. They need a nullable field if their argument may be \
          null, if they have a `filter`, or if all their rows can be retracted.",
    example: aggregate!("avg(event.len() as f64)"),
    fix: aggregate!("sum(event.len() as i64)"),
};

pub(super) const FOLD_SESSIONS: Rule = Rule {
    code: "flow::fold-of-sessions",
    severity: Severity::Error,
    summary: "A `fold` over session windows without `merge`.",
    why: "An out-of-order record can merge two sessions. Built-in functions such as `sum` can combine the two \
          results, but a `fold` needs a `merge` expression to do so.",
    example: sessions!("fold(before.unwrap_or(0) + event.len() as i64)"),
    fix: sessions!("fold(before.unwrap_or(0) + event.len() as i64, merge = before + other)"),
};

/// An example manifest that counts orders by a new key.
macro_rules! key_by {
    ($key:literal) => {
        concat!(
            "schemas: { order: schemas/order.avsc }\n",
            "topics: { orders: { key: string, value: order } }\n",
            "producers: { checkout: { topics: [orders] } }\n",
            "processors:\n",
            "  count:\n",
            "    flow:\n",
            "      orders: { source: orders }\n",
            "      keyed: { from: orders, key_by: '",
            $key,
            "' }\n",
            "      counts: { from: keyed, into: long, aggregate: count() }\n",
        )
    };
}

/// An example manifest that filters a topic whose value schema has a field named `key`.
macro_rules! settings {
    ($expression:literal) => {
        concat!(
            "schemas: { setting: setting.avsc }\n",
            "topics: { settings: { key: string, value: setting }, colors: { key: string, value: setting } }\n",
            "producers: { admin: { topics: [settings] } }\n",
            "processors:\n",
            "  pick:\n",
            "    flow:\n",
            "      settings: { source: settings }\n",
            "      colors: { from: settings, filter: '",
            $expression,
            "' }\n",
            "      out: { from: colors, sink: colors }\n",
            "consumers: { theme: { topics: [colors] } }\n",
        )
    };
}

pub(super) const RESULT_TYPE: Rule = Rule {
    code: "flow::expression-type",
    severity: Severity::Error,
    summary: "An expression of the wrong type for a key, header, time, partition or topic.",
    why: "The generated crate would not compile. A `string` key and a header take any type that can be printed; any \
          other key takes its own type or a narrower number.",
    example: key_by!("lines"),
    fix: key_by!("lines.len()"),
};

pub(super) const NULL_KEY: Rule = Rule {
    code: "flow::nullable-key",
    severity: Severity::Warning,
    summary: "A `key_by` whose expression may be null.",
    why: "The stage drops a record whose new key is null, as Kafka Streams does when it groups or joins. `GROUP BY` \
          in SQL puts nulls into a separate group: for that, use a key schema with a nullable field, or replace null \
          with a value.",
    example: key_by!("note"),
    fix: key_by!("note.as_deref().unwrap_or(\"none\")"),
};

pub(super) const HIDDEN_VARIABLE: Rule = Rule {
    code: "expression::hidden-variable",
    severity: Severity::Warning,
    summary: "An expression that uses `key`, `event`, `other` or `before` where the value has a field of that name.",
    why: "The field takes precedence, so the expression changes its meaning when a schema gets such a field.",
    example: settings!("key == \"color\""),
    fix: settings!("event.key == \"color\""),
};

pub(super) const RULES: [Rule; 16] = [
    SYNTAX,
    TOO_COMPLEX,
    UNKNOWN_NAME,
    UNKNOWN_FIELD,
    MISSING_FIELD,
    UNKNOWN_VARIANT,
    ASSIGNMENT,
    OPERAND_TYPE,
    NULL_ORDER,
    FILTER_TYPE,
    MAP_TYPE,
    AGGREGATE_TYPE,
    FOLD_SESSIONS,
    RESULT_TYPE,
    NULL_KEY,
    HIDDEN_VARIABLE,
];
