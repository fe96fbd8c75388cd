//! Test cases for enumerations, combinations, conditions, drafts and references.

use super::Row;

pub(super) const ROWS: &[Row] = &[
    (
        "an enumeration grows",
        [r#"{"enum":[1,"a"]}"#, r#"{"enum":["a",1.0,null]}"#],
        &["ENUM_ARRAY_EXTENDED #/enum"],
        &["ENUM_ARRAY_NARROWED #/enum"],
    ),
    (
        "an enumeration changes",
        [r#"{"enum":[1,2]}"#, r#"{"enum":[1,3]}"#],
        &["ENUM_ARRAY_CHANGED #/enum"],
        &["ENUM_ARRAY_CHANGED #/enum"],
    ),
    (
        "a constant changes",
        [r#"{"const":1}"#, r#"{"const":2}"#],
        &["ENUM_ARRAY_CHANGED #/const"],
        &["ENUM_ARRAY_CHANGED #/const"],
    ),
    (
        "`type` next to `enum` is a second constraint",
        [r#"{"type":"string","enum":["a"]}"#, r#"{"type":"string"}"#],
        &["PRODUCT_TYPE_NARROWED #/"],
        &["TYPE_CHANGED #/"],
    ),
    (
        "an added alternative of a distinct type",
        [r#"{"type":"string"}"#, r#"{"oneOf":[{"type":"null"},{"type":"string"}]}"#],
        &["SUM_TYPE_EXTENDED #/"],
        &["TYPE_CHANGED #/"],
    ),
    (
        "overlapping alternatives",
        [r#"{"oneOf":[{"type":"integer"}]}"#, r#"{"oneOf":[{"type":"integer"},{"type":"number"}]}"#],
        &["SUM_TYPE_EXTENDED #/", "SUM_TYPE_MAY_OVERLAP #/"],
        &["SUM_TYPE_NARROWED #/"],
    ),
    (
        "alternatives with a discriminator",
        [
            r#"{"oneOf":[{"type":"object","properties":{"k":{"const":"a"}},"required":["k"]}]}"#,
            r#"{"oneOf":[{"type":"object","properties":{"k":{"const":"a"}},"required":["k"]},
                {"type":"object","properties":{"k":{"const":"b"}},"required":["k"]}]}"#,
        ],
        &["SUM_TYPE_EXTENDED #/"],
        &["SUM_TYPE_NARROWED #/"],
    ),
    (
        "types in a list are alternatives, in any order",
        [r#"{"type":["null","string"]}"#, r#"{"type":["string","null","integer"]}"#],
        &["SUM_TYPE_EXTENDED #/"],
        &["SUM_TYPE_NARROWED #/"],
    ),
    (
        "an added `allOf` subschema",
        [r#"{"allOf":[{"type":"string"}]}"#, r#"{"allOf":[{"enum":["a"]},{"type":"string"}]}"#],
        &["PRODUCT_TYPE_EXTENDED #/"],
        &["PRODUCT_TYPE_NARROWED #/"],
    ),
    (
        "`anyOf` accepts everything that `oneOf` accepts",
        [r#"{"oneOf":[{"type":"string"},{"type":"null"}]}"#, r#"{"anyOf":[{"type":"string"},{"type":"null"}]}"#],
        &["COMBINED_TYPE_EXTENDED #/"],
        &["COMBINED_TYPE_CHANGED #/"],
    ),
    (
        "an alternative has changed",
        [r#"{"anyOf":[{"type":"string"},{"type":"null"}]}"#, r#"{"anyOf":[{"type":"number"},{"type":"null"}]}"#],
        &["COMBINED_TYPE_SUBSCHEMAS_CHANGED #/"],
        &["COMBINED_TYPE_SUBSCHEMAS_CHANGED #/"],
    ),
    (
        "less is excluded",
        [r#"{"not":{"type":"number"}}"#, r#"{"not":{"type":"integer"}}"#],
        &["NOT_TYPE_NARROWED #/not"],
        &["NOT_TYPE_EXTENDED #/not"],
    ),
    (
        "a risky change inside `not`",
        [r#"{"not":{"type":"string","format":"date"}}"#, r#"{"not":{"type":"string"}}"#],
        &["NOT_TYPE_UNCERTAIN #/not"],
        &["NOT_TYPE_NARROWED #/not"],
    ),
    (
        "Confluent does not compare conditions",
        [r#"{"if":{"type":"string"},"then":{"maxLength":5}}"#, r#"{"if":{"type":"string"},"then":{"maxLength":3}}"#],
        &["CONDITION_CHANGED #/then"],
        &[],
    ),
    (
        "the draft changes",
        [
            r#"{"$schema":"http://json-schema.org/draft-07/schema#","type":"string"}"#,
            r#"{"$schema":"https://json-schema.org/draft/2020-12/schema","type":"string"}"#,
        ],
        &["SCHEMA_VERSION_CHANGED #/$schema"],
        &["SCHEMA_VERSION_CHANGED #/$schema"],
    ),
    (
        "moving a schema behind a reference changes nothing",
        [r##"{"$ref":"#/definitions/s","definitions":{"s":{"type":"string"}}}"##, r#"{"type":"string"}"#],
        &[],
        &[],
    ),
];
