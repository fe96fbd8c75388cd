//! Rules for arrays, including tuple positions that only one schema declares.

rules! {
    UNIQUE_ITEMS_ADDED Breaking [
        "The reader requires unique items, and the writer does not.",
        "Data may repeat an item.",
        "Remove `uniqueItems`, or remove duplicates in the application.",
        "Keep `uniqueItems`: readers of the old schema reject repeated items.",
    ]
    UNIQUE_ITEMS_REMOVED Safe [
        "Items need not be unique any more.",
        "Everything that was valid stays valid.",
        "Nothing needs to be done for readers of old data.",
    ]
    ADDITIONAL_ITEMS_ADDED Safe [
        "The reader's `additionalItems` allows items that the writer's forbids.",
        "Shorter arrays are accepted as before.",
        "Nothing needs to be done for readers of old data.",
    ]
    ADDITIONAL_ITEMS_REMOVED Breaking [
        "The reader's `additionalItems` forbids items that the writer allows.",
        "The writer may have sent longer arrays; they are rejected.",
        "Keep allowing additional items.",
        "Keep forbidding additional items until every reader has the new schema.",
    ]
    ADDITIONAL_ITEMS_EXTENDED Safe [
        "`additionalItems` no longer checks additional items.",
        "Everything that was valid stays valid.",
        "Nothing needs to be done for readers of old data.",
    ]
    ADDITIONAL_ITEMS_NARROWED Breaking [
        "`additionalItems` checks additional items that the writer left unchecked.",
        "Additional items may be anything; those that do not match are rejected.",
        "Leave additional items unchecked.",
        "Keep the schema of additional items.",
    ]
    UNEVALUATED_ITEMS_ADDED Safe [
        "The reader's `unevaluatedItems` allows items that the writer's forbids.",
        "Shorter arrays are accepted as before.",
        "Nothing needs to be done for readers of old data.",
    ]
    UNEVALUATED_ITEMS_REMOVED Breaking [
        "The reader's `unevaluatedItems` forbids items that the writer allows.",
        "The writer may have sent longer arrays; they are rejected.",
        "Keep allowing additional items.",
        "Keep forbidding additional items until every reader has the new schema.",
    ]
    UNEVALUATED_ITEMS_EXTENDED Safe [
        "`unevaluatedItems` no longer checks additional items.",
        "Everything that was valid stays valid.",
        "Nothing needs to be done for readers of old data.",
    ]
    UNEVALUATED_ITEMS_NARROWED Breaking [
        "`unevaluatedItems` checks additional items that the writer left unchecked.",
        "Additional items may be anything; those that do not match are rejected.",
        "Leave additional items unchecked.",
        "Keep the schema of additional items.",
    ]
    ITEM_ADDED_TO_OPEN_CONTENT_MODEL Breaking [
        "A position is declared where the writer allowed any item.",
        "Longer arrays may hold anything at this position.",
        "Forbid additional items from the first version on, or leave the position unchecked.",
        "Keep the position with its schema.",
    ]
    ITEM_WITH_EMPTY_SCHEMA_ADDED_TO_OPEN_CONTENT_MODEL Safe [
        "A position that accepts everything is declared.",
        "Whatever old data holds there is accepted.",
        "Nothing needs to be done for readers of old data.",
    ]
    ITEM_ADDED_TO_CLOSED_CONTENT_MODEL Safe [
        "A position is declared where the writer allowed no item.",
        "Old arrays are shorter.",
        "Nothing needs to be done for readers of old data.",
    ]
    ITEM_REMOVED_FROM_OPEN_CONTENT_MODEL Safe [
        "A position is no longer declared, and the reader allows additional items.",
        "The item is accepted unchecked.",
        "Nothing needs to be done for readers of old data.",
    ]
    ITEM_WITH_FALSE_REMOVED_FROM_CLOSED_CONTENT_MODEL Safe [
        "A position that had to be empty is no longer declared.",
        "It was forbidden by its own schema and is forbidden now as an additional item.",
        "Nothing needs to be done.",
    ]
    ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL Breaking [
        "A position is no longer declared, and the reader forbids additional items.",
        "Arrays that have an item there are rejected.",
        "Keep the position, or allow additional items.",
        "Leave the position out until every reader has the new schema.",
    ]
    ITEM_REMOVED_IS_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL Safe [
        "A position is no longer declared, and the reader's schema for additional items accepts its values.",
        "The item is accepted.",
        "Nothing needs to be done for readers of old data.",
    ]
    ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL Breaking [
        "A position is no longer declared, and the reader's schema for additional items rejects some of its values.",
        "Arrays that have an item there may be rejected.",
        "Keep the position, or accept its values as additional items.",
        "Leave the position out until every reader has the new schema, or give it the schema that additional items had.",
    ]
    ITEM_ADDED_IS_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL Safe [
        "A position is declared that accepts everything that the writer allows as an additional item.",
        "The item is accepted.",
        "Nothing needs to be done for readers of old data.",
    ]
    ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL Breaking [
        "A position is declared that rejects some values that the writer allows as additional items.",
        "Longer arrays may hold such an item at this position.",
        "Accept every previously allowed value at this position.",
        "Keep the position with its schema.",
    ]
}
