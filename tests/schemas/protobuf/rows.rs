//! One pair of files for each rule, with Apicurio's verdict, and the reason where that differs from Confluent's.
//!
//! Confluent's rules check wire compatibility. Apicurio's are those of a lock file: names and numbers must not change
//! unless they are reserved, regardless of the encoding. Apicurio matches fields by name, compares labels literally,
//! and ignores packages and message positions.

/// Apicurio's verdict on pairs that trigger a rule. If several rules fire, the greatest variant wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Expected {
    Accepts,
    /// The verdict depends on something that the rule does not check.
    Either,
    Rejects,
}

use Expected::{Accepts, Either, Rejects};

/// A test case: the rule; the writer's and the reader's file, in which `syntax` defaults to proto3; Apicurio's verdict;
/// and the reason, if that verdict differs from the rule's effect.
pub(crate) type Row = (&'static str, [&'static str; 2], Expected, &'static str);

/// The reason why Apicurio rejects a change that Confluent accepts and this implementation warns about.
const STRICTER: &str = "The data can still be read, so Confluent accepts the change and this is a warning.";
/// The reason why Apicurio accepts a change that Confluent rejects.
const NO_RULE: &str = "Confluent rejects the change, and Apicurio has no rule for it.";
/// The reason why Apicurio may reject a removal although the number and the name are reserved.
const RESERVED: &str = "Apicurio requires the number and the name to be reserved, but sees the reservation \
                        only if the message already had one.";
/// The reason why Apicurio's verdict depends on labels rather than on the rule.
const LABELS: &str = "Apicurio compares labels literally: an explicit `optional` on only one side is a change, \
                      although the encoding is the same.";

