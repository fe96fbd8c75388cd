//! The Avro compatibility rules, each with its explanation and fix.
//!
//! The first six are Java's incompatibility types, with Java's names. The rules after them are specific to this crate.

use crate::Format;
use crate::compatibility::{Effect, Rule};

/// Every rule, in the order in which they are documented.
pub const RULES: &[Rule] = &[
    NAME_MISMATCH,
    FIXED_SIZE_MISMATCH,
    MISSING_ENUM_SYMBOLS,
    READER_FIELD_MISSING_DEFAULT_VALUE,
    TYPE_MISMATCH,
    MISSING_UNION_BRANCH,
    SEVERAL_WRITER_FIELDS,
    TOO_LARGE_TO_COMPARE,
    DECIMAL_CHANGED,
    LOGICAL_TYPE_CHANGED,
    ENUM_SYMBOL_WITHOUT_DEFAULT,
    ENUM_SYMBOLS_REORDERED,
    FIELD_RENAMED,
    DEFAULT_CHANGED,
    NAMESPACE_CHANGED,
    UNION_FIRST_BRANCH_CHANGED,
    LOSSY_PROMOTION,
    BYTES_READ_AS_STRING,
];

pub(super) const NAME_MISMATCH: Rule = Rule {
    name: "NAME_MISMATCH",
    format: Format::Avro,
    effect: Effect::Breaking,
    what: "A record, enum or fixed has different names in the reader's and the writer's schema.",
    why: "Avro matches named types by name. A reader that expects a different name rejects every record with such a \
        value, and does not try other branches of a union.",
    fix: "Keep the name, or list the old full name in the `aliases` of the new type.",
    forward_fix: Some(
        "Keep the name: readers of the old schema accept only that name, and do not see the `aliases` of the new \
         type.",
    ),
};

pub(super) const FIXED_SIZE_MISMATCH: Rule = Rule {
    name: "FIXED_SIZE_MISMATCH",
    format: Format::Avro,
    effect: Effect::Breaking,
    what: "A fixed has different sizes in the reader's and the writer's schema.",
    why: "The size of a fixed is not encoded in the data, so the reader would consume the wrong number of bytes; \
        Avro's schema resolution fails.",
    fix: "Keep the size, or add a new type with the new size in a new field that has a default.",
    forward_fix: None,
};

pub(super) const MISSING_ENUM_SYMBOLS: Rule = Rule {
    name: "MISSING_ENUM_SYMBOLS",
    format: Format::Avro,
    effect: Effect::Breaking,
    what: "The data may hold enum symbols that the reader does not know.",
    why: "A record with such a symbol cannot be read: the reader has neither the symbol nor a default to use instead.",
    fix: "Keep the symbols, or give the reader's enum a `default`. Readers must have the default before any producer \
        writes a new symbol.",
    forward_fix: Some(
        "Leave the new symbols out until every reader has the new schema. Give the enum a `default`, so that later symbols are safe to add.",
    ),
};

pub(super) const READER_FIELD_MISSING_DEFAULT_VALUE: Rule = Rule {
    name: "READER_FIELD_MISSING_DEFAULT_VALUE",
    format: Format::Avro,
    effect: Effect::Breaking,
    what: "The reader has a field without a default that the writer's schema lacks.",
    why: "No record written with the writer's schema can be read: the reader has no value for the field.",
    fix: "Give the field a default, for example `null` with a type that starts with `\"null\"`. If it is an old field under a new name, list the old name in its `aliases`.",
    forward_fix: Some("Keep the field and its name: a default or an alias cannot be added to the old schema."),
};

pub(super) const TYPE_MISMATCH: Rule = Rule {
    name: "TYPE_MISMATCH",
    format: Format::Avro,
    effect: Effect::Breaking,
    what: "The type in the data cannot be read as the reader's type.",
    why: "Avro promotes `int` to `long`, `float` and `double`, `long` to `float` and `double`, `float` to `double`, \
        and `string` to `bytes` and back. It rejects every other change, including one between a `string` and a \
        `fixed` that both represent a UUID.",
    fix: "Keep the type. To change it, add a field of the new type with a default, and keep the old field until no \
        consumer reads it.",
    forward_fix: None,
};

pub(super) const MISSING_UNION_BRANCH: Rule = Rule {
    name: "MISSING_UNION_BRANCH",
    format: Format::Avro,
    effect: Effect::Breaking,
    what: "The data may hold a type that no branch of the reader's union reads.",
    why: "Records with such a value cannot be read. Records with other branches can, so the failure may appear late.",
    fix: "Keep the branch. A union may grow once every reader has the new branch.",
    forward_fix: Some("Leave the new branch out until every reader has the new schema."),
};

pub(super) const SEVERAL_WRITER_FIELDS: Rule = Rule {
    name: "SEVERAL_WRITER_FIELDS",
    format: Format::Avro,
    effect: Effect::Breaking,
    what: "A field of the reader matches several fields of the writer.",
    why: "Its name and aliases match more than one field, and Avro rejects the ambiguity.",
    fix: "Change the field's name or `aliases`, so that only one field of the writer matches.",
    forward_fix: Some("Keep only one field that matches the name or an alias of the field in the old schema."),
};

