//! The Protobuf compatibility rules: Confluent's, and additional ones for changes that its registry does not check.

use crate::Format;
use crate::compatibility::{Effect, Rule};

macro_rules! rules {
    ($($kind:ident $name:literal $effect:ident: $($text:literal),*;)*) => {
        /// Identifies a rule by its index in [`RULES`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum Kind {
            $($kind),*
        }

        /// Every rule, in the order in which they are documented.
        pub const RULES: &[Rule] = &[
            $(Rule::new($name, Format::Protobuf, Effect::$effect, &[$($text),*])),*
        ];
    };
}

impl Kind {
    pub(super) fn rule(self) -> &'static Rule {
        &RULES[self as usize]
    }
}

rules! {
    PackageChanged "PACKAGE_CHANGED" Breaking:
        "The package has changed.",
        "The full name of every message changes: generated code moves, and `Any` values and descriptors refer to \
         types that no longer exist.",
        "Keep the package, and use another subject for a new one.";
    MessageAdded "MESSAGE_ADDED" Safe:
        "The reader has a message that the writer does not have.",
        "Data never holds a message that its writer did not know.",
        "Nothing needs to be done.";
    MessageRemoved "MESSAGE_REMOVED" Breaking:
        "The writer has a message that the reader does not have.",
        "A record can be of any message type in the file, and the reader has no type for records written as this one.",
        "Keep the message, marked `deprecated` if necessary.",
        "Leave the message out until every reader has the new schema, or give it a subject of its own.";
    MessageMoved "MESSAGE_MOVED" Safe:
        "The index of a message has changed.",
        "A record identifies its message by its index in the writer's schema, so old data is still read correctly. \
         Tools that assume the same index in all versions misread it.",
        "Add messages at the end of the file.";
    EnumAdded "ENUM_ADDED" Safe:
        "The reader has an enum that the writer does not have.",
        "Only the numbers of enum values are encoded.",
        "Nothing needs to be done.";
    EnumRemoved "ENUM_REMOVED" Safe:
        "The writer has an enum that the reader does not have.",
        "Only the numbers of enum values are encoded.",
        "Nothing needs to be done, if no field used it.";
    EnumConstAdded "ENUM_CONST_ADDED" Safe:
        "The reader knows an enum value that the writer does not know.",
        "Data of that writer cannot hold it.",
        "Nothing needs to be done.";
    EnumConstChanged "ENUM_CONST_CHANGED" Safe:
        "An enum value is renamed and keeps its number.",
        "The binary format encodes only the number. The JSON and text formats use the name.",
        "Keep the name where data is also exchanged as JSON, or add the other name with `allow_alias`.";
    EnumConstRemoved "ENUM_CONST_REMOVED" Safe:
        "The writer knows an enum value that the reader does not know.",
        "Readers with open enums keep the number; others treat the field as absent.",
        "Keep the value as long as data may hold it.";
    FieldAdded "FIELD_ADDED" Safe:
        "The reader has a field that the writer does not have.",
        "In data of that writer it reads as its default.",
        "Nothing needs to be done.";
    FieldRemoved "FIELD_REMOVED" Safe:
        "The writer has a field that the reader does not have.",
        "Readers skip unknown fields.",
        "Reserve the number and the name, so that they cannot be reused.";
    FieldNameChanged "FIELD_NAME_CHANGED" Safe:
        "A field is renamed and keeps its number.",
        "The binary format encodes only the number.",
        "See FIELD_JSON_NAME_CHANGED, if the data is also exchanged as JSON.";
    FieldKindChanged "FIELD_KIND_CHANGED" Breaking:
        "A field is a scalar on one side and a message or a map on the other.",
        "The encodings differ: the reader fails, or misinterprets the bytes.",
        "Keep the type, or add a field with a new number and reserve the old one once no producer writes it.";
    FieldScalarKindChanged "FIELD_SCALAR_KIND_CHANGED" Breaking:
        "A field has changed to a scalar type with a different encoding.",
        "The reader misinterprets the bytes: it fails, or silently reads a wrong value.",
        "Keep the type, or add a field with a new number and reserve the old one once no producer writes it.";
    FieldNamedTypeChanged "FIELD_NAMED_TYPE_CHANGED" Breaking:
        "A field has a message type with a different name.",
        "Confluent Schema Registry treats messages with different names as different types, whatever their fields.",
        "Keep the message's name, or add a field with a new number.";
    FieldStringOrBytesLabelChanged "FIELD_STRING_OR_BYTES_LABEL_CHANGED" Safe:
        "A field of strings or bytes is repeated on one side only.",
        "A reader of a singular field keeps the last element; a reader of a repeated field sees one element.",
        "Nothing needs to be done if losing the other elements is intended.";
    FieldNumericLabelChanged "FIELD_NUMERIC_LABEL_CHANGED" Breaking:
        "A field of numbers is repeated on one side only.",
        "Repeated numbers are packed into one block of bytes: a reader of a single number cannot be relied on to read it.",
        "Keep the label, or add a field with a new number.";
    RequiredFieldAdded "REQUIRED_FIELD_ADDED" Breaking:
        "The reader requires a field that the writer does not have.",
        "The reader rejects all data from that writer.",
        "Make the field `optional`.",
        "Keep the field: readers of the old schema reject data without it.";
    RequiredFieldRemoved "REQUIRED_FIELD_REMOVED" Breaking:
        "The writer has a required field that the reader does not have.",
        "Data written with the reader's schema is rejected by every consumer that still requires the field.",
        "Make the field `optional` first, and remove it once no consumer requires it.",
        "Make the field `optional`.";
    OneofAdded "ONEOF_ADDED" Safe:
        "The reader has a oneof that the writer does not have.",
        "A oneof is not encoded: its members are encoded as ordinary fields.",
        "Nothing needs to be done.";
    OneofRemoved "ONEOF_REMOVED" Safe:
        "The writer has a oneof that the reader does not have.",
        "Its members become ordinary fields, or are skipped.",
        "Nothing needs to be done.";
    OneofFieldAdded "ONEOF_FIELD_ADDED" Safe:
        "The reader knows a member of a oneof that the writer does not have.",
        "Data of that writer never holds it.",
        "Nothing needs to be done.";
    OneofFieldRemoved "ONEOF_FIELD_REMOVED" Breaking:
        "The writer knows a member of a oneof that the reader does not have.",
        "When that member is set, the reader sees an empty oneof, and cannot distinguish it from an unset one.",
        "Keep the member, marked `deprecated` if necessary.",
        "Leave the member out until every reader has the new schema, or add the field outside of the oneof.";
    OneofFieldMovedToTopLevel "ONEOF_FIELD_MOVED_TO_TOP_LEVEL" Safe:
        "A member of a oneof is an ordinary field for the reader.",
        "The encoding is the same, but writers can now set the field together with the other members.",
        "Nothing needs to be done for reading.";
    MultipleFieldsMovedToOneof "MULTIPLE_FIELDS_MOVED_TO_ONEOF" Breaking:
        "Several fields of the writer are one oneof for the reader.",
        "Where the data holds more than one of them, the reader keeps the last and loses the others.",
        "Move at most one field into a new oneof.",
        "Keep the oneof, or leave at most one of its fields outside.";
    FieldMovedToExistingOneof "FIELD_MOVED_TO_EXISTING_ONEOF" Breaking:
        "A field of the writer is moved into an existing oneof in the reader's schema.",
        "Where the data holds the field and another member, the reader keeps the last and loses the other.",
        "Keep the field outside, or add a new member with a new number.",
        "Keep the field in the oneof, or add a new field with a new number.";

    FieldRemovedWithoutReserved "FIELD_REMOVED_WITHOUT_RESERVED" Risky:
        "A field is removed, and its number or name can be reused.",
        "A later field that reuses the number silently misreads old data.",
        "Add `reserved` statements for the number and the name.";
    FieldNumberChanged "FIELD_NUMBER_CHANGED" Risky:
        "A field keeps its name and has another number.",
        "Only the number is encoded, so the field silently loses its value, or gets the value of another field.",
        "Keep the number, and give a new field a name and a number that were never used.";
    EnumValueNumberChanged "ENUM_VALUE_NUMBER_CHANGED" Risky:
        "An enum value keeps its name and has another number.",
        "Only the number is encoded, so the value is silently read as another one, or as an unknown one.",
        "Keep the number, and give a new value a name and a number that were never used.";
    ReservedNumberUsed "RESERVED_NUMBER_USED" Risky:
        "A number that was reserved is a field, or is not reserved any more.",
        "It was reserved because existing data uses it for something else.",
        "Give the field a number that was never used, and keep the reservation.";
    ReservedNameUsed "RESERVED_NAME_USED" Risky:
        "A name that was reserved is a field or a value, or is not reserved any more.",
        "It was reserved because existing JSON and code use it for something else.",
        "Choose another name, and keep the reservation.";
    FieldJsonNameChanged "FIELD_JSON_NAME_CHANGED" Risky:
        "The JSON name of a field has changed.",
        "JSON readers ignore or reject the other name, and generated code changes.",
        "Keep the old name with `[json_name = ..]`, or rename everywhere at once.";
    FieldScalarTypeChanged "FIELD_SCALAR_TYPE_CHANGED" Risky:
        "A field has changed to a scalar type with the same encoding.",
        "The bytes can be read, but values outside the range of the reader's type are truncated or rejected. The \
         change is safe if the reader's type can represent all values.",
        "Add a field with a new number, unless every value that exists fits both types.";
    FieldLabelChanged "FIELD_LABEL_CHANGED" Risky:
        "A field is repeated on one side only, in a way that Confluent Schema Registry does not check.",
        "The registry compares labels only if both are explicit, and a singular proto3 field has none. A reader of a \
         singular field keeps the last element, and repeated numbers are packed.",
        "Keep the label, or add a field with a new number.";
    FieldPresenceChanged "FIELD_PRESENCE_CHANGED" Risky:
        "Only one side can tell an absent field from one that has its default.",
        "Without presence tracking a default value is not encoded, so the other side treats the field as absent.",
        "Keep `optional` as it was.";
    FieldRequiredChanged "FIELD_REQUIRED_CHANGED" Risky:
        "A field is required on one side only.",
        "Readers that require the field reject data from writers that omit it. The opposite direction is safe.",
        "Keep the label until every reader and writer has the same one.";
    FieldDefaultChanged "FIELD_DEFAULT_CHANGED" Risky:
        "The default of a field has changed.",
        "Defaults are not encoded, so the two schemas read different values from the same data.",
        "Keep the default, or always write the value.";
    FieldEnumChanged "FIELD_ENUM_CHANGED" Risky:
        "A field has a different enum type.",
        "Only the number is encoded, and it may have a different meaning in each enum.",
        "Keep the enum, or add a field with a new number.";
    OneofFieldMoved "ONEOF_FIELD_MOVED" Risky:
        "A field has moved from one oneof to another.",
        "Generated code changes, and the two sides disagree about which members are mutually exclusive.",
        "Keep the oneof's name and members.";
    EnumValueRemovedWithoutReserved "ENUM_VALUE_REMOVED_WITHOUT_RESERVED" Risky:
        "An enum value is removed, and its number or name can be reused.",
        "A later value that reuses the number misreads old data.",
        "Add `reserved` statements for the number and the name.";
    EnumValueRenamed "ENUM_VALUE_RENAMED" Risky:
        "An enum value is renamed and keeps its number.",
        "If it means something else, data is misread; in JSON the other name is unknown.",
        "Keep the name, or give the new meaning a new number.";
    EnumDefaultChanged "ENUM_DEFAULT_CHANGED" Risky:
        "The first value of an enum has changed.",
        "In proto2 an absent field reads as the first value, so the same data yields a different value.",
        "Keep the first value.";
    ExtensionRangeRemoved "EXTENSION_RANGE_REMOVED" Risky:
        "Numbers are removed from an extension range.",
        "Extensions that exist elsewhere do not compile any more, and their data is unknown.",
        "Keep the range.";
    ServiceRemoved "SERVICE_REMOVED" Risky:
        "A service is removed.",
        "Clients call it until they are rebuilt.",
        "Keep the service, marked `deprecated` if necessary.";
    RpcRemoved "RPC_REMOVED" Risky:
        "A method of a service is removed.",
        "Clients call it until they are rebuilt, and are told that it is not implemented.",
        "Keep the method, marked `deprecated` if necessary.";
    RpcSignatureChanged "RPC_SIGNATURE_CHANGED" Risky:
        "The request type, response type or streaming mode of a method has changed.",
        "Clients and servers of different versions are incompatible.",
        "Add a method with another name.";
}

/// Whether a rule concerns a removed element or reservation, and so applies only if the reader is the newer schema.
pub(crate) fn is_history(rule: &Rule) -> bool {
    use Kind::{
        EnumValueRemovedWithoutReserved, ExtensionRangeRemoved, FieldRemovedWithoutReserved, ReservedNameUsed,
        ReservedNumberUsed, RpcRemoved, ServiceRemoved,
    };
    [
        FieldRemovedWithoutReserved,
        ReservedNumberUsed,
        ReservedNameUsed,
        EnumValueRemovedWithoutReserved,
        ExtensionRangeRemoved,
        ServiceRemoved,
        RpcRemoved,
    ]
    .iter()
    .any(|kind| kind.rule() == rule)
}