pub(crate) const ROWS: &[Row] = &[
    ("PACKAGE_CHANGED", ["package a; message M {}", "package b; message M {}"], Accepts, NO_RULE),
    ("MESSAGE_ADDED", ["message M {}", "message M {} message N {}"], Accepts, ""),
    ("MESSAGE_REMOVED", ["message M {} message N { int32 a = 1; }", "message M {}"], Rejects, ""),
    ("MESSAGE_MOVED", ["message M {} message N {}", "message N {} message M {}"], Accepts, ""),
    ("ENUM_ADDED", ["message M {}", "message M {} enum E { A = 0; }"], Accepts, ""),
    ("ENUM_REMOVED", ["message M {} enum E { A = 0; }", "message M {}"], Accepts, ""),
    ("ENUM_CONST_ADDED", ["enum E { A = 0; }", "enum E { A = 0; B = 1; }"], Accepts, ""),
    ("ENUM_CONST_CHANGED", ["enum E { A = 0; B = 1; }", "enum E { A = 0; C = 1; }"], Rejects, STRICTER),
    (
        "ENUM_CONST_REMOVED",
        ["enum E { A = 0; B = 1; }", "enum E { A = 0; reserved 1; reserved \"B\"; }"],
        Rejects,
        "Apicurio rejects this despite the reservations. Only the number is encoded, so Confluent accepts it.",
    ),
    ("FIELD_ADDED", ["message M {}", "message M { int32 a = 1; }"], Accepts, ""),
    ("FIELD_REMOVED", ["message M { int32 a = 1; }", "message M { reserved 1; reserved \"a\"; }"], Either, RESERVED),
    (
        "FIELD_NAME_CHANGED",
        ["message M { int32 a = 1; }", "message M { int32 b = 1 [json_name = \"a\"]; }"],
        Rejects,
        "A lock file records names, but only numbers are encoded, so Confluent accepts the change.",
    ),
    ("FIELD_KIND_CHANGED", ["message M { int32 a = 1; }", "message M { M a = 1; }"], Rejects, ""),
    ("FIELD_SCALAR_KIND_CHANGED", ["message M { int32 a = 1; }", "message M { string a = 1; }"], Rejects, ""),
    (
        "FIELD_NAMED_TYPE_CHANGED",
        ["message M { A a = 1; } message A {} message B {}", "message M { B a = 1; } message A {} message B {}"],
        Rejects,
        "",
    ),
    (
        "FIELD_STRING_OR_BYTES_LABEL_CHANGED",
        ["message M { optional string a = 1; }", "message M { repeated string a = 1; }"],
        Rejects,
        "A reader keeps the last of several strings, which Confluent assumes to be intended.",
    ),
    (
        "FIELD_NUMERIC_LABEL_CHANGED",
        ["message M { optional int32 a = 1; }", "message M { repeated int32 a = 1; }"],
        Rejects,
        "",
    ),
    (
        "REQUIRED_FIELD_ADDED",
        [
            "syntax = \"proto2\"; message M { optional int32 b = 2; }",
            "syntax = \"proto2\"; message M { optional int32 b = 2; required int32 a = 1; }",
        ],
        Rejects,
        "",
    ),
    (
        "REQUIRED_FIELD_REMOVED",
        [
            "syntax = \"proto2\"; message M { required int32 a = 1; }",
            "syntax = \"proto2\"; message M { reserved 1; reserved \"a\"; }",
        ],
        Either,
        RESERVED,
    ),
    ("ONEOF_ADDED", ["message M { int32 a = 1; }", "message M { oneof o { int32 a = 1; } }"], Either, LABELS),
    ("ONEOF_REMOVED", ["message M { oneof o { int32 a = 1; } }", "message M { int32 a = 1; }"], Either, LABELS),
    (
        "ONEOF_FIELD_ADDED",
        ["message M { oneof o { int32 a = 1; } }", "message M { oneof o { int32 a = 1; int32 b = 2; } }"],
        Accepts,
        "",
    ),
    (
        "ONEOF_FIELD_REMOVED",
        ["message M { oneof o { int32 a = 1; int32 b = 2; } }", "message M { oneof o { int32 a = 1; } }"],
        Rejects,
        "",
    ),
    (
        "ONEOF_FIELD_MOVED_TO_TOP_LEVEL",
        ["message M { oneof o { int32 a = 1; int32 b = 2; } }", "message M { int32 a = 1; oneof o { int32 b = 2; } }"],
        Either,
        LABELS,
    ),
    (
        "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
        ["message M { int32 a = 1; int32 b = 2; }", "message M { oneof o { int32 a = 1; int32 b = 2; } }"],
        Either,
        NO_RULE,
    ),
    (
        "FIELD_MOVED_TO_EXISTING_ONEOF",
        ["message M { int32 a = 1; oneof o { int32 b = 2; } }", "message M { oneof o { int32 b = 2; int32 a = 1; } }"],
        Either,
        NO_RULE,
    ),
    (
        "FIELD_REMOVED_WITHOUT_RESERVED",
        ["message M { int32 a = 1; int32 b = 2; }", "message M { int32 b = 2; }"],
        Rejects,
        STRICTER,
    ),
    ("FIELD_NUMBER_CHANGED", ["message M { int32 a = 1; }", "message M { int32 a = 2; }"], Rejects, STRICTER),
    ("ENUM_VALUE_NUMBER_CHANGED", ["enum E { A = 0; B = 1; }", "enum E { A = 0; B = 2; }"], Rejects, STRICTER),
    (
        "RESERVED_NUMBER_USED",
        ["message M { reserved 1; int32 b = 2; }", "message M { int32 a = 1; int32 b = 2; }"],
        Rejects,
        STRICTER,
    ),
    (
        "RESERVED_NAME_USED",
        ["message M { reserved \"a\"; int32 b = 2; }", "message M { int32 a = 1; int32 b = 2; }"],
        Rejects,
        STRICTER,
    ),
    (
        "FIELD_JSON_NAME_CHANGED",
        ["message M { int32 a = 1; }", "message M { int32 a = 1 [json_name = \"b\"]; }"],
        Accepts,
        "Neither Confluent nor Apicurio checks this, so it is a warning.",
    ),
    ("FIELD_SCALAR_TYPE_CHANGED", ["message M { int32 a = 1; }", "message M { int64 a = 1; }"], Rejects, STRICTER),
    ("FIELD_LABEL_CHANGED", ["message M { int32 a = 1; }", "message M { repeated int32 a = 1; }"], Rejects, STRICTER),
    (
        "FIELD_PRESENCE_CHANGED",
        ["message M { int32 a = 1; }", "message M { optional int32 a = 1; }"],
        Rejects,
        STRICTER,
    ),
    (
        "FIELD_REQUIRED_CHANGED",
        [
            "syntax = \"proto2\"; message M { optional int32 a = 1; }",
            "syntax = \"proto2\"; message M { required int32 a = 1; }",
        ],
        Rejects,
        STRICTER,
    ),
    (
        "FIELD_DEFAULT_CHANGED",
        [
            "syntax = \"proto2\"; message M { optional int32 a = 1 [default = 1]; }",
            "syntax = \"proto2\"; message M { optional int32 a = 1 [default = 2]; }",
        ],
        Accepts,
        "Neither Confluent nor Apicurio checks this, so it is a warning.",
    ),
    (
        "FIELD_ENUM_CHANGED",
        [
            "message M { E a = 1; } enum E { A = 0; } enum F { B = 0; }",
            "message M { F a = 1; } enum E { A = 0; } enum F { B = 0; }",
        ],
        Rejects,
        STRICTER,
    ),
    (
        "ONEOF_FIELD_MOVED",
        [
            "message M { oneof o { int32 a = 1; int32 b = 2; } }",
            "message M { oneof o { int32 b = 2; } oneof p { int32 a = 1; } }",
        ],
        Accepts,
        "Neither Confluent nor Apicurio checks this, so it is a warning.",
    ),
    ("ENUM_VALUE_REMOVED_WITHOUT_RESERVED", ["enum E { A = 0; B = 1; }", "enum E { A = 0; }"], Rejects, STRICTER),
    ("ENUM_VALUE_RENAMED", ["enum E { A = 0; B = 1; }", "enum E { A = 0; C = 1; }"], Rejects, STRICTER),
    (
        "ENUM_DEFAULT_CHANGED",
        ["syntax = \"proto2\"; enum E { A = 0; B = 1; }", "syntax = \"proto2\"; enum E { B = 1; A = 0; }"],
        Accepts,
        "Neither Confluent nor Apicurio checks this, so it is a warning.",
    ),
    (
        "EXTENSION_RANGE_REMOVED",
        ["syntax = \"proto2\"; message M { extensions 100 to 199; }", "syntax = \"proto2\"; message M {}"],
        Accepts,
        "Neither Confluent nor Apicurio checks this, so it is a warning.",
    ),
    ("SERVICE_REMOVED", ["message M {} service S { rpc A(M) returns (M); }", "message M {}"], Rejects, STRICTER),
    (
        "RPC_REMOVED",
        [
            "message M {} service S { rpc A(M) returns (M); rpc B(M) returns (M); }",
            "message M {} service S { rpc A(M) returns (M); }",
        ],
        Rejects,
        STRICTER,
    ),
    (
        "RPC_SIGNATURE_CHANGED",
        [
            "message M {} message N {} service S { rpc A(M) returns (M); }",
            "message M {} message N {} service S { rpc A(N) returns (M); }",
        ],
        Either,
        STRICTER,
    ),
];