pub(super) const TOO_LARGE_TO_COMPARE: Rule = Rule {
    name: "TOO_LARGE_TO_COMPARE",
    format: Format::Avro,
    effect: Effect::Breaking,
    what: "Comparing the two schemas, or reporting their differences, exceeds the limits.",
    why: "Nested unions of many records are compared pair by pair, and each difference records its full path. \
        Compatibility cannot be guaranteed for the parts that were not compared.",
    fix: "Split the schema, or change fewer union branches at a time.",
    forward_fix: None,
};

pub(super) const DECIMAL_CHANGED: Rule = Rule {
    name: "DECIMAL_CHANGED",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "A decimal has a different precision or scale in the reader's and the writer's schema.",
    why: "Avro resolves the bytes and ignores the logical type: with a different scale, 12.34 is silently read as \
        1234 or 0.1234. Libraries that check the logical type reject the data instead.",
    fix: "Keep the precision and scale. Add a new field for the new precision, and write both until every reader has \
        migrated.",
    forward_fix: None,
};

pub(super) const LOGICAL_TYPE_CHANGED: Rule = Rule {
    name: "LOGICAL_TYPE_CHANGED",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "A value has different logical types in the reader's and the writer's schema.",
    why: "Avro resolves the values and ignores logical types: milliseconds are read as microseconds, or a date as a plain number, and no error is raised.",
    fix: "Keep the logical type, or add a new field for the new meaning.",
    forward_fix: None,
};

pub(super) const ENUM_SYMBOL_WITHOUT_DEFAULT: Rule = Rule {
    name: "ENUM_SYMBOL_WITHOUT_DEFAULT",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "Symbols are added to an enum that has no default in the previous schema.",
    why: "Readers that still have the older schema fail on the first record with a new symbol.",
    fix: "Deploy the readers first, and give the enum a `default` so that later symbols are safe to add.",
    forward_fix: None,
};

pub(super) const ENUM_SYMBOLS_REORDERED: Rule = Rule {
    name: "ENUM_SYMBOLS_REORDERED",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "The symbols of an enum are reordered.",
    why: "Avro resolves symbols by name, but encodes them by index: a program that reads without the writer's schema \
        decodes the wrong symbol, and the sort order of records changes.",
    fix: "Add symbols at the end and leave the others where they are.",
    forward_fix: None,
};

pub(super) const FIELD_RENAMED: Rule = Rule {
    name: "FIELD_RENAMED",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "A field appears to be renamed, and the reader's schema has no alias for the writer's name.",
    why: "The reader uses the default of its own field and silently drops the value of the writer's field.",
    fix: "List the old name in the `aliases` of the field, if it is the same one.",
    forward_fix: Some(
        "If it is the same field, list the old name in its `aliases`, and deploy the consumers before the producers.",
    ),
};

pub(super) const DEFAULT_CHANGED: Rule = Rule {
    name: "DEFAULT_CHANGED",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "The default of a field has changed.",
    why: "For a record that lacks the field, readers of the two schemas see different values.",
    fix: "Keep the default, or make sure that no stored record lacks the field.",
    forward_fix: None,
};

pub(super) const NAMESPACE_CHANGED: Rule = Rule {
    name: "NAMESPACE_CHANGED",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "A type is accepted although its namespace differs.",
    why: "Java compares only the unqualified name. Implementations that compare full names, as the specification \
        requires for union branches, reject the data.",
    fix: "Keep the namespace, or list the old full name in the `aliases` of the type.",
    forward_fix: Some("Keep the namespace."),
};

pub(super) const UNION_FIRST_BRANCH_CHANGED: Rule = Rule {
    name: "UNION_FIRST_BRANCH_CHANGED",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "The first branch of a union that has a default has changed.",
    why: "Before Avro 1.12 a default must match the first branch: older readers reject the schema or read the \
        default as a different type.",
    fix: "Keep the type of the default first in the union.",
    forward_fix: None,
};

pub(super) const LOSSY_PROMOTION: Rule = Rule {
    name: "LOSSY_PROMOTION",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "Integers are read as floating-point numbers.",
    why: "A `float` has 24 bits of precision and a `double` 53: larger values are silently rounded.",
    fix: "Keep the integer type, or use a type that can represent every value.",
    forward_fix: Some(
        "Keep the floating-point type: readers of the old schema read the data as floating-point numbers.",
    ),
};

pub(super) const BYTES_READ_AS_STRING: Rule = Rule {
    name: "BYTES_READ_AS_STRING",
    format: Format::Avro,
    effect: Effect::Risky,
    what: "Bytes are read as a string.",
    why: "Bytes that are not UTF-8 cannot be a string: readers fail or replace them.",
    fix: "Keep `bytes`, or make sure that every stored value is UTF-8.",
    forward_fix: Some("Keep `string`, or make sure that every value is UTF-8."),
};
