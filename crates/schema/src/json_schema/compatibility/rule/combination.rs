//! Rules for `enum`, `allOf`, `anyOf`, `oneOf` and `not`.

rules! {
    ENUM_ARRAY_EXTENDED Safe [
        "The reader accepts more enum values.",
        "Every value of the writer is among them.",
        "Roll out the consumers before the producers: an old reader rejects the new values.",
    ]
    ENUM_ARRAY_NARROWED Breaking [
        "The reader accepts fewer enum values.",
        "Data may hold the values that the reader lacks; each such record is rejected.",
        "Keep the old values in the list and stop writing them.",
        "Leave the new values out until every reader has the new schema.",
    ]
    ENUM_ARRAY_CHANGED Breaking [
        "The reader lacks some of the writer's enum values and adds others.",
        "Data may hold the values that the reader lacks; each such record is rejected.",
        "Add the new values and keep the old ones.",
        "Leave the new values out until every reader has the new schema.",
    ]
    COMBINED_TYPE_EXTENDED Safe [
        "The schemas are combined with a different keyword that is at least as permissive.",
        "All previously valid values stay valid.",
        "Nothing needs to be done for readers of old data.",
    ]
    COMBINED_TYPE_CHANGED Breaking [
        "The schemas are combined with a different keyword (`allOf`, `anyOf`, `oneOf`).",
        "A value that matches some of the schemas may have to match all of them, or exactly one.",
        "Keep the combination. A change from `oneOf` or `allOf` to `anyOf` is allowed.",
        "Keep the combination. A change from `anyOf` to `oneOf` or `allOf` is allowed.",
    ]
    PRODUCT_TYPE_EXTENDED Breaking [
        "Values must match more schemas at once.",
        "The writer does not have to match all of them.",
        "Remove the added schema, or make it optional through `anyOf`.",
        "Keep all of the schemas that values had to match.",
    ]
    PRODUCT_TYPE_NARROWED Safe [
        "Values must match fewer schemas at once.",
        "All previously valid values stay valid.",
        "Nothing needs to be done for readers of old data.",
    ]
    SUM_TYPE_EXTENDED Safe [
        "There are more alternatives.",
        "The alternatives of the writer are among them.",
        "Roll out the consumers before the producers: an old reader rejects the new alternatives.",
    ]
    SUM_TYPE_NARROWED Breaking [
        "There are fewer alternatives.",
        "Data may match only the alternatives that the reader lacks.",
        "Keep the old alternatives and stop writing them.",
        "Leave the new alternatives out until every reader has the new schema.",
    ]
    COMBINED_TYPE_SUBSCHEMAS_CHANGED Breaking [
        "A subschema of the combination has no compatible counterpart.",
        "Each subschema on one side needs its own counterpart on the other side that accepts all of its values. Values of a subschema without a counterpart are rejected.",
        "Change the schemas of the combination one by one and only in compatible ways; add a new alternative instead of changing one.",
        "Change the schemas of the combination one by one, and only so that they accept no more than before.",
    ]
    NOT_TYPE_EXTENDED Breaking [
        "More is excluded by `not`.",
        "Values that the writer allows are excluded.",
        "Exclude no more than before.",
        "Exclude no less than before.",
    ]
    NOT_TYPE_NARROWED Safe [
        "Less is excluded by `not`.",
        "All previously valid values stay valid.",
        "Nothing needs to be done for readers of old data.",
    ]
}
