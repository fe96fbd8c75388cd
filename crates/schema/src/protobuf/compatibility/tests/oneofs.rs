//! Tests of oneofs, and of fields that move into and out of them.

use super::{breaking, risky, safe};

#[test]
fn a_member_may_be_added_and_not_removed() {
    let (old, new) = ("oneof o { int32 a = 1; }", "oneof o { int32 a = 1; int32 b = 2; }");
    assert_eq!((breaking(new, old), safe(new, old)), (vec![], vec!["ONEOF_FIELD_ADDED #/M/o/2".to_owned()]));
    assert_eq!(breaking(old, new), ["ONEOF_FIELD_REMOVED #/M/o/2"]);
}

#[test]
fn a_whole_oneof_may_be_added_and_removed() {
    let (old, new) = ("int32 x = 9;", "int32 x = 9; oneof o { int32 a = 1; int32 b = 2; }");
    assert_eq!((breaking(new, old), breaking(old, new)), (vec![], vec![]));
    assert_eq!(safe(new, old), ["ONEOF_ADDED #/M/o", "FIELD_ADDED #/M/o/1", "FIELD_ADDED #/M/o/2"]);
    assert_eq!(safe(old, new), ["ONEOF_REMOVED #/M/o", "FIELD_REMOVED #/M/o/1", "FIELD_REMOVED #/M/o/2"]);
}

#[test]
fn one_field_may_move_into_a_new_oneof_and_several_may_not() {
    // The data may have several of the fields, and the reader keeps only the last member of the oneof.
    let old = "int32 a = 1; int32 b = 2;";
    assert_eq!(breaking("oneof o { int32 a = 1; } int32 b = 2;", old), [""; 0]);
    assert_eq!(breaking("oneof o { int32 a = 1; int32 b = 2; }", old), ["MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o"]);
    assert_eq!(breaking("oneof o { int32 a = 1; int32 c = 3; } int32 b = 2;", old), [""; 0]);
}

#[test]
fn no_field_may_move_into_an_existing_oneof() {
    let old = "oneof o { int32 a = 1; } int32 b = 2;";
    let new = "oneof o { int32 a = 1; int32 b = 2; }";
    assert_eq!(breaking(new, old), ["FIELD_MOVED_TO_EXISTING_ONEOF #/M/o"]);
    // Any field may move out of a oneof, because the reader still sees everything in the data.
    assert_eq!(
        (breaking(old, new), safe(old, new)),
        (vec![], vec!["ONEOF_FIELD_MOVED_TO_TOP_LEVEL #/M/o/2".to_owned()])
    );
}

#[test]
fn oneofs_may_be_renamed_but_not_merged() {
    let old = "oneof o { int32 a = 1; int32 b = 2; }";
    let new = "oneof p { int32 a = 1; int32 b = 2; }";
    assert_eq!(
        (breaking(new, old), safe(new, old)),
        (vec![], vec!["ONEOF_REMOVED #/M/o".to_owned(), "ONEOF_ADDED #/M/p".to_owned()])
    );
    assert_eq!(risky(new, old), ["ONEOF_FIELD_MOVED #/M/p/1", "ONEOF_FIELD_MOVED #/M/p/2"]);
    let old = "oneof o { int32 a = 1; } oneof q { int32 b = 2; }";
    assert_eq!(breaking(new, old), ["FIELD_MOVED_TO_EXISTING_ONEOF #/M/p"]);
}

#[test]
fn a_member_may_not_be_removed_while_other_members_remain() {
    let old = "oneof method { string card = 1; string iban = 2; }";
    assert_eq!(breaking("oneof means { string card = 1; }", old), ["ONEOF_FIELD_REMOVED #/M/method/2"]);
    assert_eq!(breaking("string card = 1;", old), ["ONEOF_FIELD_REMOVED #/M/method/2"]);
    assert_eq!(breaking("int32 x = 9;", old), [""; 0]);
}

#[test]
fn a_field_that_replaces_all_members_is_not_a_move_into_the_oneof() {
    let old = "oneof o { int32 a = 1; } int32 b = 2;";
    assert_eq!(breaking("oneof o { int32 b = 2; }", old), ["ONEOF_FIELD_REMOVED #/M/o/1"]);
    assert_eq!(
        breaking("oneof o { int32 a = 1; int32 b = 2; int32 c = 3; }", "int32 a = 1; int32 b = 2; int32 c = 3;"),
        ["MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o"]
    );
}

#[test]
fn the_type_of_a_moved_field_is_still_compared() {
    assert_eq!(breaking("oneof o { string a = 1; }", "int32 a = 1;"), ["FIELD_SCALAR_KIND_CHANGED #/M/o/1"]);
}

#[test]
fn synthetic_oneofs_are_ignored() {
    // The descriptor represents a proto3 `optional` field as a synthetic oneof.
    let (old, new) = ("int32 a = 1; int32 b = 2;", "optional int32 a = 1; optional int32 b = 2;");
    assert_eq!((breaking(new, old), breaking(old, new)), (vec![], vec![]));
    assert_eq!((safe(new, old), safe(old, new)), (vec![], vec![]));
}
