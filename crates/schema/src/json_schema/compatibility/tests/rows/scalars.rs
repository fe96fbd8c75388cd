//! Test cases for annotations, types, strings and numbers.

use super::Row;

pub(super) const ROWS: &[Row] = &[
    (
        "annotations impose no constraint",
        [r#"{"$id":"a","title":"a","description":"a","default":1}"#, r#"{"$id":"b","title":"b","description":"b"}"#],
        &["ID_CHANGED #/", "TITLE_CHANGED #/", "DESCRIPTION_CHANGED #/", "DEFAULT_CHANGED #/"],
        &["ID_CHANGED #/", "TITLE_CHANGED #/", "DESCRIPTION_CHANGED #/", "DEFAULT_CHANGED #/"],
    ),
    ("everything is accepted by the empty schema", [r#"{"type":"object"}"#, "{}"], &[], &["TYPE_CHANGED #/"]),
    ("the schema `false` has no instances", ["false", r#"{"type":"object"}"#], &[], &["TYPE_CHANGED #/"]),
    (
        "a string is not a number",
        [r#"{"type":"string"}"#, r#"{"type":"number"}"#],
        &["TYPE_CHANGED #/"],
        &["TYPE_CHANGED #/"],
    ),
    (
        "an integer is a number",
        [r#"{"type":"integer"}"#, r#"{"type":"number"}"#],
        &["TYPE_EXTENDED #/"],
        &["TYPE_NARROWED #/"],
    ),
    (
        "without `type`, `maxLength` constrains only strings",
        [r#"{"maxLength":5}"#, r#"{"type":"string","maxLength":5}"#],
        &["TYPE_ADDED #/type"],
        &[],
    ),
    (
        "a lower maximum length rejects long strings",
        [r#"{"type":"string","maxLength":5}"#, r#"{"type":"string","maxLength":8}"#],
        &["MAX_LENGTH_INCREASED #/maxLength"],
        &["MAX_LENGTH_DECREASED #/maxLength"],
    ),
    (
        "an added bound rejects values beyond it",
        [r#"{"type":"string","minLength":2}"#, r#"{"type":"string"}"#],
        &["MIN_LENGTH_REMOVED #/minLength"],
        &["MIN_LENGTH_ADDED #/minLength"],
    ),
    (
        "whether one expression includes another is not decided",
        [r#"{"type":"string","pattern":"a"}"#, r#"{"type":"string","pattern":"b"}"#],
        &["PATTERN_CHANGED #/pattern"],
        &["PATTERN_CHANGED #/pattern"],
    ),
    (
        "an added pattern rejects strings",
        [r#"{"type":"string","pattern":"a"}"#, r#"{"type":"string"}"#],
        &["PATTERN_REMOVED #/pattern"],
        &["PATTERN_ADDED #/pattern"],
    ),
    (
        "Confluent does not compare formats",
        [r#"{"type":"string","format":"date"}"#, r#"{"type":"string"}"#],
        &["FORMAT_REMOVED #/format"],
        &["FORMAT_ADDED #/format"],
    ),
    (
        "Confluent does not compare changed formats or encodings",
        [
            r#"{"type":"string","format":"date","contentEncoding":"base64"}"#,
            r#"{"type":"string","format":"time","contentEncoding":"base32"}"#,
        ],
        &["FORMAT_CHANGED #/format", "CONTENT_CHANGED #/contentEncoding"],
        &["FORMAT_CHANGED #/format", "CONTENT_CHANGED #/contentEncoding"],
    ),
    (
        "a logical type is added",
        [r#"{"type":"string"}"#, r#"{"type":"string","x-topology-type":"uuid"}"#],
        &["LOGICAL_TYPE_ADDED #/x-topology-type"],
        &[],
    ),
    (
        "an integer gets another unit",
        [
            r#"{"type":"integer","x-topology-type":"time-millis"}"#,
            r#"{"type":"integer","x-topology-type":"time-micros"}"#,
        ],
        &["LOGICAL_TYPE_CHANGED #/x-topology-type"],
        &["LOGICAL_TYPE_CHANGED #/x-topology-type"],
    ),
    (
        "numbers are compared as decimals: 1e1 is 10",
        [r#"{"type":"number","maximum":1e1,"minimum":0}"#, r#"{"type":"number","maximum":10,"minimum":-0.5}"#],
        &["MINIMUM_DECREASED #/minimum"],
        &["MINIMUM_INCREASED #/minimum"],
    ),
    (
        "Confluent's registry answers 500 where only `exclusiveMaximum` is set and decreases",
        [r#"{"type":"number","exclusiveMaximum":5}"#, r#"{"type":"number","exclusiveMaximum":9}"#],
        &["EXCLUSIVE_MAXIMUM_INCREASED #/exclusiveMaximum"],
        &["EXCLUSIVE_MAXIMUM_DECREASED #/exclusiveMaximum"],
    ),
    (
        "an exclusive minimum is a different keyword",
        [r#"{"type":"number","exclusiveMinimum":5}"#, r#"{"type":"number","minimum":5}"#],
        &["MINIMUM_ADDED #/minimum", "EXCLUSIVE_MINIMUM_REMOVED #/exclusiveMinimum"],
        &["MINIMUM_REMOVED #/minimum", "EXCLUSIVE_MINIMUM_ADDED #/exclusiveMinimum"],
    ),
    (
        "an exclusive maximum is a different keyword",
        [r#"{"type":"number","exclusiveMaximum":5}"#, r#"{"type":"number","maximum":5}"#],
        &["MAXIMUM_ADDED #/maximum", "EXCLUSIVE_MAXIMUM_REMOVED #/exclusiveMaximum"],
        &["MAXIMUM_REMOVED #/maximum", "EXCLUSIVE_MAXIMUM_ADDED #/exclusiveMaximum"],
    ),
    (
        "in draft 4, `exclusiveMaximum` is a flag, which Confluent does not compare",
        [
            r#"{"$schema":"http://json-schema.org/draft-04/schema#","type":"number","maximum":5,"exclusiveMaximum":true}"#,
            r#"{"$schema":"http://json-schema.org/draft-04/schema#","type":"number","maximum":5}"#,
        ],
        &[],
        &["BOUND_BECAME_EXCLUSIVE #/exclusiveMaximum"],
    ),
    (
        "a flag is not reported if the bound also changes",
        [
            r#"{"$schema":"http://json-schema.org/draft-04/schema#","type":"number","minimum":5,"exclusiveMinimum":true}"#,
            r#"{"$schema":"http://json-schema.org/draft-04/schema#","type":"number","minimum":6}"#,
        ],
        &["MINIMUM_INCREASED #/minimum"],
        &["MINIMUM_DECREASED #/minimum"],
    ),
    (
        "multiples of ten are multiples of five",
        [r#"{"type":"number","multipleOf":10}"#, r#"{"type":"number","multipleOf":5}"#],
        &["MULTIPLE_OF_REDUCED #/multipleOf"],
        &["MULTIPLE_OF_EXPANDED #/multipleOf"],
    ),
    (
        "neither 0.3 nor 0.2 is a multiple of the other",
        [r#"{"type":"number","multipleOf":0.3}"#, r#"{"type":"number","multipleOf":0.2}"#],
        &["MULTIPLE_OF_CHANGED #/multipleOf"],
        &["MULTIPLE_OF_CHANGED #/multipleOf"],
    ),
    (
        "without `multipleOf`, any number is allowed",
        [r#"{"type":"number","multipleOf":10}"#, r#"{"type":"number"}"#],
        &["MULTIPLE_OF_REMOVED #/multipleOf"],
        &["MULTIPLE_OF_ADDED #/multipleOf"],
    ),
];
