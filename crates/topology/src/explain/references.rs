//! Rules for schema references, and for the entries of `schemas` in all three formats.

use super::Rule;
use crate::diagnostic::Severity;

pub(super) const RULES: &[Rule] = &[
    Rule {
        code: "schema::import-not-found",
        severity: Severity::Error,
        summary: "A Protobuf import that is not found in the project.",
        why: "Imports are searched for in the directory of the importing file, then in each parent directory up to \
              that of the manifest.",
        example: "schemas: { lost: shop/lost.proto }\n",
        fix: "schemas: { customer: shop/customer.proto }\n",
    },
    Rule {
        code: "schema::unreadable-import",
        severity: Severity::Error,
        summary: "An imported file that cannot be read.",
        why: "A schema cannot be parsed without its imports.",
        example: "schemas: { locked: shop/locked.proto }\n",
        fix: "schemas: { customer: shop/customer.proto }\n",
    },
    Rule {
        code: "schema::circular-import",
        severity: Severity::Error,
        summary: "A file that imports itself, directly or transitively.",
        why: "A schema must be registered after the schemas that it references, which is impossible in a cycle.",
        example: "schemas: { ring: shop/ring.proto }\n",
        fix: "schemas: { customer: shop/customer.proto }\n",
    },
    Rule {
        code: "schema::ambiguous-import",
        severity: Severity::Error,
        summary: "An import name that resolves to different files within one schema.",
        why: "A registry stores one schema for each name that a schema references, directly or transitively.",
        example: "schemas: { twice: shop/twice.proto }\n",
        fix: "schemas: { customer: shop/customer.proto }\n",
    },
    Rule {
        code: "schema::no-message",
        severity: Severity::Error,
        summary: "A Protobuf file that is used as a schema but declares no message.",
        why: "A record is a Protobuf message. A file with only enums or services can only be imported.",
        example: "schemas: { area: shop/enums.proto }\n",
        fix: "schemas: { customer: shop/customer.proto }\n",
    },
    Rule {
        code: "schema::unknown-message",
        severity: Severity::Error,
        summary: "A `message` that the Protobuf file does not declare.",
        why: "A record identifies its message type by its index in the file, so the file must declare the message.",
        example: "schemas: { customer: { file: shop/customer.proto, message: shop.Custmer } }\n",
        fix: "schemas: { customer: { file: shop/customer.proto, message: shop.Customer } }\n",
    },
    Rule {
        code: "schema::misplaced-key",
        severity: Severity::Error,
        summary: "A key that does not apply to the format or the subject of the schema.",
        why: "`message` selects a message of a Protobuf file, and `policy` sets how JSON Schemas are checked for \
              compatibility. `version` and `external` describe a `subject`, whose versions share its settings.",
        example: "schemas: { order: { file: schemas/order.avsc, message: Order } }\n",
        fix: "schemas: { order: { file: schemas/order.avsc } }\n",
    },
    Rule {
        code: "schema::reference-format",
        severity: Severity::Error,
        summary: "A reference to a schema of a different format.",
        why: "A schema and its references are parsed together, so they must have the same format.",
        example: "schemas: { order: { file: schemas/order.avsc, references: { x: note } }, note: titled.json }\n",
        fix: "schemas: { order: { file: schemas/order.avsc }, note: titled.json }\n",
    },
    Rule {
        code: "schema::reference-name",
        severity: Severity::Error,
        summary: "An Avro reference whose name is not a type in the referenced schema.",
        why: "An Avro schema references another schema by the full name of a type that the other schema defines.",
        example: "schemas: { order: { file: schemas/order.avsc, references: { shop.Nothing: payment } }, payment: schemas/payment.avsc }\n",
        fix: "schemas: { order: { file: schemas/order.avsc }, payment: schemas/payment.avsc }\n",
    },
    Rule {
        code: "schema::unlisted-reference",
        severity: Severity::Error,
        summary: "An Avro schema that uses a type from a file that is missing from its `references`.",
        why: "A schema with explicit `references` is registered as written, and can use types only from the listed \
              schemas.",
        example: "",
        fix: "",
    },
    Rule {
        code: "schema::unused-reference",
        severity: Severity::Warning,
        summary: "An entry of `references` that the schema does not use.",
        why: "An unused reference is not registered. Often its name is spelled differently in the schema.",
        example: "schemas: { page: { file: refers.json, references: { note.json: note } }, note: titled.json }\n",
        fix: "schemas: { page: { file: refers.json, references: { titled.json: note } }, note: titled.json }\n",
    },
    Rule {
        code: "schema::duplicate-rule",
        severity: Severity::Error,
        summary: "Two rules with the same name in one schema.",
        why: "Rule names must be unique across all rule lists of a schema.",
        example: "\
schemas:
  order:
    file: schemas/order.avsc
    rules:
      domain:
        - { name: a, kind: condition, mode: write, type: CEL, expr: \"true\" }
        - { name: a, kind: condition, mode: read, type: CEL, expr: \"true\" }
",
        fix: "\
schemas:
  order:
    file: schemas/order.avsc
    rules:
      domain:
        - { name: a, kind: condition, mode: write, type: CEL, expr: \"true\" }
        - { name: b, kind: condition, mode: read, type: CEL, expr: \"true\" }
",
    },
    Rule {
        code: "topic::plain-in-list",
        severity: Severity::Error,
        summary: "A primitive type in the list of schemas of a topic.",
        why: "Consumers distinguish record types by schema id, and a primitive value has no schema id.",
        example: "schemas: { order: schemas/order.avsc }\ntopics: { a: { value: [order, string] } }\n",
        fix: "schemas: { order: schemas/order.avsc }\ntopics: { a: { value: order } }\n",
    },
    Rule {
        code: "topic::schema-twice",
        severity: Severity::Error,
        summary: "A schema that a topic lists twice.",
        why: "One of the two entries was probably meant to be a different schema.",
        example: "schemas: { order: schemas/order.avsc }\ntopics: { a: { value: [order, order] } }\n",
        fix: "schemas: { order: schemas/order.avsc }\ntopics: { a: { value: [order] } }\n",
    },
];
