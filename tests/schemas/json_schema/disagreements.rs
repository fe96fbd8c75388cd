//! The known disagreements with Apicurio about JSON Schema, by rule, with which side is right and why.
//!
//! Apicurio and Confluent started from the same rules. Apicurio compares more keywords, treats every change of schema
//! kind as a type change, and has not adopted Confluent's later changes.

/// Rules that are not breaking, but for which Apicurio rejects the pair.
pub(crate) const REJECTED: &[(&str, &str)] = &[
    ("SUM_TYPE_EXTENDED", "Confluent is right: adding alternatives only accepts more instances."),
    ("PRODUCT_TYPE_NARROWED", "Confluent is right: removing a subschema of `allOf` only accepts more instances."),
    (
        "TYPE_EXTENDED",
        "Confluent is right: an integer is a number. Apicurio allows no change under `additionalProperties`.",
    ),
    ("EXCLUSIVE_MINIMUM_REMOVED", "Confluent is right. Apicurio allows no change under `additionalItems`."),
    (
        "PROPERTY_WITH_EMPTY_SCHEMA_ADDED_TO_OPEN_CONTENT_MODEL",
        "Confluent is right: the empty schema has no constraints.",
    ),
    ("ITEM_WITH_EMPTY_SCHEMA_ADDED_TO_OPEN_CONTENT_MODEL", "Confluent is right: the empty schema has no constraints."),
    (
        "PROPERTY_WITH_FALSE_REMOVED_FROM_CLOSED_CONTENT_MODEL",
        "Confluent is right: the property was not allowed before either.",
    ),
    (
        "ITEM_WITH_FALSE_REMOVED_FROM_CLOSED_CONTENT_MODEL",
        "Confluent is right: the item was not allowed before either.",
    ),
    ("ENUM_ARRAY_EXTENDED", "Confluent is right: 1 and 1.0 are one number."),
    ("CONDITION_CHANGED", "Apicurio is right: Confluent does not compare `if`, so this is a warning."),
    ("CONTAINS_CHANGED", "Apicurio is right: Confluent does not compare `contains`, so this is a warning."),
    ("PATTERN_PROPERTY_ADDED", "Apicurio is right: Confluent does not compare patterns, so this is a warning."),
    (
        "PATTERN_PROPERTY_CHANGED",
        "Apicurio is right: Confluent does not compare the schemas of patterns, so this is a warning.",
    ),
    ("PROPERTY_NAMES_NARROWED", "Apicurio is right: Confluent does not compare `propertyNames`, so this is a warning."),
    (
        "BOUND_BECAME_EXCLUSIVE",
        "Apicurio is right: Confluent does not compare the flags of draft 4, so this is a warning.",
    ),
    ("FORMAT_ADDED", "Apicurio is right: Confluent does not compare formats, so this is a warning."),
    ("FORMAT_CHANGED", "Apicurio is right: Confluent does not compare formats, so this is a warning."),
    ("NOT_TYPE_UNCERTAIN", "Apicurio may be right, so this is a warning."),
    ("SUM_TYPE_MAY_OVERLAP", "Apicurio may be right, so this is a warning."),
    ("REFERENCE_NOT_RESOLVED", "Neither can resolve the reference, so this is a warning."),
    ("PROPERTY_ADDED_BESIDE_PATTERNS", "Apicurio may be right, so this is a warning."),
    (
        "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_UNOPEN_CONTENT_MODEL",
        "Apicurio is right: validators do not fill in defaults. Confluent assumes that they do, so this is a warning.",
    ),
    (
        "REQUIRED_ATTRIBUTE_WITH_DEFAULT_ADDED",
        "Apicurio is right: validators do not fill in defaults. Confluent assumes that they do, so this is a warning.",
    ),
    (
        "REQUIRED_UNDECLARED_PROPERTY_ADDED",
        "Apicurio is right: Confluent ignores names in `required` that are not declared, so this is a warning.",
    ),
];

/// Rules that are breaking for Confluent, but for which Apicurio accepts the pair.
pub(crate) const ACCEPTED: &[(&str, &str)] = &[
    (
        "COMBINED_TYPE_SUBSCHEMAS_CHANGED",
        "Apicurio is right where the old alternatives fit into one new alternative: Confluent needs a counterpart for each.",
    ),
    ("SUM_TYPE_NARROWED", "Apicurio is right where one of the new alternatives accepts all of the old ones."),
    (
        "PRODUCT_TYPE_EXTENDED",
        "Apicurio is right: Confluent counts a duplicate subschema once, and then finds an added one.",
    ),
    (
        "NOT_TYPE_EXTENDED",
        "Apicurio is right: `const` is narrower than an `enum` with it, which Confluent does not see.",
    ),
    ("TYPE_CHANGED", "Confluent is right: the schema `false` accepts none of the written data."),
    ("MINIMUM_ADDED", "Apicurio is right: an exclusive bound implies the same inclusive one."),
    ("MAXIMUM_ADDED", "Apicurio is right: an exclusive bound implies the same inclusive one."),
    (
        "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL",
        "Apicurio is right: without `items`, `additionalItems` has no effect. Confluent treats the array as closed.",
    ),
];

/// Pairs that Apicurio cannot check: a fragment of its error, and the reason.
pub(crate) const FAILED: &[(&str, &str)] = &[
    ("Value out of sequence", "Apicurio cannot print a boolean schema in a list of alternatives."),
    ("could not determine version", "Apicurio expects the scheme `http` in the URIs of the later drafts."),
];
