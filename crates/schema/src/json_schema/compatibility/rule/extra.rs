//! Additional rules for changes that Confluent's registry does not compare, and so never reports.

rules! {
    COMPARISON_TOO_COMPLEX Breaking [
        "The schemas are too complex to be compared.",
        "The comparison stopped at its limit, so it is unknown whether the reader accepts the writer's data. An unknown result is treated as incompatible.",
        "Give large alternatives a name and use it once, nest less deeply, or split the schema.",
    ]
    REFERENCE_NOT_RESOLVED Risky [
        "A `$ref` is unresolved or circular.",
        "Its target is unknown and has not been compared.",
        "Register the target schema and add it to the references. Make a reference cycle end in a concrete schema.",
    ]
    SCHEMA_VERSION_CHANGED Risky [
        "The two schemas use different drafts of JSON Schema.",
        "The same keyword can mean different things: keywords beside `$ref` apply only since 2019-09, `items` and `exclusiveMaximum` have changed their meaning, and validators check `format` only in some drafts.",
        "Change the draft in a separate schema version with no other changes, and validate recent data against it.",
    ]
    TYPE_ADDED Risky [
        "The reader names a `type` and the writer only implied it by its keywords.",
        "Keywords such as `properties` or `maxLength` concern values of their own type only: without `type`, the writer accepts values of every other type as well. Confluent does not see the difference.",
        "Add `type` in the first version. If all data is of this type, nothing breaks.",
        "Keep `type`: without it, the schema accepts values of every other type as well.",
    ]
    REQUIRED_UNDECLARED_PROPERTY_ADDED Risky [
        "A required property is not declared in one or both schemas.",
        "Confluent looks at declared properties only. Data without the property is rejected.",
        "Take the name out of `required`.",
        "Keep the name in `required`.",
    ]
    PROPERTY_ADDED_BESIDE_PATTERNS Risky [
        "A property is added that no pattern of the writer matches, and the writer allows additional properties.",
        "The writer's data may hold a property of this name with a value of any type. Confluent does not treat a schema with `patternProperties` as open.",
        "Declare `\"additionalProperties\": false` beside `patternProperties`, or give the property the schema `true`.",
        "Keep the property with its schema.",
    ]
    PATTERN_PROPERTY_ADDED Risky [
        "The reader checks properties whose names match a pattern, and the writer has no such pattern.",
        "Confluent does not compare `patternProperties`. The writer's properties with such names were never validated against this schema.",
        "Remove the pattern, or make it match new names only.",
        "Keep the pattern with its schema.",
    ]
    PATTERN_PROPERTY_CHANGED Risky [
        "The schema for properties whose names match a pattern does not accept every previously accepted value.",
        "Confluent does not compare what is inside `patternProperties`. Properties with such names may be rejected.",
        "Make the pattern's schema accept every previously accepted value.",
        "Make the pattern's schema accept no more than before.",
    ]
    PATTERN_PROPERTY_REMOVED Risky [
        "A pattern is removed, and the reader rejects properties that it allowed.",
        "Confluent does not compare `patternProperties`. Properties with such names are undeclared for the reader, which forbids or checks those.",
        "Keep the pattern, or let `additionalProperties` accept what it allowed.",
        "Leave the pattern out until every reader has the new schema.",
    ]
    PROPERTY_NAMES_NARROWED Risky [
        "`propertyNames` does not accept all names that were accepted.",
        "Confluent does not compare `propertyNames`. Objects with such names are rejected.",
        "Accept all names that were accepted.",
        "Keep `propertyNames`, or exclude more names than before.",
    ]
    UNEVALUATED_NOT_COMPARED Risky [
        "What counts as unevaluated depends on schemas that are combined here.",
        "`unevaluatedProperties` and `unevaluatedItems` depend on `$ref`, `allOf`, `anyOf`, `oneOf` and `if`, which Confluent compares one by one. A property that none of them declares any more is rejected.",
        "Check by hand that every property and item that was allowed is still declared by some of the combined schemas.",
    ]
    FORMAT_ADDED Risky [
        "The reader has a `format` and the writer has none.",
        "Confluent does not compare `format`. Validators that check it reject strings that the writer could write.",
        "Remove `format`, or make sure that readers treat it as an annotation.",
        "Keep `format`, or make sure that readers treat it as an annotation.",
    ]
    FORMAT_CHANGED Risky [
        "The `format` has changed.",
        "Confluent does not compare `format`. Validators that check it reject strings of the writer's format.",
        "Keep the old format.",
    ]
    FORMAT_REMOVED Safe [
        "The `format` is removed.",
        "Every string that was accepted still is.",
        "Nothing needs to be done for readers of old data.",
    ]
    CONTENT_CHANGED Risky [
        "`contentEncoding` or `contentMediaType` has changed.",
        "Confluent does not compare them. Readers decode the string in another way, and some validators reject it.",
        "Keep them, or add a new property for the new encoding.",
    ]
    LOGICAL_TYPE_ADDED Risky [
        "The reader has an `x-topology-type` and the writer has none.",
        "Confluent does not compare it. Generated code cannot read a value that is not of that type.",
        "Make sure that all existing values are of that type, or add a new property for it.",
        "Keep `x-topology-type` until every reader has the new schema.",
    ]
    LOGICAL_TYPE_CHANGED Risky [
        "`x-topology-type` or `x-topology-scale` has changed.",
        "Confluent does not compare them. Generated code reads an integer in the wrong unit, and cannot read a string with more digits than its type.",
        "Keep the type and the scale, or add a new property for the new ones.",
    ]
    BOUND_BECAME_EXCLUSIVE Risky [
        "A flag makes an inclusive bound exclusive.",
        "In draft 4, `exclusiveMaximum: true` rejects the `maximum` itself, which was allowed. Confluent compares the bounds and not the flags.",
        "Remove the flag, or make sure that the bound itself is not in the data.",
        "Keep the flag until every reader has the new schema.",
    ]
    CONDITION_CHANGED Risky [
        "`if`, `then` or `else` has changed and may be stricter.",
        "Confluent does not compare conditions. Data that satisfies the writer's conditions may not satisfy the reader's.",
        "Change conditions only so that `if` stays and `then` and `else` accept no less.",
        "Change conditions only so that `if` stays and `then` and `else` accept no more.",
    ]
    CONTAINS_CHANGED Risky [
        "`contains` may be stricter.",
        "Confluent does not compare `contains`. Arrays without a matching item are rejected, and with `maxContains` those with too many.",
        "Make `contains` accept every previously accepted value.",
        "Keep `contains`, and make it accept no more than before.",
    ]
    ITEMS_BECAME_TUPLE Risky [
        "The reader declares positions, and the writer has `additionalItems` without positions.",
        "`additionalItems` has no effect unless `items` is a list, so the writer allows any item. Confluent treats it as a constraint.",
        "Give `items` a list in both versions, or remove `additionalItems`.",
        "Keep the list of `items`.",
    ]
    SUM_TYPE_MAY_OVERLAP Risky [
        "A value may match more than one schema of `oneOf`.",
        "`oneOf` accepts a value that matches exactly one of its schemas. The reader's alternatives are not of different types and have no property that tells them apart, so a value of one alternative may match another as well and be rejected. Confluent does not look at this.",
        "Use `anyOf`, or give each alternative a required property with a `const` of its own.",
        "Leave out values that more than one schema of the old `oneOf` accepts.",
    ]
    NOT_TYPE_UNCERTAIN Risky [
        "What `not` excludes could not be compared completely.",
        "Inside `not` there is a difference that Confluent does not compare. Values that the writer allows may be excluded.",
        "Keep the schema under `not`, or exclude no more than before.",
        "Keep the schema under `not`, or exclude no less than before.",
    ]
}
