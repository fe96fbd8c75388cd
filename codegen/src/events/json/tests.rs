//! Tests JSON number notations. Whole records are tested in `tests/`.

use serde::de::DeserializeSeed;
use serde::{Deserialize, Deserializer};

use super::reading::number::{Signed, Unsigned};
use super::reading::read;

#[derive(Debug, PartialEq)]
struct Integer(i64);

impl<'de> Deserialize<'de> for Integer {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Signed.deserialize(deserializer).map(Self)
    }
}

#[derive(Debug, PartialEq)]
struct Count(u64);

impl<'de> Deserialize<'de> for Count {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Unsigned.deserialize(deserializer).map(Self)
    }
}

#[test]
fn whole_numbers_are_integers_in_any_notation() {
    for (text, expected) in [
        ("3", 3),
        ("3.0", 3),
        ("-3.000", -3),
        ("1e2", 100),
        ("1E+2", 100),
        ("12.5e1", 125),
        ("100e-2", 1),
        ("-0.0", 0),
        ("0e999", 0),
        ("9007199254740993", 9_007_199_254_740_993),
        ("9007199254740993.0", 9_007_199_254_740_993),
        ("9.007199254740993e15", 9_007_199_254_740_993),
        ("0.9007199254740993e16", 9_007_199_254_740_993),
        ("900719925474099300e-2", 9_007_199_254_740_993),
        ("1e18", 1_000_000_000_000_000_000),
        ("9223372036854775807.0", i64::MAX),
        ("-9223372036854775808.0", i64::MIN),
        ("-9.223372036854775808e18", i64::MIN),
    ] {
        assert_eq!(read::<Integer>(text.as_bytes()).ok(), Some(Integer(expected)), "{text}");
    }
    for (text, expected) in [("18446744073709551615.0", u64::MAX), ("1.8446744073709551615E19", u64::MAX), ("7.0", 7)] {
        assert_eq!(read::<Count>(text.as_bytes()).ok(), Some(Count(expected)), "{text}");
    }
}

#[test]
fn non_integers_and_out_of_range_numbers_are_rejected() {
    for text in [
        "0.5",
        "1e-1",
        "9007199254740993.5",
        "9223372036854775808",
        "9223372036854775808.0",
        "1e19",
        "1e999",
        "\"3\"",
        "[3]",
        "null",
    ] {
        assert!(read::<Integer>(text.as_bytes()).is_err(), "{text}");
    }
    for text in ["-1", "-1.0", "18446744073709551616", "18446744073709551616.0", "1e99999999999999999999"] {
        assert!(read::<Count>(text.as_bytes()).is_err(), "{text}");
    }
}

#[test]
fn numbers_inside_strings_are_not_expanded() {
    let text = r#"[9007199254740993.0, "1e18 \" 1e18", 0.1, {"1e18\\": 1e18}, -1.5e300]"#;
    let written = super::reading::number::with_digits(text.as_bytes()).expect("two are large");
    let expected = r#"[9007199254740993, "1e18 \" 1e18", 0.1, {"1e18\\": 1000000000000000000}, -1.5e300]"#;
    assert_eq!(String::from_utf8(written).as_deref(), Ok(expected));
    for text in ["", "\"", "\"\\", "1e", "-", "e5", "1.0", "[1, 2]", "--1e18"] {
        assert_eq!(super::reading::number::with_digits(text.as_bytes()), None, "{text}");
    }
}
